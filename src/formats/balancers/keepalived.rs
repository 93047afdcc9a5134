//! Reads keepalived.conf, edits its lists of peers, and makes the file of a new master.

use std::{net::IpAddr, sync::Arc};

use super::{
    ListChange, Master,
    words::{Edits, Line, Syntax, Word, lines},
};
use crate::formats::{EditError, Result};

const SYNTAX: Syntax = Syntax { comments: &['#', '!'], signs: &['{', '}'] };

/// Maximum number of blocks inside each other.
const DEEPEST: usize = 8;

/// Priority of an instance that names none.
const USUAL_PRIORITY: u8 = 100;

/// A keyword with its values, and the block after it.
struct Setting {
    /// The whole line, which other settings can share.
    line: Arc<Line>,
    words: Vec<Word>,
    block: Vec<Setting>,
    /// The line with its `{`.
    opens: Option<Arc<Line>>,
}

/// A `vrrp_instance`: addresses that one host holds at a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Instance {
    pub addresses: Vec<IpAddr>,
    pub priority: u8,
    /// The host's own address, if the file names it.
    pub source: Option<IpAddr>,
    /// `None` with multicast.
    pub peers: Option<Vec<IpAddr>>,
    /// Time between two advertisements, rounded up.
    pub advert_seconds: u64,
}

/// No `Debug`: its settings can contain passwords.
pub struct Keepalived {
    settings: Vec<Setting>,
    pub instances: Vec<Instance>,
}

/// What differs on a new master.
pub struct NewHost<'a> {
    pub source: &'a Master,
    pub new: &'a Master,
    /// Names of interfaces on the source master, and on the new one.
    pub interfaces: &'a [(String, String)],
    /// Priority for the instance with these addresses.
    pub priority: &'a dyn Fn(&[IpAddr]) -> u8,
}

impl Setting {
    /// Empty if there is no such word.
    fn word(&self, index: usize) -> &str {
        self.words.get(index).map_or("", |word| &word.text)
    }

    fn find(&self, keyword: &str) -> Option<&Self> {
        self.block.iter().rfind(|setting| setting.word(0) == keyword)
    }

    /// The address that a setting starts with, without the length of its prefix.
    fn address(&self) -> Result<IpAddr> {
        let address = self.word(0).split('/').next().and_then(|address| address.parse().ok());
        address
            .ok_or_else(|| EditError::unclear(self.line.number, trs!("this is not an IP address; replace it with one")))
    }

    fn need_own_line(&self) -> Result<()> {
        let addresses = self.words.iter().filter(|word| word.text.parse::<IpAddr>().is_ok()).count();
        if self.words.len() == self.line.words.len() && addresses <= 1 {
            return Ok(());
        }
        Err(EditError::unclear(self.line.number, trs!("write each value and each closing brace on a line of its own")))
    }

    /// The line with its `{`, if a line can be added after it.
    fn first_line(&self) -> Result<&Line> {
        let opens = self.opens.as_deref().filter(|line| line.words.last().is_some_and(|word| word.text == "{"));
        let why = trs!("write each value and each closing brace on a line of its own");
        opens.ok_or_else(|| EditError::unclear(self.line.number, why))
    }

    /// Itself and all settings in its block.
    fn all(&self) -> Vec<&Self> {
        std::iter::once(self).chain(self.block.iter().flat_map(Self::all)).collect()
    }

    /// The words that name network interfaces, if this is an instance.
    fn interfaces(&self) -> Vec<&Word> {
        let tracked = self.find("track_interface").into_iter().flat_map(|list| &list.block);
        let tracked = tracked.filter_map(|entry| entry.words.first());
        let pairs = self.all().into_iter().flat_map(|setting| setting.words.windows(2));
        let named = pairs.filter(|pair| matches!(pair[0].text.as_str(), "interface" | "dev")).map(|pair| &pair[1]);
        named.chain(tracked).collect()
    }
}

fn settings(text: &str) -> Result<Vec<Setting>> {
    // The settings before each open block. The last one of them has opened it.
    let mut outer: Vec<Vec<Setting>> = Vec::new();
    let mut current: Vec<Setting> = Vec::new();
    let unbalanced = |line| EditError::unclear(line, trs!("the braces do not match; correct them"));
    for line in lines(text, SYNTAX)?.into_iter().map(Arc::new) {
        let first = line.word(0);
        if first.starts_with(['@', '$', '~']) {
            let why = trs!("banister does not evaluate conditions and variables; write the values for this host");
            return Err(EditError::unclear(line.number, why));
        }
        let mut continues = false;
        for word in &line.words {
            match (word.text.as_str(), current.last_mut()) {
                ("{", Some(setting)) if setting.opens.is_none() && outer.len() < DEEPEST => {
                    setting.opens = Some(line.clone());
                    outer.push(std::mem::take(&mut current));
                }
                ("{", _) => return Err(unbalanced(line.number)),
                ("}", _) => {
                    let block = std::mem::replace(&mut current, outer.pop().ok_or_else(|| unbalanced(line.number))?);
                    current.last_mut().ok_or_else(|| unbalanced(line.number))?.block = block;
                }
                (_, Some(setting)) if continues => setting.words.push(word.clone()),
                _ => {
                    current.push(Setting {
                        line: line.clone(),
                        words: vec![word.clone()],
                        block: Vec::new(),
                        opens: None,
                    });
                }
            }
            continues = !matches!(word.text.as_str(), "{" | "}");
        }
    }
    match outer.last().and_then(|before| before.last()) {
        Some(open) => Err(unbalanced(open.line.number)),
        None => Ok(current),
    }
}

fn instance(setting: &Setting) -> Result<Instance> {
    let value = |keyword| setting.find(keyword).map(|found| found.word(1));
    let virtual_ones = setting.block.iter().filter(|list| list.word(0).starts_with("virtual_ipaddress"));
    let peers = |list: &Setting| {
        let words = list.block.iter().flat_map(|peer| &peer.words);
        words.filter_map(|word| word.text.parse().ok()).collect::<Vec<_>>()
    };
    let seconds = value("advert_int").and_then(|text| text.split('.').next()?.parse::<u8>().ok());
    Ok(Instance {
        addresses: virtual_ones.flat_map(|list| &list.block).map(Setting::address).collect::<Result<_>>()?,
        priority: value("priority").and_then(|text| text.parse().ok()).unwrap_or(USUAL_PRIORITY),
        source: value("unicast_src_ip").or_else(|| value("mcast_src_ip")).and_then(|text| text.parse().ok()),
        peers: setting.find("unicast_peer").map(peers).filter(|peers| !peers.is_empty()),
        advert_seconds: seconds.unwrap_or(1).max(1).into(),
    })
}

impl Keepalived {
    pub fn parse(text: &str) -> Result<Self> {
        let mut conf = Self { settings: settings(text)?, instances: Vec::new() };
        let inner: Vec<_> = conf.settings.iter().flat_map(|setting| &setting.block).flat_map(Setting::all).collect();
        if let Some(include) = inner.into_iter().find(|setting| setting.word(0).starts_with("include")) {
            let why = trs!("banister does not follow an include inside a block; copy its content here");
            return Err(EditError::unclear(include.line.number, why));
        }
        conf.instances = conf.blocks().map(instance).collect::<Result<_>>()?;
        Ok(conf)
    }

    /// The blocks of the instances.
    fn blocks(&self) -> impl Iterator<Item = &Setting> {
        self.settings.iter().filter(|setting| setting.word(0) == "vrrp_instance")
    }

    fn all(&self) -> impl Iterator<Item = &Setting> {
        self.settings.iter().flat_map(Setting::all)
    }

    /// Paths or patterns of further files.
    pub fn includes(&self) -> Vec<&str> {
        let includes = self.settings.iter().filter(|setting| setting.word(0).starts_with("include"));
        includes.map(|setting| setting.word(1)).collect()
    }

    pub fn interfaces(&self) -> Vec<&str> {
        self.blocks().flat_map(Setting::interfaces).map(|word| word.text.as_str()).collect()
    }

    /// The commands that it runs for checks and after changes of its state.
    pub fn commands(&self) -> Vec<&str> {
        let runs = |keyword: &str| {
            matches!(keyword, "script" | "misc_path" | "startup_script" | "shutdown_script")
                || (keyword.starts_with("notify") && !keyword.starts_with("notify_fifo"))
        };
        self.all().filter(|setting| runs(setting.word(0))).map(|setting| setting.word(1)).collect()
    }

    /// The users that run its commands.
    pub fn users(&self) -> Vec<&str> {
        let users = self.all().filter(|setting| matches!(setting.word(0), "script_user" | "user"));
        users.map(|setting| setting.word(1)).collect()
    }

    /// Fails if the kernel's load balancer has a list of masters that must change.
    fn need_no_real_servers(&self, change: &ListChange) -> Result<()> {
        for list in self.settings.iter().filter(|setting| setting.word(0) == "virtual_server") {
            let lists =
                |master: &Master| list.block.iter().any(|one| one.word(0) == "real_server" && master.is(one.word(1)));
            if change.remove.iter().any(lists) || (change.known.iter().any(lists) && !change.add.iter().all(lists)) {
                let why = trs!("banister does not edit a virtual_server; change its list of masters manually");
                return Err(EditError::unclear(list.line.number, why));
            }
        }
        Ok(())
    }
}

/// Adds and removes masters in each list of peers. `own` has the file, so it is not added. The last peer stays, because
/// keepalived would change to multicast without one.
pub fn with_change(text: &str, change: &ListChange, own: &Master) -> Result<String> {
    let conf = Keepalived::parse(text)?;
    conf.need_no_real_servers(change)?;
    let mut edits = Edits::of(text);
    for list in conf.blocks().filter_map(|block| block.find("unicast_peer")) {
        let Some(last) = list.block.last() else { continue };
        let has = |peer: &Setting, master: &Master| peer.words.iter().any(|word| master.is(&word.text));
        let is_missing = |new: &&Master| new.address != own.address && !list.block.iter().any(|peer| has(peer, new));
        let missing: Vec<_> = change.add.iter().filter(is_missing).collect();
        for new in &missing {
            last.need_own_line()?;
            let address = new.address_like(last.address()?, &change.known);
            edits.add_after(&last.line, &format!("{}{address}", last.line.indent(text)));
        }
        let gone: Vec<_> = list.block.iter().filter(|peer| change.remove.iter().any(|old| has(peer, old))).collect();
        for peer in &gone {
            peer.need_own_line()?;
        }
        let stays = usize::from(missing.is_empty() && gone.len() == list.block.len());
        for peer in gone.iter().skip(stays) {
            edits.delete(&peer.line);
        }
    }
    Ok(edits.apply())
}

/// The file of the source master for a new one, which starts as a backup.
pub fn for_new_master(text: &str, host: &NewHost<'_>) -> Result<String> {
    let NewHost { source, new, .. } = *host;
    let peers = ListChange { known: vec![source.clone(), new.clone()], add: vec![source.clone()], remove: Vec::new() };
    let text = with_change(text, &peers, new)?;
    let text = &with_change(&text, &ListChange { add: Vec::new(), remove: vec![new.clone()], ..peers }, new)?;
    let conf = Keepalived::parse(text)?;
    let mut edits = Edits::of(text);
    for setting in
        conf.all().filter(|setting| matches!(setting.word(0), "router_id" | "unicast_src_ip" | "mcast_src_ip"))
    {
        let Some(value) = setting.words.get(1) else { continue };
        let written = text[value.span.clone()].replace(&source.name, &new.name);
        edits.replace(&value.span, new.in_place_of(source, &written));
    }
    for (block, instance) in conf.blocks().zip(&conf.instances) {
        let value = |keyword| block.find(keyword).and_then(|setting| setting.words.get(1));
        if let Some(state) = value("state") {
            edits.replace(&state.span, "BACKUP");
        }
        let priority = (host.priority)(&instance.addresses);
        match value("priority") {
            Some(old) => edits.replace(&old.span, priority.to_string()),
            None => edits.add_after(block.first_line()?, &format!("    priority {priority}")),
        }
        let pairs = block.all().into_iter().flat_map(|setting| setting.words.windows(2));
        let labels = pairs.filter(|pair| pair[0].text == "label").map(|pair| &pair[1]);
        for word in block.interfaces().into_iter().chain(labels) {
            // A label starts with the name of its interface.
            let name = word.text.split(':').next().unwrap_or_default();
            if let Some((_, own)) = host.interfaces.iter().find(|(theirs, own)| theirs == name && own != name) {
                edits.replace(&word.span, word.text.replacen(name, own, 1));
            }
        }
    }
    Ok(edits.apply())
}
