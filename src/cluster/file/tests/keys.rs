//! Tests of valid and invalid cluster files.

use std::path::{Path, PathBuf};

use super::samples::{SAMPLE, SMALL, errors, lines, read, refusal, with};
use crate::cluster::{
    BinarySource, FirewallChoice, Layout, Ports, Role,
    file::{build, hosts, layout, parse},
};

#[test]
fn the_sample_reads_with_the_runbooks_layout() {
    let cluster = read(SAMPLE).unwrap();
    assert_eq!(cluster.name, "prod");
    assert_eq!(cluster.path, Path::new("cluster.yaml"));
    let names: Vec<_> = cluster.hosts().map(|n| (n.role, n.name.as_str(), n.address.to_string())).collect();
    assert_eq!(names.len(), 6);
    assert_eq!(names[0], (Role::Existing, "master01", "10.10.33.37".into()));
    assert_eq!(names[4], (Role::Existing, "master05", "10.10.33.41".into()));
    assert_eq!(names[5], (Role::Worker, "node01", "10.10.33.51".into()));
    assert_eq!(cluster.node_name(&cluster.masters.keep[3]), "master04.example.com");
    let ssh = cluster.ssh_for(&cluster.masters.keep[3]);
    assert_eq!((ssh.user.as_deref(), ssh.port), (Some("root"), Some(22)));
    assert_eq!(ssh.identity, Some(PathBuf::from("/home/ops/.ssh/id_ed25519")));
    assert_eq!(ssh.known_hosts, Some(PathBuf::from("/home/ops/.ssh/known_hosts")));
    assert_eq!((cluster.usual_layout(), cluster.ports), (&Layout::default(), Ports::default()));
    assert_eq!(cluster.backup_dir, Path::new("/root/backup"));
    assert_eq!(cluster.firewall, FirewallChoice::Match);
    assert_eq!(cluster.binaries, BinarySource::Existing);
    assert!(cluster.set_hostname);
    assert_eq!((cluster.lifetime_days, cluster.lang), (None, None));
    assert_eq!(cluster.notices, []);
}

#[test]
fn every_key_can_be_given() {
    let cluster = with("\
workers:
  - name: w1
    address: fd00::51
    comment: 机房三 rack 7
    ssh: { host: w1.lan, user: ops, port: 2222, identity_file: /keys/w, known_hosts: ~/kh, proxy_jump: 'me@[fd00::9]:22', sudo: yes }
layout:
  backup_dir: /srv/backup/
  etcd: { unit: etcd3.service, dir: /opt/etcd, data: /opt/etcd/data, bin: /opt/etcd/bin, user: _etcd, client_port: 12379, peer_port: 12380 }
  kubernetes: { dir: /opt/k8s, issue_dir: /opt/pki, kubelet_unit_file: /lib/systemd/system/kubelet.service, api_port: 8443, nginx_conf: /etc/ng.conf, nginx_container: lb }
firewall: open-ports
set_hostname: false
worker_batch: 5
etcd_binaries:
  tarball: ~/etcd-v3.4.23-linux-amd64.tar.gz
  sha256: 0123456789ABCDEF0123456789abcdef0123456789abcdef0123456789abcdef
certificates: { lifetime_days: 365 }
");
    let worker = &cluster.workers[0];
    assert_eq!(worker.comment.as_deref(), Some("机房三 rack 7"));
    let ssh = cluster.ssh_for(worker);
    assert_eq!((ssh.host.as_deref(), ssh.user.as_deref(), ssh.port), (Some("w1.lan"), Some("ops"), Some(2222)));
    assert_eq!((ssh.jump.as_deref(), ssh.sudo), (Some("me@[fd00::9]:22"), Some(true)));
    assert_eq!(ssh.known_hosts, Some(PathBuf::from("/home/ops/kh")));
    let etcd = &cluster.usual_layout().etcd;
    assert_eq!(cluster.backup_dir, Path::new("/srv/backup"));
    assert_eq!(etcd.unit, "etcd3");
    assert_eq!(etcd.unit_file, Path::new("/etc/systemd/system/etcd3.service"));
    assert_eq!(etcd.config, Path::new("/opt/etcd/etcd.conf"));
    assert_eq!(etcd.pki, Path::new("/opt/etcd/ssl"));
    assert_eq!((cluster.ports.etcd_client, cluster.ports.etcd_peer), (12379, 12380));
    assert_eq!(cluster.peer_url(&cluster.masters.keep[3]), "https://10.0.0.4:12380");
    assert_eq!(cluster.usual_layout().kube.manifests, Path::new("/opt/k8s/manifests"));
    assert_eq!(cluster.usual_layout().kube.admin_conf, Path::new("/opt/k8s/admin.conf"));
    assert_eq!((cluster.ports.api, cluster.usual_layout().kube.nginx_container.as_str()), (8443, "lb"));
    assert_eq!((cluster.firewall, cluster.set_hostname), (FirewallChoice::OpenPorts, false));
    assert_eq!(cluster.worker_batch, Some(5));
    assert_eq!(cluster.lifetime_days, Some(365));
    let BinarySource::Tarball { path, sha256 } = cluster.binaries else { panic!("no tarball") };
    assert_eq!(path, Path::new("/home/ops/etcd-v3.4.23-linux-amd64.tar.gz"));
    assert!(sha256.starts_with("0123456789abcdef01"));
}

#[test]
fn what_is_given_itself_wins_over_what_follows_from_the_directory() {
    let cluster = with("layout: { etcd: { config: /etc/default/etcd, pki: /etc/ssl/etcd, dir: /opt/etcd } }\n");
    assert_eq!(cluster.usual_layout().etcd.dir, Path::new("/opt/etcd"));
    assert_eq!(cluster.usual_layout().etcd.config, Path::new("/etc/default/etcd"));
    assert_eq!(cluster.usual_layout().etcd.pki, Path::new("/etc/ssl/etcd"));
}

#[test]
fn calicos_objects_may_be_called_otherwise() {
    let calico = |keys: &str| format!("layout: {{ kubernetes: {{ dir: /opt/k8s, calico: {{ {keys} }} }} }}\n");
    let cluster = with(&calico("namespace: calico-system, secret: etcd-certs"));
    let found = &cluster.usual_layout().kube.calico;
    assert_eq!((found.namespace.as_str(), found.secret.as_str()), ("calico-system", "etcd-certs"));
    assert_eq!((found.configmap.as_str(), found.daemonset.as_str()), ("calico-config", "calico-node"));
    assert_eq!(found.manifest, Path::new("/opt/k8s/addon/calico.yaml"));
    insta::assert_snapshot!(refusal(&calico("secret: ../x, demonset: a")), @"
    cluster.yaml:9: unknown key `demonset` in `layout.kubernetes.calico`; did you mean `daemonset`?
    cluster.yaml:9: `layout.kubernetes.calico.secret` is `../x`, which is not a Kubernetes object name; write it as `kubectl get` shows it
    ");
}

#[test]
fn a_file_full_of_mistakes_is_reported_whole() {
    let report = errors(
        "\
clutser: prod
domain: .Example.com
ssh: { port: 70000, identity_file: keys/id, password: hunter2 }
masters:
  - { name: master01, address: 10.10.33.37 }
  - { name: Master02, address: 10.10.33.38/24 }
  - { name: master03, address: master03.example.com }
  - { name: master01, adress: 10.10.33.36 }
  # New ones.
  - { name: master04, address: 10.10.33.37 }
  - { name: master05, address: 127.0.0.1 }
  - { name: master06, address:10.10.33.42 }
  - { name: master07, address: 'https://10.10.33.43:2379' }
workers: node01
firewall: maybe
layout:
  etcd: { data: /, dir: etc/etcd, peer_port: 2379 }
etcd_binaries: { tarball: /tmp/etcd.tar.gz }
certificates: { lifetime_days: forever }
set_hostname: [yes]
set_hostname: true
",
    );
    insta::assert_snapshot!(report, @"
    cluster.yaml:1: unknown key `clutser`; did you mean `cluster`?
    cluster.yaml:2: `domain` is `.Example.com`, which has upper-case letters or a dot at one end; write `example.com`
    cluster.yaml:3: unknown key `password` in `ssh`; remove it: secrets do not belong in this file; banister uses the SSH agent or prompts you
    cluster.yaml:3: `ssh.port` is `70000`, which is not a port; write a number from 1 to 65535
    cluster.yaml:3: `ssh.identity_file` is `keys/id`, which is not an absolute path; write the full path, starting with `/` or `~/`
    cluster.yaml:6: `masters.name` is `Master02`, but Kubernetes node names are lower case; write `master02`; if the host's own name is `Master02`, rename the host first
    cluster.yaml:6: `masters.address` is `10.10.33.38/24`, a network, not an address; remove the prefix length: `10.10.33.38`
    cluster.yaml:7: `masters.address` is `master03.example.com`, a name, not an address; write the IP address; a name for SSH goes into the host's `ssh.host`
    cluster.yaml:8: unknown key `adress` in `masters`; did you mean `address`?
    cluster.yaml:8: the name `master01` is already used on line 5 (`masters`); give each host a unique name
    cluster.yaml:10: `master04` has the same address as `master01` (line 5, `masters`): 10.10.33.37; write each host's own address
    cluster.yaml:11: `masters.address` is `127.0.0.1`, a loopback address; write the IP address that other hosts use to reach this one
    cluster.yaml:12: unknown key `address:10.10.33.42` in `masters`; add a space after the colon: `address: 10.10.33.42`
    cluster.yaml:13: `masters.address` is `https://10.10.33.43:2379`, a URL; write only the IP address, such as `10.10.33.40`
    cluster.yaml:14: `workers` must be a list, not a single value; start each host with `- `, as in `- { name: master01, address: 10.0.0.1 }`
    cluster.yaml:15: `firewall` is `maybe`, which is not a valid value; write `match` (as on the existing masters), `disable` (disables firewall and SELinux), `open-ports` (keeps both, opens the ports) or `keep` (changes neither)
    cluster.yaml:17: `layout.etcd.dir` is `etc/etcd`, which is not an absolute path; write the full path, starting with `/`
    cluster.yaml:17: `layout.etcd.data` is `/`, the root directory; write the path of a directory or file below it
    cluster.yaml:17: `layout.etcd.peer_port` and `layout.etcd.client_port` are both 2379; write the ports that the running cluster uses
    cluster.yaml:18: `etcd_binaries.sha256` is missing; add the checksum that `sha256sum` prints for the tarball
    cluster.yaml:19: `certificates.lifetime_days` is `forever`, which is not a valid number of days; write a whole number from 1 to 36500, or remove the line to keep the current lifetime
    cluster.yaml:20: `set_hostname` must be a single value, not a list; write `key: value` on one line
    cluster.yaml:21: `set_hostname` is already set on line 20; remove one of the two
    ");
}

#[test]
fn syntax_errors_name_the_line_and_what_to_look_for() {
    insta::assert_snapshot!(errors("cluster: prod\nmasters:\n\t- { name: a }\n"), @"cluster.yaml:3: invalid YAML: tabs disallowed within this context (block indentation); indent with spaces, not tabs");
    insta::assert_snapshot!(errors("cluster: prod\nmasters: [ { name: a, address: 10.0.0.1 }\netcd: []\n"), @"cluster.yaml:3: invalid YAML: invalid indentation in flow construct; check this line and the one above for a missing quote, bracket, or space after a colon");
    insta::assert_snapshot!(errors("cluster: \"prod\nmasters: []\n"), @"cluster.yaml:1: invalid YAML: invalid indentation in quoted scalar; check this line and the one above for a missing quote, bracket, or space after a colon");
    insta::assert_snapshot!(errors("cluster: prod\n  domain: a.b\n"), @"cluster.yaml:2: invalid YAML: mapping values are not allowed in this context; check this line and the one above for a missing quote, bracket, or space after a colon");
}

#[test]
fn files_that_are_no_cluster_file_at_all() {
    insta::assert_snapshot!(errors(""), @"cluster.yaml: the file is empty; start from the sample in docs/masters.md");
    insta::assert_snapshot!(errors("# nothing yet\n"), @"cluster.yaml: the file is empty; start from the sample in docs/masters.md");
    insta::assert_snapshot!(errors("---\n~\n"), @"cluster.yaml: the file is empty; start from the sample in docs/masters.md");
    insta::assert_snapshot!(errors("- a\n- b\n"), @"cluster.yaml:1: the file must be a mapping, not a list; write `key: value` lines; valid keys: cluster, domain, ssh, masters, etcd, workers, layout, firewall, set_hostname, etcd_binaries, packages, worker_batch, certificates, lang, two_person_approval, endpoint, restart_etcd, inventory, encrypt_to, acknowledge");
    insta::assert_snapshot!(errors("just text\n"), @"cluster.yaml:1: the file must be a mapping, not a single value; write `key: value` lines; valid keys: cluster, domain, ssh, masters, etcd, workers, layout, firewall, set_hostname, etcd_binaries, packages, worker_batch, certificates, lang, two_person_approval, endpoint, restart_etcd, inventory, encrypt_to, acknowledge");
    insta::assert_snapshot!(errors("---\na: 1\n---\nb: 2\n"), @"cluster.yaml:3: a second YAML document starts here; write one cluster per file, without `---`");
    insta::assert_snapshot!(errors("cluster: prod\nmasters: []\n"), @"cluster.yaml:2: `masters` has no hosts; list all masters, each as `- { name: …, address: … }`");
    insta::assert_snapshot!(errors("cluster: prod\nmasters: [a1, ~]\nworkers: { name: a4, address: 10.0.0.4 }\n"), @"
    cluster.yaml:2: an entry of `masters` has no name and address; write `- { name: …, address: … }`
    cluster.yaml:2: an entry of `masters` has no name and address; write `- { name: …, address: … }`
    cluster.yaml:3: `workers` must be a list, not a mapping; start each host with `- `, as in `- { name: master01, address: 10.0.0.1 }`
    ");
    insta::assert_snapshot!(refusal("domain:\ncluster: ''\n? [a]\n: b\n"), @"
    cluster.yaml:9: `domain` has no value; add a value or remove the line
    cluster.yaml:10: `cluster` is already set on line 1; remove one of the two
    cluster.yaml:11: a key must be plain text; write `key: value`
    ");
}

#[test]
fn aliases_and_tags_are_refused_where_they_stand() {
    insta::assert_snapshot!(errors("cluster: &c prod\ndomain: *c\nmasters: !list []\nworkers: !!str x\n"), @"
    cluster.yaml:2: aliases (`*name`) are not supported; write the value itself
    cluster.yaml:3: the tag `!list` is not supported; remove it
    cluster.yaml:4: the tag `!!str` is not supported; remove it
    ");
}

#[test]
fn duplicates_name_both_lines() {
    insta::assert_snapshot!(refusal("workers:\n- {name: a1, address: 10.0.0.9}\n- {name: w, address: 10.0.0.2}\n- {name: a4, address: 10.0.0.4}\n- {name: x, address: 10.0.0.10}\n- {name: x, address: 10.0.0.10}\n"), @"
    cluster.yaml:10: the name `a1` is already used on line 3 (`masters`); give each host a unique name
    cluster.yaml:11: `w` has the same address as `a2` (line 4, `masters`): 10.0.0.2; write each host's own address
    cluster.yaml:12: `a4` is a master (line 7), so it cannot be a worker; remove it from `workers`: a master's apiserver uses the port of a worker's proxy
    cluster.yaml:14: `x` is already listed under `workers` (line 13); remove one of the two
    ");
    insta::assert_snapshot!(refusal("workers:\n- {name: w1, address: 10.0.0.9, ssh: {host: Bast}}\n- {name: w2, address: 10.0.0.8, ssh: {host: bast}}\n- {name: w3, address: 10.0.0.7, ssh: {host: bast, port: 2222}}\n- {name: w4, address: 10.0.0.6, ssh: {host: 10.0.0.1}}\n"), @"
    cluster.yaml:11: `w2` has the same SSH address and port as `w1` (line 10); give each host its own `ssh.host` or `ssh.port`
    cluster.yaml:13: `w4` has the same SSH address and port as `a1` (line 3); give each host its own `ssh.host` or `ssh.port`
    ");
}

#[test]
fn addresses_that_cannot_be_a_hosts() {
    let bad = "0.0.0.0, '::', 127.0.0.1, '::1', 224.0.0.1, ff02::1, 255.255.255.255, 169.254.3.4, fe80::1, 240.0.0.1, \
        0.1.2.3, '::ffff:10.0.0.9', 10.0.0.9:2379, '[fd00::9]:2379', '[fd00::9]', fd00::9%eth0, 10.0.0, 10.0.0.256, \
        010.0.0.9, 10.0.0.9/24, 10.0.0.9 10.0.0.8, 10, true";
    let list = lines(bad.split(", ").enumerate(), |(i, a)| format!("- {{ name: w{i}, address: {a} }}"));
    insta::assert_snapshot!(refusal(&format!("workers:\n{list}")), @"
    cluster.yaml:10: `workers.address` is `0.0.0.0`, which means all addresses; write the IP address that other hosts use to reach this one
    cluster.yaml:11: `workers.address` is `::`, which means all addresses; write the IP address that other hosts use to reach this one
    cluster.yaml:12: `workers.address` is `127.0.0.1`, a loopback address; write the IP address that other hosts use to reach this one
    cluster.yaml:13: `workers.address` is `::1`, a loopback address; write the IP address that other hosts use to reach this one
    cluster.yaml:14: `workers.address` is `224.0.0.1`, a multicast address; write the IP address that other hosts use to reach this one
    cluster.yaml:15: `workers.address` is `ff02::1`, a multicast address; write the IP address that other hosts use to reach this one
    cluster.yaml:16: `workers.address` is `255.255.255.255`, the broadcast address; write the IP address that other hosts use to reach this one
    cluster.yaml:17: `workers.address` is `169.254.3.4`, a link-local address; write the IP address that other hosts use to reach this one
    cluster.yaml:18: `workers.address` is `fe80::1`, a link-local address; write the IP address that other hosts use to reach this one
    cluster.yaml:19: `workers.address` is `240.0.0.1`, a reserved address; write the IP address that other hosts use to reach this one
    cluster.yaml:20: `workers.address` is `0.1.2.3`, a reserved address; write the IP address that other hosts use to reach this one
    cluster.yaml:21: `workers.address` is `::ffff:10.0.0.9`, an IPv4-mapped IPv6 address; write `10.0.0.9`
    cluster.yaml:22: `workers.address` is `10.0.0.9:2379`, which includes a port; write `10.0.0.9`; ports go into `layout.etcd` (etcd) or `ssh.port` (SSH)
    cluster.yaml:23: `workers.address` is `[fd00::9]:2379`, which includes a port; write `fd00::9`; ports go into `layout.etcd` (etcd) or `ssh.port` (SSH)
    cluster.yaml:24: `workers.address` is `[fd00::9]`, which has brackets; write `fd00::9`
    cluster.yaml:25: `workers.address` is `fd00::9%eth0`, which is not an IPv6 address; write it without brackets and interface name, as in `fd00::9`
    cluster.yaml:26: `workers.address` is `10.0.0`, which is not an IPv4 address; write four numbers from 0 to 255, separated by dots, without leading zeros
    cluster.yaml:27: `workers.address` is `10.0.0.256`, which is not an IPv4 address; write four numbers from 0 to 255, separated by dots, without leading zeros
    cluster.yaml:28: `workers.address` is `010.0.0.9`, which is not an IPv4 address; write four numbers from 0 to 255, separated by dots, without leading zeros
    cluster.yaml:29: `workers.address` is `10.0.0.9/24`, a network, not an address; remove the prefix length: `10.0.0.9`
    cluster.yaml:30: `workers.address` is `10.0.0.9 10.0.0.8`, which is not an IP address; write one IP address, such as `10.10.33.40`
    cluster.yaml:31: `workers.address` is `10`, which is not an IPv4 address; write four numbers from 0 to 255, separated by dots, without leading zeros
    cluster.yaml:32: `workers.address` is `true`, a name, not an address; write the IP address; a name for SSH goes into the host's `ssh.host`
    ");
}

#[test]
fn names_that_cannot_be_a_hosts() {
    let long = "x".repeat(64);
    let bad = ["master_04", "-a", "a-", "a.b", "A", "10.0.0.77", "'a b'", "é", "'*'", &long];
    let list = lines(bad.iter().enumerate(), |(i, n)| format!("- {{ name: {n}, address: 10.0.1.{i} }}"));
    insta::assert_snapshot!(refusal(&format!("workers:\n{list}")), @"
    cluster.yaml:10: `workers.name` is `master_04`, which is not a host name; use lower-case letters, digits and hyphens; start and end with a letter or digit
    cluster.yaml:11: `workers.name` is `-a`, which is not a host name; use lower-case letters, digits and hyphens; start and end with a letter or digit
    cluster.yaml:12: `workers.name` is `a-`, which is not a host name; use lower-case letters, digits and hyphens; start and end with a letter or digit
    cluster.yaml:13: `workers.name` is `a.b`, which contains dots; write only the part before the first dot; the rest goes into the file's `domain`
    cluster.yaml:14: `workers.name` is `A`, but Kubernetes node names are lower case; write `a`; if the host's own name is `A`, rename the host first
    cluster.yaml:15: `workers.name` is `10.0.0.77`, an IP address, not a name; write the host's short name, such as `master04`
    cluster.yaml:16: `workers.name` is `a b`, which is not a host name; use lower-case letters, digits and hyphens; start and end with a letter or digit
    cluster.yaml:17: `workers.name` is `é`, which is not a host name; use lower-case letters, digits and hyphens; start and end with a letter or digit
    cluster.yaml:18: `workers.name` is `*`, which is not a host name; use lower-case letters, digits and hyphens; start and end with a letter or digit
    cluster.yaml:19: `workers.name` is `xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx…`, which has 64 characters; use at most 63
    ");
    let ok = with(&format!(
        "workers:\n- {{ name: {}, address: 10.0.1.1 }}\n- {{ name: 007, address: 10.0.1.2 }}\n",
        "x".repeat(63)
    ));
    assert_eq!(ok.workers[1].name.as_str(), "007");
}

#[test]
fn logins_that_make_no_sense() {
    insta::assert_snapshot!(refusal("ssh: { host: bastion, user: -oProxy, port: 022, proxy_jump: 'a,b', sudo: maybe, identity_file: ~root/id }\n"), @"
    cluster.yaml:9: `ssh.host` would send every login to the same machine; move it into the `ssh` settings of that host
    cluster.yaml:9: `ssh.user` is `-oProxy`, which is not a login name; use letters, digits, dots, hyphens and underscores; do not start with a hyphen
    cluster.yaml:9: `ssh.port` is `022`, which is not a valid number; write a number from 1 to 65535, without leading zeros
    cluster.yaml:9: `ssh.identity_file` is `~root/id`, in another user's home directory; write the full path, starting with `/`
    cluster.yaml:9: `ssh.sudo` is `maybe`, which is not a boolean; write `true` or `false`
    ");
    insta::assert_snapshot!(refusal("ssh: { port: 0, proxy_jump: 'host:0', user: 'a b', known_hosts: '~' , identity_file: {} }\n"), @"
    cluster.yaml:9: `ssh.user` is `a b`, which is not a login name; use letters, digits, dots, hyphens and underscores; do not start with a hyphen
    cluster.yaml:9: `ssh.port` is `0`, which is not a port; write a number from 1 to 65535
    cluster.yaml:9: `ssh.identity_file` must be a single value, not a mapping; write `key: value` on one line
    cluster.yaml:9: `ssh.proxy_jump` is `host:0`, which is not a bastion; write `host`, `user@host` or `user@host:port`, with brackets around an IPv6 address
    ");
    insta::assert_snapshot!(refusal("workers:\n- {name: w, address: 10.1.1.1, ssh: {host: 'a@b', proxy_jump: none, prot: 22}}\n"), @"
    cluster.yaml:10: unknown key `prot` in `workers.ssh`; did you mean `port`?
    cluster.yaml:10: `workers.ssh.host` is `a@b`, which is not a host; write a host name or an IP address; user and port have their own keys
    ");
    for jump in [
        "none",
        "'a, ann@corp@b:2'",
        "bastion",
        "ops@bastion.example.com:2222",
        "10.0.0.9",
        "'[fd00::9]'",
        "'x@[fd00::9]:22'",
    ] {
        assert!(with(&format!("ssh: {{ proxy_jump: {jump} }}\n")).ssh.jump.is_some(), "{jump}");
    }
}

#[test]
fn paths_and_ports_that_contradict_each_other() {
    insta::assert_snapshot!(refusal("layout:\n  etcd:\n    data: /etc/etcd\n    client_port: 6443\n  backup_dir: /etc/kubernetes/old\n"), @"
    cluster.yaml:11: `layout.etcd.dir` (/etc/etcd) is in `layout.etcd.data` (/etc/etcd); use separate directories: a rollback deletes everything in the data directory
    cluster.yaml:12: `layout.kubernetes.api_port` and `layout.etcd.client_port` are both 6443; write the ports that the running cluster uses
    cluster.yaml:13: `layout.backup_dir` (/etc/kubernetes/old) is in `layout.kubernetes.dir` (/etc/kubernetes); use another directory: otherwise each rollback copy contains all earlier ones
    ");
    insta::assert_snapshot!(refusal("layout:\n  etcd:\n    dir: /var/lib/etcd/conf\n    config: /x\n    unit_file: /x\n"), @"
    cluster.yaml:11: `layout.etcd.dir` (/var/lib/etcd/conf) is in `layout.etcd.data` (/var/lib/etcd); use separate directories: a rollback deletes everything in the data directory
    cluster.yaml:13: `layout.etcd.config` (/x) is the same file as `layout.etcd.unit_file` (/x); set `config` to the environment file and `unit_file` to the unit file
    ");
    insta::assert_snapshot!(refusal("layout: { etcd: { data: /var/lib/, dir: /etc/../root, pki: '/etc/my certs', bin: ~/bin, config: '/etc/$HOME', unit: a/b, user: Etcd } }\n"), @"
    cluster.yaml:9: `layout.etcd.dir` is `/etc/../root`, which contains `..`; write the path without `..`
    cluster.yaml:9: `layout.etcd.unit` is `a/b`, which is not a service name; write the name without a path, such as `etcd`
    cluster.yaml:9: `layout.etcd.config` is `/etc/$HOME`, which contains characters with a special meaning in systemd or etcd.conf; use only letters, digits and `/ . _ - + @ ,`
    cluster.yaml:9: `layout.etcd.pki` is `/etc/my certs`, which contains characters with a special meaning in systemd or etcd.conf; use only letters, digits and `/ . _ - + @ ,`
    cluster.yaml:9: `layout.etcd.data` is `/var/lib/`, a directory that other programs also use; write a directory below it that no other program uses
    cluster.yaml:9: `layout.etcd.bin` is `~/bin`, which depends on the login user; write the full path, starting with `/`
    cluster.yaml:9: `layout.etcd.user` is `Etcd`, which is not a system user; use at most 32 lower-case letters, digits, hyphens and underscores; start with a letter or underscore
    ");
    with("layout: { etcd: { dir: /opt/etcd, data: /opt/etcd/data } }\n");
}

#[test]
fn choices_list_what_can_be_chosen() {
    insta::assert_snapshot!(refusal("firewall: on\netcd_binaries: upstream\nset_hostname: never\nworker_batch: 0\n"), @"
    cluster.yaml:9: `firewall` is `on`, which is not a valid value; write `match` (as on the existing masters), `disable` (disables firewall and SELinux), `open-ports` (keeps both, opens the ports) or `keep` (changes neither)
    cluster.yaml:10: `etcd_binaries` is neither `copy` nor a tarball; write `copy` (from an existing master) or `{ tarball: PATH, sha256: HEX }`
    cluster.yaml:11: `set_hostname` is `never`, which is not a boolean; write `true` or `false`
    cluster.yaml:12: `worker_batch` is `0`, which is not a valid number; write a number from 1 to 1000, or remove the line to use a tenth of the workers
    ");
    insta::assert_snapshot!(refusal("etcd_binaries: { sha256: 00 }\ncertificates: { lifetime_days: 0 }\n"), @"
    cluster.yaml:9: `etcd_binaries.tarball` is missing; add the path of the release tarball on this machine, or write `etcd_binaries: copy`
    cluster.yaml:9: `etcd_binaries.sha256` is `00`, which has 2 digits instead of 64; write the checksum that `sha256sum` prints
    cluster.yaml:10: `certificates.lifetime_days` is `0`, which is not a valid number of days; write a whole number from 1 to 36500, or remove the line to keep the current lifetime
    ");
    let sha1 = "0".repeat(40);
    insta::assert_snapshot!(refusal(&format!("etcd_binaries: {{ tarball: etcd.tgz, sha256: {sha1} }}\n")), @"
    cluster.yaml:9: `etcd_binaries.tarball` is `etcd.tgz`, which is not an absolute path; write the full path, starting with `/` or `~/`
    cluster.yaml:9: `etcd_binaries.sha256` is `0000000000000000000000000000000000000000`, a SHA-1 checksum; write the checksum that `sha256sum` prints
    ");
    insta::assert_snapshot!(refusal("lang: fr\n"), @"cluster.yaml:9: `lang` is `fr`, which is not a supported language; write `en` (English) or `zh` (Chinese)");
    assert!(with("two_person_approval: true\n").two_person_approval && !with("").two_person_approval);
    assert_eq!(with("lang: zh\n").lang, Some(crate::lang::Lang::Chinese));
    assert_eq!(with("firewall: Keep\n").firewall, FirewallChoice::Keep);
    insta::assert_snapshot!(refusal("certificates: 365\n"), @"cluster.yaml:9: `certificates` must be a mapping, not a single value; write `key: value` lines; valid keys: lifetime_days");
}

#[test]
fn other_remarks() {
    let said = |more: &str| lines(&with(more).notices, |n| format!("{:?} {}", n.line, n.text));
    insta::assert_snapshot!(said("workers:\n- {name: w, address: fd00::1}\n"), @"Some(10) IPv4 and IPv6 addresses are mixed: all hosts must reach each other over both. The TLS test checks this.");
    insta::assert_snapshot!(said("certificates: { lifetime_days: 36135 }\n"), @"Some(9) The certificate lifetime is 36135 days. Some clients reject more than 825, and a stolen key would work just as long.");
    insta::assert_snapshot!(said("certificates: { lifetime_days: 7 }\n"), @"Some(9) The certificate lifetime is only 7 days. Renew in time: etcd rejects expired certificates.");
    insta::assert_snapshot!(said("ssh: { user: ops }\n"), @"None The login user is `ops`, but banister needs root. Set `ssh.sudo` to `true`.");
    assert_eq!(said("ssh: { user: ops, sudo: true }\n"), "");
}

#[test]
fn a_tilde_needs_a_home() {
    let text = format!("{SMALL}ssh: {{ identity_file: ~/.ssh/id }}\n");
    insta::assert_snapshot!(parse(&text, Path::new("c.yaml"), None).unwrap_err(), @"c.yaml:9: `ssh.identity_file` is `~/.ssh/id`, but your home directory is unknown; write the full path, starting with `/`");
}

#[test]
fn node_names_longer_than_kubernetes_takes_are_refused() {
    let text = format!("domain: {}.example.com\n", "d".repeat(55));
    insta::assert_snapshot!(refusal(&text).lines().next().unwrap_or_default(), @"cluster.yaml:3: the node name `a1.ddddddddddddddddddddddddddddddddddddddddddddddddddddddd.example.com` has 70 characters, but Kubernetes allows only 63; shorten the name, or the domain on line 9");
}

#[test]
fn the_sample_in_the_docs_is_a_cluster_file() {
    let page = include_str!("../../../../docs/masters.md");
    let sample = page.split("```yaml\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
    let cluster = parse(sample, Path::new("masters.md"), Some(Path::new("/home/ops"))).unwrap();
    assert_eq!((cluster.masters.keep.len(), cluster.workers.len()), (5, 1));
}

#[test]
fn every_key_is_documented() {
    let reference = include_str!("../../../../docs/reference/cluster-file.md");
    let groups = [
        ("", build::TOP),
        ("", hosts::HOST),
        ("", hosts::SSH),
        ("etcd.", layout::ETCD),
        ("kubernetes.", layout::KUBERNETES),
        ("kubernetes.calico.", layout::CALICO),
        ("etcd_binaries.", layout::BINARIES),
        ("", "backup_dir, certificates.lifetime_days"),
    ];
    let keys = groups.iter().flat_map(|(place, keys)| keys.split(", ").map(move |key| format!("{place}{key}")));
    // These mappings have no row, but their keys have.
    let keys = keys.filter(|key| !["certificates", "kubernetes.calico"].contains(&key.as_str()));
    let missing: Vec<_> = keys.filter(|key| !reference.contains(&format!("| `{key}` |"))).collect();
    assert_eq!(missing, [""; 0]);
}

/// Ignoring one of them would drop a master, a bastion or the second approval without a word.
#[test]
fn the_keys_and_values_of_the_first_release_are_refused() {
    for more in ["join: []", "binaries: copy", "two_key: true", "ssh: { identity: /k }", "ssh: { jump: b }"] {
        assert!(refusal(more).contains("unknown key"), "{more}");
    }
    for more in ["firewall: off", "firewall: false", "firewall: open", "packages: present"] {
        assert!(refusal(more).contains("which is not a valid value"), "{more}");
    }
    assert!(refusal("etcd_binaries: original").contains("neither `copy` nor a tarball"));
}
