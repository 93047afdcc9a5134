//! Reads haproxy.cfg, and edits its lists of apiservers. The name of a backend does not matter: it is a list of apiservers if
//! one of its servers is a master with the port of the API.

use std::{net::IpAddr, path::PathBuf};

use super::{
    ListChange, Master,
    words::{Edits, Line, Syntax, lines},
};
use crate::formats::{EditError, Result};

const SYNTAX: Syntax = Syntax { comments: &['#'], signs: &[] };

const SECTIONS: &str = "global defaults frontend backend listen resolvers peers userlist mailers cache program ring \
    http-errors fcgi-app log-forward crt-store traces acme";

/// Words before the path of a file that haproxy needs at its start.
const BEFORE_FILES: &str = "crt crt-list ca-file crl-file lua-load ssl-dh-param-file command -f file";

#[derive(Debug, Clone)]
pub struct Server {
    line: Line,
    /// Whether it is inside `.if`.
    is_conditional: bool,
    /// Name or address.
    pub host: String,
    pub port: Option<u16>,
}

/// A socket that haproxy listens on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bind {
    /// `None` for all addresses.
    pub address: Option<IpAddr>,
    pub port: u16,
    /// Whether haproxy ends TLS there, with a certificate of its own.
    pub ends_tls: bool,
}

/// A frontend, a backend, or both.
#[derive(Debug, Clone, Default)]
pub struct Proxy {
    pub name: String,
    pub servers: Vec<Server>,
    pub binds: Vec<Bind>,
    /// Names of the backends that get its connections.
    backends: Vec<String>,
}

/// No `Debug`: its lines can contain passwords.
pub struct Haproxy {
    lines: Vec<Line>,
    pub proxies: Vec<Proxy>,
}

fn is_among(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|known| known == word)
}

/// Host and port of `[FAMILY@]HOST[:PORT]`.
fn split_address(word: &str) -> (&str, Option<u16>) {
    let address = word.rsplit('@').next().unwrap_or(word);
    let (host, port) = address.rsplit_once(':').unwrap_or((address, ""));
    (host.trim_matches(['[', ']']), port.parse().ok())
}

fn binds(line: &Line, index: usize) -> impl Iterator<Item = Bind> {
    let ends_tls = line.words.iter().any(|word| word.text == "ssl");
    line.word(index).split(',').map(split_address).filter_map(move |(host, port)| {
        let address = host.parse::<IpAddr>().ok().filter(|address| !address.is_unspecified());
        Some(Bind { address, port: port?, ends_tls })
    })
}

impl Server {
    /// Its host and port, as the file has them.
    pub fn address(&self) -> &str {
        self.line.word(2)
    }

    pub fn is(&self, master: &Master, port: u16) -> bool {
        self.port == Some(port) && master.is(&self.host)
    }

    fn is_disabled(&self) -> bool {
        self.line.words.iter().skip(3).any(|word| word.text == "disabled")
    }

    fn need_plain(&self) -> Result<()> {
        if !self.is_conditional {
            return Ok(());
        }
        Err(EditError::unclear(self.line.number, trs!("this server is inside .if; change the list manually")))
    }
}

impl Haproxy {
    pub fn parse(text: &str) -> Result<Self> {
        let lines = lines(text, SYNTAX)?;
        let mut proxies: Vec<Proxy> = Vec::new();
        let mut is_in_proxy = false;
        let mut conditions = 0_usize;
        for line in &lines {
            match (line.word(0), proxies.last_mut().filter(|_| is_in_proxy)) {
                (".if", _) => conditions += 1,
                (".endif", _) => conditions = conditions.saturating_sub(1),
                ("frontend" | "backend" | "listen", _) => {
                    // Before version 1.6, this line could have an address.
                    let binds = binds(line, 2).collect();
                    proxies.push(Proxy { name: line.word(1).to_owned(), binds, ..Proxy::default() });
                    is_in_proxy = true;
                }
                (section, _) if is_among(SECTIONS, section) => is_in_proxy = false,
                ("bind", Some(proxy)) => proxy.binds.extend(binds(line, 1)),
                ("default_backend" | "use_backend", Some(proxy)) => proxy.backends.push(line.word(1).to_owned()),
                ("server", Some(proxy)) => {
                    let (host, port) = split_address(line.word(2));
                    let is_conditional = conditions > 0;
                    proxy.servers.push(Server { line: line.clone(), is_conditional, host: host.to_owned(), port });
                }
                _ => {}
            }
        }
        Ok(Self { lines, proxies })
    }

    /// The lists of apiservers.
    pub fn pools(&self, masters: &[Master], port: u16) -> Vec<&Proxy> {
        let is_master = |server: &Server| masters.iter().any(|master| server.is(master, port));
        self.proxies.iter().filter(|proxy| proxy.servers.iter().any(is_master)).collect()
    }

    /// The sockets that lead to the apiservers.
    pub fn api_binds(&self, masters: &[Master], port: u16) -> Vec<Bind> {
        let pools = self.pools(masters, port);
        let leads =
            |proxy: &&Proxy| pools.iter().any(|pool| pool.name == proxy.name || proxy.backends.contains(&pool.name));
        self.proxies.iter().filter(leads).flat_map(|proxy| proxy.binds.clone()).collect()
    }

    /// The user that it runs as.
    pub fn user(&self) -> Option<&str> {
        // In a list of users, more words follow.
        self.lines.iter().find(|line| line.word(0) == "user" && line.words.len() == 2).map(|line| line.word(1))
    }

    /// Files and directories that it needs at its start.
    pub fn files(&self) -> Vec<PathBuf> {
        let mut files = Vec::new();
        for line in &self.lines {
            let named = line.words.windows(2).filter(|pair| is_among(BEFORE_FILES, &pair[0].text));
            let pages = (line.word(0) == "errorfile").then(|| line.word(2));
            let paths = named.map(|pair| pair[1].text.as_str()).chain(pages);
            files.extend(paths.filter(|path| path.starts_with('/')).map(PathBuf::from));
        }
        files
    }

    /// Fails if another setting needs this server.
    fn need_unused(&self, pool: &Proxy, server: &Server) -> Result<()> {
        let name = server.line.word(1);
        let names = [name.to_owned(), format!("{}/{name}", pool.name)];
        let uses = |line: &&Line| {
            line.words
                .windows(2)
                .any(|pair| is_among("track use-server", &pair[0].text) && names.contains(&pair[1].text))
        };
        match self.lines.iter().find(uses) {
            Some(line) => Err(EditError::unclear(
                line.number,
                trs!("this line refers to the server of a master that is being removed; change it manually"),
            )),
            None => Ok(()),
        }
    }
}

/// The line for a new master, with the options of `like`. It names the master by its address, which needs no DNS.
fn server_line(text: &str, pool: &Proxy, like: &Server, new: &Master, known: &[Master]) -> String {
    let line = &like.line;
    let source = known.iter().find(|master| master.is(&like.host));
    let address = like.host.parse().map_or(new.address, |sample| new.address_like(sample, known));
    let host =
        if address.is_ipv6() && like.address().contains('[') { format!("[{address}]") } else { address.to_string() };
    let mut name = new.name.clone();
    while pool.servers.iter().any(|server| server.line.word(1) == name) {
        name.push('_');
    }
    let mut out = format!("{}server {name} {host}:{}", line.indent(text), like.port.unwrap_or_default());
    for pair in line.words.windows(2).skip(2) {
        let (before, word) = (&pair[0], &pair[1]);
        // Each server needs another number, and haproxy can choose it.
        if before.text == "id" || word.text == "id" {
            continue;
        }
        let written = &text[word.span.clone()];
        out.push_str(&text[before.span.end..word.span.start]);
        out.push_str(&match source {
            _ if before.text == "cookie" => name.clone(),
            Some(source) if source.is(&word.text) && word.text.parse::<IpAddr>().is_err() => new.name.clone(),
            Some(source) => new.in_place_of(source, written),
            None => written.to_owned(),
        });
    }
    out
}

/// Adds and removes masters in each list of apiservers. `port` is that of the API.
pub fn with_change(text: &str, change: &ListChange, port: u16) -> Result<String> {
    let conf = Haproxy::parse(text)?;
    let is_among = |server: &Server, masters: &[Master]| masters.iter().any(|master| server.is(master, port));
    let mut edits = Edits::of(text);
    for pool in conf.pools(&change.known, port) {
        let masters: Vec<_> = pool.servers.iter().filter(|server| is_among(server, &change.known)).collect();
        let Some(last) = masters.last() else { continue };
        let like = masters.iter().rfind(|server| !server.is_disabled());
        let missing: Vec<_> = change.add.iter().filter(|new| !masters.iter().any(|s| s.is(new, port))).collect();
        let (gone, left): (Vec<_>, Vec<_>) = pool.servers.iter().partition(|server| is_among(server, &change.remove));
        let is_changed = !missing.is_empty() || !gone.is_empty();
        if is_changed && (like.is_none() || (missing.is_empty() && left.iter().all(|server| server.is_disabled()))) {
            let why = trs!("this list would have no enabled server; add the remaining masters manually");
            return Err(EditError::unclear(last.line.number, why));
        }
        for (new, like) in missing.into_iter().filter_map(|new| Some((new, like?))) {
            last.need_plain()?;
            edits.add_after(&last.line, &server_line(text, pool, like, new, &change.known));
        }
        for server in gone {
            server.need_plain()?;
            conf.need_unused(pool, server)?;
            edits.delete(&server.line);
        }
    }
    Ok(edits.apply())
}

/// The file of `source` for a new master, which listens on its own addresses.
pub fn for_new_master(text: &str, source: &Master, new: &Master) -> Result<String> {
    let mut edits = Edits::of(text);
    for line in lines(text, SYNTAX)? {
        if is_among("bind source frontend listen", line.word(0)) || (line.word(0), line.word(1)) == ("stats", "socket")
        {
            edits.replace(&line.span, new.in_place_of(source, &text[line.span.clone()]));
        }
    }
    Ok(edits.apply())
}
