//! Files as people type them.

use super::samples::{SAMPLE, SMALL, errors, read, refusal, with};
use crate::cluster::{Cluster, file::Edit};

/// Notices name lines.
fn cluster(text: &str) -> Cluster {
    Cluster { notices: Vec::new(), ..read(text).unwrap_or_else(|e| panic!("{e}\n{text}")) }
}

#[test]
fn any_character_in_full_width_is_harmless_or_named_with_its_line() {
    let block = "etcd:\n  - name: e1\n    comment: 机房：北京，二楼\n    address: \"10.10.33.60\"\n";
    let text = format!("{SAMPLE}{block}");
    let clean = cluster(&text);
    for (at, c) in text.char_indices().filter(|(_, c)| " :,{}-\"#".contains(*c)) {
        let typed = if c == ' ' { '\u{3000}' } else { char::from_u32(u32::from(c) + 0xfee0).unwrap() };
        let changed = format!("{}{typed}{}", &text[..at], &text[at + 1..]);
        match read(&changed) {
            Ok(_) => assert_eq!(cluster(&changed), clean, "{changed}"),
            Err(refused) => {
                let line = text[..at].matches('\n').count() + 1;
                let code = format!("U+{:04X}", u32::from(typed));
                let mut problems = refused.problems.iter();
                assert!(problems.any(|p| p.line == Some(line) && p.what.contains(&code)), "{refused}\n{changed}");
            }
        }
    }
}

#[test]
fn a_message_names_the_character_and_its_replacement() {
    insta::assert_snapshot!(refusal("workers：\n  - { name: w1，address: 10.1.1.1 }\n  - { name: “w2”, address: 10.1.1.2 }\n"), @r#"
    cluster.yaml:9: the line contains `：` (U+FF1A); type `:` instead, with an English keyboard layout
    cluster.yaml:10: the line contains `，` (U+FF0C); type `,` instead, with an English keyboard layout
    cluster.yaml:11: the line contains `“` (U+201C); type `"` instead, with an English keyboard layout
    "#);
    let hidden = format!("{SMALL}  - {{ name: a6, address: 10.0.0.6, comment: 旧机器，remove：true }}\n");
    assert!(errors(&hidden).starts_with("cluster.yaml:9: the line contains `，`"), "{}", errors(&hidden));
    assert!(refusal("workers: [{ name: w, ip: 10.1.1.1 }]\n").ends_with("did you mean `address`?"));
}

#[test]
fn values_can_have_any_punctuation() {
    let more = "ssh: { identity_file: /密钥（新）/k }  # 注：密钥\nworkers: [{ name: w, address: 10.1.1.1, comment: 北京，二楼：左 }]\n";
    assert_eq!(with(more).workers[0].comment.as_deref(), Some("北京，二楼：左"));
    assert!(!refusal(&format!("{more}lang: xx\n")).contains("U+"));
}

#[test]
fn harmless_habits_give_the_same_cluster_and_can_be_edited() {
    for text in [
        format!("{SMALL}---\n"),
        format!("---\n{SMALL}---\n# the end\n"),
        SMALL.replace(": ", ":\t").replace("masters:", "masters:\t"),
        SMALL.replace(" }", ", comment: }"),
        SMALL.replace(" }", ", comment: '' }"),
    ] {
        assert_eq!(cluster(&text), cluster(SMALL));
        let edited = Edit::adding("a6 10.0.0.6", None).unwrap().apply(&text).unwrap();
        assert_eq!(cluster(&edited).masters.keep.len(), 6, "{edited}");
    }
}

#[test]
fn an_endpoint_can_be_an_ipv6_address() {
    assert_eq!(
        with("endpoint: \"[2001:DB8::1]:6443\"\n").endpoint,
        crate::cluster::ApiEndpoint::read("2001:db8::1", 6443)
    );
    assert!(refusal("endpoint: 2001:db8::1:6443\n").contains("\"[fd00::9]:6443\""));
}
