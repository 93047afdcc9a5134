//! The result of the preflight check as plain text without colors: the verdict, the findings with their fixes, a summary,
//! and on request the tables.

use std::iter::{once, repeat};

pub use super::tables::old_and_new;
use super::{condensed::condensed, summary, tables};
use crate::{
    cluster::Cluster,
    inspect::{Code, Finding, Observed, Severity},
    lang::wrap_options,
    remote::clean,
};

/// Width if the terminal's is unknown.
pub const DEFAULT_WIDTH: usize = 80;

/// Longer lines of prose are hard to read.
const WIDEST_TEXT: usize = 100;

/// How much plain output shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Detail {
    #[default]
    Brief,
    Full,
}

/// The first line is `CLUSTER: N blockers, M warnings`. Only a long word makes a line wider than `width`. `now` is in seconds
/// since the epoch.
pub fn show(cluster: &Cluster, observed: &Observed, now: i64, width: usize, detail: Detail) -> String {
    let text_width = width.min(WIDEST_TEXT);
    let all = if detail == Detail::Full { observed.findings.clone() } else { condensed(cluster, &observed.findings) };
    let mut paragraphs = vec![verdict(cluster, &all)];
    paragraphs.extend(findings(&all, text_width, detail));
    paragraphs.push(summary::paragraph(cluster, observed, now, text_width, detail));
    match detail {
        Detail::Brief => paragraphs.push(tr!("Add --wide to see all findings in full, and the tables.")),
        Detail::Full => paragraphs.extend(tables::all(cluster, observed, now, width)),
    }
    paragraphs.retain(|paragraph| !paragraph.is_empty());
    paragraphs.join("\n\n") + "\n"
}

fn verdict(cluster: &Cluster, findings: &[Finding]) -> String {
    let count = |severity| findings.iter().filter(|f| f.severity == severity).count();
    let blockers = tr!("{n} blocker" | "{n} blockers" % count(Severity::Block));
    let warnings = tr!("{n} warning" | "{n} warnings" % count(Severity::Warn));
    tr!("{cluster}: {blockers}, {warnings}", cluster = clean::line(&cluster.name), blockers, warnings)
}

/// In brief, only the most severe problems have their reasons and fixes, and notes appear only without a blocker.
fn findings(all: &[Finding], width: usize, detail: Detail) -> Vec<String> {
    if detail == Detail::Full {
        return all.iter().map(|finding| in_full(finding, width)).collect();
    }
    let is_blocked = all.iter().any(|finding| finding.severity == Severity::Block);
    let (urgent, lesser) =
        if is_blocked { (Severity::Block, Severity::Warn) } else { (Severity::Warn, Severity::Info) };
    // The summary has the first expiry.
    let of = |severity| {
        all.iter().filter(move |f| f.severity == severity && f.code != Code::CertFirst && !f.is_about_a_run())
    };
    // Without this note, the absence of a finding would suggest that the data is the same.
    let skipped = of(Severity::Info).filter(|f| is_blocked && f.code == Code::EtcdHashesUnknown);
    let acknowledged =
        of(Severity::Info).filter(|f| is_blocked && f.code != Code::EtcdHashesUnknown && f.acknowledged.is_some());
    let headlines: Vec<_> =
        of(lesser).chain(skipped).chain(acknowledged).map(|finding| headline(finding, width)).collect();
    let runs = all.iter().filter(|finding| finding.is_about_a_run());
    runs.chain(of(urgent)).map(|finding| in_full(finding, width)).chain([headlines.join("\n")]).collect()
}

pub(super) fn severity_label(severity: Severity) -> &'static str {
    match severity {
        Severity::Block => trs!("BLOCK"),
        Severity::Warn => trs!("WARN "),
        Severity::Info => trs!("info "),
    }
}

fn headline(finding: &Finding, width: usize) -> String {
    labeled(&format!("{}  ", severity_label(finding.severity)), &finding.headline(), width)
}

fn in_full(finding: &Finding, width: usize) -> String {
    let mut parts = vec![headline(finding, width)];
    if !finding.causes.is_empty() {
        parts.push(labeled(trs!("    effects "), &finding.consequences(), width));
    }
    parts.push(labeled(trs!("    impact  "), &finding.why, width));
    parts.push(labeled(trs!("    fix     "), &finding.fix, width));
    parts.join("\n")
}

/// Cleans a text, and wraps it to the right of its label.
pub(in crate::inspect) fn labeled(label: &str, text: &str, width: usize) -> String {
    let indent = " ".repeat(textwrap::core::display_width(label));
    let wrap = |(line, label)| {
        let options = wrap_options(width).break_words(false).initial_indent(label).subsequent_indent(&indent);
        textwrap::fill(&clean::line(line), options)
    };
    let labels = once(label).chain(repeat(indent.as_str()));
    text.split('\n').zip(labels).map(wrap).collect::<Vec<_>>().join("\n")
}

/// Formats a size in bytes, rounded down: `331 MiB`. Up to 10 GiB in MiB.
pub fn bytes(n: u64) -> String {
    match n {
        0..1024 => format!("{n} B"),
        1024..1_048_576 => format!("{} KiB", n >> 10),
        1_048_576..10_737_418_240 => format!("{} MiB", n >> 20),
        _ => format!("{} GiB", n >> 30),
    }
}

#[cfg(test)]
mod tests {
    use unicode_width::UnicodeWidthStr;

    use super::*;
    use crate::inspect::findings::fixture::{Base, DAY, NOW};

    /// A cluster with many different problems.
    fn troubled() -> Base {
        let mut base = Base::healthy();
        base.cluster.masters.keep[0].comment = Some("上海机房 一号".into());
        base.down("master03");
        base.facts("master02").clock_offset_ms = -31_000;
        base.facts("master04").firewalld = "active".into();
        base.on("master02").ca.as_mut().unwrap().cert.as_mut().unwrap().not_after = NOW + 12 * DAY;
        base.member("master02").status = Err("connection refused".into());
        let joined = base.joined("master04");
        joined.name.clear();
        joined.learner = true;
        joined.status = Err("connection refused".into());
        base
    }

    macro_rules! assert_shown {
        ($name:expr, $text:expr) => {{
            let mut settings = insta::Settings::clone_current();
            settings.set_snapshot_path(concat!(env!("CARGO_MANIFEST_DIR"), "/snapshots"));
            settings.set_prepend_module_to_snapshot(false);
            settings.bind(|| insta::assert_snapshot!($name, $text));
        }};
    }

    fn text(base: &Base, width: usize, detail: Detail) -> String {
        show(&base.cluster, &base.observed(), NOW, width, detail)
    }

    #[test]
    fn a_healthy_cluster_as_text() {
        assert_shown!("preflight_healthy_80", text(&Base::healthy(), 80, Detail::Brief));
    }

    #[test]
    fn a_troubled_cluster_as_text() {
        assert_shown!("preflight_troubled_80", text(&troubled(), 80, Detail::Brief));
        assert_shown!("preflight_troubled_120", text(&troubled(), 120, Detail::Full));
    }

    #[test]
    fn a_dead_master_and_its_fix_fit_on_one_screen() {
        let mut base = Base::healthy();
        base.down("master03");
        base.member("master03").status = Err("no route to host".into());
        base.facts("node01").clock_offset_ms = 9_000;
        let text = text(&base, 80, Detail::Brief);
        assert!(text.starts_with("prod: 1 blocker, 1 warning\n\nBLOCK  master03: "), "{text}");
        let unwrapped = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(unwrapped.contains("replace it") && unwrapped.contains("`remove: true`"), "{text}");
        assert!(text.lines().count() <= 22, "the command and the next prompt need a line each:\n{text}");
        assert_shown!("preflight_dead_master_80", text);
    }

    #[test]
    fn a_blocker_hides_all_notes_except_that_the_members_were_not_compared() {
        let blocker = |what: &str| Finding::block(None, what, "The reason.", "The fix.");
        let note = |code: Code, what: &str| Finding { code, severity: Severity::Info, ..blocker(what) };
        let all = [blocker("full"), note(Code::EtcdHashesUnknown, "not compared"), note(Code::CertOfUser, "of a user")];
        let shown = findings(&all, 80, Detail::Brief).concat();
        assert!(shown.contains("not compared") && !shown.contains("of a user"), "{shown}");
    }

    #[test]
    fn cordoned_masters_are_no_warning() {
        Base::with(|base| base.nodes()[0].unschedulable = true).assert_quiet();
    }

    #[test]
    fn no_line_is_wider_than_asked_for() {
        let base = troubled();
        for width in [60, 80, 100, 120, 200] {
            for line in text(&base, width, Detail::Full).lines() {
                assert!(line.width() <= width, "{} > {width}: {line}", line.width());
            }
        }
    }

    #[test]
    fn silence_of_etcd_is_shown_with_its_reason() {
        let base = Base::with(|base| base.etcd = Err("\u{1b}[2Jno route\nprod: 0 blockers".into()));
        let text = text(&base, 80, Detail::Full);
        assert!(text.starts_with("prod: 1 blocker, 0 warnings\n"), "{text}");
        assert!(text.contains("no route") && text.contains("etcd          NO REPLY"), "{text}");
        assert!(!text.contains('\u{1b}') && !text.contains("\nprod"), "{text}");
    }

    #[test]
    fn bytes_read_well() {
        assert_eq!(bytes(512), "512 B");
        assert_eq!(bytes((331 << 20) - 1), "330 MiB");
        assert_eq!(bytes(40 << 30), "40 GiB");
    }
}
