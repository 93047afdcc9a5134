//! Runs some parts of a long story, on the cluster that is up.

use crate::{
    hosts::{Lab, say},
    identity::{client::Client, story::Story},
};

/// Names parts, with commas between them.
const ONLY: &str = "BANISTER_LAB_PARTS";

/// All parts on a new lab, or those that [`ONLY`] names on the one that is up.
pub fn select<P>(all: &[P], name: fn(&P) -> &str, create: impl FnOnce() -> Lab) -> (Lab, Vec<&P>) {
    let Ok(names) = std::env::var(ONLY) else { return (create(), all.iter().collect()) };
    let parts: Vec<_> = all.iter().filter(|part| names.split(',').any(|wanted| wanted == name(part))).collect();
    assert!(!parts.is_empty(), "{ONLY} names no part");
    (Lab::running(), parts)
}

pub struct Part {
    name: &'static str,
    tell: fn(&Story),
    /// Whether a client of the virtual IP writes during it.
    has_client: bool,
}

pub const fn part(name: &'static str, tell: fn(&Story)) -> Part {
    Part { name, tell, has_client: false }
}

impl Part {
    pub const fn with_client(self) -> Self {
        Self { has_client: true, ..self }
    }
}

pub fn tell(all: &[Part], create: impl FnOnce() -> Lab) {
    let (lab, parts) = select(all, |part| part.name, create);
    let story = Story::on(lab);
    for part in parts {
        say(format!("=== {}", part.name));
        let client = part.has_client.then(|| Client::of_admin(&story.lab));
        (part.tell)(&story);
        if let Some(client) = client {
            client.assert_nothing_lost(&story);
        }
    }
}
