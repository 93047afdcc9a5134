//! The masters change between a backup and its restore. Afterwards, the objects must describe the current masters.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc};

use banister::{
    cluster::{ApiEndpoint, Node, Role},
    engine::{Outcome, Pace, questions::Style},
    inspect::transition::Record,
    practice::{Fault, Scenario},
    procedures::{BackUp, Masters, Rebuild, Task},
};
use serde_json::json;

use super::outage::{Kill, Outage, from, overwriting, until};
use crate::support::sample::sample;
use crate::{practice::backup::save, support::harness::unchanged};

/// The first one is kubeadm with the address of master01 as its endpoint, and the last one is hand-built.
const LAYOUTS: [&str; 4] = ["dead-endpoint", "kubespray", "kubeasz", "etcd-3.4"];
const FIRST: &str = "10.10.33.37";
const CURRENT: [&str; 3] = ["master02", "master03", "master04"];

struct Story {
    outage: Outage,
    backup: PathBuf,
    /// The entry of master04, which is not in the cluster file yet.
    new: Node,
    /// The role of a master at the time of the backup.
    role: String,
}

impl Story {
    async fn after_backup(layout: &str) -> Self {
        println!("layout {layout}");
        let mut scenario = Scenario { keys: 5, new: vec!["master04".into()], ..unchanged(layout) };
        let master = |n| json!({ "name": format!("master0{n}"), "address": format!("10.10.33.{}", 36 + n) });
        scenario.cluster["masters"] = serde_yaml::to_value([1, 2, 3, 4].map(master)).unwrap();
        scenario.cluster["workers"].as_sequence_mut().unwrap().truncate(1);
        let mut outage = Outage::of(&scenario);
        let new = Arc::make_mut(&mut outage.file).masters.keep.pop().unwrap();
        let backup = save(&outage.desk, BackUp::default()).await.path;
        let role = roles(&outage).remove("master02").unwrap();
        Self { outage, backup, new, role }
    }

    fn list_new(&mut self) {
        Arc::make_mut(&mut self.outage.file).masters.keep.push(self.new.clone());
    }

    async fn lose_first(&mut self) {
        self.outage.strike(&["master01"], |host| Fault::HostDown { host });
        self.outage.desk.rest().await;
        let file = Arc::make_mut(&mut self.outage.file);
        let first = file.masters.keep.remove(0);
        file.masters.remove.push(Node { role: Role::Removed, ..first });
        if file.name.ends_with("dead-endpoint") {
            file.endpoint = ApiEndpoint::read("10.10.33.39", 6443);
        }
    }

    async fn apply(&mut self) {
        // The referee judges only restores.
        self.outage.has_referee = false;
        Box::pin(self.outage.finish(Masters)).await;
        self.outage.has_referee = true;
    }

    async fn replace_first(&mut self) {
        self.lose_first().await;
        self.list_new();
        self.apply().await;
    }

    /// Leaves only the current hosts in the cluster file.
    fn tidy_file(&mut self) {
        let file = Arc::make_mut(&mut self.outage.file);
        file.masters.remove.clear();
        file.endpoint = None;
    }

    async fn restore(&mut self) {
        Box::pin(self.outage.finish(overwriting(from(&self.backup)))).await;
    }

    /// The masters that each object names.
    fn mentions(&self) -> BTreeMap<String, Vec<String>> {
        let words = (1..=4).flat_map(|n| [format!("master0{n}"), format!("10.10.33.{}", 36 + n)]);
        let named = |text: String| words.clone().filter(|word| text.contains(word)).collect::<Vec<_>>();
        self.outage.objects(|store| {
            // The pods of a DaemonSet follow the Nodes by themselves.
            let objects = store.objects.iter().filter(|(path, _)| !path.contains("/pods/monitor-"));
            let objects = objects.map(|(path, object)| (path.clone(), named(object.value.to_string())));
            let agents = store.agents.iter().map(|(node, agent)| (node.clone(), named(agent.endpoints.clone())));
            objects.chain(agents).filter(|(_, masters)| !masters.is_empty()).collect()
        })
    }

    fn assert_masters(&self, masters: &[&str]) {
        let expected = masters.iter().map(|name| ((*name).to_owned(), self.role.clone())).collect();
        assert_eq!(roles(&self.outage), expected);
        assert!(self.outage.objects(|store| store.nodes.values().all(|node| !node.version.is_empty())));
    }
}

/// The role labels, taints and cordon of each master's Node.
fn roles(outage: &Outage) -> BTreeMap<String, String> {
    outage.objects(|store| {
        let mut roles = BTreeMap::new();
        for node in store.nodes.values().filter(|node| node.name.starts_with("master")) {
            let labels: Vec<_> = node.labels.iter().filter(|(key, _)| key.contains("role")).collect();
            let mut taints: Vec<_> = node.taints.iter().map(|taint| taint["key"].to_string()).collect();
            taints.sort();
            let name = node.name.split('.').next().unwrap().to_owned();
            roles.insert(name, format!("{labels:?} {taints:?} cordoned: {}", node.unschedulable));
        }
        roles
    })
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_replacement_survives_the_restore_of_an_earlier_backup() {
    for layout in sample(LAYOUTS) {
        let mut story = Story::after_backup(layout).await;
        story.replace_first().await;
        story.tidy_file();
        let current = story.mentions();
        story.outage.style = Style::Prompts(Pace::Quick);
        story.restore().await;
        story.assert_masters(&CURRENT);
        assert_eq!(story.mentions(), current);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_new_master_has_its_role_before_the_scheduler_starts_and_another_machine_finishes() {
    for layout in sample(LAYOUTS) {
        let mut story = Story::after_backup(layout).await;
        story.replace_first().await;
        let current = story.mentions();
        story.outage.strike(&CURRENT, |host| Fault::DataLost { host });
        story.outage.kill = Some(Kill::After("POST /api/v1/nodes"));
        let told = Box::pin(story.outage.run(until("api", overwriting(from(&story.backup))))).await;
        assert_eq!(told.outcome, None, "{}", told.text);
        assert_eq!(roles(&story.outage)["master04"], story.role);
        let practice = &story.outage.desk.practice;
        assert!(
            practice.with(|world| world
                .kube
                .processes
                .iter()
                .all(|one| one.program() != "kube-scheduler" || !one.exists()))
        );

        story.outage.machine = "b";
        story.restore().await;
        story.assert_masters(&CURRENT);
        assert_eq!(story.mentions(), current);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_addition_survives_the_restore_of_an_earlier_backup() {
    for layout in sample(LAYOUTS) {
        let mut story = Story::after_backup(layout).await;
        story.list_new();
        story.apply().await;
        let current = story.mentions();
        story.restore().await;
        story.assert_masters(&["master01", "master02", "master03", "master04"]);
        assert_eq!(story.mentions(), current);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_removal_survives_the_restore_of_an_earlier_backup() {
    for layout in sample(LAYOUTS) {
        let mut story = Story::after_backup(layout).await;
        story.lose_first().await;
        story.apply().await;
        story.tidy_file();
        let current = story.mentions();
        story.restore().await;
        story.assert_masters(&CURRENT[..2]);
        assert_eq!(story.mentions(), current);
    }
}

#[tokio::test(start_paused = true)]
async fn a_master_is_rebuilt_at_its_old_address_under_a_new_name() {
    let mut story = Story::after_backup("dead-endpoint").await;
    story.outage.strike(&["master01", "master02", "master03"], |host| Fault::HostDown { host });
    story.new.address = FIRST.parse().unwrap();
    story.outage.desk.host("master01", |host| host.address = [10, 10, 33, 99].into());
    story.outage.desk.host("master04", |host| host.address = story.new.address);
    story.outage.desk.rest().await;
    Arc::make_mut(&mut story.outage.file).masters.keep.clear();
    story.list_new();
    story.outage.has_referee = false;
    let rebuild = Rebuild { backup: story.backup.clone(), identity: None };
    Box::pin(story.outage.run(Task::whole(rebuild))).await.ends(Outcome::Done);
    story.restore().await;
    story.assert_masters(&["master04"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_new_master_alone_recognizes_a_backup_from_before_a_rotation() {
    let mut story = Story::after_backup("kubeadm").await;
    story.outage.has_referee = false;
    Box::pin(story.outage.run_all(crate::practice::transitions::rotate())).await.ends(Outcome::Done);
    story.replace_first().await;
    story.tidy_file();
    for master in ["master02", "master03"] {
        story.outage.desk.host(master, |host| host.files.remove(Record::PATH.as_ref())).unwrap();
    }
    story.outage.has_referee = false;
    Box::pin(story.outage.run_all(overwriting(from(&story.backup)))).await.ends(Outcome::Done);
    story.assert_masters(&CURRENT);
}
