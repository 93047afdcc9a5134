use std::net::IpAddr;

use super::*;

fn ip(n: u8) -> IpAddr {
    IpAddr::from([10, 10, 33, n])
}

fn master(n: u8) -> Master {
    let name = format!("master0{}", n - 36);
    Master { node_name: format!("{name}.example.com"), host: Listed { name, address: ip(n) } }
}

/// From the first of the `existing` masters to the first `new` one.
fn conversion(existing: &[u8], new: &[u8]) -> Conversion {
    let lists = Completion {
        existing: existing.iter().map(|n| master(*n).host).collect(),
        new: new.iter().copied().map(ip).collect(),
    };
    Conversion::new(master(existing[0]), master(new[0]), lists)
}

fn three_masters() -> Conversion {
    conversion(&[37, 38, 39], &[40, 41])
}

fn one_master() -> Conversion {
    conversion(&[37], &[40, 41])
}

const THREE: &str = "https://10.10.33.37:2379,https://10.10.33.38:2379,https://10.10.33.39:2379";
const FIVE: &str = "https://10.10.33.37:2379,https://10.10.33.38:2379,https://10.10.33.39:2379,https://10.10.33.40:2379,https://10.10.33.41:2379";

#[test]
fn an_apiservers_manifest_gets_its_own_address_and_every_member() {
    let text = format!(
        "{{\"spec\": {{\"containers\": [{{\"command\": [\n\t\"kube-apiserver\",\n\t  \"--advertise-address=10.10.33.37\",\n  \"--apiserver-count=3\",\n \"--bind-address=0.0.0.0\",\n  \"--etcd-servers={THREE}\"]}}]}}}}"
    );
    let out = three_masters().structured(&text).unwrap();
    let want =
        text.replace("address=10.10.33.37", "address=10.10.33.40").replace("count=3", "count=5").replace(THREE, FIVE);
    assert_eq!(out, want);
    assert_eq!(three_masters().structured(&out).unwrap(), out, "again changes nothing");
    let left = mentions(&out, &three_masters());
    assert_eq!(left.len(), 1);
    assert_eq!(left[0].explained, Some("a list of all masters"));
}

#[test]
fn clients_point_at_their_own_apiserver_in_the_form_they_have() {
    let text = "# of master01\nclusters:\n- cluster:\n    server: 10.10.33.37\n- cluster:\n    server: 'https://10.10.33.37:6443'\ncontexts:\n- name: admin@master01\n";
    let out = three_masters().structured(text).unwrap();
    assert_eq!(out, text.replace("10.10.33.37", "10.10.33.40"));
    let left = mentions(&out, &three_masters());
    assert_eq!(left.iter().map(|m| (m.line, m.explained.is_some())).collect::<Vec<_>>(), [(1, true), (8, false)]);
}

#[test]
fn calicos_endpoints_list_every_member_and_comments_stay() {
    let text = format!(
        "# was https://10.10.33.37:2379 once\nkind: ConfigMap\ndata:\n  etcd_endpoints: \"{THREE}\" # all of them\n---\nkind: Secret\ndata:\n  etcd-key: c2VjcmV0IGtleQ==\n"
    );
    let out = three_masters().structured(&text).unwrap();
    assert_eq!(out, text.replace(THREE, FIVE));
    assert!(masked(&out).contains("etcd-key: (secret, 16 characters)") && masked(&out).contains(FIVE));
}

#[test]
fn with_one_master_a_list_of_members_still_gets_longer_and_a_server_is_its_own() {
    let text = "spec:\n  containers:\n  - args: [--etcd-servers=https://10.10.33.37:2379, --master=https://10.10.33.37:6443]\n";
    let out = one_master().structured(text).unwrap();
    let all = "\"--etcd-servers=https://10.10.33.37:2379,https://10.10.33.40:2379,https://10.10.33.41:2379\"";
    let want = text.replace("--etcd-servers=https://10.10.33.37:2379", all).replace("37:6443", "40:6443");
    assert_eq!(out, want, "a list with commas inside of [ ] needs quotes");
}

#[test]
fn an_etcd_of_the_loopback_stays_its_own() {
    let text = "spec:\n  containers:\n  - args: [--etcd-servers=https://127.0.0.1:2379]\n";
    assert_eq!(three_masters().structured(text).unwrap(), text);
}

#[test]
fn kubelets_variables_get_name_and_address() {
    let text = "# --node-ip=10.10.33.37\nKUBELET_ADDRESS=\"--address=0.0.0.0\"\nKUBELET_ARGS=\"--hostname-override=master01.example.com --node-ip 10.10.33.37 \\\n  --v=2\"\nNODE_IP=10.10.33.37\n";
    assert!(is_environment(text) && !is_environment("clusters:\n- a\n") && !is_environment(""));
    let out = three_masters().lines(text);
    let want = text
        .replace("override=master01", "override=master04")
        .replace("node-ip 10.10.33.37", "node-ip 10.10.33.40")
        .replace("IP=10.10.33.37", "IP=10.10.33.40");
    assert_eq!(out, want);
    assert_eq!(mentions(&out, &three_masters()).iter().filter(|m| m.explained.is_none()).count(), 0);
}

#[test]
fn a_list_that_lacks_a_master_is_not_guessed_at() {
    let text = "upstream: [\"10.10.33.37:1,10.10.33.38:1\"]\n";
    assert_eq!(three_masters().structured(text).unwrap(), text);
    assert_eq!(mentions(text, &three_masters())[0].explained, None);
}

#[test]
fn a_list_of_one_line_each_is_explained_and_a_longer_address_is_another() {
    let text = "IP.4 = 10.10.33.37\nIP.5 = 10.10.33.38\nIP.6 = 10.10.33.39\nserver = 10.10.33.37\nother = 10.10.33.370 110.10.33.37 master01-old\n";
    let found: Vec<_> = mentions(text, &three_masters()).iter().map(|m| (m.line, m.explained.is_some())).collect();
    assert_eq!(found, [(1, true), (4, false)]);
}

#[test]
fn a_name_in_a_list_of_members_is_explained_also_if_the_others_leave() {
    let list = "--etcd-servers=https://master01.example.com:2379,https://master02.example.com:2379";
    let is_explained = |text: &str| mentions(text, &one_master())[0].explained.is_some();
    assert!(is_explained(list));
    assert!(!is_explained(&format!("{list} --external-hostname=master01.example.com")));
    assert!(!is_explained(&list.replace("etcd-servers", "peers")));
}

#[test]
fn no_key_or_token_is_shown() {
    let text = "users:\n- user:\n    client-certificate-data: cHVibGlj\n    client-key-data: cHJpdmF0ZQ==\n    token: abcdef.123456\n";
    let shown = masked(text);
    assert!(!shown.contains("cHJpdmF0ZQ") && !shown.contains("abcdef") && shown.contains("cHVibGlj"));
    let proxy = "HTTP_PROXY=http://ops:hunter2@10.0.0.9:3128/\nSEE=https://example.com/a@b\n";
    assert_eq!(masked(proxy), proxy.replace("ops:hunter2", "(secret)"));
    let settings = masked("REGISTRY_PASSWORD=\"hunter2 a=b\"\nARGS=--token=hunter3= --client-cert-auth=true\n");
    assert!(
        !settings.contains("hunter") && !settings.contains("a=b") && settings.ends_with("--client-cert-auth=true\n")
    );
    assert!(!masked("token: abc\nname: x\n").contains("abc"), "a short one");
}

#[test]
fn a_list_that_an_earlier_run_left_short_gets_every_member() {
    let conversion = conversion(&[37, 38, 39, 40], &[41]);
    let text = format!("apiVersion: v1\nspec:\n  etcdEndpoints: {THREE}\n");
    assert_eq!(conversion.structured(&text).unwrap(), text.replace(THREE, FIVE));
    let elsewhere = text.replace("etcdEndpoints", "peers");
    assert_eq!(conversion.structured(&elsewhere).unwrap(), elsewhere, "it is not known what that lists");
}

#[test]
fn a_master_of_now_learns_of_new_members_and_of_nothing_else() {
    let text = format!(
        "{{\"nodename\": \"master01.example.com\", \"host\": \"10.10.33.37\",\n \"etcd_endpoints\": \"{THREE}\"}}"
    );
    let out = three_masters().lists.structured(&text).unwrap();
    assert_eq!(out, text.replace(THREE, FIVE));
    assert_eq!(three_masters().lists.structured(&out).unwrap(), out, "again changes nothing");
}

#[test]
fn a_list_that_begins_with_a_removed_master_stays_on_its_line() {
    let conversion = conversion(&[38, 39], &[40]);
    let list = THREE;
    for line in [format!("  --etcd-servers={list} \\\n"), format!("ETCD_SERVERS=\"{list}\"\n")] {
        assert_eq!(conversion.lines(&line), line.replace(list, &format!("{list},https://10.10.33.40:2379")));
    }
}

#[test]
fn a_new_apiserver_keeps_the_issuer_of_the_existing_tokens() {
    for flag in ["- --service-account-issuer=", "- --service-account-issuer\n- ", "- --api-audiences="] {
        let text = format!("command:\n{flag}https://10.10.33.37:6443\n- --advertise-address=10.10.33.37\n");
        let out = three_masters().structured(&text).unwrap();
        assert_eq!(out, text.replace("address=10.10.33.37", "address=10.10.33.40"));
        assert_eq!(mentions(&out, &three_masters())[0].explained, Some("a setting that all masters share"));
    }
    let unit = "ExecStart=/bin/kube-apiserver --service-account-issuer https://master01.example.com:6443\n";
    assert_eq!(three_masters().lines(unit), unit);
}
