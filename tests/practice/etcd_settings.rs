//! etcd's settings count wherever systemd and etcd find them, and nowhere else.

use std::{fmt::Write as _, path::Path};

use banister::{
    cluster::{EtcdPair, HostName},
    inspect::{Code, Severity},
    practice::units::daemon_reload,
    remote::op::UnitVerb,
};

use super::{
    layouts::{edit, etcd, relocate},
    matrix::in_still_time,
};
use crate::support::harness::TestCluster;

const UNIT: &str = "/etc/systemd/system/etcd.service";
const FILE: &str = "/etc/etcd/etcd.config.yml";

fn write(desk: &TestCluster, path: &str, text: &str) {
    desk.host("master03", |host| host.files.make_dirs(Path::new(path).parent().unwrap(), 0o755).unwrap());
    desk.practice.write_text(&format!("master03:{path}"), text).unwrap();
}

async fn blockers(desk: &TestCluster) -> Vec<Code> {
    let observed = desk.look().await.observed;
    observed.findings.iter().filter(|finding| finding.severity == Severity::Block).map(|finding| finding.code).collect()
}

#[test]
fn force_new_cluster_blocks_only_where_it_takes_effect() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        write(&desk, "/etc/default/etcd", "ETCD_FORCE_NEW_CLUSTER=true\n");
        for (line, blocks) in [
            ("Environment=ETCD_FORCE_NEW_CLUSTER=true", true),
            ("EnvironmentFile=-/etc/default/%p", true),
            ("; Environment=\"ETCD_FORCE_NEW_CLUSTER=true\"", false),
            ("Environment=ETCD_FORCE_NEW_CLUSTER=\"\"", false),
            ("Environment=ETCD_FORCE_NEW_CLUSTER=0", false),
        ] {
            write(&desk, &format!("{UNIT}.d/more.conf"), &format!("[Service]\n{line}\n"));
            assert_eq!(blockers(&desk).await.contains(&Code::EtcdForceNewCluster), blocks, "{line}");
        }
    });
}

#[test]
fn a_config_file_tells_the_paths_and_flags() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        let host = HostName::new("master03");
        relocate(&desk, "master03").await;
        let before = desk.look().await;
        let layout = &before.cluster.layout(&host).etcd;
        let flags = before.observed.host(&host).unwrap().etcd.as_ref().unwrap().flags.as_ref().unwrap();
        let mut text = String::new();
        for (flag, value) in flags.iter().filter(|(flag, _)| !flag.ends_with("-file") && !flag.ends_with("-auth")) {
            writeln!(text, "{flag}: '{value}'").unwrap();
        }
        for (side, pair) in [("client", EtcdPair::Server), ("peer", EtcdPair::Peer)] {
            writeln!(text, "{side}-transport-security:\n  client-cert-auth: true").unwrap();
            for (key, path) in [("cert", layout.cert(pair)), ("key", layout.key(pair)), ("trusted-ca", layout.ca())] {
                writeln!(text, "  {key}-file: {}", path.display()).unwrap();
            }
        }
        write(&desk, FILE, &text);
        edit(&desk, "master03", UNIT, "$ETCD_OPTS", &format!("--config-file={FILE}"));
        desk.host("master03", daemon_reload);
        etcd(&desk, "master03", UnitVerb::Restart);
        desk.rest().await;

        let after = desk.look().await.cluster;
        let found = &after.layout(&host).etcd;
        assert_eq!((&found.data, &found.files, found.flags_file()), (&layout.data, &layout.files, Path::new(FILE)));
        assert_eq!(blockers(&desk).await, []);
        write(&desk, FILE, &format!("{text}wal-dir: /srv/wal\n"));
        assert_eq!(blockers(&desk).await, [Code::ClusterLayout]);
        write(&desk, FILE, &format!("{text}force-new-cluster: true\n"));
        assert!(blockers(&desk).await.contains(&Code::EtcdForceNewCluster));
        write(&desk, FILE, "name: [");
        assert!(blockers(&desk).await.contains(&Code::EtcdConfigUnreadable));
    });
}
