//! Seeded tests of the editors: an edit changes only its value, no input panics, and a file over the limit is refused.

use std::net::IpAddr;

use super::{
    EditError,
    chance::Chance,
    etcd_conf,
    etcd_member::{self, NewMember, Syntax},
    etcd_pod, etcd_yaml, kubeadm_config, kubelet_env, manifest,
    master_lists::Completion,
    new_master::{self, Conversion, Master},
    nginx_conf, openssl_conf,
    renaming::Renaming,
    roster::Listed,
    unit,
};
use crate::{cluster::HostName, pki::San};

const SEEDS: u64 = 150;
const OLD: &str = "https://10.0.0.1:2379";
const NEW: &str = "https://10.0.0.1:2379,https://10.0.0.4:2379";

/// A file with `@` in place of the value that an edit changes. Its comments have the old value, too.
type Sample = fn(&mut Chance) -> String;
type Edit = fn(&str, &str) -> Result<String, EditError>;

fn environment_file(chance: &mut Chance) -> String {
    let comment = chance.pick(&["", "# --etcd-servers=https://10.0.0.1:2379\n", "; é \"\n"]);
    let gap = chance.pick(&[" ", " \\\n  ", "\t", " \\\r\n"]);
    let sign = chance.pick(&["=", " "]);
    let (start, end) = chance.pick(&[("ARGS=\"", "\""), ("ARGS='", "'"), ("[Service]\nExecStart=/bin/k ", "")]);
    format!("{comment}{start}--name=m1{gap}--etcd-servers{sign}@{gap}--etcd-servers-overrides={OLD}{end}\n{comment}")
}

fn config_file(chance: &mut Chance) -> String {
    let comment = chance.pick(&["", " # https://10.0.0.1:2379", "   # é"]);
    let quote = chance.pick(&["", "'", "\""]);
    let text = format!(
        "name: m1\nlisten-client-urls: {OLD}\nadvertise-client-urls: {quote}@{quote}{comment}\ninitial-cluster: m1={OLD}\n\
         peer-transport-security:\n  cert-file: /m1.pem{comment}\n"
    );
    text.replace('\n', chance.pick(&["\n", "\r\n", "\n\n"]))
}

fn pod(chance: &mut Chance) -> String {
    let quote = chance.pick(&["", "'", "\""]);
    let yaml = format!(
        "# --etcd-servers={OLD}\nkind: Pod\nspec:\n  containers:\n  - command:\n    - kube-apiserver\n    - --x={OLD}\n    \
         - {quote}--etcd-servers=@{quote}\n"
    );
    let json = format!(
        r#"{{"spec": {{"containers": [{{"command": ["kube-apiserver", "--etcd-servers=@", "--x={OLD}"]}}]}}}}"#
    );
    if chance.below(2) == 0 { yaml } else { json.replace(", ", chance.pick(&[",", ",\n\t", " , "])) }
}

const EDITORS: [(Sample, Edit); 3] = [
    (environment_file, |text, value| etcd_conf::set_flag(text, "etcd-servers", value)),
    (config_file, |text, value| etcd_yaml::set_flag(text, "advertise-client-urls", value)),
    (pod, |text, value| manifest::set_flag(text, "etcd-servers", value)),
];

fn nginx(chance: &mut Chance) -> String {
    let gap = chance.pick(&[" ", "\n    ", "\r\n\t", " # server 10.0.0.4:6443; }\n  "]);
    let more = chance.pick(&["", " max_fails=3"]);
    format!("stream {{{gap}upstream a {{{gap}server 10.0.0.1:6443{more};{gap}server m2:6443{more};{gap}}}{gap}}}\n")
}

fn masters(numbers: &[u8]) -> Vec<Vec<String>> {
    numbers.iter().map(|n| vec![format!("10.0.0.{n}:6443"), format!("m{n}:6443")]).collect()
}

fn openssl(chance: &mut Chance) -> String {
    let sign = chance.pick(&["=", " = "]);
    let comment = chance.pick(&["", "# IP.2 = 10.0.0.4\n"]);
    let text = format!(
        "[v3]\nsubjectAltName{sign}@names\n[names]\n{comment}IP.1{sign}10.0.0.1\nDNS.7{sign}a\n\n[other]\nIP.2 = x\n"
    );
    text.replace('\n', chance.pick(&["\n", "\r\n"]))
}

fn address(last: u8) -> IpAddr {
    [10, 0, 0, last].into()
}

#[test]
fn an_edit_changes_only_its_value() {
    for seed in 0..SEEDS {
        let chance = &mut Chance(seed);
        for (sample, edit) in EDITORS {
            let sample = sample(chance);
            let [old, new] = [OLD, NEW].map(|value| sample.replace('@', value));
            assert_eq!(edit(&old, NEW).as_ref(), Ok(&new), "seed {seed}");
            assert_eq!(edit(&new, OLD), Ok(old), "seed {seed}");
        }
    }
}

#[test]
fn a_list_gets_only_the_new_entry() {
    for seed in 0..SEEDS {
        let chance = &mut Chance(seed);
        let text = nginx(chance);
        let added = nginx_conf::with_servers(&text, &masters(&[1, 2]), &masters(&[4])).unwrap();
        assert_eq!(nginx_conf::server_counts(&added, &masters(&[1, 2, 4])), Ok(vec![3]), "seed {seed}");
        assert_eq!(nginx_conf::without_servers(&added, &masters(&[1, 2]), &masters(&[4])[0]), Ok(text), "seed {seed}");

        let text = openssl(chance);
        let added = openssl_conf::with_names(&text, &[San::Ip(address(4))]).unwrap();
        let is_new = |line: &&str| line.starts_with("IP.") && line.contains("10.0.0.4");
        assert_eq!(added.split_inclusive('\n').filter(|line| !is_new(line)).collect::<String>(), text, "seed {seed}");
        assert_eq!(openssl_conf::names(&added).unwrap().len(), 3, "seed {seed}");
    }
}

#[test]
fn a_new_member_differs_only_in_its_own_settings() {
    let members = [("m1".to_owned(), OLD.to_owned()), ("m4".to_owned(), "https://10.0.0.4:2380".to_owned())];
    let new = NewMember {
        host: &HostName::new("m4"),
        name: "m4",
        address: address(4),
        members: &members,
        files: &[("peer-cert-file", "/m4.pem".into())],
    };
    for seed in 0..SEEDS {
        let text = config_file(&mut Chance(seed)).replace('@', "https://m1.example.com:2379");
        let made = etcd_member::for_new_master(Syntax::Yaml, &text, &HostName::new("m1"), address(1), &new);
        let flags = etcd_yaml::flags(&made.unwrap()).unwrap();
        let expected = "https://10.0.0.4:2379 m1=https://10.0.0.1:2379,m4=https://10.0.0.4:2380 existing https://10.0.0.4:2379 m4 /m4.pem";
        assert_eq!(flags.into_values().collect::<Vec<_>>().join(" "), expected, "seed {seed}");
    }
}

/// Gives a text to each parser and editor.
fn read_in_every_way(text: &str) {
    let master = |n: u8| Master {
        host: Listed { name: format!("m{n}"), address: address(n) },
        node_name: format!("m{n}.example.com"),
    };
    let lists = Completion { existing: vec![master(1).host, master(2).host], new: vec![address(4)] };
    let conversion = Conversion::new(master(1), master(4), lists);
    for (_, edit) in EDITORS {
        let _ = edit(text, NEW);
    }
    let new = NewMember { host: &HostName::new("m4"), name: "m4", address: address(4), members: &[], files: &[] };
    for syntax in [Syntax::Words, Syntax::Yaml] {
        let _ = etcd_member::for_new_master(syntax, text, &HostName::new("m1"), address(1), &new);
    }
    let _ = nginx_conf::with_servers(text, &masters(&[1, 2]), &masters(&[4]));
    let _ = nginx_conf::without_servers(text, &masters(&[1]), &masters(&[2])[0]);
    let _ = openssl_conf::with_names(text, &[San::Ip(address(4)), San::Dns("b".into())]);
    let _ = manifest::set_config_entry(text, "etcd_endpoints", NEW);
    let _ = conversion.structured(text);
    new_master::mentions(&conversion.lines(text), &conversion);
    new_master::masked(text);
    let _ = Renaming { names: vec![("m1".into(), "m4".into())], ..Renaming::default() }.file(text, &["m2"]);
    kubeadm_config::with_cert_san(&kubeadm_config::with_value(text, "name", "x"), "a");
    kubelet_env::append(&mut text.to_owned(), "--a=b");
    unit::command(&unit::with_specifiers(text, "a@b"), &unit::variables(text));
    let (peer_url, client_url) = (OLD.to_owned(), OLD.to_owned());
    let new = etcd_pod::NewMember { name: "m4".into(), address: address(4), peer_url, client_url, members: Vec::new() };
    let _ = etcd_pod::for_new_member(text, address(1), &new);
}

#[test]
fn no_damaged_file_causes_a_panic() {
    for seed in 0..SEEDS {
        let chance = &mut Chance(seed);
        for sample in EDITORS.map(|(sample, _)| sample).into_iter().chain([nginx as Sample, openssl]) {
            let text = sample(chance).replacen("=@", &format!("={OLD}"), 1);
            read_in_every_way(&chance.damage(&text));
        }
    }
}

#[test]
fn a_file_over_the_limit_is_refused() {
    let large = "# x\n".repeat(1 << 20);
    let chance = &mut Chance(0);
    for (sample, edit) in EDITORS {
        let error = edit(&(sample(chance).replace('@', OLD) + &large), NEW).unwrap_err();
        assert!(error.to_string().contains("large"), "{error}");
    }
    assert!(openssl_conf::names(&(openssl(chance) + &large)).unwrap_err().to_string().contains("1 MiB"));
    assert!(nginx_conf::includes(&large).unwrap_err().to_string().contains("1 MiB"));
    assert!(nginx_conf::includes(&"a {".repeat(60_000)).unwrap_err().to_string().contains("128 blocks"));
}
