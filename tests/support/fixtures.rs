//! Scenes of a run, each reached by messages alone, as the program itself would.

use std::{sync::Arc, time::Duration};

use banister::ui::Level;
use banister::{
    actions::{ActionProgress, ShortCommand, Shown},
    cluster::{
        BinarySource, Change, Cluster, DnsNames, FirewallChoice, HostName, Layouts, Node, Notice, PackageChoice, Ports,
        Role, SshSettings, Voters,
    },
    engine::{
        Counts, Event, Forecast, Pace, PlanView, PromptNumber, Risk, StepId,
        confirm::{ConfirmRequest, Failure},
        event::{Outcome, StepInfo, StepState},
        plan::{CertChange, FileDiff, QuorumChange, UndoCard},
        questions::{Ahead, Foreseen, Planned},
    },
    inspect::{
        Code, EtcdOnHost, Finding, HostObserved, HostSeen, Observed, Severity, balancers::Balancers, joining::Joining,
    },
    pki::{San, SanDiff},
    procedures::{
        Masters, catalog,
        history::{Stopped, Summary},
        offer::Intent,
    },
    remote::{
        Facts, RemoteError, UnitState, UnknownKey,
        etcd::{Alarm, Member, MemberStatus, Membership},
    },
    training::drill::Drill,
    ui::{Ask, ConnectState, Effect, Known, Lesson, Model, Msg, Now, Outline, Secret, Setup, Start, Theme, update},
};
use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

use super::live;

/// Names of all scenes.
pub const SCENES: &[&str] = &[
    "start",
    "connecting",
    "host-details",
    "certificate-details",
    "host-keys",
    "secret",
    "cluster",
    "cluster-blocked",
    "findings",
    "plan-estimate",
    "plan",
    "plan-blocked",
    "question-group",
    "question-restart",
    "question-quorum",
    "question-details",
    "step-expanded",
    "step-script",
    "running",
    "steps",
    "stop",
    "help",
    "take-over",
    "failed",
    "failed-undo",
    "result",
    "result-stopped",
    "crash",
    "quiz",
    "drill",
    "drill-shell",
    "etcd",
    "nodes",
    "certificates",
    "masters",
    "logs",
];

/// A host's name.
pub fn host(name: &str) -> HostName {
    HostName::new(name)
}

/// A step's id.
pub fn id(kind: &'static str, on: Option<&str>) -> StepId {
    StepId { kind, host: on.map(HostName::new) }
}

/// The step everything happens in.
pub fn join() -> StepId {
    id("etcd.join", Some("master04"))
}

/// 2026-03-14 03:15:00 UTC.
pub const START: i64 = 1_773_458_100;

/// The clock at this number of milliseconds after the start.
pub fn now(millis: u64) -> Now {
    let seconds = i8::try_from(millis / 1000 % 60).unwrap_or(0);
    Now {
        at: Duration::from_millis(millis),
        clock: jiff::civil::date(2026, 3, 14).at(3, 15, seconds, 0),
        epoch: START + i64::from(seconds),
    }
}

/// A key without modifiers.
pub fn key(code: KeyCode) -> Msg {
    Msg::Key(KeyEvent::new(code, KeyModifiers::NONE))
}

/// A character.
pub fn ch(c: char) -> Msg {
    key(KeyCode::Char(c))
}

fn node(name: &str, last: u8, role: Role, comment: Option<&str>) -> Node {
    Node {
        name: host(name),
        address: [10, 10, 33, last].into(),
        role,
        comment: comment.map(str::to_owned),
        ssh: SshSettings::default(),
    }
}

/// The cluster file.
pub fn cluster() -> Cluster {
    Cluster {
        endpoint: None,
        path: "/home/ops/prod.yaml".into(),
        name: "prod".into(),
        domain: Some("example.com".into()),
        ssh: SshSettings::default(),
        masters: Change {
            keep: vec![
                node("master01", 37, Role::Existing, None),
                node("master02", 38, Role::Existing, None),
                node("master03", 39, Role::Existing, Some("备用机房，三楼左边第二个机柜")),
            ],
            add: vec![node("master04", 40, Role::New, Some("新机器 (R740)")), node("master05", 41, Role::New, None)],
            remove: Vec::new(),
        },
        unfinished: Vec::new(),
        unconfirmed: Vec::new(),
        unresolved: Vec::new(),
        etcd_hosts: Change::default(),
        workers: vec![node("node01", 51, Role::Worker, None)].into(),
        layouts: Layouts::default(),
        ports: Ports::default(),
        api_ports: [].into(),
        dns_names: DnsNames::default(),
        backup_dir: "/root/backup".into(),
        firewall: FirewallChoice::Disable,
        binaries: BinarySource::Existing,
        packages: PackageChoice::default(),
        worker_batch: None,
        max_unavailable: None,
        evictions: banister::cluster::Evictions::default(),
        set_hostname: true,
        lifetime_days: None,
        lang: None,
        two_person_approval: false,
        restart_etcd: false,
        inventory: None,
        encrypt_to: Vec::new(),
        acknowledgements: Vec::new(),
        thresholds: banister::cluster::Thresholds::USUAL,
        notices: vec![Notice { line: Some(12), text: "node01 has no comment".into() }],
    }
}

/// A fresh model of that size.
pub fn fresh(size: (u16, u16), theme: Theme) -> Model {
    Model::new(Setup { theme, now: now(0), size, ..Setup::default() })
}

/// Feeds messages, dropping what they ask for.
pub fn feed(model: &mut Model, msgs: impl IntoIterator<Item = Msg>) {
    for msg in msgs {
        update(model, msg);
    }
}

/// The steps of the run.
pub fn steps() -> Vec<StepInfo> {
    let all = "backup.files backup.snapshot etcd.host@master04 etcd.install@master04 etcd.certs@master01 etcd.test-tls@master04 \
        etcd.join@master04 etcd.conf kube.packages@master04 apiserver.rollout@master01 verify.final";
    let step = |name: &str| {
        let about = catalog::about(name.split('@').next()?)?;
        let id = id(about.kind, name.split('@').nth(1));
        Some(StepInfo {
            title: banister::engine::texts::title(id.kind, id.host.as_ref()),
            id,
            phase: catalog::undo_phase(about.kind).unwrap_or(banister::engine::Phase::BACKUP),
            risk: about.risk,
            is_undo: false,
            expected: Duration::from_secs(banister::engine::texts::entry(about.kind).expected_seconds),
        })
    };
    all.split(' ').filter_map(step).collect()
}

fn action(on: &str, title: &str, commands: &str) -> Shown {
    let short = Vec::from_iter(commands.lines().last().map(|line| ShortCommand::on(&host(on), line)));
    Shown { host: Some(host(on)), title: title.into(), commands: commands.into(), short }
}

fn voters(total: usize, healthy: usize, learners: usize) -> Voters {
    Voters { total, healthy, learners }
}

/// Plan for a join.
pub fn join_plan(risk: Risk) -> PlanView {
    let conf = "ETCD_OPTS=\"--name=master04 \\\n  --data-dir=/var/lib/etcd \\\n  --initial-cluster=master01=https://10.10.33.37:2380,master02=https://10.10.33.38:2380,master03=https://10.10.33.39:2380,master04=https://10.10.33.40:2380 \\\n  --initial-cluster-state=existing\"";
    PlanView {
        risk,
        actions: vec![
            action("master01", "Add https://10.10.33.40:2380 as a learner", "etcd API: MemberAdd(peerURLs=[https://10.10.33.40:2380], isLearner=true)"),
            action("master04", "Write /etc/etcd/etcd.conf", &format!("umask 077\ncat > /etc/etcd/.banister.tmp <<'EOF'\n{conf}\nEOF\nchown etcd:etcd /etc/etcd/.banister.tmp\nmv -f /etc/etcd/.banister.tmp /etc/etcd/etcd.conf")),
            action("master04", "Start etcd", "systemctl daemon-reload\nsystemctl enable --now etcd"),
            action("master04", "Wait until the learner has caught up", ""),
            action("master01", "Promote it to a voter", "etcd API: MemberPromote(id of https://10.10.33.40:2380)"),
        ],
        diffs: vec![conf_diff()],
        certs: vec![cert_change()],
        undo: UndoCard {
            actions: vec![
                action("master01", "Remove the member master04", "etcd API: MemberRemove(id of https://10.10.33.40:2380)"),
                action("master04", "Stop etcd", "systemctl disable --now etcd"),
                action("master04", "Clear /var/lib/etcd", "rm -rf -- /var/lib/etcd/member"),
            ],
            short: "removes the member again".into(),
            until: "any time; after the promotion, the undo changes quorum".into(),
            cost: "quorum falls back to 2 of 3".into(),
        },
        unavailable: (risk == Risk::Disruptive).then(|| {
            "etcd on master01 restarts: about 2 s without that member; if it leads, an election of about 1 s stalls every write".to_owned()
        }),
        stops_api: false,
        quorum: Some(QuorumChange { before: voters(3, 3, 0), during: voters(4, 3, 0), after: voters(4, 4, 0) }),
        expected: Duration::from_secs(40),
        condition: None,
        notes: vec!["an even number of voters until master05 has joined: 4 tolerate no more failures than 3".into()],
        ..PlanView::default()
    }
}

fn conf_diff() -> FileDiff {
    let before = (1..=14).map(|i| format!("# line {i} of the file as it is")).collect::<Vec<_>>().join("\n") + "\n";
    let before =
        format!("{before}--name=master04\n--initial-cluster=master01=https://10.10.33.37:2380\n--metrics=basic\n");
    let after = before.replace(":2380\n", ":2380,master04=https://10.10.33.40:2380\n");
    FileDiff { host: host("master04"), path: "/etc/etcd/etcd.conf".into(), before: Some(before), after, whole: None }
}

fn cert_change() -> CertChange {
    let ip = |last: u8| San::Ip([10, 10, 33, last].into());
    CertChange {
        host: host("master01"),
        path: "/etc/etcd/ssl/peer.crt".into(),
        replaces: None,
        sans: SanDiff {
            kept: vec![ip(37), ip(38), ip(39), San::Ip([127, 0, 0, 1].into()), San::Dns("localhost".into())],
            added: vec![ip(40), ip(41)],
            dropped: vec![],
            deduplicated: vec![San::Ip([127, 0, 0, 1].into())],
        },
        compared: Vec::new(),
        notes: vec!["subject CN=Etcd-peer and key RSA 2048 kept; valid as long as the one in use, 3650 days".into()],
    }
}

/// The question before joining, at a risk.
pub fn question(risk: Risk) -> ConfirmRequest {
    ConfirmRequest {
        step: join(),
        title: "Join master04".into(),
        risk,
        type_this: (risk == Risk::Quorum).then(|| "master04".to_owned()),
        plan: Arc::new(join_plan(risk)),
        with: vec![],
        pace: Pace::Phase,
        changed: false,
    }
}

/// A member of etcd that answers.
pub fn member(number: u8, revision: i64) -> Member {
    let name = format!("master0{number}");
    Member {
        id: u64::from(number),
        peer_urls: vec![format!("https://10.10.33.{}:2380", 36 + number)],
        client_urls: vec![format!("https://10.10.33.{}:2379", 36 + number)],
        learner: false,
        host: Some(host(&name)),
        name,
        status: Ok(MemberStatus {
            db_in_use: None,
            quota: None,
            version: "3.4.23".into(),
            leader: 1,
            revision,
            raft_index: 90_210,
            db_size: 26_214_400,
            errors: vec![],
            latency: Duration::from_micros(800 * u64::from(number)),
        }),
    }
}

/// Three healthy members.
pub fn healthy() -> Membership {
    let members = vec![member(1, 81_234), member(2, 81_234), member(3, 81_230)];
    Membership { cluster_id: 7, asked: host("master01"), members, alarms: vec![], differing: vec![] }
}

/// One down, one with an alarm, an unstarted learner.
pub fn degraded() -> Membership {
    let mut all = healthy();
    all.members[2].status = Err("no response within 2 s; check that etcd runs there".into());
    let mut learner = member(4, 0);
    learner.name = String::new();
    learner.learner = true;
    learner.status = Err("connection refused".into());
    all.members.push(learner);
    all.alarms.push(Alarm { member: 2, kind: "NOSPACE".into() });
    all
}

fn finding(code: Code, severity: Severity, on: &str, what: &str, why: &str, fix: &str) -> Finding {
    let host = Some(host(on));
    let what = what.into();
    let why = why.into();
    let fix = fix.into();
    Finding {
        fix_by_hand: None,
        acknowledged: None,
        corrections: Vec::new(),
        objects: Box::default(),
        pods: Box::default(),
        code,
        severity,
        host,
        subject: None,
        remedy: None,
        what,
        brief: None,
        why,
        fix,
        causes: vec![],
    }
}

/// Result of a preflight check, with or without a blocker.
pub fn observed(blocked: bool) -> Observed {
    let seen = |last: u8, offset: i64, etcd: Option<&str>| {
        let unit =
            UnitState { active: if etcd.is_some() { "active" } else { "absent" }.into(), ..UnitState::default() };
        HostSeen {
            facts: Facts {
                os: "Debian GNU/Linux 12".into(),
                clock_offset_ms: offset,
                listeners: vec![(6443, "kube-apiserver".into())],
                ..Facts::default()
            },
            etcd: Some(match etcd {
                Some(_) => live::etcd(last).into(),
                None => EtcdOnHost { unit, ..EtcdOnHost::default() }.into(),
            }),
            certificates: live::etcd(last).certs.into_values().filter(|_| etcd.is_some()).collect(),
            ..HostSeen::default()
        }
    };
    let lost = RemoteError::Unreachable {
        host: host("master03"),
        address: "10.10.33.39:22".into(),
        why: "no response within 10 s".into(),
    };
    let one = |name: &str, role, seen| HostObserved { name: host(name), role, seen };
    let mut findings = vec![finding(
        Code::CaKeyCopies,
        Severity::Warn,
        "master02",
        "the etcd CA key is on several masters: master01, master02",
        "Anyone who can read it can issue certificates for the whole cluster.",
        "Keep one copy in a safe place and remove this one. etcd does not need it.",
    )];
    if blocked {
        findings.insert(
            0,
            finding(
                Code::HostNoAnswer,
                Severity::Block,
                "master03",
                "check failed: cannot be reached at 10.10.33.39:22: no response within 10 s",
                "banister cannot check its certificates and its etcd member, so adding masters may be unsafe.",
                "Start the host and its sshd, or correct its address in the cluster file.",
            ),
        );
        findings.insert(
            1,
            finding(
                Code::EtcdDataLeft,
                Severity::Block,
                "master04",
                "/var/lib/etcd is not empty (1 entry)",
                "With old data, etcd cannot start: it reports a member count mismatch, or that the member was permanently removed.",
                "Find out which cluster the data belongs to, then move it away: `mv /var/lib/etcd /var/lib/etcd.old`.",
            ),
        );
    }
    Observed {
        proof: banister::inspect::function::Proof::default(),
        last_restore: None,
        backup: None,
        backup_elsewhere: None,
        live: None,
        joining: Joining::default(),
        balancers: Balancers::default(),
        endpoints: banister::inspect::endpoint::Endpoints::default(),
        parity: banister::inspect::parity::Parity::default(),
        suspects: banister::inspect::configuration::Suspects::default(),
        hosts: vec![
            one("master01", Role::Existing, Ok(seen(37, 12, Some("3.4.23")))),
            one("master02", Role::Existing, Ok(seen(38, -240, Some("3.4.23")))),
            one("master03", Role::Existing, if blocked { Err(lost) } else { Ok(seen(39, 30, Some("3.4.23"))) }),
            one("master04", Role::New, Ok(seen(40, 900, None))),
            one("master05", Role::New, Ok(seen(41, 0, None))),
            one("node01", Role::Worker, Ok(HostSeen::default())),
        ]
        .into(),
        etcd: Ok(healthy()),
        absent_members: Vec::new(),
        nodes: Ok(banister::inspect::NodesSeen { asked: host("master01"), nodes: live::nodes(false) }),
        findings,
    }
}

/// The complete plan of the run.
pub fn outline(blocked: bool) -> Outline {
    let step = |(at, (info, question)): (usize, (StepInfo, usize))| Foreseen {
        info,
        ahead: Ahead::Unknown,
        question: (question > 0).then(|| PromptNumber { step: at + 1, phase: question, quick: question.div_ceil(2) }),
    };
    let steps =
        steps().into_iter().zip([1, 1, 2, 2, 2, 3, 4, 5, 6, 7, 0]).filter(|_| !blocked).enumerate().map(step).collect();
    Outline {
        title: None,
        cluster: Arc::new(cluster()),
        findings: observed(blocked).findings,
        steps,
        earlier: Counts::default(),
        later: Forecast::default(),
        unsolved: Vec::new(),
        file: None,
        is_complete: true,
    }
}

/// A join that did not start.
pub fn failure() -> Failure {
    Failure {
        step: join(),
        doing: "Start etcd".into(),
        error: "master04: start of etcd failed with status 1; see the journal below, then retry or undo".into(),
        left: "master04 is an unstarted learner: the three voters are untouched, but no other member can be added until it starts or is removed".into(),
        output: vec![
            "etcd[4711]: listening for peers on https://10.10.33.40:2380".into(),
            "etcd[4711]: open /etc/etcd/ssl/peer.key: permission denied".into(),
            "systemd[1]: etcd.service: Failed with result 'exit-code'.".into(),
        ],
        undo: Some(join_plan(Risk::Quorum).undo),
        refused: vec![],
        skippable: false,
    }
}

/// An operator at a screen, with a clock.
pub struct Seat {
    pub model: Model,
    pub millis: u64,
    /// All effects so far.
    pub effects: Vec<Effect>,
}

impl Seat {
    pub fn send(&mut self, msg: Msg) -> &mut Self {
        self.effects.extend(update(&mut self.model, msg));
        self
    }

    pub fn event(&mut self, event: Event) -> &mut Self {
        self.send(Msg::Engine(event))
    }

    pub fn wait(&mut self, millis: u64) -> &mut Self {
        self.millis += millis;
        self.send(Msg::Tick(now(self.millis)))
    }

    /// Presses keys, with this time after each one.
    pub fn keys(&mut self, keys: &str, pause: u64) -> &mut Self {
        for c in keys.chars() {
            let special = [('\r', KeyCode::Enter), ('\t', KeyCode::Tab), ('\x1b', KeyCode::Esc), ('→', KeyCode::Right)];
            self.send(special.iter().find(|(sign, _)| *sign == c).map_or(ch(c), |(_, code)| key(*code))).wait(pause);
        }
        self
    }

    pub fn types(&mut self, keys: &str) -> &mut Self {
        self.keys(keys, 200)
    }

    fn connecting(&mut self) -> &mut Self {
        self.send(Msg::Checking(Arc::new(cluster())))
            .send(Msg::Connect(host("master01"), ConnectState::Connected))
            .send(Msg::Connect(host("master05"), ConnectState::Failed("no route to host".into())))
    }

    fn checked(&mut self, blocked: bool) -> &mut Self {
        let mut observed = observed(blocked);
        if let (Ok(etcd), true) = (&mut observed.etcd, blocked) {
            etcd.members[2].status = Err("no route to host".into());
        }
        self.connecting().send(Msg::Checked(Arc::new(cluster()), Arc::new(observed), Summary::default()));
        self.send(Msg::StepBlockers(Vec::new()))
    }

    fn planned(&mut self, blocked: bool) -> &mut Self {
        self.checked(blocked).send(Msg::Intend(Intent::of(Masters))).send(Msg::Outline(Box::new(outline(blocked))))
    }

    fn done(&mut self, count: usize) -> &mut Self {
        for step in steps().into_iter().take(count) {
            self.event(Event::Verified(step.id.clone(), vec!["all 4 connections accepted".into()]));
            self.event(Event::State(step.id, StepState::Done(Duration::from_millis(1300))));
        }
        self
    }

    pub fn asks(&mut self, request: ConfirmRequest) -> &mut Self {
        self.event(Event::State(request.step.clone(), StepState::Asking)).event(Event::Asking(request))
    }

    fn asked(&mut self, request: ConfirmRequest) -> &mut Self {
        live::all(&mut self.planned(false).types("\r").model, false);
        self.done(6).asks(request).wait(600)
    }

    fn running(&mut self) -> &mut Self {
        let waiting = ActionProgress::Waiting {
            what: "the learner is at revision 60112 of 81234".into(),
            seconds: 2,
            deadline: 600,
        };
        self.asked(question(Risk::Reversible))
            .types("y")
            .event(Event::Confirmed(join(), "operator with y at step 3".into()));
        self.event(Event::State(join(), StepState::Running))
            .event(Event::ActionStarted(join(), 3))
            .event(Event::ActionProgress(join(), 3, waiting))
            .wait(2000)
    }

    fn troubled(&mut self, tabs: usize) -> &mut Self {
        live::all(&mut self.running().model, true);
        self.send(Msg::Etcd(Ok(degraded()), Duration::from_secs(44))).types(&"\t".repeat(tabs))
    }

    fn ended(&mut self, outcome: Outcome, summary: &str) -> &mut Self {
        self.event(Event::Finished(outcome, summary.into()))
            .send(Msg::Report("/home/ops/.local/state/banister/prod/report.md".into()))
    }
}

fn start() -> Start {
    let known = |name: &str, worst, words: &str, stopped| Known {
        path: format!("{name}.yaml").into(),
        name: name.into(),
        state: (worst, words.into()),
        checked: Some(START - 300),
        history: Summary { undoable: 9, objection: None, stopped },
    };
    let lesson = |name: &str, points| Lesson { name: name.into(), title: name.into(), points };
    Start {
        clusters: vec![
            known(
                "prod",
                None,
                "3 voters, quorum 2, can lose 1",
                Some(Stopped { goal: Masters.into(), done: 9, pace: None }),
            ),
            known("测试集群", Some(Severity::Block), "master03: no route to host", None),
        ],
        emergencies: vec![lesson("dead-master", None), lesson("all-expired", None)],
        walks: vec![lesson("etcd-3.4", None)],
        drills: vec![lesson("host-down", Some(85)), lesson("typo-2378", Some(100)), lesson("stranger", None)],
    }
}

pub fn scene(name: &str, size: (u16, u16), theme: Theme) -> Model {
    seat(name, size, theme).model
}

pub fn seat(name: &str, size: (u16, u16), theme: Theme) -> Seat {
    let model = match (name, Drill::find("typo-2378")) {
        ("quiz", _) => fresh(size, theme).guided(),
        ("drill" | "drill-shell", Ok(Some(drill))) => {
            fresh(size, theme).with_drill(Arc::new(drill), Level::Choices, "root@master01:~# ".into())
        }
        _ => fresh(size, theme),
    };
    let mut seat = Seat { model, millis: 40_000, effects: Vec::new() };
    let at = seat.wait(0);
    let later = |at: usize| vec![Planned { step: steps()[at].id.clone(), plan: Arc::new(join_plan(Risk::Reversible)) }];
    let unknown = |node: &Node| UnknownKey {
        host: node.name.clone(),
        address: format!("{}:22", node.address),
        key_type: "ssh-ed25519".into(),
        fingerprint: "SHA256:uNiVztksCsDhcc0u9e8BgrJXVGLTu2BMBlIsmfVj5vg".into(),
    };
    match name {
        "start" => at.send(Msg::Start(start())),
        "connecting" => at.connecting(),
        "host-keys" => at
            .connecting()
            .send(Msg::Ask(Ask::HostKeys(cluster().hosts().map(unknown).collect(), "/state/known_hosts".into()))),
        "secret" => at
            .connecting()
            .send(Msg::Ask(Ask::Secret { prompt: "Passphrase:".into(), second: false, typed: Secret::default() }))
            .types("s3c"),
        "cluster" | "cluster-blocked" => at.checked(name != "cluster"),
        "plan" | "plan-blocked" => at.planned(name != "plan"),
        "question-group" => at.asked(ConfirmRequest { with: later(7), ..question(Risk::Reversible) }),
        "findings" => at.checked(true).types("d"),
        "plan-estimate" => at
            .checked(false)
            .send(Msg::Intend(Intent::of(Masters)))
            .send(Msg::Outline(Box::new(Outline { is_complete: false, ..outline(false) })))
            .send(Msg::Planning(4, 11)),
        "question-details" => at.asked(question(Risk::Quorum)).types("d"),
        "step-expanded" => at.asked(question(Risk::Quorum)).types("d\r"),
        "step-script" => at.asked(question(Risk::Quorum)).types("x"),
        "question-restart" => at.asked(question(Risk::Disruptive)),
        "question-quorum" => at.asked(question(Risk::Quorum)),
        "quiz" => at.asked(ConfirmRequest { pace: Pace::Step, ..question(Risk::Quorum) }).types("1"),
        "drill-shell" => at.checked(true).types("\rhint\retcdctl member list"),
        "drill" => at.checked(true).types("2"),
        "host-details" => at.checked(true).types("kkkkkk\r"),
        "certificate-details" => at.troubled(4).types("\r"),
        "running" => at.running(),
        "stop" => at.running().types("q"),
        "help" => at.running().types("?"),
        "take-over" => {
            let lock = banister::remote::script::lock::parse(
                "run=r\nwho=li@jump02\npid=4711\nsince=2026-11-23T17:40:12Z\nends=100\nnow=187\n",
            );
            at.running().send(Msg::Ask(Ask::TakeOver(lock)))
        }
        "failed" => at.running().event(Event::Failed(failure())),
        "failed-undo" => at.running().event(Event::Failed(failure())).types("u"),
        "result" => {
            let five = Membership { members: (1..=5).map(|number| member(number, 81_240)).collect(), ..healthy() };
            at.running()
                .done(11)
                .send(Msg::Etcd(Ok(five), Duration::from_secs(43)))
                .ended(Outcome::Done, "11 of 11 steps ran")
        }
        "result-stopped" => {
            at.running().event(Event::Failed(failure())).types("qq").ended(Outcome::Failed, "stopped halfway")
        }
        "crash" => at.running().send(Msg::Fatal("index out of bounds".into())),
        page => at.troubled(
            1 + ["steps", "etcd", "nodes", "certificates", "masters"]
                .iter()
                .take_while(|other| **other != page)
                .count(),
        ),
    }
    .wait(600);
    seat.effects.clear();
    seat
}
