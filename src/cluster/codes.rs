//! The codes of findings. They are in this module because a cluster file can name them.

/// Creates [`Code`] from a table of its values and their words.
macro_rules! codes {
    ($($code:ident = $word:literal,)*) => {
        /// Kind of a finding, for scripts: the same in every language, and with every text of this kind.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
        pub enum Code {
            $(#[doc = $word] $code,)*
        }

        impl Code {
            pub const ALL: &[Self] = &[$(Self::$code,)*];

            /// Its word in JSON and in plain output. Never change one: scripts compare it.
            pub fn word(self) -> &'static str {
                match self {
                    $(Self::$code => $word,)*
                }
            }
        }
    };
}

codes! {
    // The safety checks of all steps share one: their texts tell more.
    StepUnsafe = "step.unsafe",
    StepGuard = "step.guard",

    RunActive = "run.active",
    RunUnfinished = "run.unfinished",
    RunHistoryUnreadable = "run.history-unreadable",

    RecoverSource = "recover.source",
    RecoverLoss = "recover.loss",
    RecoverNote = "recover.note",
    RecoverBlocked = "recover.blocked",

    RestoreSource = "restore.source",
    RestoreLoss = "restore.loss",
    RestoreNotNeeded = "restore.not-needed",
    RestoreNoSource = "restore.no-source",
    RestoreAmbiguous = "restore.ambiguous",
    RestoreNotSearched = "restore.not-searched",
    RestoreKeys = "restore.keys",
    RestoreCorrupt = "restore.corrupt",
    RestoreNoMaster = "restore.no-master",
    RestoreRebuild = "restore.rebuild",
    RestoreNotOff = "restore.not-off",
    RestoreEndpoint = "restore.endpoint",
    RestoreUnfinished = "restore.unfinished",
    RestoreLostMaster = "restore.lost-master",
    RestoreOldMember = "restore.old-member",

    HostNoAnswer = "host.no-answer",
    HostUnresolved = "host.unresolved",
    HostKey = "host.key-not-accepted",
    HostLogin = "host.login-refused",
    HostUnreadable = "host.unreadable",
    HostNotRoot = "host.not-root",
    HostProgramsMissing = "host.programs-missing",
    HostDrift = "host.clock-drift",
    HostClock = "host.clock-wrong",
    HostSpace = "host.disk-space-low",
    HostReadOnly = "host.read-only",
    HostSpaceUnknown = "host.disk-space-unknown",
    HostFirewall = "host.firewall-on",
    HostFirewallOpen = "host.firewall-more-open",
    HostFirewallAtBoot = "host.firewall-on-at-boot",
    HostArchitecture = "host.architecture-differs",
    HostAddress = "host.address-missing",
    HostAddressChanged = "host.address-changed",
    HostAddressUnknown = "host.address-unknown",
    HostNameShared = "host.name-shared",
    HostMachineIdShared = "host.machine-id-shared",
    HostPortTaken = "host.port-taken",
    HostSetup = "host.setup-incomplete",
    HostImages = "host.images-missing",
    HostOwner = "host.owner-unmapped",
    HostNameUnresolved = "host.name-unresolved",
    HostKernel = "host.kernel-differs",
    HostNoRoute = "host.cannot-connect",
    HostStarved = "host.starved",
    ComponentStarved = "component.starved",
    ConnectionFiltered = "connection.filtered",
    ConnectionBroken = "connection.broken",
    ConnectionProxied = "connection.proxied",
    HostOtherCluster = "host.other-cluster",
    OwnClock = "operator.clock-wrong",

    // For discovery: the cluster has something that the cluster file cannot express.
    ClusterLayout = "cluster.layout-unknown",
    ClusterWithoutMaster = "cluster.no-master",
    RuntimeDown = "runtime.down",
    KubeletDown = "kubelet.down",
    ControllerManagerDown = "controller-manager.down",
    SchedulerDown = "scheduler.down",
    PodDown = "static-pod.down",
    ApiserverDown = "apiserver.down",
    ApiserverOneEtcd = "apiserver.one-etcd",
    ManifestTwice = "manifest.duplicate",
    CalicoName = "calico.name-newline",
    ApiNoAnswer = "api.no-answer",
    ApiOneMaster = "api.one-master",
    ApiClientsOneMaster = "api.clients-one-master",
    ApiEndpointLost = "api.endpoint-lost",
    ApiEndpointUnreachable = "api.endpoint-unreachable",
    ApiEndpointByHand = "api.endpoint-by-hand",
    ProxyStale = "proxy.old-config",
    NodeNotReady = "node.not-ready",
    NodeNotInFile = "node.not-in-file",
    NodeUnclear = "node.unclear",
    NodeName = "node.name-differs",
    NodeNameTaken = "node.name-taken",
    NodeSuperseded = "node.superseded",
    NodeBarePods = "node.pods-without-controller",
    NodePodData = "node.pod-data",
    NodeLastReplica = "node.last-replica",
    NodeBudget = "node.disruption-budget",
    NodeIsWorker = "node.already-worker",

    BalancerUnknown = "balancer.unknown",
    BalancerDown = "balancer.down",
    BalancerMasterMissing = "balancer.master-missing",
    BalancerFormerMaster = "balancer.former-master",
    BalancerNotEditable = "balancer.not-editable",
    BalancerNewHost = "balancer.new-host",
    VirtualIpLost = "virtual-ip.no-holder",
    VirtualIpTwice = "virtual-ip.several-holders",
    VirtualIpLastHolder = "virtual-ip.last-holder",
    VirtualIpOfHost = "virtual-ip.host-address",

    KubeadmSettings = "kubeadm.config-unreadable",
    KubeadmEndpoint = "kubeadm.no-endpoint",
    KubeadmPrograms = "kubeadm.programs-differ",
    KubeadmKeys = "kubeadm.keys-missing",
    KubeadmEtcd = "kubeadm.etcd-not-copyable",
    KubeadmAdmins = "kubeadm.no-admin-binding",
    KubeadmPhases = "kubeadm.phases-missing",
    EncryptionUnfinished = "encryption.unfinished",
    KubeadmPatches = "kubeadm.patches",
    KubeadmPodDiffers = "kubeadm.manifest-differs",
    KubeadmPodUnknown = "kubeadm.manifest-unknown",

    EtcdNoAnswer = "etcd.no-answer",
    EtcdNoQuorum = "etcd.no-quorum",
    EtcdNoLeader = "etcd.no-leader",
    EtcdAlarm = "etcd.alarm",
    EtcdDatabaseFull = "etcd.database-full",
    EtcdHashesDiffer = "etcd.hashes-differ",
    EtcdHashesUnknown = "etcd.hashes-unknown",
    EtcdUpgradePath = "etcd.upgrade-path",
    VersionUntested = "cluster.version-untested",
    EtcdSplit = "etcd.split",
    EtcdListsDiffer = "etcd.lists-differ",
    EtcdVersionsDiffer = "etcd.versions-differ",
    EtcdForgetsPromotion = "etcd.forgets-promotion",
    EtcdNoLearners = "etcd.no-learners",
    EtcdCertsReadAtStart = "etcd.certs-read-at-start",
    EtcdTooFew = "etcd.too-few-to-restart",
    EtcdVoterCount = "etcd.voter-count",
    EtcdMemberDown = "etcd.member-down",
    EtcdMemberUnhealthy = "etcd.member-unhealthy",
    EtcdMemberNotStarted = "etcd.member-not-started",
    EtcdMemberUnknown = "etcd.member-unknown",
    EtcdMemberOnWorker = "etcd.member-on-worker",
    EtcdMemberName = "etcd.member-name",
    EtcdNotMember = "etcd.not-a-member",
    EtcdLearner = "etcd.learner",
    EtcdAlreadyVoter = "etcd.already-voter",
    EtcdPeerUrl = "etcd.peer-url-differs",
    EtcdWithoutTls = "etcd.peer-url-without-tls",

    EtcdPlainClients = "etcd.client-url-without-tls",
    ClusterOldEntry = "cluster.old-entry",
    ClusterOrder = "cluster.order",
    MasterNotInFile = "master.not-in-file",
    MastersDiffer = "master.differs",
    MasterLacks = "master.cannot-copy",
    MasterOnlyKey = "master.only-key",
    MasterUnfinished = "master.unfinished",
    MasterUnconfirmed = "master.unconfirmed",
    MasterEmpty = "master.empty",
    EtcdDeadVoter = "etcd.dead-voter",
    EtcdListenPort = "etcd.listen-port",
    EtcdKeyOwner = "etcd.key-owner",
    EtcdUnitMissing = "etcd.unit-missing",
    EtcdUnitUnreadable = "etcd.unit-unreadable",
    EtcdUnitDown = "etcd.unit-down",
    EtcdPodDown = "etcd.pod-down",
    EtcdUnitDisabled = "etcd.unit-disabled",
    EtcdRestarts = "etcd.restarts",
    EtcdConfigUnreadable = "etcd.config-unreadable",
    EtcdDataMissing = "etcd.data-missing",
    EtcdDataElsewhere = "etcd.data-elsewhere",
    EtcdDataLeft = "etcd.data-left",
    EtcdOtherCluster = "etcd.other-cluster",
    EtcdForceNewCluster = "etcd.force-new-cluster",
    EtcdStrictCheckOff = "etcd.strict-check-off",
    EtcdInitialCluster = "etcd.initial-cluster-differs",
    EtcdInitialState = "etcd.initial-state-new",
    EtcdVersionOnDisk = "etcd.version-on-disk",
    EtcdVersionUnknown = "etcd.version-unknown",

    CertMissing = "cert.missing",
    CertUnreadable = "cert.unreadable",
    CertOfKubeletLost = "cert.kubelet-lost",
    CertUnsupported = "cert.unsupported-kind",
    CertRequestPending = "cert.request-pending",
    CertNotYetValid = "cert.not-yet-valid",
    CertExpired = "cert.expired",
    CertExpiresSoon = "cert.expires-soon",
    CertLoopback = "cert.loopback",
    CertFirst = "cert.first-to-expire",
    CertOfUser = "cert.of-user",
    CertOfIssuer = "cert.of-issuer",
    CertOtherCa = "cert.other-ca",
    CertNotCa = "cert.not-a-ca",
    CertWithoutSans = "cert.no-sans",
    CertAddressMissing = "cert.address-missing",
    CertKeyMismatch = "cert.key-mismatch",
    CertKeyUnreadable = "cert.key-unreadable",
    CaDiffers = "ca.differs",
    CaReplaced = "ca.replaced",
    CaKeyMissing = "ca.key-missing",
    CaKeyMismatch = "ca.key-mismatch",
    CaKeyCopies = "ca.key-copies",
    CaKeyLost = "ca.key-lost",
    CaRotation = "ca.rotation",
    WorkloadOldCa = "workload.old-ca",
    TransitionNote = "transition.note",
    TransitionUnfinished = "transition.unfinished",
    TransitionUnreadable = "transition.unreadable",
    KeysReadable = "keys.readable-by-others",
    KeysModesUnknown = "keys.modes-unknown",
    KeysDiffer = "keys.differ",
    KeysShared = "keys.shared",
    FileMissing = "file.missing",
    FileInvalid = "file.invalid",
    FileNotMounted = "file.not-mounted",
    FileDenied = "file.permission-denied",
    FileNotLoaded = "file.not-loaded",
    RebootUnsafe = "reboot.unsafe",
    NodeInMaintenance = "node.in-maintenance",
    NodeLeftOut = "node.left-out",
    NodePodsStop = "node.pods-stop",
    UpgradeUnfinished = "upgrade.unfinished",
    UpgradeVersion = "upgrade.version",
    UpgradeRemovedApi = "upgrade.removed-api",
    UpgradeRemovedSetting = "upgrade.removed-setting",
    UpgradeHost = "upgrade.host",
    UpgradeMissing = "upgrade.missing",
    UpgradeNote = "upgrade.note",
    SettingUnconfirmed = "setting.unconfirmed",
    SettingRefused = "setting.refused",
    SettingWrong = "setting.wrong",
    HostPodsFail = "host.pods-fail",
    CniPluginMissing = "cni.plugin-missing",
    CniConfig = "cni.config-unusable",
    ConfigChanged = "config.changed",
    ConfigDrift = "config.drift",
    ConfigRecord = "config.record-unusable",
    CertUsage = "cert.usage-missing",
    KubeconfigServer = "kubeconfig.wrong-server",
    UnitDisabled = "unit.disabled",
    NodeNameChanged = "node.name-changed",
    NodeMissing = "node.missing",
    NodeRoleMissing = "node.role-missing",
    ApiNameUnresolved = "api.name-unresolved",
    ApiserverWrongEtcd = "apiserver.wrong-etcd",
    ApiWebhookDown = "api.webhook-down",
    ApiWritesFail = "api.writes-fail",
    ApiSecretsUnreadable = "api.secrets-unreadable",
    ApiServiceDown = "api.service-down",
    ApiKubeletUnreachable = "api.kubelet-unreachable",
    NoNodeReady = "node.none-ready",
    NodeCondition = "node.condition",
    NodePodsStuck = "node.pods-stuck",
    ComponentUnstable = "component.unstable",
    ComponentForbidden = "component.forbidden",
    SchedulerStalled = "scheduler.stalled",
    ControllerManagerStalled = "controller-manager.stalled",
    AddonDown = "addon.down",
    ObjectMissing = "object.missing",
    ServiceUnreachable = "service.unreachable",
    NoNodeOpen = "node.none-schedulable",
    PodsRejected = "workload.pods-rejected",
    DnsFails = "dns.lookup-fails",
    NodeNoForwarding = "node.no-forwarding",
    PodTrafficLost = "network.traffic-lost",
    EtcdDataDamaged = "etcd.data-damaged",
    EtcdStartedEmpty = "etcd.started-empty",
    EtcdMemberLost = "etcd.member-lost",
    RepairPlan = "repair.plan",
    BackupNone = "backup.none",
    BackupOld = "backup.old",
    BackupOutdated = "backup.outdated",
    BackupUploadFailed = "backup.upload-failed",
    BackupHistory = "backup.history",
}

impl Code {
    /// The findings about clocks, whose severity for a run depends on its [`ClockUse`](crate::inspect::ClockUse).
    pub const CLOCKS: [Self; 3] = [Self::HostDrift, Self::HostClock, Self::OwnClock];

    /// The signs that the cluster does not do its job. They keep a repair from succeeding, but block no other procedure,
    /// because that may be the cure.
    pub const OF_FUNCTION: [Self; 16] = [
        Self::PodTrafficLost,
        Self::PodsRejected,
        Self::ApiKubeletUnreachable,
        Self::NoNodeReady,
        Self::NodeCondition,
        Self::NodePodsStuck,
        Self::ComponentUnstable,
        Self::ComponentForbidden,
        Self::SchedulerStalled,
        Self::ControllerManagerStalled,
        Self::AddonDown,
        Self::ObjectMissing,
        Self::ServiceUnreachable,
        Self::DnsFails,
        Self::NoNodeOpen,
        Self::NodeNoForwarding,
    ];

    /// What blocks the drain of a node.
    pub const OF_DRAIN: [Self; 4] = [Self::NodeBarePods, Self::NodePodData, Self::NodeLastReplica, Self::NodeBudget];

    /// Components that do not work. Each needs only those before it.
    pub const OUTAGES: [Self; 8] = [
        Self::RuntimeDown,
        Self::KubeletDown,
        Self::EtcdPodDown,
        Self::EtcdUnitDown,
        Self::ApiserverDown,
        Self::ControllerManagerDown,
        Self::SchedulerDown,
        Self::PodDown,
    ];
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn words_are_unique_and_start_with_the_thing() {
        let words: BTreeSet<_> = Code::ALL.iter().map(|code| code.word()).collect();
        assert_eq!(words.len(), Code::ALL.len(), "two codes have the same word");
        for word in words {
            let parts: Vec<_> = word.split('.').collect();
            let kebab = |part: &&str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_lowercase() || b == b'-');
            assert!(parts.len() == 2 && parts.iter().all(kebab), "{word}");
        }
    }
}
