//! Words that banister does not use, because an on-call engineer would have to translate them.

use std::{path::Path, sync::LazyLock};

use regex::Regex;

use crate::sources::{
    texts::texts,
    tree::{files, root},
};

/// Pattern, and what to write instead. Upper and lower case count as the same.
const BANNED: &[(&str, &str)] = &[
    (r"\bmend(s|ed|ing)?\b", "fix"),
    (r"\bgrowths?\b|\bgrow(ing|n)\b", "add masters; scale-out"),
    (r"\boriginals\b|\b(an|each|every|no|first) original\b|\bjoiners?\b", "existing master; new master"),
    (r"(?-i:\bchapters?\b)", "phase"),
    (r"\bsurvey(s|ed|ing)?\b", "preflight check"),
    (r"\blook(s|ed|ing)? (again|afresh|whether)\b|\blooked at\b", "check again; check"),
    (r"\b(prove|proves|proved|proven|proving|proofs?)\b", "verify; result"),
    (r"\bway back\b|\b(takes?|taken|taking|took|puts?|putting)( \S+){0,3} back\b", "undo; restore (files)"),
    (r"\bpoints? of no return\b|\btwo[- _]keys?\b|\bsecond key\b", "quorum change; two-person approval"),
    (r"\bmeanwhile\b|\brehears(e|es|ed|al|als|ing)\b|\blone etcd\b", "during this step; test TLS; temporary etcd"),
    (r"\b(say|says|said|saying) yes\b|\bdeeds?\b", "approve; action"),
    (r"\b(whoever|whomever|whom|somebody|nobody)\b", "name the person or program"),
    (r"\bwhat (runs|lies|there is|is there|was there)\b", "a noun"),
    (r"\b(afresh|anew|beforehand|how-manieth|of now|so many|so much)\b", "again; in advance; current; a number"),
    (
        r"\b(now and then|in step|at stake|to spare|make room)\b",
        "intermittently; in sync; at risk; extra; free up space",
    ),
    (
        r#"\b(make|makes|made) no sense\b|(^"?|[^e] )is no (good|healthy|list|member|private|voter)\b"#,
        "cannot be parsed; is not a",
    ),
    (r"\b(lies?|lay|stands?) (in|on|at|below|there|beside|behind|here|alone)\b", "is in"),
    (r"\b(go|goes|going) on\b", "continue"),
    (
        r"\b(it|which|that|steps?|return|sudo) wants?\b|\bspeaks? (of|for|against)\b|\bis to (be|have|become|join)\b",
        "needs; mentions; will",
    ),
    (r"\b(colour|behaviour|practis|recognis)\w*", "American spelling"),
];

/// Parts of identifiers.
const IDENTIFIERS: &str = "mend|mended|growth|grow|grown|original|originals|joiner|joiners|chapter|chapters|survey|rehearse|rehearsal|proof|proofs|prove|proven|deed|deeds|witness|door|doors|remedy|remedies|headless|colour|colours|behaviour";

static PATTERNS: LazyLock<Vec<(Regex, &str)>> = LazyLock::new(|| {
    // With the word boundaries of Unicode, a search takes many times as long.
    let regex = |pattern: &str| Regex::new(&format!("(?i:{})", pattern.replace(r"\b", r"(?-u:\b)"))).unwrap();
    BANNED.iter().map(|(pattern, instead)| (regex(pattern), *instead)).collect()
});

fn banned(place: &str, text: &str, found: &mut Vec<String>) {
    // Code in backticks is quoted from elsewhere.
    let plain: String = text.split('`').step_by(2).collect::<Vec<_>>().join("`");
    for (pattern, instead) in &*PATTERNS {
        if let Some(word) = pattern.find(&plain) {
            found.push(format!("{place}: {:?}: write: {instead}", word.as_str().trim()));
        }
    }
}

#[test]
fn nothing_has_to_be_translated() {
    let root = root();
    let mut found = Vec::new();
    for text in texts().0 {
        banned(&text.place, &text.key, &mut found);
    }
    let chinese = |p: &Path| p.to_string_lossy().contains("/zh/") || p.to_string_lossy().contains(".zh.");
    let mut prose: Vec<_> = [files(&root.join("assets")), files(&root.join("docs"))].concat();
    prose.retain(|p| p.extension().is_some_and(|e| e == "md" || e == "yaml") && !chinese(p));
    prose.extend(["README.md", "CHANGELOG.md", "tests/faults.md", "tests/lab/README.md"].map(|f| root.join(f)));
    for file in prose {
        let name = file.strip_prefix(root).unwrap().display().to_string();
        // A paragraph at a time: a phrase can wrap.
        for paragraph in std::fs::read_to_string(&file).unwrap().split("\n\n") {
            banned(&name, &paragraph.split_whitespace().collect::<Vec<_>>().join(" "), &mut found);
        }
    }
    let humps = Regex::new("([a-z0-9])([A-Z])").unwrap();
    let part = Regex::new(&format!("^({IDENTIFIERS})$")).unwrap();
    for file in files(&root.join("src")).iter().chain(&files(&root.join("tests"))) {
        let Some("rs") = file.extension().and_then(|e| e.to_str()) else { continue };
        let name = file.strip_prefix(root).unwrap().display().to_string();
        let source = std::fs::read_to_string(file).unwrap();
        let comment = |l: &str| l.trim_start().starts_with("//");
        let comments: Vec<_> =
            source.lines().filter(|l| comment(l)).map(|l| l.trim_start().trim_start_matches(['/', '!', ' '])).collect();
        banned(&name, &comments.join(" "), &mut found);
        let tokens: proc_macro2::TokenStream = source.parse().unwrap();
        for identifier in super::texts::identifiers(tokens) {
            let spaced = humps.replace_all(&identifier, "${1}_$2").to_lowercase();
            if spaced.split('_').any(|p| part.is_match(p)) {
                found.push(format!("{name}: {identifier}"));
            }
        }
    }
    found.sort();
    found.dedup();
    assert!(found.is_empty(), "{} wrong:\n{}", found.len(), found.join("\n"));
}

#[test]
fn a_banned_word_is_found_with_what_to_write() {
    let mut found = Vec::new();
    banned("x", "ask the joiner; `joiner`", &mut found);
    banned("x", "`joiner` alone", &mut found);
    assert_eq!(found, ["x: \"joiner\": write: existing master; new master"]);
}
