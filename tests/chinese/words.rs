//! Texts in Chinese that no screen of the scenes shows.

use std::path::Path;

use banister::{
    cluster::{HostName, Voters, file},
    engine::texts,
    pki::PkiError,
    procedures::catalog,
    remote::RemoteError,
};
use unicode_width::UnicodeWidthStr as _;

use crate::in_chinese;

fn han(text: &str) -> bool {
    text.chars().any(|c| ('\u{4e00}'..='\u{9fff}').contains(&c))
}

#[test]
fn every_step_has_its_chinese_words_and_they_fit() {
    in_chinese();
    for kind in catalog::kinds().iter().map(|about| about.kind) {
        let english = &texts::entry(kind).en;
        let words = texts::text(kind);
        let title = texts::title(kind, Some(&HostName::new("master04")));
        assert!(title.width() <= texts::TITLE_COLUMNS && !title.contains('…'), "{kind}: {title}");
        for text in [&words.title, &words.what, &words.why, &words.runbook, &words.undo.until, &words.undo.cost] {
            assert!(han(text) && !text.contains('\n') && !text.contains('！'), "{kind}: {text}");
        }
        assert_eq!(english.title.contains("{host}"), words.title.contains("{host}"), "{kind}");
    }
}

#[test]
fn errors_are_chinese_and_keep_what_they_name() {
    in_chinese();
    let lost = RemoteError::Lost { host: HostName::new("master04"), what: "systemctl start etcd.service".into() };
    assert_eq!(
        lost.to_string(),
        "master04：执行“systemctl start etcd.service”时连接断开，结果未知；重新运行时会先检查主机"
    );
    assert_eq!(PkiError::NoCertificate.to_string(), "没有找到 PEM 证书；检查该文件是否为证书，而不是密钥或 CSR");
    let problems = file::parse("cluster: prod\nlang: fr\n", Path::new("cluster.yaml"), None).unwrap_err().to_string();
    assert!(problems.contains("`lang` 的值是 `fr`，banister 不支持这种语言"), "{problems}");
    assert!(problems.lines().all(han), "{problems}");
}

#[test]
fn counts_have_no_plural() {
    in_chinese();
    let voters = |total| Voters { total, healthy: total, learners: 1 };
    assert_eq!(voters(1).sentence(), "1 个 voter，quorum 1，可容忍 0 个故障，1 个 learner");
    assert_eq!(voters(3).sentence(), "3 个 voter，quorum 2，可容忍 1 个故障，1 个 learner");
    assert_eq!(voters(3).if_one_dies(), "仍有 quorum");
}
