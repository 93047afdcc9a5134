//! Adds masters to the `upstream` of a worker's nginx.conf, in the form of the other servers. The name of the upstream
//! does not matter: it is the block that lists all existing masters.

use std::{mem::take, net::SocketAddr, ops::Range};

use super::{EditError, Result, check_size, line_of};

/// Maximum number of blocks inside each other.
const DEEPEST: usize = 128;

/// Ways to write one master in a configuration: `address:port` first, then by name.
pub type Spellings = Vec<String>;

/// Returns the number of servers in each upstream that lists all existing masters.
pub fn server_counts(text: &str, existing: &[Spellings]) -> Result<Vec<usize>> {
    Ok(find(text, existing)?.iter().map(|block| block.servers.len()).collect())
}

/// Adds the new masters to each upstream that lists all existing masters. They get their addresses, which need no DNS.
pub fn with_servers(text: &str, existing: &[Spellings], new_masters: &[Spellings]) -> Result<String> {
    let mut out = text.to_owned();
    // Start with the last block, so that the offsets of the earlier ones stay valid.
    for block in find(text, existing)?.into_iter().rev() {
        let Some(template) = template(&block, existing) else {
            let why = tr!(
                "upstream {name} marks every master as down or backup; add the new masters manually",
                name = block.name
            );
            return Err(EditError::unclear(line_of(text, block.at), why));
        };
        // Insert after the last master in the block, even if another one is the template.
        let is_master = |server: &&Server| existing.iter().chain(new_masters).any(|master| server.is(master));
        let last = block.servers.iter().rev().find(is_master).unwrap_or(template);
        let (_, address) = &template.words[1];
        let before = &text[template.start()..address.start];
        let after = &text[address.end..template.end];
        let (at, separator) = end_of(text, last);
        let missing = new_masters.iter().filter(|master| !block.lists(master));
        let added = missing.map(|master| {
            let name = master.first().map_or("", String::as_str);
            format!("{separator}{before}{name}{after}")
        });
        out.insert_str(at, &added.collect::<String>());
    }
    Ok(out)
}

/// The masters that a proxy knows, if it was left out when the others were added. That is only clear if a single upstream
/// lists masters, and the file does not mention the others, not even in a comment. Otherwise, all masters are returned.
pub fn known_masters(text: &str, existing: &[Spellings]) -> Result<Vec<Spellings>> {
    let (mut blocks, includes) = parse(text)?;
    blocks.retain(|block| existing.iter().any(|master| block.lists(master)));
    let [only] = blocks.as_slice() else { return Ok(existing.to_vec()) };
    let (known, missing): (Vec<_>, Vec<_>) = existing.iter().cloned().partition(|master| only.lists(master));
    let lower = text.to_lowercase();
    let is_mentioned = missing.iter().flatten().any(|name| lower.contains(&name.to_lowercase()));
    let may_be_included = includes.iter().any(|(_, place)| place.start > only.at);
    Ok(if is_mentioned || may_be_included { existing.to_vec() } else { known })
}

/// Takes the `old` servers out of each upstream that lists all existing masters. A server alone on its line takes the line with it.
pub fn without_servers(text: &str, existing: &[Spellings], old: &Spellings) -> Result<String> {
    let mut out = text.to_owned();
    for server in find(text, existing)?.iter().flat_map(|block| &block.servers).rev().filter(|server| server.is(old)) {
        let (end, separator) = end_of(text, server);
        let start = text[..server.start()].strip_suffix(&separator).map_or(server.start(), str::len);
        out.replace_range(start..end, "");
    }
    Ok(out)
}

/// Offset after a server, and the text before each new one: a newline with the indentation, or a space.
fn end_of(text: &str, last: &Server) -> (usize, String) {
    let line_start = text[..last.start()].rfind('\n').map_or(0, |n| n + 1);
    let indent = &text[line_start..last.start()];
    let rest = text[last.end..].split('\n').next().unwrap_or_default();
    let (rest, eol) = rest.strip_suffix('\r').map_or((rest, "\n"), |rest| (rest, "\r\n"));
    if indent.trim().is_empty() && (rest.trim().is_empty() || rest.trim().starts_with('#')) {
        return (last.end + rest.len(), format!("{eol}{indent}"));
    }
    (last.end, " ".into())
}

/// Returns the server to copy for new ones. Skips servers marked `down` or `backup`.
fn template<'a>(block: &'a Block, existing: &[Spellings]) -> Option<&'a Server> {
    let mut plain = block.servers.iter().rev().filter(|s| !s.words.iter().any(|(w, _)| w == "down" || w == "backup"));
    plain.find(|server| existing.iter().any(|master| server.is(master)))
}

/// The paths and patterns after each `include`.
pub fn includes(text: &str) -> Result<Vec<String>> {
    Ok(parse(text)?.1.into_iter().map(|(path, _)| path).collect())
}

fn find(text: &str, existing: &[Spellings]) -> Result<Vec<Block>> {
    let (blocks, includes) = parse(text)?;
    let (whole, rest): (Vec<_>, Vec<_>) = blocks.into_iter().partition(|b| existing.iter().all(|o| b.lists(o)));
    if !whole.is_empty() {
        return Ok(whole);
    }
    if let Some(part) = rest.iter().find(|b| existing.iter().any(|o| b.lists(o))) {
        let absent = existing.iter().filter(|o| !part.lists(o)).filter_map(|o| o.first().cloned()).collect::<Vec<_>>();
        let why = tr!(
            "upstream {name} lists some masters, but not {absent}; if you stopped their removal, finish or undo it; otherwise find out why and add them",
            name = part.name,
            absent = absent.join(", ")
        );
        return Err(EditError::unclear(line_of(text, part.at), why));
    }
    let why = if includes.is_empty() {
        trs!("no upstream lists the masters; set `layout.kubernetes.nginx_conf` to the configuration file of the proxy")
    } else {
        trs!(
            "no upstream in this file lists the masters; set `layout.kubernetes.nginx_conf` to the \
             included file that does, or add the masters manually"
        )
    };
    Err(EditError::unclear(line_of(text, includes.first().map_or(0, |(_, place)| place.start)), why))
}

struct Block {
    name: String,
    /// Offset in the file.
    at: usize,
    servers: Vec<Server>,
}

impl Block {
    fn lists(&self, master: &Spellings) -> bool {
        self.servers.iter().any(|server| server.is(master))
    }
}

struct Server {
    /// `server`, the address and its parameters.
    words: Vec<Word>,
    /// Offset after the semicolon.
    end: usize,
}

impl Server {
    fn start(&self) -> usize {
        self.words[0].1.start
    }

    fn is(&self, master: &Spellings) -> bool {
        master.iter().any(|name| same(name, &self.words[1].0))
    }
}

fn same(a: &str, b: &str) -> bool {
    match (a.parse::<SocketAddr>(), b.parse::<SocketAddr>()) {
        (Ok(a), Ok(b)) => a == b,
        _ => a.eq_ignore_ascii_case(b),
    }
}

type Word = (String, Range<usize>);

/// Words up to a semicolon or a brace, that sign, and its offset.
type Directive = (Vec<Word>, char, usize);

/// Returns the upstream blocks, and the word after each `include`.
fn parse(text: &str) -> Result<(Vec<Block>, Vec<Word>)> {
    check_size(text)?;
    let unclear = |at: usize, why: &str| Err(EditError::unclear(line_of(text, at), why));
    let mut blocks = Vec::new();
    let mut includes = Vec::new();
    let mut open = Vec::new();
    // An upstream, and the number of open blocks in it.
    let mut current: Option<(Block, usize)> = None;
    let (directives, rest) = directives(text)?;
    for (words, sign, at) in directives {
        let names: Vec<&str> = words.iter().map(|(word, _)| word.as_str()).collect();
        match (sign, &names[..]) {
            (';', ["include", _]) => includes.push(words[1].clone()),
            (';', ["server", _, ..]) => {
                if let Some((block, depth)) = &mut current
                    && open.len() == *depth
                {
                    block.servers.push(Server { words, end: at + 1 });
                }
            }
            ('{', _) if open.len() == DEEPEST => {
                return unclear(at, &tr!("more than {levels} blocks are nested; fix the file", levels = DEEPEST));
            }
            ('{', names) => {
                open.push(at);
                if let ["upstream", name] = names
                    && current.is_none()
                {
                    let block = Block { name: (*name).to_owned(), at: words[0].1.start, servers: Vec::new() };
                    current = Some((block, open.len()));
                }
            }
            ('}', []) if !open.is_empty() => {
                open.pop();
                blocks.extend(current.take_if(|(_, depth)| open.len() < *depth).map(|(block, _)| block));
            }
            ('}', _) => return unclear(at, trs!("unexpected closing brace; fix the file")),
            _ => {}
        }
    }
    if let Some(at) = open.first() {
        return unclear(*at, trs!("this brace is never closed; fix the file"));
    }
    if let Some((_, range)) = rest.first() {
        return unclear(range.start, trs!("a semicolon is missing; fix the file"));
    }
    Ok((blocks, includes))
}

/// Splits the text like nginx (`ngx_conf_read_token`): `#` starts a comment only at the start of a word, quotes can
/// contain spaces and special characters, a backslash escapes the next character, and `${` is part of its word. Also
/// returns the words after the last directive.
fn directives(text: &str) -> Result<(Vec<Directive>, Vec<Word>)> {
    let mut found = Vec::new();
    let mut words = Vec::new();
    let mut chars = text.char_indices().peekable();
    while let Some((at, c)) = chars.next() {
        match c {
            _ if c.is_whitespace() => {}
            '#' => while chars.next_if(|(_, c)| *c != '\n').is_some() {},
            ';' | '{' | '}' => found.push((take(&mut words), c, at)),
            '"' | '\'' => {
                let mut word = String::new();
                let end = loop {
                    match chars.next() {
                        Some((end, q)) if q == c => break end + 1,
                        Some((_, '\\')) => word.extend(chars.next().map(|(_, c)| c)),
                        Some((_, c)) => word.push(c),
                        None => {
                            let why = trs!("this quote is never closed; fix the file");
                            return Err(EditError::unclear(line_of(text, at), why));
                        }
                    }
                };
                words.push((word, at..end));
            }
            _ => {
                let mut word = String::from(c);
                if c == '\\' {
                    word.extend(chars.next().map(|(_, c)| c));
                }
                while let Some((_, c)) =
                    chars.next_if(|(_, c)| !(c.is_whitespace() || *c == ';' || *c == '{' && !word.ends_with('$')))
                {
                    word.push(c);
                    if c == '\\' {
                        word.extend(chars.next().map(|(_, c)| c));
                    }
                }
                let end = chars.peek().map_or(text.len(), |(at, _)| *at);
                words.push((word, at..end));
            }
        }
    }
    Ok((found, words))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(n: u8) -> Spellings {
        vec![format!("10.10.33.{n}:6443"), format!("master{n}:6443")]
    }

    fn three() -> Vec<Spellings> {
        [37, 38, 39].map(node).to_vec()
    }

    fn added(text: &str) -> Result<String, EditError> {
        with_servers(text, &three(), &[node(40), node(41)])
    }

    const RUNBOOK: &str = "worker_processes auto; # one a core {\nstream {\n    upstream kube_apiserver {\n        least_conn;\n                        server 10.10.33.37:6443;\n                server 10.10.33.38:6443;\n                server 10.10.33.39:6443; # the third\n            }\n    server {\n        listen 0.0.0.0:6443;\n        proxy_pass kube_apiserver;\n    }\n}\n";

    #[test]
    fn the_runbooks_file_gets_two_lines_like_their_neighbour() {
        let out = added(RUNBOOK).unwrap();
        let third = "                server 10.10.33.39:6443; # the third\n";
        let expected = RUNBOOK.replace(
            third,
            &format!("{third}                server 10.10.33.40:6443;\n                server 10.10.33.41:6443;\n"),
        );
        assert_eq!(out, expected);
        assert_eq!(added(&out).unwrap(), out, "a second run adds nothing");
        assert_eq!(server_counts(&out, &three()).unwrap(), [5]);
    }

    #[test]
    fn half_a_job_is_finished() {
        let half = RUNBOOK.replace("# the third\n", "# the third\nserver 10.10.33.41:6443;\n");
        assert_eq!(
            added(&half).unwrap(),
            half.replace("server 10.10.33.41:6443;\n", "server 10.10.33.41:6443;\nserver 10.10.33.40:6443;\n")
        );
    }

    #[test]
    fn odd_but_valid_forms_keep_their_form() {
        let one_line = "stream{upstream a{server 10.10.33.37:6443 max_fails=3;server 10.10.33.38:6443;server 10.10.33.39:6443 max_fails=3; }}";
        assert_eq!(
            added(one_line).unwrap(),
            "stream{upstream a{server 10.10.33.37:6443 max_fails=3;server 10.10.33.38:6443;server 10.10.33.39:6443 max_fails=3; server 10.10.33.40:6443 max_fails=3; server 10.10.33.41:6443 max_fails=3; }}"
        );
        let windows = "upstream 'a' {\r\n\tserver \"10.10.33.37:6443\";\r\n\tserver 10.10.33.38:6443;\r\n\tserver 10.10.33.39:6443 weight=2; # x\r\n}\r\n";
        assert_eq!(
            added(windows).unwrap(),
            windows.replace(
                "# x\r\n",
                "# x\r\n\tserver 10.10.33.40:6443 weight=2;\r\n\tserver 10.10.33.41:6443 weight=2;\r\n"
            )
        );
        let split = "upstream a {\n  server\n    10.10.33.37:6443;\n  server 10.10.33.38:6443;\n  server\n    10.10.33.39:6443\n  ;\n}\n";
        assert_eq!(server_counts(&added(split).unwrap(), &three()).unwrap(), [5]);
    }

    #[test]
    fn a_new_master_needs_no_dns_and_a_spare_is_not_the_model() {
        let text = "upstream a {\n server MASTER37:6443;\n server master38:6443;\n server master39:6443 backup;\n}\n";
        assert_eq!(
            added(text).unwrap(),
            text.replace("backup;\n", "backup;\n server 10.10.33.40:6443;\n server 10.10.33.41:6443;\n")
        );
    }

    #[test]
    fn only_the_block_of_the_masters_is_touched() {
        let other = format!("upstream other {{\n  server 10.10.33.37:2379;\n}}\n{RUNBOOK}");
        let out = added(&other).unwrap();
        assert!(out.starts_with("upstream other {\n  server 10.10.33.37:2379;\n}\n"));
        assert_eq!(out.matches("10.10.33.40").count(), 1);
    }

    #[test]
    fn a_proxy_has_only_missed_a_master_if_nothing_suggests_that_it_was_left_out_on_purpose() {
        let server = "server 10.10.33.38:6443;";
        let missed = RUNBOOK.replace(server, "");
        assert_eq!(known_masters(&missed, &three()).unwrap(), [node(37), node(39)]);
        for unclear in [
            RUNBOOK.replace(server, &format!("# {server}")),
            RUNBOOK.replace(server, "include more.conf;"),
            format!("upstream pinned {{ server 10.10.33.37:6443; }}\n{missed}"),
        ] {
            assert_eq!(known_masters(&unclear, &three()).unwrap(), three(), "{unclear}");
        }
    }

    #[test]
    fn what_is_unclear_is_refused_with_its_line() {
        let line = |text: &str| match added(text) {
            Err(EditError::Unclear { line, .. }) => line,
            other => panic!("{other:?}"),
        };
        assert_eq!(line("events {}\nupstream a {\n server 10.10.33.37:6443;\n}\n"), 2);
        assert_eq!(line("events {}\ninclude conf.d/*.conf;\n"), 2);
        assert_eq!(line("events {}\n\nstream {\n"), 3);
        assert_eq!(line("events {}\n}\n"), 2);
        assert_eq!(line("events {}\nuser \"x;\n"), 2);
        assert_eq!(line("events {}\n# upstream a { server 10.10.33.37:6443; }\n"), 1);
        let spare = RUNBOOK.replace(":6443;", ":6443 down;").replace("0.0.0.0:6443 down", "0.0.0.0:6443");
        assert_eq!(line(&spare), 3);
    }
}
