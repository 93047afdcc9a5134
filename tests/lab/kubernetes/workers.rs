//! Failures in phase 6: the run stops at the worker with the fault and restores it. After the fix, the run continues.

use crate::{
    banister::{ADD_ALL, Desk},
    hosts::{Lab, say},
    masters::APPLY,
};

/// A worker's nginx.conf, and when its container was started.
fn proxy(lab: &Lab, worker: &str) -> (String, String) {
    let file = lab.on(worker, "cat /opt/nginx/nginx.conf");
    let started = lab.on(worker, "docker inspect --format '{{.State.StartedAt}}' nginx-proxy");
    (file, started)
}

/// The nginx.conf of each worker.
pub fn files(lab: &Lab) -> Vec<String> {
    lab.workers.iter().map(|worker| proxy(lab, &worker.name).0).collect()
}

fn set_file(lab: &Lab, worker: &str, text: &str) {
    lab.on(worker, &format!("cat >/opt/nginx/nginx.conf <<'END'\n{text}END\ndocker restart nginx-proxy"));
}

/// The first worker still has its `old` file when the scale-out is complete, as if the cluster file had omitted it.
pub fn one_catches_up(lab: &Lab, old: &[String]) {
    let complete = files(lab);
    set_file(lab, &lab.workers[0].name, &old[0]);
    Desk::new().run(&APPLY, &lab.cluster_file_of(5, "")).with_code(0);
    assert_eq!(files(lab), complete);
}

/// Repeats the last phase of a complete scale-out, from the workers' `old` files. Of the four, banister changes one first, then two at a time.
pub fn past_bad_ones(lab: &Lab, old: &[String]) {
    for (worker, text) in lab.workers.iter().zip(old) {
        set_file(lab, &worker.name, text);
    }
    for master in lab.all_masters() {
        lab.on(&master.name, "find /root/backup -maxdepth 2 -name '*complete' -delete");
    }
    // With its own run logs, so that the latest change at the other desk is still the scale-out.
    let desk = Desk::new();
    let file = lab.cluster_file_of(5, "worker_batch: 2\n");
    let run = [&ADD_ALL[..], &["all", "--on-failure", "stop"]].concat();
    let newest = format!("{}:6443", lab.new_masters[1].address);
    let has = |worker: &str| proxy(lab, worker).0.contains(&newest);

    // In place, as an editor might: the container sees it, nginx has not read it yet.
    lab.on("node03", "echo 'worker_conections 5;' >>/opt/nginx/nginx.conf");
    let before = ["node03", "node04"].map(|w| proxy(lab, w));
    let ran = desk.run(&run, &file).with_code(1).saying("workers.nginx").saying("worker_conections");
    assert!(ran.said.contains("(node02, node03)"), "no two at a time:\n{}", ran.last());
    assert!(has("node01") && has("node02"), "what came before it is done");
    assert_eq!(before, ["node03", "node04"].map(|w| proxy(lab, w)), "touched");
    say("an nginx.conf that nginx rejects stopped the run");
    lab.on("node03", "sed -i '/^worker_conections/d' /opt/nginx/nginx.conf && docker restart nginx-proxy");

    // A worker that loses its way to every master the moment its proxy is changed.
    let before = ["node03", "node04"].map(|w| proxy(lab, w));
    let cut = "nft 'table inet accident { chain output { type filter hook output priority 0; \
        oifname != lo tcp dport 6443 reject with tcp reset; }; }'";
    let ran = desk.until(&run, &file, |line| {
        if line.contains("workers.nginx: action 1/") && line.contains("(node03)") && !line.contains("done in") {
            lab.on("node03", cut);
        }
        false
    });
    lab.on("node03", "nft delete table inet accident");
    ran.with_code(1).saying("node03: old configuration restored");
    let after = ["node03", "node04"].map(|w| proxy(lab, w));
    assert_eq!(before[0].0, after[0].0, "node03's nginx.conf is not as it was");
    assert_ne!(before[0].1, after[0].1, "its container was not restarted with it");
    assert_eq!(before[1], after[1], "node04 was touched");
    say("the old settings of a proxy that does not answer were restored");

    desk.run(&run, &file).with_code(0);
    assert!(has("node03") && has("node04"));
}
