//! Makes a story from a seed. It depends on nothing else: not on what banister does, nor on the version of a library.

use std::{collections::BTreeSet, num::NonZero};

use banister::{
    change::settings::Preset,
    engine::{Pace, Phase, confirm::Choice, questions::Style},
    inspect::restore::Overwrite,
    procedures::RoundChoice,
    steps::encryption::Wanted,
};

use super::{
    events::{Change, Command, Config, Edit, End, Event, JumpHost, Master, Source, Story, Transition, Verb, Which},
    shape::{Layout, Names, Shape, Urls},
};

/// Random numbers (splitmix64).
struct Dice(u64);

impl Dice {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let z = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((z ^ (z >> 31)) % limit as u64).unwrap()
    }

    fn percent(&mut self, chance: usize) -> bool {
        self.below(100) < chance
    }

    /// One of the choices, each as often as its weight says.
    fn weighted<T: Clone>(&mut self, choices: &[(usize, T)]) -> T {
        let mut left = self.below(choices.iter().map(|(weight, _)| weight).sum());
        for (weight, choice) in choices {
            if left < *weight {
                return choice.clone();
            }
            left -= weight;
        }
        unreachable!("the number is below the sum of the weights")
    }

    fn one_of<T: Copy>(&mut self, choices: &[T]) -> Option<T> {
        (!choices.is_empty()).then(|| choices[self.below(choices.len())])
    }
}

pub fn story(seed: u64) -> Story {
    let mut dice = Dice(seed);
    let shape = shape(&mut dice);
    let length = 5 + dice.below(11);
    let has_second = dice.percent(25);
    let guesses = [Which::First, Which::Second].map(|which| Guess::new(shape, which));
    let mut author = Author { dice, shape, has_second, guesses, can_undo: Vec::new() };
    if seed.is_multiple_of(4) {
        return Story { shape, events: author.life_of_backups() };
    }
    if seed % 8 == 6 {
        return Story { shape, events: author.transitions() };
    }
    if seed % 32 == 10 {
        return Story { shape, events: author.settings() };
    }
    if seed % 64 == 26 {
        return Story { shape, events: author.upkeep() };
    }
    let mut events: Vec<_> = (0..length).map(|_| author.event()).collect();
    if seed % 4 == 1 {
        author.fill_etcd(&mut events);
    }
    // They change nothing, so they fit anywhere.
    for _ in 0..author.dice.weighted(&[(5, 0), (2, 1), (2, 2), (1, 3)]) {
        let at = author.dice.below(events.len());
        let which = events[at].cluster().unwrap_or(Which::First);
        events.insert(at, author.command(which, Verb::Backup { keep: NonZero::new(1) }));
    }
    if seed % 4 == 3 {
        author.lose_quorum(&mut events);
    }
    Story { shape, events }
}

fn shape(dice: &mut Dice) -> Shape {
    let names = [(5, Names::AsInTheFile), (1, Names::Other)];
    Shape {
        layout: dice.weighted(&[
            (80, Layout::Kubeadm),
            (4, Layout::Runbook("3.3.25")),
            (5, Layout::Runbook("3.4.23")),
            (2, Layout::Runbook("3.5.16")),
            (3, Layout::Installer("kubespray")),
            (3, Layout::Installer("kubekey")),
            (3, Layout::Installer("kubeasz")),
        ]),
        masters: dice.weighted(&[(26, 1), (38, 2), (32, 3), (3, 4), (1, 5)]),
        days_left: dice.weighted(&[(2, Some(20)), (3, Some(200)), (3, None)]),
        urls: dice.weighted(&[(6, Urls::Addresses), (1, Urls::PeerNames), (1, Urls::PeerAndClientNames)]),
        member_names: dice.weighted(&names),
        node_names: dice.weighted(&names),
        same_addresses: dice.percent(30),
    }
}

/// What a cluster probably is like. With it, most events make sense; the others are the mistakes of people.
struct Guess {
    members: BTreeSet<Master>,
    dead: Vec<Master>,
    /// The edits of an `apply` that has ended early.
    unfinished: Vec<Edit>,
    has_expired: bool,
}

impl Guess {
    fn new(shape: Shape, which: Which) -> Self {
        let members = shape.hosts().take(shape.masters_of(which)).collect();
        Self { members, dead: Vec::new(), unfinished: Vec::new(), has_expired: false }
    }

    fn half_added(&self) -> Option<Master> {
        self.unfinished.iter().find_map(|edit| if let Edit::Add(master) = edit { Some(*master) } else { None })
    }

    fn finish(&mut self) {
        for edit in std::mem::take(&mut self.unfinished) {
            match edit {
                Edit::Add(master) => self.members.extend([master]),
                Edit::Remove(master) if self.members.len() > 1 => self.members.retain(|member| *member != master),
                _ => {}
            }
        }
    }
}

#[derive(Clone, Copy)]
enum Kind {
    Apply,
    Resume,
    Renew,
    Undo,
    CertsRenew,
    Reset,
    Join,
    EditManifest,
    Dies,
    Returns,
    YearPasses,
}

/// A command that has probably changed something.
struct Undoable {
    from: JumpHost,
    added: Vec<Master>,
}

struct Author {
    dice: Dice,
    shape: Shape,
    has_second: bool,
    guesses: [Guess; 2],
    /// The latest one is last.
    can_undo: Vec<Undoable>,
}

impl Author {
    fn event(&mut self) -> Event {
        let which = if self.has_second && self.dice.percent(35) { Which::Second } else { Which::First };
        let kind = self.kind(which);
        let member = self.host(which, true);
        let outsider = self.host(which, false);
        let guess = &mut self.guesses[which as usize];
        let change = match kind {
            Kind::Apply => {
                let edits = self.edits(which);
                return self.command(which, Verb::Apply(edits));
            }
            Kind::Resume => return self.command(which, Verb::Apply(Vec::new())),
            Kind::Renew => {
                guess.has_expired = false;
                let within = self.dice.weighted(&[(3, None), (1, Some(30)), (1, Some(400))]);
                return self.command(which, Verb::Renew(within));
            }
            Kind::Undo => return self.command(which, Verb::Undo),
            Kind::YearPasses => {
                self.guesses.iter_mut().for_each(|guess| guess.has_expired = self.shape.days_left.is_some());
                return Event::YearPasses;
            }
            Kind::CertsRenew => Change::CertsRenew(self.dice.percent(40).then_some(member)),
            Kind::Reset => {
                let master = guess.half_added().unwrap_or(member);
                guess.members.remove(&master);
                Change::Reset(master)
            }
            Kind::Join => {
                let master = guess.half_added().unwrap_or(outsider);
                guess.unfinished.retain(|edit| *edit != Edit::Add(master));
                guess.members.insert(master);
                Change::Join(master)
            }
            Kind::EditManifest if self.shape.layout == Layout::Kubeadm && self.dice.percent(40) => {
                Change::EditEtcd(member)
            }
            Kind::EditManifest => Change::EditApiserver(member),
            Kind::Dies => {
                guess.dead.push(member);
                Change::Dies(member)
            }
            Kind::Returns => Change::Returns(guess.dead.pop().unwrap_or(member)),
        };
        Event::Change(which, change)
    }

    /// Each command may be interrupted, and is repeated. No master joins afterward, because the simulated kubeadm would
    /// install the original certificates.
    fn transitions(&mut self) -> Vec<Event> {
        let which = Which::First;
        let mut events: Vec<_> = (0..self.dice.below(2)).map(|_| self.event()).collect();
        let last = self.dice.weighted(&[(2, RoundChoice::Drop), (1, RoundChoice::Back)]);
        let mut all = [RoundChoice::Trust, RoundChoice::Switch, last].map(Transition::Rotate).to_vec();
        for other in [Transition::AddSan, Transition::Extend, Transition::Repair] {
            all.insert(self.dice.below(all.len() + 1), other);
        }
        for transition in all {
            let master = Master(1 + self.dice.below(self.shape.masters));
            events.extend((transition == Transition::Repair).then_some(Event::Change(which, Change::Moves(master))));
            events.push(self.command(which, Verb::Transition(transition)));
            match self.dice.below(10) {
                0 => events.push(self.command(which, Verb::Undo)),
                1 => events.push(self.command(which, Verb::Renew(None))),
                2 | 3 => events
                    .extend([Change::Dies(master), Change::Returns(master)].map(|change| Event::Change(which, change))),
                _ => {}
            }
            events.push(Event::uninterrupted(which, Verb::Transition(transition)));
        }
        events
    }

    /// Settings change and Secrets get new keys. Each command may be interrupted, and is repeated before or after the timers fire.
    fn settings(&mut self) -> Vec<Event> {
        let which = Which::First;
        let change = |change| Event::Change(which, change);
        let mut events: Vec<_> = (0..self.dice.below(2)).map(|_| self.event()).collect();
        let mut all = [Wanted::Enable, Wanted::Rotate].map(Verb::Encryption).to_vec();
        for _ in 0..3 {
            let config = self.dice.one_of(&[
                Config::Set("apiserver.event-ttl=2h kubelet.maxPods=200"),
                Config::Set("controller-manager.kube-api-burst=60 etcd.max-request-bytes=3000000"),
                Config::Unset("apiserver.event-ttl"),
                Config::Preset(Preset::Audit),
                Config::Preset(Preset::EtcdQuota),
                Config::Preset(Preset::GracefulShutdown),
                Config::Adopt,
            ]);
            all.insert(self.dice.below(all.len() + 1), Verb::Config(config.unwrap()));
        }
        for verb in all {
            let master = Master(1 + self.dice.below(self.shape.masters));
            events.extend((verb == Verb::Config(Config::Adopt)).then_some(change(Change::EditApiserver(master))));
            events.push(self.command(which, verb.clone()));
            match self.dice.below(10) {
                0 | 1 => events.push(self.command(which, Verb::Undo)),
                2 => events.push(self.command(which, Verb::Renew(None))),
                3 | 4 => events.extend([Change::Dies(master), Change::Returns(master)].map(change)),
                5..8 => events.push(change(Change::TimersFire)),
                _ => {}
            }
            events.push(Event::uninterrupted(which, verb));
        }
        events
    }

    /// Reboots and an upgrade. Each may be interrupted, and a master may die or the timers may fire before it is repeated.
    fn upkeep(&mut self) -> Vec<Event> {
        let which = Which::First;
        let change = |change| Event::Change(which, change);
        let mut events: Vec<_> = (0..self.dice.below(2)).map(|_| self.event()).collect();
        let mut all = vec![Verb::Reboot];
        all.insert(self.dice.below(2), Verb::Upgrade);
        for verb in all {
            let master = Master(1 + self.dice.below(self.shape.masters));
            events.push(self.command(which, verb.clone()));
            match self.dice.below(4) {
                0 => events.extend([Change::Dies(master), Change::Returns(master)].map(change)),
                1 => events.push(change(Change::TimersFire)),
                _ => {}
            }
            events.push(Event::uninterrupted(which, verb));
        }
        events
    }

    /// The second command continues the first one, or has nothing to do.
    fn fill_etcd(&mut self, events: &mut Vec<Event>) {
        let at = self.dice.below(events.len());
        let which = Which::First;
        events.splice(
            at..at,
            [
                Event::Change(which, Change::EtcdFills),
                self.command(which, Verb::Defrag),
                self.command(which, Verb::Defrag),
            ],
        );
    }

    /// Most hosts die or lose their data. Restores follow, and the dead can return between them.
    fn lose_quorum(&mut self, events: &mut Vec<Event>) {
        let which = Which::First;
        let survivor = Master(1 + self.dice.below(self.shape.masters));
        let mut added = Vec::new();
        let mut returns = Vec::new();
        for master in self.shape.hosts() {
            let (dies, stays) = if master == survivor { (0, 4) } else { (6, 1) };
            let fate = self.dice.weighted(&[
                (dies, Some(Change::Dies(master))),
                (4, Some(Change::LosesData(master))),
                (stays, None),
            ]);
            added.extend(fate.map(|change| Event::Change(which, change)));
            if fate == Some(Change::Dies(master)) && self.dice.percent(70) {
                returns.push(Event::Change(which, Change::Returns(master)));
            }
        }
        let returns_after = self.dice.below(4);
        for turn in 0..3 {
            let overwrite = self.dice.weighted(&[(6, Overwrite::Never), (turn, Overwrite::Always)]);
            added.push(self.command(which, Verb::Restore { overwrite, source: Source::Unnamed }));
            if self.dice.percent(25) {
                added.push(self.command(which, Verb::Undo));
            }
            if turn == returns_after {
                added.append(&mut returns);
            }
        }
        let at = self.dice.below(events.len());
        events.splice(at..at, added);
        events.insert(self.dice.below(at + 1), Event::Change(which, Change::Snapshot(survivor)));
    }

    /// A cron job takes backups while the cluster changes, and goes on after etcd has lost its data. Restores follow.
    fn life_of_backups(&mut self) -> Vec<Event> {
        let change = |change| Event::Change(Which::First, change);
        let keep = self.dice.weighted(&[(3, 1), (3, 2), (1, 3)]);
        let saver = self.host(Which::First, true);
        let has_snapshot = self.dice.percent(30);
        let mut events = Vec::from_iter(self.dice.percent(60).then_some(change(Change::KeyRotates { name: "key1" })));
        events.extend(has_snapshot.then_some(change(Change::Snapshot(saver))));
        events.push(Event::uninterrupted(Which::First, Verb::Backup { keep: NonZero::new(keep) }));
        for _ in 0..self.dice.weighted(&[(4, 1), (1, 2)]) {
            for _ in 0..self.dice.below(3) {
                events.push(if self.dice.percent(45) { self.event() } else { self.routine(keep) });
            }
            // People sometimes give the new key the name of the old one.
            let name = self.dice.weighted(&[(1, "key1"), (3, "key2")]);
            events.extend(self.dice.percent(45).then_some(change(Change::KeyRotates { name })));
            match self.dice.below(10) {
                0..5 => {
                    events.push(change(Change::StartsEmpty));
                    // An apiserver that restarts creates a new kube-system namespace.
                    if self.dice.percent(50) {
                        events.extend([Change::Dies(saver), Change::Returns(saver)].map(change));
                    }
                    // Then the empty etcd has a higher revision than the backups.
                    events.extend(self.dice.percent(40).then_some(change(Change::Writes(200))));
                    events.extend((0..self.dice.below(keep + 3)).map(|_| self.routine(keep)));
                }
                5..7 => events.extend(self.shape.hosts().map(|master| change(Change::LosesData(master)))),
                _ => events.push(change(Change::Writes(3))),
            }
            let source = self.dice.weighted(&[
                (4, Source::Unnamed),
                (2, Source::OldestBackup),
                (2, Source::LatestBackup),
                (5 * usize::from(has_snapshot), Source::Snapshot(saver)),
            ]);
            let restore = Verb::Restore { overwrite: Overwrite::Always, source };
            if self.dice.percent(30) {
                events.push(self.command(Which::First, restore.clone()));
                events.extend(self.dice.percent(30).then(|| self.command(Which::First, Verb::Undo)));
                events.extend(self.dice.percent(30).then(|| self.routine(keep)));
            }
            events.push(Event::uninterrupted(Which::First, restore));
            events.extend((0..self.dice.below(3)).map(|_| self.routine(keep)));
        }
        events.extend(self.dice.percent(40).then(|| self.event()));
        events
    }

    /// Usually the backup of the cron job; otherwise a manual backup, or some writes.
    fn routine(&mut self, keep: usize) -> Event {
        let which = if self.has_second && self.dice.percent(25) { Which::Second } else { Which::First };
        match self.dice.below(10) {
            0..7 => Event::uninterrupted(which, Verb::Backup { keep: NonZero::new(keep) }),
            7..9 => {
                let keep = NonZero::new(self.dice.below(2));
                self.command(which, Verb::Backup { keep })
            }
            _ => Event::Change(which, Change::Writes(5)),
        }
    }

    fn kind(&mut self, which: Which) -> Kind {
        let guess = &self.guesses[which as usize];
        let either = |condition: bool, then: usize, otherwise: usize| if condition { then } else { otherwise };
        let kubeadm = usize::from(self.shape.layout == Layout::Kubeadm);

        let half_added = guess.half_added().is_some();
        self.dice.weighted(&[
            (either(guess.has_expired, 4, 30), Kind::Apply),
            (either(guess.unfinished.is_empty(), 1, 20), Kind::Resume),
            (either(guess.has_expired, 60, 14), Kind::Renew),
            (either(self.can_undo.is_empty(), 1, 26), Kind::Undo),
            (7, Kind::CertsRenew),
            (kubeadm * either(half_added || guess.members.len() > 1, 4, 0), Kind::Reset),
            (kubeadm * either(half_added, 24, 4), Kind::Join),
            (6, Kind::EditManifest),
            (either(guess.members.len() > 2, 9, 1), Kind::Dies),
            (either(guess.dead.is_empty(), 0, either(guess.members.len() > 2, 15, 300)), Kind::Returns),
            (4, Kind::YearPasses),
        ])
    }

    /// Mostly a member, or mostly a host that is none.
    fn host(&mut self, which: Which, is_member: bool) -> Master {
        let all: Vec<_> = self.shape.hosts().collect();
        let members = &self.guesses[which as usize].members;
        let fitting: Vec<_> = all.iter().copied().filter(|host| members.contains(host) == is_member).collect();
        let fits = self.dice.one_of(&fitting).filter(|_| self.dice.percent(93));
        fits.or_else(|| self.dice.one_of(&all)).unwrap()
    }

    fn edits(&mut self, which: Which) -> Vec<Edit> {
        let add = Edit::Add(self.host(which, false));
        let another = Edit::Add(self.host(which, false));
        let member = self.host(which, true);
        let guess = &self.guesses[which as usize];
        let remove = Edit::Remove(guess.dead.last().copied().filter(|_| self.dice.percent(80)).unwrap_or(member));
        let size = guess.members.len();
        let has_room = usize::from(size < self.shape.hosts().count());
        let mut edits = Vec::from_iter(self.dice.percent(75).then_some(Edit::AsItIs));
        edits.extend(self.dice.weighted(&[
            (1 + 40 * has_room, vec![add]),
            (6 * has_room, vec![add, another]),
            (if size > 1 { 35 } else { 1 }, vec![remove]),
            (if size > 1 { 1 + 20 * has_room } else { 1 }, vec![remove, add]),
            (if size > 2 { 5 } else { 0 }, vec![remove, Edit::Remove(member)]),
        ]));
        if self.dice.percent(18) {
            edits.extend(self.dice.one_of(&[
                Edit::Unlist(member),
                Edit::UnlistWorker,
                Edit::RestartEtcd,
                Edit::Endpoint,
            ]));
        }
        edits
    }

    fn command(&mut self, which: Which, verb: Verb) -> Event {
        let end = self.end(&verb);
        let mut from = self.dice.weighted(&[(2, JumpHost::A), (1, JumpHost::B)]);
        let guess = &mut self.guesses[which as usize];
        match &verb {
            Verb::Apply(edits) => {
                if edits.contains(&Edit::AsItIs) {
                    guess.unfinished.clear();
                }
                guess.unfinished.extend(edits);
                let added = Vec::from_iter(guess.half_added());
                // A removal has no undo.
                self.can_undo.extend((!added.is_empty()).then_some(Undoable { from, added }));
                if end == End::Never {
                    guess.finish();
                }
            }
            Verb::Backup { .. } | Verb::Defrag | Verb::Encryption(_) | Verb::Reboot | Verb::Upgrade => {}
            Verb::Renew(Some(30)) if self.shape.days_left != Some(20) => {}
            Verb::Restore { .. } | Verb::Renew(_) | Verb::Transition(_) | Verb::Config(_) => {
                self.can_undo.push(Undoable { from, added: Vec::new() });
            }
            Verb::Undo if self.can_undo.is_empty() || self.dice.percent(8) => {}
            Verb::Undo => {
                // Sometimes it is an older one, which only the other jump host knows.
                let back = if self.dice.percent(25) { self.dice.below(self.can_undo.len()) } else { 0 };
                let at = self.can_undo.len() - 1 - back;
                from = self.can_undo[at].from;
                if end == End::Never {
                    let Undoable { added, .. } = self.can_undo.remove(at);
                    guess.members.retain(|member| !added.contains(member));
                    guess.unfinished.clear();
                }
            }
        }
        // `banister undo` never undoes its own steps.
        let on_failure = if verb != Verb::Undo && self.dice.percent(75) { Choice::Undo } else { Choice::Stop };
        let style = self.dice.weighted(&[(9, Style::Flags), (1, Style::Prompts(Pace::Quick))]);
        Event::Command(which, Command { verb, from, end, on_failure, style })
    }

    fn end(&mut self, verb: &Verb) -> End {
        // The layouts without kubeadm have many more steps.
        let scale = if self.shape.layout == Layout::Kubeadm { 1 } else { 3 };
        let (questions, operations) = match verb {
            Verb::Apply(_) => (7 * scale, 40 * scale),
            Verb::Backup { .. } => (2, 10),
            Verb::Restore { .. } => (5, 15 + 12 * self.shape.masters),
            Verb::Renew(_) | Verb::Transition(_) => (5, 12 + 12 * self.shape.masters),
            Verb::Config(_) => (3, 2 + 5 * self.shape.masters),
            Verb::Reboot => (5, 4 + 6 * self.shape.masters),
            Verb::Encryption(_) | Verb::Upgrade => (6, 8 + 14 * self.shape.masters),
            Verb::Defrag => (4, 3 + 4 * self.shape.masters),
            Verb::Undo => (3 * scale, 16 * scale),
        };
        let question = self.dice.below(questions);
        let operation = self.dice.below(operations);
        let phase = self.dice.one_of(&[Phase::ETCD, Phase::KUBERNETES, Phase::CERTIFICATE, Phase::START]).unwrap();
        let applies = usize::from(matches!(verb, Verb::Apply(_)));
        self.dice.weighted(&[
            (50, End::Never),
            (14, End::AtQuestion(question)),
            (2 + 16 * applies, End::AtQuorumQuestion),
            (6 * applies, End::AfterPhase(phase)),
            (10, End::KilledBefore(operation)),
            (14, End::KilledDuring(operation)),
        ])
    }
}
