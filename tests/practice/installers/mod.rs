//! Changes of clusters that installers made, and of clusters whose etcd has hosts of its own.

mod by_hand;
mod details;
mod site;

use banister::{
    engine::Outcome,
    practice::{Fault, Scenario},
    procedures::{BackUp, Masters, Undo},
};

use self::site::{Layout, Site};
use super::{
    backup::save,
    restore::outage::{Kill, Outage, from},
};
use crate::support::sample::sample;

const NOWHERE: [&str; 0] = [];

async fn is_healthy_at_first(mut site: Site) {
    site.apply().await;
    site.assert_as_in_file();
}

async fn adds_a_master_and_undoes_it(mut site: Site) {
    let before = site.naming("master04");
    site.list("master04");
    site.apply().await;
    site.assert_as_in_file();

    site.run(Undo).await.ends(Outcome::Done);
    site.mark_removed("master04");
    site.assert_as_in_file();
    site.assert_no_etcd_restarted();
    assert_eq!(site.naming("master04"), before);
}

/// Each run is killed after one of these numbers of operations, and the last one ends.
async fn replace_dead(mut site: Site, old: &str, new: &str, kills: &[usize]) {
    if old == "master01" {
        site.move_dns_name();
    }
    site.lose(old).await;
    site.mark_removed(old);
    site.list(new);
    for number in kills {
        site.outage.kill = Some(Kill::AfterNumber(*number));
        let told = site.run(Masters).await;
        let has_ended = told.outcome == Some(Outcome::Done) && *number != kills[0];
        assert!(told.outcome.is_none() || has_ended, "before operation {number}: {}", told.text);
    }
    site.apply().await;
    site.assert_as_in_file();
    assert_eq!(site.naming(old), NOWHERE);
}

async fn replaces_the_dead_first_master(site: Site) {
    replace_dead(site, "master01", "master04", &[]).await;
}

async fn continues_a_replacement_that_is_killed_again_and_again(site: Site) {
    replace_dead(site, "master01", "master04", &[11, 17, 23, 29, 31, 37]).await;
}

async fn replaces_a_dead_etcd_host(site: Site) {
    replace_dead(site, "etcd03", "etcd04", &[]).await;
}

async fn continues_the_replacement_of_an_etcd_host(site: Site) {
    replace_dead(site, "etcd03", "etcd04", &[11, 17, 23, 29]).await;
}

async fn replaces_a_master_under_its_name_and_address(mut site: Site) {
    site.lose("master01").await;
    site.reinstall("master01");
    site.mark_removed("master01");
    site.list("master01");
    site.apply().await;
    site.assert_as_in_file();
}

async fn removes_the_living_first_master(mut site: Site) {
    site.move_endpoint();
    site.mark_removed("master01");
    site.apply().await;
    site.assert_as_in_file();
    assert_eq!(site.naming("master01"), NOWHERE);
}

/// The fault hits all members but the first `spared`.
async fn restore_after(site: &mut Site, spared: usize, fault: fn(String) -> Fault) {
    site.outage.write_map("saved");
    let backup = save(&site.outage.desk, BackUp::default()).await.path;
    site.outage.write_map("newer");
    for host in &site.members()[spared..] {
        site.outage.strike(&[host], fault);
    }
    site.outage.finish(from(backup)).await;
    assert_eq!(site.outage.maps(), ["saved"]);
}

async fn restores_a_backup_after_all_data_is_destroyed(mut site: Site) {
    restore_after(&mut site, 0, |host| Fault::DataLost { host }).await;
    site.assert_as_in_file();
}

async fn restores_a_backup_after_two_members_are_lost(mut site: Site) {
    restore_after(&mut site, 1, |host| Fault::HostDown { host }).await;
    assert_eq!(site.outage.voters(), 1);
    assert!(
        site.with(|world| banister::practice::kube::kubelet::reached_by(world, &site.outage.file.workers[0].name))
            .is_some()
    );
}

async fn replaces_a_living_etcd_host(mut site: Site) {
    site.mark_removed("etcd03");
    site.list("etcd04");
    site.apply().await;
    site.assert_as_in_file();
    assert_eq!(site.naming("etcd03"), NOWHERE);
}

async fn replaces_an_etcd_host_under_its_name_and_address(mut site: Site) {
    site.lose("etcd03").await;
    site.reinstall("etcd03");
    site.mark_removed("etcd03");
    site.list("etcd03");
    site.apply().await;
    site.assert_as_in_file();
}

async fn adds_an_etcd_host_and_undoes_it(mut site: Site) {
    let before = site.naming("etcd04");
    site.list("etcd04");
    site.apply().await;
    site.assert_as_in_file();
    site.run(Undo).await.ends(Outcome::Done);
    site.mark_removed("etcd04");
    site.assert_as_in_file();
    assert_eq!(site.naming("etcd04"), before);
}

async fn replaces_a_master_and_an_etcd_host_in_one_run(mut site: Site) {
    site.lose("master03").await;
    site.mark_removed("master03");
    site.list("master04");
    replace_dead(site, "etcd03", "etcd04", &[]).await;
}

macro_rules! stories {
    ($module:ident, $layout:ident $(, $more:ident)*) => {
        stories! {
            @each $module, $layout,
            is_healthy_at_first,
            adds_a_master_and_undoes_it,
            replaces_the_dead_first_master,
            continues_a_replacement_that_is_killed_again_and_again,
            replaces_a_master_under_its_name_and_address,
            removes_the_living_first_master
            $(, $more)*
        }
    };
    (@each $module:ident, $layout:ident $(, $story:ident)*) => {
        mod $module {
            $(
                #[tokio::test(start_paused = true)]
                #[ignore = "gate"]
                async fn $story() {
                    Box::pin(super::$story(super::Site::new(super::Layout::$layout))).await;
                }
            )*
        }
    };
}

stories!(
    kubespray,
    Kubespray,
    restores_a_backup_after_all_data_is_destroyed,
    restores_a_backup_after_two_members_are_lost
);
stories!(kubeasz, Kubeasz, restores_a_backup_after_all_data_is_destroyed, restores_a_backup_after_two_members_are_lost);
stories!(kubekey, Kubekey, restores_a_backup_after_all_data_is_destroyed, restores_a_backup_after_two_members_are_lost);
stories!(
    etcd_units,
    EtcdUnits,
    replaces_a_dead_etcd_host,
    continues_the_replacement_of_an_etcd_host,
    replaces_a_living_etcd_host,
    replaces_an_etcd_host_under_its_name_and_address,
    adds_an_etcd_host_and_undoes_it,
    replaces_a_master_and_an_etcd_host_in_one_run
);
stories!(
    etcd_pods,
    EtcdPods,
    replaces_a_dead_etcd_host,
    continues_the_replacement_of_an_etcd_host,
    replaces_a_living_etcd_host,
    replaces_an_etcd_host_under_its_name_and_address,
    adds_an_etcd_host_and_undoes_it,
    replaces_a_master_and_an_etcd_host_in_one_run
);

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn each_scenario_makes_its_change() {
    for (name, new, voters) in sample([
        ("kubespray", "master04", 3),
        ("kubeasz", "master04", 3),
        ("kubekey", "master05", 5),
        ("external-etcd", "etcd04", 3),
    ]) {
        let mut outage = Outage::of(&Scenario::find(name).unwrap());
        outage.has_referee = false;
        outage.finish(Masters).await;
        assert_eq!(outage.voters(), voters, "{name}");
        assert!(outage.processes().iter().any(|(host, _)| host.as_str() == new), "{name}");
    }
}
