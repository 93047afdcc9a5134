//! Plays a story, event by event, until something goes wrong.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    panic::{AssertUnwindSafe, catch_unwind},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use banister::{
    app::{Home, Session},
    cluster::HostName,
    practice::{Fault, Practice, kube::encryption::rotate_key, world::World},
    remote::script::lock,
};
use regex::{Captures, Regex};
use tempfile::TempDir;

use super::{
    backups::Backups,
    command::{Attendant, Ended, Ending},
    encryption,
    events::{Change, Command, Event, JumpHost, Master, Source, Story, Verb, Which},
    judge::{self, Broken, Health, Wrong},
    shape::{File, Layout, Listed, Shape},
    validity::Situation,
    workload,
};
use crate::practice::restore::referee;
use crate::practice::{
    matrix::in_still_time,
    others::{self, Rewritten, YEAR},
};

/// Time between two commands.
const PAUSE: Duration = Duration::from_mins(10);

/// What came of a command.
#[derive(Debug, Clone)]
pub struct Told {
    pub ended: Ended,
    pub has_changed: bool,
    /// Whether it was a valid command on a healthy cluster.
    pub must_succeed: bool,
    /// Whether a restore has put other data in place.
    pub has_restored: bool,
}

/// A story as far as it was played.
#[derive(Clone)]
pub struct Played {
    pub story: Story,
    /// By the index of the event.
    pub commands: BTreeMap<usize, Told>,
    /// The last event is its cause.
    pub wrong: Option<Wrong>,
}

impl Played {
    pub fn has_restored(&self) -> bool {
        self.commands.values().any(|told| told.has_restored)
    }
}

pub fn play(story: &Story) -> Played {
    let mut played = Played { story: Story { events: Vec::new(), ..*story }, commands: BTreeMap::new(), wrong: None };
    let playing = async {
        let mut stage = Stage::new(story).await;
        for (index, event) in story.events.iter().enumerate() {
            played.story.events.push(event.clone());
            match event {
                Event::Command(which, command) => {
                    let (told, wrong) = stage.command(*which, command).await;
                    played.commands.insert(index, told);
                    played.wrong = wrong;
                }
                Event::Change(which, change) => stage.sites.get_mut(which).unwrap().change(*change).await,
                Event::YearPasses => stage.year_passes().await,
            }
            if played.wrong.is_some() {
                break;
            }
        }
    };
    if let Err(panic) = catch_unwind(AssertUnwindSafe(|| in_still_time(Box::pin(playing)))) {
        let details = panic.downcast_ref::<String>().cloned().unwrap_or_default();
        played.wrong = Some(Wrong { broken: Broken::Panic, by: "banister or the test".into(), details });
    }
    played
}

/// The clusters and the jump hosts.
struct Stage {
    sites: BTreeMap<Which, Site>,
    homes: TempDir,
    backups: BTreeMap<JumpHost, Backups>,
    date: jiff::Timestamp,
}

/// One cluster.
struct Site {
    which: Which,
    shape: Shape,
    practice: Practice,
    file: File,
    /// The hosts that have been members all the time, which no undo has a reason to remove.
    founders: BTreeSet<HostName>,
    /// Whether a step for this cluster was approved. The masters share its run log with all jump hosts.
    has_runs: bool,
    /// The jump host that has just renewed certificates or added masters, if nothing has happened since.
    can_undo: Option<JumpHost>,
    /// Whether an unfinished addition may include a master that someone has since joined with kubeadm.
    is_overtaken: bool,
    /// Whether etcd has neither lost its data nor been restored, so that retention has no reason to keep more backups.
    has_one_history: bool,
}

impl Stage {
    async fn new(story: &Story) -> Self {
        let mut sites = BTreeMap::new();
        for which in story.events.iter().filter_map(Event::cluster).collect::<BTreeSet<_>>() {
            let shape = story.shape;
            let practice = story.shape.build(which);
            let rotates = |event: &Event| matches!(event, Event::Change(_, Change::KeyRotates { .. }));
            if shape.layout == Layout::Kubeadm && story.events.iter().any(rotates) {
                practice.with(encryption::enable);
            }
            if story.has_command("reboot") {
                practice.with(crate::practice::upkeep::remove_budgets);
            }
            let founders = practice.with(|world| judge::members(world));
            let site = Site {
                which,
                shape,
                practice,
                file: File::new(shape, which),
                founders,
                has_runs: false,
                can_undo: None,
                is_overtaken: false,
                has_one_history: true,
            };
            site.rest().await;
            site.practice.with(|world| workload::deploy(world, which));
            sites.insert(which, site);
        }
        // Each line of a run log is synced to its disk.
        let homes = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
        Self { sites, homes, backups: BTreeMap::new(), date: jiff::Timestamp::now() }
    }

    fn home(&self, host: JumpHost) -> Home {
        let dir = self.homes.path().join(format!("{host:?}"));
        Home { state: dir.join("state"), data: dir.join("data") }
    }

    async fn command(&mut self, which: Which, command: &Command) -> (Told, Option<Wrong>) {
        self.date += PAUSE;
        let home = self.home(command.from);
        let site = self.sites.get_mut(&which).unwrap();
        let members = site.practice.with(|world| judge::members(world));
        site.founders.retain(|host| members.contains(host));
        if let Verb::Apply(edits) = &command.verb {
            let members: Vec<_> = site.shape.hosts().filter(|master| members.contains(&master.name())).collect();
            for edit in edits {
                site.file.edit(*edit, &members);
            }
        }
        let cluster = match site.file.read() {
            Ok(cluster) => cluster,
            Err(why) => {
                let ended = Ended { ending: Ending::BadFile, why };
                return (Told { ended, has_changed: false, must_succeed: false, has_restored: false }, None);
            }
        };
        let dir = home.backups(&cluster);
        let session = Session::simulated(cluster, Arc::new(site.practice.clone()), home, self.date);
        let before = self.backups.remove(&command.from).unwrap_or_default();
        let (told, wrong) = site.command(&session, &before.restorable(which), command).await;
        let now = before.refreshed(&dir);
        let wrong = wrong.or_else(|| site.judge_backups(&command.verb, &told, &before, &now));
        self.backups.insert(command.from, now);
        (told, wrong)
    }

    async fn year_passes(&mut self) {
        self.date += YEAR;
        let mut rewritten = Vec::new();
        for site in self.sites.values_mut() {
            site.can_undo = None;
            rewritten.extend(site.practice.with(others::a_year_passes));
            site.rest().await;
        }
        for host in [JumpHost::A, JumpHost::B] {
            for file in std::fs::read_dir(self.home(host).state.join("prod")).into_iter().flatten() {
                let path = file.unwrap().path();
                if path.is_file() {
                    age_run_log(&path, &rewritten);
                }
            }
        }
    }
}

/// Makes a run log agree with the certificates that are a year older: their checksums, and when they expire.
fn age_run_log(path: &Path, rewritten: &[Rewritten]) {
    static RECORDED: std::sync::LazyLock<Regex> =
        std::sync::LazyLock::new(|| Regex::new(r#""until":([0-9]+)|[0-9a-f]{64}"#).unwrap());
    let aged = |found: &Captures<'_>| match found.get(1) {
        Some(until) => format!(r#""until":{}"#, until.as_str().parse::<u64>().unwrap() - YEAR.as_secs()),
        None => rewritten.iter().find(|sum| sum.old == found[0]).map_or(&found[0], |sum| &sum.new).to_owned(),
    };
    let text = std::fs::read_to_string(path).unwrap();
    std::fs::write(path, &*RECORDED.replace_all(&text, aged)).unwrap();
}

impl Site {
    /// `backups` are the restorable ones on the jump host, the oldest first.
    async fn command(&mut self, session: &Session, backups: &[PathBuf], command: &Command) -> (Told, Option<Wrong>) {
        let (health, mismatched) = self.practice.with(|world| (Health::of(world), judge::mismatched(world)));
        let must_succeed = self.practice.with(|world| {
            let situation = Situation {
                which: self.which,
                world,
                health: &health,
                file: &self.file,
                has_backup: !backups.is_empty(),
                follows_own_change: self.can_undo == Some(command.from),
            };
            situation.must_accept(&command.verb)
        });
        let etcd_id = || self.practice.with(|world| referee::current(world).id);
        let etcd_before = etcd_id();
        let were_readable = self.practice.with(|world| encryption::secrets_are_readable(world));
        let forgotten = self.practice.with(|world| referee::forgotten(world, &session.cluster));
        let (attendant, ended) =
            Attendant::attend(&self.practice, session, command, snapshot(&command.verb, backups)).await;
        self.rest().await;
        attendant.look("after the command");
        self.practice.with(expire_locks);

        let has_restored = matches!(command.verb, Verb::Restore { .. }) && etcd_id() != etcd_before;
        let told = Told { ended, has_changed: attendant.has_changed(), must_succeed, has_restored };
        self.has_one_history &= !has_restored;
        self.can_undo = (must_succeed && self.has_undo(command, &told, &attendant)).then_some(command.from);
        if matches!(command.verb, Verb::Apply(_)) && told.ended.ending == Ending::Done && told.has_changed {
            self.is_overtaken = false;
        }
        let (now, mismatched_now) = self.practice.with(|world| (Health::of(world), judge::mismatched(world)));
        let mismatched: Vec<_> = mismatched_now.difference(&mismatched).cloned().collect();
        let mut worse = health.worse(&now, &self.left(&command.verb, &attendant));
        worse.extend(self.practice.with(|world| banister::practice::kube::applications::harm(world)));
        let is_stranger = command.verb == Verb::Undo && !self.has_runs;
        self.has_runs |= command.verb != Verb::Undo && attendant.has_approved();

        let wrong = |broken, details| Some(Wrong { broken, by: command.verb.word().into(), details });
        let wrong = if let Some(wrong) = attendant.wrong() {
            Some(wrong)
        } else if must_succeed && matches!(told.ended.ending, Ending::Blocked | Ending::Failed) {
            wrong(Broken::ValidCommandRefused, told.ended.why.clone())
        } else if attendant.replaces_etcd() {
            let is_done = command.verb != Verb::Undo && told.ended.ending == Ending::Done;
            let has_workload = |world: &mut World| workload::is_in(&referee::current(world).store, self.which);
            // A restore that continues an earlier one keeps its source, which another jump host may have chosen.
            let has_chosen = has_restored && attendant.has_approved_step("restore.prepare");
            if is_done && has_chosen && !backups.is_empty() && !self.practice.with(has_workload) {
                wrong(Broken::BadRestore, "the workload is missing, although a backup has it".into())
            } else if is_done && !self.practice.with(|world| encryption::secrets_are_readable(world)) {
                wrong(Broken::BadRestore, "an apiserver cannot decrypt the restored Secrets".into())
            } else if is_done {
                let flaw = |world: &mut World| referee::flaw_with_forgotten(world, &forgotten);
                self.practice.with(flaw).and_then(|flaw| wrong(Broken::BadRestore, flaw))
            } else if told.ended.ending == Ending::Failed && attendant.has_begun_to_restore() {
                wrong(Broken::BadRestore, "it has started, but could not finish".into())
            } else {
                None
            }
        } else if health.has_leader && !now.has_leader && !attendant.outage_was_announced() {
            wrong(Broken::QuorumEnded, "the voters run, but elect no leader".into())
        } else if were_readable && !self.practice.with(|world| encryption::secrets_are_readable(world)) {
            wrong(Broken::SecretsUnreadable, told.ended.to_string())
        } else if !mismatched.is_empty() {
            wrong(Broken::CertificateBesideAnotherKey, mismatched.join(", "))
        } else if told.ended.ending == Ending::Done && !worse.is_empty() {
            wrong(Broken::WorseAfterSuccess, worse.join("; "))
        } else if command.verb == Verb::Defrag
            && let Some(flaw) =
                self.practice.with(|world| judge::flaw_of_defrag(world, told.ended.ending == Ending::Done))
        {
            wrong(Broken::BadDefrag, flaw.into())
        } else if is_stranger && told.has_changed {
            wrong(Broken::UndoInAnotherCluster, "no jump host has changed this one".into())
        } else {
            None
        };
        (told, wrong)
    }

    fn has_undo(&self, command: &Command, told: &Told, attendant: &Attendant) -> bool {
        let is_reversible = match command.verb {
            // `undo` never removes a member that it has not added.
            Verb::Apply(_) if self.is_overtaken => false,
            Verb::Apply(_) => self.file.masters.values().all(|listed| *listed == Listed::Stays),
            Verb::Renew(_) => true,
            _ => false,
        };
        // The last steps of an add and the renewal of expired certificates have no rollback.
        is_reversible && attendant.has_rollback() && told.ended.ending == Ending::Done
    }

    fn judge_backups(&self, verb: &Verb, told: &Told, before: &Backups, now: &Backups) -> Option<Wrong> {
        let wrong = |broken, details| Some(Wrong { broken, by: verb.word().into(), details });
        if let Some(path) = now.lost_since(before) {
            return wrong(Broken::BackupLost, path.display().to_string());
        }
        let (Verb::Backup { keep }, Ending::Done) = (verb, told.ended.ending) else { return None };
        let count = now.restorable(self.which).len();
        let all = before.restorable(self.which).len() + 1;
        let wanted = keep.map_or(all, |keep| all.min(keep.get()));
        if !now.has_new_since(before) {
            wrong(Broken::BadBackup, "exit code 0, but there is no new backup".into())
        } else if all > 1 && !self.practice.with(|world| workload::is_in(&referee::current(world).store, self.which)) {
            wrong(Broken::BadBackup, "exit code 0, although etcd has lost the data of the earlier backups".into())
        } else if told.must_succeed && (count < wanted || self.has_one_history && count > wanted) {
            wrong(Broken::BadBackup, format!("{count} backups are kept instead of {wanted}"))
        } else {
            None
        }
    }

    /// The masters whose services this command was meant to end.
    fn left(&self, verb: &Verb, attendant: &Attendant) -> BTreeSet<HostName> {
        let members = self.practice.with(|world| judge::members(world));
        let may_leave = |master: &Master| match verb {
            Verb::Apply(_) => self.file.masters.get(master) == Some(&Listed::Removed),
            Verb::Backup { .. }
            | Verb::Defrag
            | Verb::Renew(_)
            | Verb::Restore { .. }
            | Verb::Transition(_)
            | Verb::Config(_)
            | Verb::Reboot
            | Verb::Upgrade
            | Verb::Encryption(_) => false,
            Verb::Undo => !self.founders.contains(&master.name()),
        };
        // The other jump host can have added the member. Then this undo only stops the control plane that its run has started.
        let stops_pods = *verb == Verb::Undo
            && (attendant.has_approved_step("kube.start")
                || (self.shape.layout != Layout::Kubeadm && attendant.has_approved_step("kubeadm.kubelet")));
        self.shape
            .hosts()
            .filter(may_leave)
            .map(Master::name)
            .filter(|host| stops_pods || !members.contains(host))
            .collect()
    }

    async fn change(&mut self, change: Change) {
        self.can_undo = None;
        self.has_one_history &= !matches!(change, Change::StartsEmpty | Change::LosesData(_));
        if change == Change::TimersFire {
            tokio::time::sleep(Duration::from_secs(181)).await;
        }
        if change == Change::CertsRenew(None) {
            // One after the other, as kubeadm's guide says.
            for master in self.shape.hosts() {
                self.practice.with(|world| others::kubeadm_certs_renew(world, &master.name()));
                self.rest().await;
            }
            return;
        }
        self.practice.with(|world| match change {
            Change::CertsRenew(master) => others::kubeadm_certs_renew(world, &master.unwrap().name()),
            Change::UpdatesIssuingDirectory(master) => others::update_issuing_directory(world, &master.name()),
            // Without its last member, there is no cluster left to tell a story about.
            Change::Reset(master) if judge::members(world) == BTreeSet::from([master.name()]) => {}
            Change::Reset(master) => others::kubeadm_reset(world, &master.name()),
            // kubeadm's preflight check refuses a host that is a member.
            Change::Join(master) if judge::members(world).contains(&master.name()) => {}
            Change::Join(master) => {
                if others::join_by_hand(world, &master.name()) {
                    encryption::share_with(world, &master.name());
                    others::balance(world, &master.name(), true);
                    if self.file.masters.insert(master, Listed::Stays) == Some(Listed::Stays) {
                        self.is_overtaken |= self.has_runs;
                    }
                }
            }
            Change::EditApiserver(master) => others::edit_manifest(world, &master.name(), "kube-apiserver", "--v=4"),
            Change::EditEtcd(master) => others::edit_manifest(world, &master.name(), "etcd", "--metrics=basic"),
            Change::EtcdFills => Fault::DatabaseFull.strike(world, &self.practice.cluster),
            Change::Snapshot(master) => others::save_snapshot(world, &master.name()),
            Change::LosesData(master) => {
                Fault::DataLost { host: master.to_string() }.strike(world, &self.practice.cluster);
            }
            Change::StartsEmpty => {
                let faults: Vec<_> =
                    world.etcd.processes.iter().map(|etcd| Fault::DataLost { host: etcd.host.to_string() }).collect();
                for fault in &faults {
                    fault.strike(world, &self.practice.cluster);
                }
                world.settle();
                for fault in &faults {
                    fault.fix(world, &self.practice.cluster);
                }
            }
            Change::TimersFire => {}
            Change::Writes(count) => (0..count).for_each(|_| workload::write(world, "counter")),
            Change::KeyRotates { name } => {
                rotate_key(world, name);
            }
            Change::Moves(last) => {
                self.file.moved = last.0;
                for master in self.shape.hosts().take(last.0) {
                    world.change_address(&master.name(), self.file.address(master).parse().unwrap());
                }
            }
            Change::Dies(master) => others::host_dies(world, &master.name()),
            Change::Returns(master) => others::host_returns(world, &master.name()),
        });
        self.rest().await;
        if change == Change::StartsEmpty {
            self.practice.with(forget_lost_clusters);
        }
    }

    /// Waits until pods have started or ended, also after kubelet's longest back-off, and the nodes' states are final.
    async fn rest(&self) {
        let clock = self.practice.with(|world| world.clock);
        for seconds in [5, 5, 5, 5, 300, 5, 5, 5, 60, 5] {
            clock.sleep(Duration::from_secs(seconds)).await;
            // Each look takes what is due one step further.
            self.practice.with(|_| ());
        }
    }
}

/// The value of `--snapshot`.
fn snapshot(verb: &Verb, backups: &[PathBuf]) -> Option<PathBuf> {
    let Verb::Restore { source, .. } = verb else { return None };
    match source {
        Source::Unnamed => None,
        Source::OldestBackup => backups.first().cloned(),
        Source::LatestBackup => backups.last().cloned(),
        Source::Snapshot(master) => Some(format!("{master}:/var/backups/etcd.db").into()),
    }
}

/// An etcd that starts empty can get another cluster ID. The judge must then follow it, although its revision is lower.
fn forget_lost_clusters(world: &mut World) {
    let Some(id) = world.etcd.clusters.values().find(|etcd| etcd.leader.is_some()).map(|etcd| etcd.id) else { return };
    world.kube.stores.entry(id).or_default();
    world.kube.stores.retain(|other, _| *other == id);
}

/// The lock of a killed run expires by the real clock, which a story does not wait for.
fn expire_locks(world: &mut World) {
    for host in world.hosts.values_mut() {
        if let Some(text) = host.files.text(lock::PATH) {
            others::rewrite(host, lock::PATH.as_ref(), lock::text(&lock::parse(&text).holder, "then", 0).into_bytes());
        }
    }
}

impl fmt::Display for Played {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "  {}", self.story.shape)?;
        for (index, event) in self.story.events.iter().enumerate() {
            writeln!(f, "  {}. {event}", index + 1)?;
            if let Some(told) = self.commands.get(&index) {
                writeln!(f, "       {}{}", if told.must_succeed { "(valid) " } else { "" }, told.ended)?;
            }
        }
        self.wrong.iter().try_for_each(|wrong| writeln!(f, "  => {} ({}): {}", wrong.broken, wrong.by, wrong.details))
    }
}
