//! Parser for `nginx.conf`, as far as a TCP proxy needs it, with the error messages of nginx.

use std::{mem::take, net::SocketAddr};

use super::docker::CONF;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Conf {
    pub ports: Vec<u16>,
    /// Servers of all upstreams.
    pub servers: Vec<SocketAddr>,
}

/// Directives that nginx knows, including those of the stream module.
const KNOWN: &str = "access_log daemon default_type error_log events hash http include keepalive_timeout least_conn \
    listen load_module location log_format master_process multi_accept pid proxy_connect_timeout proxy_pass \
    proxy_timeout random resolver return server stream upstream use user worker_connections worker_processes \
    worker_rlimit_nofile zone";

/// Words up to a semicolon or a brace, that sign, and its line.
type Directive = (Vec<String>, char, usize);

/// Splits a text into directives, and returns the words after the last one.
fn directives(text: &str) -> (Vec<Directive>, Vec<String>) {
    let mut found = Vec::new();
    let mut line = 1;
    let mut words = Vec::new();
    let mut word = String::new();
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '#' if word.is_empty() => while chars.next_if(|c| *c != '\n').is_some() {},
            '"' | '\'' if word.is_empty() => {
                while let Some(inner) = chars.next_if(|i| *i != c) {
                    line += usize::from(inner == '\n');
                    word.push(inner);
                }
                chars.next();
                words.push(take(&mut word));
            }
            c if c.is_whitespace() || matches!(c, ';' | '{' | '}') => {
                if !word.is_empty() {
                    words.push(take(&mut word));
                }
                if !c.is_whitespace() {
                    found.push((take(&mut words), c, line));
                }
                line += usize::from(c == '\n');
            }
            c => word.push(c),
        }
    }
    if !word.is_empty() {
        words.push(word);
    }
    (found, words)
}

/// Parses a configuration. Errors have the wording of nginx.
pub fn read(text: &str) -> Result<Conf, String> {
    let emerg = |why: &str, line: usize| Err(format!("nginx: [emerg] {why} in {CONF}:{line}"));
    let mut conf = Conf::default();
    let mut open = Vec::<String>::new();
    // Number of servers before the last block, and whether the stream module is loaded.
    let mut before = 0;
    let mut streams = false;
    let (directives, rest) = directives(text);
    for (words, sign, line) in directives {
        if sign == '}' && words.is_empty() {
            match open.pop().as_deref() {
                Some("upstream") if conf.servers.len() == before => {
                    return emerg("no servers are inside upstream", line);
                }
                Some(_) => continue,
                None => {}
            }
        }
        let name = match words.first() {
            Some(name) if sign != '}' => name,
            _ => return emerg(&format!("unexpected \"{sign}\""), line),
        };
        // nginx knows `stream` only after its module is loaded.
        if !KNOWN.split(' ').any(|known| known == name) || name == "stream" && !streams {
            return emerg(&format!("unknown directive \"{name}\""), line);
        }
        if name == "least_conn" && words.len() > 1 {
            return emerg("invalid number of arguments in \"least_conn\" directive", line);
        }
        let value = words.get(1).map_or("", String::as_str);
        streams |= name == "load_module" && value.contains("stream");
        if sign == '{' {
            before = conf.servers.len();
            open.push(name.clone());
            continue;
        }
        match (name.as_str(), open.last().map(String::as_str)) {
            ("server", Some("upstream")) => match value.parse() {
                Ok(server) => conf.servers.push(server),
                Err(_) => return emerg(&format!("host not found in upstream \"{value}\""), line),
            },
            ("listen", Some("server")) if open[0] == "stream" => {
                match value.rsplit(':').next().unwrap_or_default().parse() {
                    Ok(port) => conf.ports.push(port),
                    Err(_) => return emerg(&format!("invalid port in \"{value}\" of the \"listen\" directive"), line),
                }
            }
            _ => {}
        }
    }
    let last = 1 + text.matches('\n').count();
    match (rest.is_empty(), open.is_empty()) {
        (true, true) => Ok(conf),
        (false, _) => emerg("unexpected end of file, expecting \";\" or \"}\"", last),
        (true, false) => emerg("unexpected end of file, expecting \"}\"", last),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = "# x\nload_module modules/ngx_stream_module.so;\nstream {\n  upstream u { least_conn; server 10.0.0.1:6443; # one\n server 10.0.0.2:6443; }\n  server { listen 0.0.0.0:6443; proxy_pass u; }\n}\n";

    #[test]
    fn upstreams_and_ports_are_read() {
        let conf = read(GOOD).unwrap();
        assert_eq!(conf.ports, [6443]);
        assert_eq!(conf.servers, ["10.0.0.1:6443".parse().unwrap(), "10.0.0.2:6443".parse().unwrap()]);
    }

    #[test]
    fn errors_have_the_words_of_nginx() {
        let unfinished = GOOD.trim_end().trim_end_matches('}');
        for (text, error) in [
            (unfinished, "nginx: [emerg] unexpected end of file, expecting \"}\" in /etc/nginx/nginx.conf:7"),
            ("load_module m_stream.so; stream { upstream u { server m:1; } }", "host not found in upstream \"m:1\""),
            ("stream { }", "unknown directive \"stream\""),
            (GOOD.replace("server 10", "# ").as_str(), "no servers are inside upstream in"),
            (GOOD.replace("least_conn;", "least_conn").as_str(), "invalid number of arguments"),
            ("strema { }", "unknown directive \"strema\""),
            ("}", "unexpected \"}\""),
            ("user x", "expecting \";\" or \"}\""),
        ] {
            assert!(read(text).unwrap_err().contains(error), "{text}");
        }
    }
}
