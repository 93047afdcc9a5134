//! `banister check ADDRESS`: the address of one master, and nothing else, leads to the whole cluster.

use std::{
    collections::BTreeMap, fs::Permissions, os::unix::fs::PermissionsExt as _, path::PathBuf, process::Command,
    sync::Arc, time::Duration,
};

use banister::{
    cluster::{Cluster, Node, file},
    inspect::{discover, provisional},
    practice::{Options, Scenario, build},
    remote::{
        NoOperator, Reader, SharedRemote,
        ssh::{Environment, SshRemote},
    },
};
use futures::future::join_all;
use serde_json::Value;

use super::{
    banister::{BINARY, Desk},
    hosts::{Host, Lab, say, text, wait_for},
    terminal::Terminal,
};

/// Moves etcd's settings to variables in `/etc/etcd.env`, and its certificates to other names, which have the host in them.
const OTHER_FILES: &str = r#"set -eu
host=$(hostname -s) new=/etc/ssl/etcd/ssl
mkdir -p $new
cp -p /etc/etcd/ssl/ca.crt $new/ca.pem
[ ! -f /etc/etcd/ssl/ca.key ] || cp -p /etc/etcd/ssl/ca.key $new/ca-key.pem
for pair in "peer member-$host" "client node-master01"; do
  set -- $pair
  cp -p /etc/etcd/ssl/$1.crt $new/$2.pem
  cp -p /etc/etcd/ssl/$1.key $new/$2-key.pem
done
renamed="s,/etc/etcd/ssl/ca.crt,$new/ca.pem,
  s,/etc/etcd/ssl/\(server\|peer\).crt,$new/member-$host.pem,
  s,/etc/etcd/ssl/\(server\|peer\).key,$new/member-$host-key.pem,
  s,/etc/etcd/ssl/client.crt,$new/node-master01.pem,
  s,/etc/etcd/ssl/client.key,$new/node-master01-key.pem,
  s,\"/etc/etcd/ssl\",\"$new\","
tr '\0' '\n' </proc/$(pidof etcd)/cmdline | awk '
  function name(flag) { gsub("-", "_", flag); return "ETCD_" toupper(flag) }
  /^--/ {
    if (flag) print flag "=true"
    flag = ""
    sub("^--", "")
    if (at = index($0, "=")) print name(substr($0, 1, at - 1)) "=" substr($0, at + 1)
    else flag = name($0)
    next
  }
  flag { print flag "=" $0; flag = "" }
  END { if (flag) print flag "=true" }' | sed "$renamed" >/etc/etcd.env
sed -i 's,^EnvironmentFile=.*,EnvironmentFile=-/etc/etcd.env,; s, \$ETCD_OPTS,,; s,^User=.*,User=root,' /etc/systemd/system/etcd.service
rm -r /etc/etcd
systemctl daemon-reload
systemctl restart etcd
for file in $(grep --files-with-matches kube-apiserver /etc/kubernetes/manifests/*); do
  sed "$renamed" "$file" >/root/manifest
  cat /root/manifest >"$file"
done
"#;

/// An operator with the lab's SSH key, who has accepted the hosts' keys before.
pub struct Operator {
    pub desk: Desk,
    home: PathBuf,
}

impl Operator {
    pub fn of(lab: &Lab) -> Self {
        let mut desk = Desk::new();
        let home = desk.path().join("home");
        for (file, dir) in [("id_ed25519", home.join(".ssh")), ("known_hosts", desk.path().join("state/banister"))] {
            std::fs::create_dir_all(&dir).expect("a directory");
            std::fs::copy(lab.state().join(file), dir.join(file)).expect(file);
        }
        desk.variables = vec![("HOME", home.clone()), ("XDG_CONFIG_HOME", desk.path().join("config"))];
        Self { desk, home }
    }

    /// Changes the file of a saved cluster.
    pub fn edit(&self, cluster: &str, change: impl Fn(String) -> String) {
        let path = self.desk.path().join(format!("config/banister/{cluster}.yaml"));
        let text = std::fs::read_to_string(&path).expect("a saved cluster");
        std::fs::write(path, change(text)).expect("a file");
    }

    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(BINARY);
        command.args(arguments).envs(self.desk.environment()).envs(self.desk.variables.clone());
        command
    }

    /// Exit code of `banister check TARGET -o json …`, and its findings: `blocker CODE HOST`, …
    pub fn check(&self, target: &str, more: &[&str]) -> (Option<i32>, Vec<String>) {
        let out = self.command(&[&["check", target, "-o", "json"], more].concat()).output().expect(BINARY);
        say(format!("banister check {target}: {}", out.status));
        let result: Value = serde_json::from_slice(&out.stdout)
            .unwrap_or_else(|e| panic!("{e}: {}{}", text(&out.stdout), text(&out.stderr)));
        let word = |finding: &Value, key: &str| finding[key].as_str().unwrap_or_default().to_owned();
        let found = result["findings"].as_array().expect("findings").iter();
        let found = found.map(|f| format!("{} {} {}", word(f, "severity"), word(f, "code"), word(f, "host")));
        (out.status.code(), found.filter(|f| !f.starts_with("info ")).collect())
    }
}

/// Each host leads to the same healthy cluster of kubeadm.
pub fn finds_the_cluster_from_each_host(lab: &Lab, operator: &Operator) {
    let healthy = (Some(0), Vec::new());
    for host in lab.nodes() {
        assert_eq!(operator.check(&format!("ops@{}:2222", host.address), &[]), healthy, "from {}", host.name);
    }
    assert_eq!(operator.check("prod", &[]), healthy, "the saved cluster");
    let [real, practice] = discovered(lab, "kubeadm");
    assert_eq!(real, practice, "the scenario has the same paths, ports and names");
    through_a_bastion_with_one_password(lab, operator);
}

/// The API behind the load balancer knows the masters that etcd on this host no longer names.
pub fn finds_the_cluster_from_a_master_without_etcd(lab: &Lab, operator: &Operator, master: &Host) {
    lab.on(&master.name, "mv /etc/kubernetes/manifests/etcd.yaml /root");
    let address = format!("ops@{}:2222", master.address);
    wait_for("etcd's end", Duration::from_mins(2), || {
        let (code, found) = operator.check(&address, &[]);
        let is_down = found.contains(&format!("blocker etcd.pod-down {}", master.name));
        if code == Some(4) && is_down && !found.iter().any(|f| f.contains("cluster.layout")) {
            Ok(())
        } else {
            Err(format!("{found:#?}"))
        }
    });
}

/// Kills a master, and returns the blockers that the first master then leads to. The dead host comes first.
pub fn blockers_after_the_death_of(lab: &Lab, operator: &Operator, master: &Host) -> Vec<String> {
    lab.lab(["kill", &master.name]);
    let (code, mut found) = operator.check(&format!("ops@{}:2222", lab.masters[0].address), &[]);
    assert_eq!(code, Some(4), "{found:#?}");
    assert_eq!(found.first(), Some(&format!("blocker host.no-answer {}", master.name)), "{found:#?}");
    found.retain(|finding| finding.starts_with("blocker"));
    found
}

/// What the second master of the lab leads to, and that of a simulated cluster with the same names and addresses.
fn discovered(lab: &Lab, scenario: &str) -> [Cluster; 2] {
    let file = file::load(&lab.cluster_file()).expect("the lab's cluster file");
    let mut scenario = Scenario { faults: Vec::new(), ..Scenario::find(scenario).expect("a scenario") };
    let hosts = |nodes: &mut dyn Iterator<Item = &Node>| -> serde_yaml::Value {
        let node = |n: &Node| BTreeMap::from([("name", n.name.to_string()), ("address", n.address.to_string())]);
        serde_yaml::to_value(nodes.map(node).collect::<Vec<_>>()).expect("YAML")
    };
    let masters = lab.masters.len() + scenario.new.len();
    scenario.cluster.insert("masters".into(), hosts(&mut file.masters.all().take(masters)));
    scenario.cluster.insert("workers".into(), hosts(&mut file.workers.iter()));
    let practice = build(&scenario, Options::default()).expect("a practice cluster");
    let ssh = SshRemote::new(&file, Arc::new(NoOperator), None, Environment::of_process("/dev/null".into()));
    let start = provisional("lab", file.masters.keep[1].clone(), file.ssh.clone());
    let found = tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let remotes: [SharedRemote; 2] = [Arc::new(ssh), Arc::new(practice)];
        join_all(remotes.map(Reader::new).iter().map(|remote| discover(&start, remote))).await
    });
    <[_; 2]>::try_from(found).expect("two").map(|found| found.expect("a cluster").cluster)
}

/// A name in the operator's SSH settings leads to the first master through a worker. sudo needs a password, which is the
/// same on all hosts. The workers get it only after a question of their own.
fn through_a_bastion_with_one_password(lab: &Lab, operator: &Operator) {
    let sudo = |change: &str| {
        for host in lab.all() {
            lab.on(&host.name, &format!("echo ops:fuji-7 | chpasswd; sed -i '{change}' /etc/sudoers.d/ops"));
        }
    };
    sudo("s/NOPASSWD: //");
    let config = format!(
        "Host prod-m1\n  HostName {}\n  User ops\n  Port 2222\n  ProxyJump ops@{}:2222\n",
        lab.masters[0].address, lab.workers[0].address
    );
    // ssh ignores HOME.
    let settings = operator.home.join(".ssh/config");
    let programs = operator.home.join("bin");
    let ssh = format!("#!/bin/sh\nexec /usr/bin/ssh -F {} \"$@\"\n", settings.display());
    std::fs::create_dir_all(&programs).expect("a directory");
    std::fs::write(settings, config).expect("a file");
    std::fs::write(programs.join("ssh"), ssh).expect("a file");
    std::fs::set_permissions(programs.join("ssh"), Permissions::from_mode(0o755)).expect("a mode");
    let environment = operator.desk.environment();
    let mut variables: Vec<_> = environment.iter().map(|(name, path)| (*name, path.as_path())).collect();
    variables.push(("HOME", &operator.home));
    let terminal = Terminal::open(operator.desk.path(), &variables);
    terminal.types("PATH=$HOME/bin:$PATH; clear");
    terminal.presses("Enter");
    terminal.types(&format!("{BINARY} check prod-m1 -o json >found.json; echo ended with $?"));
    terminal.presses("Enter");
    terminal.shows("sudo password for ops on prod-m1", Duration::from_secs(20));
    terminal.types("fuji-7");
    terminal.presses("Enter");
    terminal.shows("sudo password for ops on the unconfirmed hosts node01", Duration::from_mins(1));
    terminal.types("fuji-7");
    terminal.presses("Enter");
    let screen = terminal.shows("ended with 0", Duration::from_mins(1));
    assert_eq!(screen.matches("sudo password").count(), 2, "{screen}");
    sudo("s/(ALL) ALL/(ALL) NOPASSWD: ALL/");
}

/// Moves etcd from the static pod on master01 to a unit on another host, as with `etcd.external` of kubeadm.
const ETCD_ELSEWHERE: &str = r#"set -eu
there=$1 pki=/etc/kubernetes/pki/etcd
mkdir -p /root/etcd
cat >/root/names <<EOF
subjectAltName = IP:$there, IP:127.0.0.1
extendedKeyUsage = serverAuth, clientAuth
EOF
openssl req -new -newkey rsa:2048 -nodes -subj /CN=etcd -keyout /root/etcd/member.key -out /root/member.csr 2>/dev/null
openssl x509 -req -in /root/member.csr -CA $pki/ca.crt -CAkey $pki/ca.key -CAcreateserial -days 300 \
  -extfile /root/names -out /root/etcd/member.crt 2>/dev/null
cp $pki/ca.crt /root/etcd
id=$(crictl ps --quiet --name '^etcd$')
crictl exec "$id" etcdctl --endpoints https://127.0.0.1:2379 --cacert $pki/ca.crt --cert $pki/server.crt \
  --key $pki/server.key snapshot save /var/lib/etcd/snap.db >/dev/null
mv /var/lib/etcd/snap.db /root/etcd
for program in etcd etcdutl; do cp "/proc/$(pidof etcd)/root/usr/local/bin/$program" /root/etcd; done
"#;

const ETCD_HERE: &str = r#"set -eu
mkdir -p /etc/etcd && cd /root/etcd
mv ca.crt member.crt member.key /etc/etcd && mv etcd etcdutl /usr/local/bin
etcdutl snapshot restore snap.db --name ext --data-dir /var/lib/etcd --initial-cluster "ext=https://$1:2380" \
  --initial-advertise-peer-urls "https://$1:2380" 2>/dev/null
cat >/etc/systemd/system/etcd.service <<EOF
[Service]
ExecStart=/usr/local/bin/etcd --name ext --data-dir /var/lib/etcd --initial-cluster ext=https://$1:2380 \
  --listen-client-urls https://$1:2379 --advertise-client-urls https://$1:2379 \
  --listen-peer-urls https://$1:2380 --initial-advertise-peer-urls https://$1:2380 \
  --client-cert-auth --trusted-ca-file /etc/etcd/ca.crt --cert-file /etc/etcd/member.crt --key-file /etc/etcd/member.key \
  --peer-client-cert-auth --peer-trusted-ca-file /etc/etcd/ca.crt \
  --peer-cert-file /etc/etcd/member.crt --peer-key-file /etc/etcd/member.key
[Install]
WantedBy=multi-user.target
EOF
systemctl enable --now etcd
"#;

#[test]
#[ignore = "on request"]
fn a_single_master_and_then_etcd_elsewhere() {
    let lab = Lab::single_master();
    let operator = Operator::of(&lab);
    let address = format!("ops@{}:2222", lab.masters[0].address);
    let expected = (Some(4), vec!["blocker cert.expires-soon master01".to_owned()]);
    assert_eq!(operator.check(&address, &[]), expected);

    let there = lab.new_masters[0].address.to_string();
    lab.on("master01", &format!("set -- {there}\n{ETCD_ELSEWHERE}"));
    lab.copy("/root/etcd", "master01", "master02");
    lab.on("master02", "systemctl disable --now kubelet");
    lab.on("master02", &format!("set -- {there}\n{ETCD_HERE}"));
    lab.on(
        "master01",
        &format!("cd /etc/kubernetes/manifests; mv etcd.yaml /root; sed -i 's,etcd-servers=.*,etcd-servers=https://{there}:2379,' kube-apiserver.yaml"),
    );
    wait_for("etcd on its own host", Duration::from_mins(2), || {
        let found = operator.check(&address, &[]);
        if found == expected { Ok(()) } else { Err(format!("{found:#?}")) }
    });

    let defrag = [&crate::defrag::DEFRAG[..], &["--all"]].concat();
    operator
        .desk
        .run(&defrag, address.as_ref())
        .with_code(0)
        .saying("defrag.snapshot: done")
        .saying("etcd and the Kubernetes API");

    // The key of etcd's CA is only on the master.
    let served = || {
        lab.on(
            "master02",
            &format!(
                "openssl s_client -connect {there}:2379 </dev/null 2>/dev/null | openssl x509 -noout -serial; true"
            ),
        )
    };
    let before = served();
    operator.desk.run(&["renew", "--all", "--no-tui", "--auto-approve", "disruptive"], address.as_ref()).with_code(0);
    assert!(served() != before && served().starts_with("serial="));
    assert_eq!(operator.check(&address, &[]), (Some(0), Vec::new()));
}

/// Gives etcd of the hand-built cluster the files that kubespray makes, then checks the cluster and renews its certificates.
pub fn finds_settings_in_variables_and_files_named_after_the_host(lab: &Lab) {
    for master in &lab.masters {
        lab.on(&master.name, OTHER_FILES);
    }
    let operator = Operator::of(lab);
    let address = format!("root@{}", lab.masters[1].address);
    wait_for("a check without a blocker", Duration::from_mins(2), || {
        let (code, found) = operator.check(&address, &[]);
        let blockers: Vec<_> = found.iter().filter(|f| f.starts_with("blocker")).collect();
        if code == Some(0) && blockers.is_empty() { Ok(()) } else { Err(format!("{found:#?}")) }
    });

    let [real, practice] = discovered(lab, "kubespray");
    for master in &real.masters.keep {
        let [real, practice] = [&real, &practice].map(|cluster| &cluster.layout(&master.name).etcd);
        assert_eq!(real, practice, "etcd's files have the same places as in the scenario");
    }

    let renew = ["renew", "--all", "--stop-after", "certificate", "--no-tui", "--auto-approve", "reversible"];
    operator.desk.run(&renew, address.as_ref()).with_code(0).saying("certs.renew: done");
    assert_eq!(operator.check(&address, &[]).0, Some(0));
}
