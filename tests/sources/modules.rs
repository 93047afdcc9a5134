//! Each module uses only the modules above it in [`ORDER`], which is the table of `docs/architecture.md`. Rust itself allows cycles.

use std::path::{Path, PathBuf};

use proc_macro2::{Delimiter, TokenStream, TokenTree};

use crate::sources::tree::{files_ending, root};

const ORDER: &[&str] = &[
    "lang",
    "pki",
    "cluster",
    "formats",
    "remote",
    "backups",
    "inspect",
    "change",
    "guard",
    "actions",
    "engine",
    "steps",
    "procedures",
    "watch",
    "practice",
    "training",
    "cast",
    "ui",
    "app",
];

/// Modules that the screens must not use, because they do something and are not plain data.
const DOING: &[&str] = &[
    "remote::Remote",
    "remote::SharedRemote",
    "remote::run_ok",
    "remote::shell",
    "remote::ssh",
    "remote::tls",
    "remote::Reader",
    "remote::Op",
    "remote::Look",
    "remote::Do",
    "remote::Put",
    "remote::Io",
    "remote::etcd::EtcdApi",
    "remote::etcd::EtcdLook",
    "remote::etcd::EtcdAccess",
    "inspect::preflight",
    "inspect::inspect_host",
    "inspect::inspect_hosts",
    "inspect::read_running",
    "actions::Action",
    "actions::ActionContext",
    "actions::run",
    "actions::copy",
    "actions::etcd",
    "engine::Engine",
    "engine::RunLog",
    "engine::Operator",
    "engine::Step",
    "engine::SharedStep",
    "engine::run",
    "pki::issue",
    "change::signing",
    "steps::Ctx",
    "procedures::prepare",
    "procedures::Prepared",
    "procedures::Workplace",
    "procedures::RunLogs",
    "procedures::RunLogDir",
    "procedures::history::History",
    "engine::PhasedStep",
];

/// The functions of `pki` that issue a server or client certificate.
const ISSUING: &[&str] = &["reissue", "issue_client"];

/// A path from the crate's root, with its line.
type Use = (usize, Vec<String>);

/// Every path that begins with `crate::` or `super::`, from the crate's root. `module` is where the tokens are.
fn uses(tokens: TokenStream, module: &[String], found: &mut Vec<Use>) {
    let tokens: Vec<_> = tokens.into_iter().collect();
    let word = |at: usize| tokens.get(at).map(ToString::to_string).unwrap_or_default();
    let colons = |at: usize| word(at) == ":" && word(at + 1) == ":";
    let mut at = 0;
    while let Some(token) = tokens.get(at) {
        match (token, tokens.get(at + 2)) {
            (TokenTree::Ident(i), Some(TokenTree::Group(body))) if i == "mod" => {
                uses(body.stream(), &[module, &[word(at + 1)]].concat(), found);
                at += 2;
            }
            (TokenTree::Group(group), _) => uses(group.stream(), module, found),
            (TokenTree::Ident(i), _) if (i == "crate" || i == "super") && colons(at + 1) => {
                let mut root = if i == "crate" { Vec::new() } else { module[..module.len() - 1].to_vec() };
                at += 3;
                while word(at) == "super" && colons(at + 1) {
                    root.pop();
                    at += 3;
                }
                at = tree(&tokens, at, &root, found) - 1;
            }
            _ => {}
        }
        at += 1;
    }
}

/// A path or a use tree; returns where it ends.
fn tree(tokens: &[TokenTree], mut at: usize, root: &[String], found: &mut Vec<Use>) -> usize {
    let mut path = root.to_vec();
    let is = |at: usize, sign: char| matches!(tokens.get(at), Some(TokenTree::Punct(p)) if p.as_char() == sign);
    let mut line = 0;
    while let Some(token) = tokens.get(at) {
        line = token.span().start().line;
        if let TokenTree::Group(group) = token {
            if group.delimiter() == Delimiter::Brace {
                let inner: Vec<_> = group.stream().into_iter().collect();
                let mut from = 0;
                while from < inner.len() {
                    let end = tree(&inner, from, &path, found);
                    // Behind the comma, past a `Name as Other`.
                    from = (end..inner.len()).find(|n| inner[*n].to_string() == ",").unwrap_or(inner.len()) + 1;
                }
                return at + 1;
            }
            break;
        }
        path.push(token.to_string());
        at += 1;
        if !(is(at, ':') && is(at + 1, ':')) {
            break;
        }
        at += 2;
    }
    found.push((line, path));
    at
}

/// The module path of a file below `src/`: `remote/ssh/mod.rs` is `remote::ssh`.
fn module_of(file: &Path) -> Vec<String> {
    let mut path: Vec<_> = file.with_extension("").iter().map(|p| p.to_string_lossy().into_owned()).collect();
    path.retain(|part| part != "mod");
    path
}

/// Forbidden uses in a file below `src/`, one per line.
fn wrong(file: &Path, source: &str) -> Vec<String> {
    let module = module_of(file);
    let own = module[0].as_str();
    let place = |name: &str| ORDER.iter().position(|m| *m == name);
    let judge = |(line, path): &Use| {
        let full = path.join("::");
        let why = if path[0] == own || path.len() < 2 && place(&path[0]).is_none() {
            return None;
        } else if place(&path[0]).is_some_and(|used| place(own).is_none_or(|own| used > own)) {
            format!("{own} comes before {}", path[0])
        } else if own == "practice" && place(&path[0]) > place("remote") {
            "practice simulates hosts, and must not share code with what inspects and changes them".into()
        } else if own == "ui" && path[1..].iter().any(|p| p == "*") {
            "ui takes what it shows by name".into()
        } else if own == "ui" && DOING.iter().any(|d| full == *d || full.starts_with(&format!("{d}::"))) {
            "ui shows plain data; what does something belongs to app".into()
        } else {
            return None;
        };
        Some(format!("src/{}:{line}: {full}: {why}", file.display()))
    };
    let mut found = Vec::new();
    uses(source.parse().unwrap(), &module, &mut found);
    found.iter().filter_map(judge).collect()
}

fn sources() -> Vec<(PathBuf, String)> {
    let src = root().join("src");
    let all = files_ending(&src, "rs").into_iter().filter(|f| ![src.join("lib.rs"), src.join("main.rs")].contains(f));
    let all: Vec<_> =
        all.map(|f| (f.strip_prefix(&src).unwrap().to_owned(), std::fs::read_to_string(&f).unwrap())).collect();
    assert!(all.len() > 50, "the sources are not in {}", src.display());
    all
}

#[test]
fn each_module_uses_only_modules_above_it() {
    let lines: Vec<_> = sources().iter().flat_map(|(f, text)| wrong(f, text)).collect();
    assert!(lines.is_empty(), "against the order of modules:\n{}", lines.join("\n"));
    let modules: std::collections::BTreeSet<_> = sources().iter().map(|(f, _)| module_of(f)[0].clone()).collect();
    assert_eq!(modules, ORDER.iter().map(ToString::to_string).collect());
}

/// `serde_yaml` expands aliases: what a host says goes through `formats::yaml`, which does not let them grow.
#[test]
fn yaml_of_hosts_has_one_parser() {
    for (file, source) in sources() {
        // The second reads texts of the program's own.
        let allowed = ["formats/yaml.rs", "engine/texts.rs"].iter().any(|f| Path::new(f) == file);
        let reads_hosts = ["formats", "remote", "inspect", "actions", "engine", "steps", "procedures", "watch"]
            .iter()
            .any(|m| file.starts_with(m));
        let code = source.split("#[cfg(test)]").next().unwrap_or_default();
        let direct = ["serde_yaml::from_", "serde_yaml::Deserializer"].iter().any(|call| code.contains(call));
        assert!(allowed || !reads_hosts || !direct, "{}: parse with crate::formats::yaml", file.display());
    }
}

/// Whether a file below `src/` uses the functions of `pki` that issue a server or client certificate.
fn issues_certificates(file: &Path, source: &str) -> bool {
    let mut found = Vec::new();
    uses(source.parse().unwrap(), &module_of(file), &mut found);
    found.iter().any(|(_, path)| {
        path.first().is_some_and(|module| module == "pki") && path.iter().any(|name| ISSUING.contains(&name.as_str()))
    }) || ISSUING.iter().any(|name| source.contains(&format!("pki::{name}")))
}

/// The simulator plays kubeadm and other tools, so it signs by itself.
#[test]
fn only_the_signer_issues_certificates() {
    let mut all = sources();
    all.retain(|(file, _)| !file.starts_with("pki") && !file.starts_with("practice"));
    all.retain(|(file, source)| issues_certificates(file, source));
    let files: Vec<_> = all.iter().map(|(file, _)| file.as_path()).collect();
    assert_eq!(files, [Path::new("change/signing.rs")], "issue certificates with change::signing::Signer");
}

#[test]
fn a_wrong_use_is_named_with_file_and_line() {
    let source = "// use crate::ui::Model;\nuse super::Ctx;\nuse crate::{\n    cluster::{self, Node},\n    steps::{backup, texts as t},\n};\n";
    let found = wrong(Path::new("engine/x.rs"), source);
    assert_eq!(found, ["backup", "texts"].map(|m| format!("src/engine/x.rs:5: steps::{m}: engine comes before steps")));
}

#[test]
fn paths_in_code_and_by_super_count_too() {
    let count = |file: &str, source: &str| wrong(Path::new(file), source).len();
    assert_eq!(count("pki/read.rs", "fn f() -> crate::remote::Op { \"crate::ui::x\"; 'c'; r#\"crate::ui\"# }"), 1);
    assert_eq!(count("pki/read.rs", "use super::super::remote::Op;"), 1);
    assert_eq!(count("pki/read.rs", "use super::super::pki::Op;"), 0);
    assert_eq!(count("pki/mod.rs", "mod tests { use super::*; } use super::remote::Op;"), 1);
    assert_eq!(count("pki/mod.rs", "mod tests { fn f() { if true {} } } mod more { use super::San; }"), 0);
    assert_eq!(count("remote/mod.rs", "pub use crate::{cluster::HostName, pki};"), 0);
}

#[test]
fn the_screens_take_data_and_nothing_that_does() {
    let count = |source: &str| wrong(Path::new("ui/panels/x.rs"), source).len();
    assert_eq!(count("use crate::remote::{clean, etcd::{Member, Membership}};"), 0);
    assert_eq!(count("use crate::remote::{SharedRemote, etcd::EtcdApi, ssh::ConnectState, *};"), 4);
    assert_eq!(count("use crate::app::x;"), 1);
}
