//! Every text for the operator has its Chinese. The tests name what is missing, differs or is left over.

use std::collections::{BTreeMap, BTreeSet};

use crate::sources::{
    catalog::{chinese, placeholders},
    texts::{Text, texts},
    tree::{files, root},
};

/// Files with translations of texts that are not in `tr!`. Other tests compare them with their English texts.
const ELSEWHERE: [&str; 1] = ["cli"]; // src/app/cli/args.rs, against clap's own texts

#[test]
fn the_sources_keep_to_the_rules_of_texts() {
    let (_, wrong) = texts();
    assert!(wrong.is_empty(), "see src/lang/mod.rs:\n{}", wrong.join("\n"));
}

#[test]
fn every_text_has_its_chinese_with_the_same_placeholders() {
    let chinese: BTreeMap<_, _> = chinese().into_iter().map(|e| (e.english.clone(), e)).collect();
    let (texts, _) = texts();
    assert!(!texts.is_empty(), "no text was found: the sources are not where they were");
    let mut wrong = Vec::new();
    for Text { place, key, module } in &texts {
        let Some(entry) = chinese.get(key) else {
            wrong.push(format!("{place}: no Chinese; add to assets/lang/zh/{module}.yaml: {key:?}"));
            continue;
        };
        let ours = placeholders(key);
        let theirs = placeholders(&entry.chinese);
        if ours != theirs {
            wrong.push(format!("{}: {key:?}: the English has {ours:?}, the Chinese {theirs:?}", entry.file));
        }
        if entry.chinese.trim().is_empty() {
            wrong.push(format!("{}: {key:?}: the Chinese is empty", entry.file));
        }
    }
    assert!(wrong.is_empty(), "{} wrong:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn no_chinese_is_left_over_or_stands_twice() {
    let (texts, _) = texts();
    let known: BTreeSet<_> = texts.iter().map(|t| t.key.as_str()).collect();
    let mut seen = BTreeMap::new();
    let mut wrong = Vec::new();
    for entry in chinese().iter().filter(|e| !ELSEWHERE.contains(&e.file.as_str())) {
        if !known.contains(entry.english.as_str()) {
            wrong.push(format!("{}: {:?} stands nowhere in src/ any more; remove it", entry.file, entry.english));
        }
        if let Some(first) = seen.insert(&entry.english, &entry.file) {
            wrong.push(format!("{}: {:?} stands in {first} too; keep one", entry.file, entry.english));
        }
    }
    assert!(wrong.is_empty(), "{} wrong:\n{}", wrong.len(), wrong.join("\n"));
}

/// Each concept has one Chinese term: practice is 练习, a drill is 演练.
#[test]
fn a_concept_has_one_word_in_chinese() {
    let mut wrong = Vec::new();
    for entry in chinese() {
        let english = entry.english.to_lowercase();
        let words: BTreeSet<&str> = english.split(|c: char| !c.is_alphanumeric()).collect();
        let says = |all: &[&str]| all.iter().any(|w| words.contains(w));
        let practice = says(&["practice", "practise"]);
        let drill = says(&["drill", "drills"]);
        let lianxi = entry.chinese.contains("练习");
        let yanlian = entry.chinese.contains("演练");
        // As a command or an option it stays as it is.
        let named = entry.chinese.contains("practice");
        if (practice && !lianxi && !named) || (yanlian && !drill) || (drill && !yanlian && !english.contains("{name}"))
        {
            wrong.push(format!(
                "{}: {:?}: {:?}: practice is 练习, a drill 演练",
                entry.file, entry.english, entry.chinese
            ));
        }
    }
    for path in [files(&root().join("assets")), files(&root().join("docs"))].concat() {
        let text = std::fs::read_to_string(&path).unwrap_or_default();
        for (number, line) in text.lines().enumerate().filter(|(_, l)| l.contains("撤回")) {
            wrong.push(format!("{}:{}: to undo is 撤销, not 撤回: {line}", path.display(), number + 1));
        }
    }
    assert!(wrong.is_empty(), "{} wrong:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn every_file_of_chinese_is_built_in() {
    let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/assets/lang/zh");
    let mut files: Vec<_> = std::fs::read_dir(dir)
        .unwrap()
        .map(|e| e.unwrap().path().file_stem().unwrap().to_string_lossy().into_owned())
        .collect();
    files.sort();
    assert_eq!(files, banister::lang::CHINESE.map(|(name, _)| name.to_owned()), "add it to CHINESE in src/lang/mod.rs");
}
