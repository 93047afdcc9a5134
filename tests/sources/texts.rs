//! The texts in the sources: every `tr!`, `trs!` and `mark!`, found among the tokens of Rust's own grammar.

use proc_macro2::{Delimiter, TokenStream, TokenTree};

use crate::sources::{
    catalog::placeholders,
    tree::{files_ending, root},
};

/// A text that needs a Chinese translation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Text {
    /// `src/FILE:LINE`.
    pub place: String,
    /// Key of its translation: the English text, or the plural if there is one.
    pub key: String,
    /// Module of the text, and so the file of its translation.
    pub module: String,
}

/// Every text in `src/`, and what is against the rules.
pub fn texts() -> (Vec<Text>, Vec<String>) {
    let src = root().join("src");
    let mut found = Vec::new();
    let mut wrong = Vec::new();
    for file in files_ending(&src, "rs") {
        let name = file.strip_prefix(&src).unwrap().to_string_lossy().into_owned();
        // The macros are made and tried there.
        if name != "lang/macros.rs" {
            read(&name, &std::fs::read_to_string(&file).unwrap(), &mut found, &mut wrong);
        }
    }
    (found, wrong)
}

fn read(name: &str, source: &str, found: &mut Vec<Text>, wrong: &mut Vec<String>) {
    let tokens: TokenStream = source.parse().unwrap_or_else(|e| panic!("src/{name}: {e}"));
    marked(name, tokens.clone(), &constants(&tokens), wrong);
    walk(name, tokens, found, wrong);
}

/// Names of the constants that hold one marked text.
fn constants(tokens: &TokenStream) -> Vec<String> {
    let all: Vec<String> = tokens.clone().into_iter().map(|t| t.to_string()).collect();
    let marked = all.windows(8).filter(|w| w[0] == "const" && w[2..] == [":", "&", "str", "=", "mark", "!"]);
    marked.map(|w| w[1].clone()).collect()
}

/// A marked text is English until `words` translates it.
fn marked(name: &str, tokens: TokenStream, constants: &[String], wrong: &mut Vec<String>) {
    let tokens: Vec<_> = tokens.into_iter().collect();
    for (i, token) in tokens.iter().enumerate() {
        let after = |word: &str| i > 0 && matches!(&tokens[i - 1], TokenTree::Ident(ident) if ident == word);
        match token {
            TokenTree::Ident(ident) if constants.iter().any(|c| ident == c) && !after("const") => {
                wrong.push(format!("src/{name}:{}: {ident} is shown without `words`", ident.span().start().line));
            }
            TokenTree::Group(group) if !after("words") => marked(name, group.stream(), constants, wrong),
            _ => {}
        }
    }
}

fn walk(name: &str, tokens: TokenStream, found: &mut Vec<Text>, wrong: &mut Vec<String>) {
    let tokens: Vec<_> = tokens.into_iter().collect();
    for (i, token) in tokens.iter().enumerate() {
        let TokenTree::Group(group) = token else { continue };
        if let [.., TokenTree::Ident(ident), TokenTree::Punct(mark)] = &tokens[..i]
            && mark.as_char() == '!'
            && ["tr", "trs", "mark"].iter().any(|m| ident == m)
            && group.delimiter() != Delimiter::None
        {
            let place = format!("src/{name}:{}", ident.span().start().line);
            let inside: Vec<_> = group.stream().into_iter().collect();
            // The others fill nothing in: a brace is a brace there.
            let key = if ident == "tr" { text(&inside) } else { literal(inside.first()) };
            match key {
                Ok(key) => {
                    let module = name.split('/').next().unwrap_or_default().trim_end_matches(".rs").to_owned();
                    found.push(Text { place, key, module });
                }
                Err(why) => wrong.push(format!("{place}: {why}")),
            }
        }
        walk(name, group.stream(), found, wrong);
    }
}

/// The key of what stands between a macro's parentheses.
fn text(inside: &[TokenTree]) -> Result<String, String> {
    let one = literal(inside.first())?;
    let mut key = one.clone();
    let mut named = named(inside);
    if matches!(inside.get(1), Some(TokenTree::Punct(p)) if p.as_char() == '|') {
        key = literal(inside.get(2))?;
        named.push("n".into());
        if let Some(extra) = placeholders(&one).iter().find(|p| !placeholders(&key).contains(p)) {
            return Err(format!("the singular has {{{extra}}}, the plural has not: {one:?}"));
        }
    }
    for p in placeholders(&key) {
        // One caught from the scope, or with a format, would not be filled in where the text is translated.
        if !named.contains(&p) {
            return Err(format!("the placeholder {{{p}}} of {key:?} is not passed"));
        }
    }
    Ok(key)
}

fn literal(token: Option<&TokenTree>) -> Result<String, String> {
    let Some(TokenTree::Literal(literal)) = token else { return Err("the text must be a literal".into()) };
    match syn::Lit::new(literal.clone()) {
        syn::Lit::Str(text) => Ok(text.value()),
        _ => Err(format!("the text must be a string, not {literal}")),
    }
}

/// The names passed: each identifier between a comma and either `=` or the next comma.
fn named(inside: &[TokenTree]) -> Vec<String> {
    let is = |at: usize, c: char| matches!(inside.get(at), Some(TokenTree::Punct(p)) if p.as_char() == c);
    let name = |(at, token): (usize, &TokenTree)| match token {
        TokenTree::Ident(name) if at > 0 && is(at - 1, ',') => {
            let value = is(at + 1, '=') && !is(at + 2, '=');
            (value || is(at + 1, ',') || at + 1 == inside.len()).then(|| name.to_string())
        }
        _ => None,
    };
    inside.iter().enumerate().filter_map(name).collect()
}

fn told(source: &str) -> (Vec<String>, Vec<String>) {
    let mut found = Vec::new();
    let mut wrong = Vec::new();
    read("ui/x.rs", source, &mut found, &mut wrong);
    (found.into_iter().map(|t| format!("{} {} {}", t.place, t.module, t.key)).collect(), wrong)
}

#[test]
fn texts_are_found_wherever_they_stand() {
    let source = r#"
        // tr!("a comment")
        const A: &str = mark!("a constant");
        #[error("{}", tr!("{host} is \"down\"", host = host))]
        fn f() -> String { format!("{} {}", trs!("inner"), tr!("one" | "{n} of {all}" % 3, all = g(tr!("deep")))) }
    "#;
    let (found, wrong) = told(source);
    assert_eq!(
        found,
        [
            "src/ui/x.rs:3 ui a constant",
            "src/ui/x.rs:4 ui {host} is \"down\"",
            "src/ui/x.rs:5 ui inner",
            "src/ui/x.rs:5 ui {n} of {all}",
            "src/ui/x.rs:5 ui deep"
        ]
    );
    assert!(wrong.is_empty(), "{wrong:?}");
}

#[test]
fn a_marked_constant_is_shown_through_words_alone() {
    let (_, wrong) = told("const A: &str = mark!(\"a\"); fn f() { g(A.into()); g(crate::lang::words(A).into()); }");
    assert_eq!(wrong, ["src/ui/x.rs:1: A is shown without `words`"]);
}

#[test]
fn what_could_not_be_translated_is_refused() {
    let (_, wrong) =
        told(r#"fn f() { tr!("{host} caught"); tr!("{x:?}", x = 1); tr!(text); tr!("{a}" | "many" % 2, a = 1); }"#);
    assert_eq!(wrong.len(), 4, "{wrong:?}");
    assert!(wrong[0].ends_with("the placeholder {host} of \"{host} caught\" is not passed"), "{wrong:?}");
}
