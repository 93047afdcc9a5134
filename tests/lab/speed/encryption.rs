//! A rotation of the encryption key with few and with many Secrets.

use std::time::Instant;

use crate::{
    hosts::{Lab, say},
    identity::story::Story,
    masters::APPROVED,
};

/// Creates the Secrets with the numbers from `$first` to `$last`, each with 1 KiB.
const CREATE: &str = r#"value=$(head -c 1024 /dev/urandom | base64 -w0)
create() {
  for number in $(seq $1 $(($1 + 99))); do
    printf '{"apiVersion":"v1","kind":"Secret","metadata":{"name":"many-%s"},"data":{"key":"%s"}}\n' $number $value
  done | kubectl --kubeconfig /etc/kubernetes/admin.conf create --validate=false -f - >/dev/null
}
export -f create; export value
seq $first 100 $last | xargs -P 4 -I NUMBER bash -c 'create NUMBER'"#;

pub fn the_key_is_rotated_with_1000_and_10000_secrets() {
    let lab = Lab::without_applications(&["--kubeadm", "--masters", "1", "--bare", "0", "--workers", "0"]);
    let story = Story::on(lab);
    story.run(&["encryption", "enable"]).with_code(0);
    for (first, last) in [(1, 1000), (1001, 10_000)] {
        story.lab.on("master01", &format!("first={first} last={last}\n{CREATE}"));
        let (mut memory, mut rewrite) = (String::new(), String::new());
        let began = Instant::now();
        let command = [&["encryption", "rotate"][..], &APPROVED].concat();
        let ran = story.operator.desk.until_limited(&command, &story.file(), None, |line, pid| {
            let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
            if let Some(peak) = status.lines().find_map(|line| line.strip_prefix("VmHWM:")) {
                peak.trim().clone_into(&mut memory);
            }
            if let Some((_, took)) = line.split_once("encryption.rewrite: done in ") {
                took.clone_into(&mut rewrite);
            }
            false
        });
        ran.with_code(0);
        say(format!(
            "{last} Secrets: {:.1?}, of which {rewrite} encrypt them; at most {memory} of memory",
            began.elapsed()
        ));
    }
}
