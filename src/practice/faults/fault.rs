//! The list of faults.

use serde::Deserialize;

use crate::cluster::HostName;

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "fault", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Fault {
    /// The host is switched off.
    HostDown { host: String },
    /// The host is frozen: connections open, but get no answer.
    HostHangs { host: String },
    /// The SSH session breaks at this operation (1 is the next one), which takes effect, but its answer is lost.
    SshDrops { host: String, after: u32 },
    /// Every operation takes this extra time, in milliseconds.
    SlowHost { host: String, ms: u64 },
    /// The output contains terminal escape sequences that could move the operator's cursor.
    HostileOutput { host: String },
    /// The disk has no free space.
    DiskFull { host: String },
    /// The file system is read-only.
    ReadOnly { host: String },
    /// The clock is fast by these seconds; negative if it is slow.
    ClockOff { host: String, seconds: i64 },
    /// The host's own peer URL in `etcd.conf` has port 2378, a mistake in the written runbook.
    WrongPort { host: String },
    /// The server and peer certificates of etcd lack the host's own address.
    SanMissing { host: String },
    /// etcd's CA file contains a different CA with the same name.
    ForeignCa { host: String },
    /// The server certificate of etcd has expired.
    ExpiredCertificate { host: String },
    /// The etcd data directory contains data of another cluster.
    OldData { host: String },
    /// systemd cannot start etcd, although all files are correct.
    UnitFails { host: String },
    /// New etcd members never receive the whole database.
    LearnerStuck,
    /// etcd is stopped on the host.
    MemberDown { host: String },
    /// etcd is stopped on the host, and its data is deleted. The fix only starts it.
    DataLost { host: String },
    /// etcd has used up its space quota, and the NOSPACE alarm is active.
    NoSpace,
    /// Old revisions fill the quota of all members, so the alarm returns at the next write.
    DatabaseFull,
    /// The etcd on this host leaves a member out of its member list.
    FalseMemberList { host: String },
    /// Another process holds the package manager's lock.
    PackagesLocked { host: String },
    /// The API denies changes that start with `change`, such as `PATCH /api/v1/nodes`. `says` is the error message.
    ApiDenies { change: String, says: String },
    /// The host was added as an etcd voter, but its etcd has never started.
    MemberAdded { host: String },
    /// The host has its own Kubernetes CA: "two clusters on one database" in the FAQ of the written runbook.
    FreshCa { host: String },
    /// The keys for service account tokens differ from those on the other masters.
    ServiceAccountKeys { host: String },
    /// Secrets are encrypted with a different key than on the other masters.
    EncryptionDiffers { host: String },
    /// The apiserver's certificate lacks the host's own address.
    ApiserverSanMissing { host: String },
    /// An old systemd drop-in makes kubelet register under the host's former name.
    KubeletName { host: String },
    /// A backup copy of the apiserver's manifest is in the manifests directory, so kubelet reads it, too.
    StrayManifest { host: String },
    /// The apiserver knows only one etcd member.
    StaleEtcdServers { host: String },
    /// `/var/lib/calico/nodename` ends with a newline, which an editor added.
    NodenameNewline { host: String },
    /// nginx on the worker rejects its configuration, because its image lacks the stream module.
    NginxRefused { host: String },
    /// The worker's `nginx.conf` lists all masters, but its proxy was never restarted.
    ProxyNotRestarted { host: String },
}

impl Fault {
    /// Affected host; `None` if the fault affects the whole cluster.
    pub fn host(&self) -> Option<HostName> {
        match self {
            Self::HostDown { host }
            | Self::HostHangs { host }
            | Self::SshDrops { host, .. }
            | Self::SlowHost { host, .. }
            | Self::HostileOutput { host }
            | Self::DiskFull { host }
            | Self::ReadOnly { host }
            | Self::ClockOff { host, .. }
            | Self::WrongPort { host }
            | Self::SanMissing { host }
            | Self::ForeignCa { host }
            | Self::ExpiredCertificate { host }
            | Self::OldData { host }
            | Self::UnitFails { host }
            | Self::MemberDown { host }
            | Self::DataLost { host }
            | Self::FalseMemberList { host }
            | Self::PackagesLocked { host }
            | Self::MemberAdded { host }
            | Self::FreshCa { host }
            | Self::ServiceAccountKeys { host }
            | Self::EncryptionDiffers { host }
            | Self::ApiserverSanMissing { host }
            | Self::KubeletName { host }
            | Self::StrayManifest { host }
            | Self::StaleEtcdServers { host }
            | Self::NodenameNewline { host }
            | Self::NginxRefused { host }
            | Self::ProxyNotRestarted { host } => Some(HostName::new(host)),
            Self::LearnerStuck | Self::NoSpace | Self::DatabaseFull | Self::ApiDenies { .. } => None,
        }
    }
}
