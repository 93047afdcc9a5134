//! The phases that several procedures share. A procedure can define others in its own file.

use crate::engine::Phase;

impl Phase {
    pub const BACKUP: Self =
        Self { number: 1, name: "backup", title: mark!("Back up"), help: "1: back up the existing masters" };
    pub const ETCD: Self = Self { number: 2, name: "etcd", title: "etcd", help: "2: etcd on the new masters" };
    pub const KUBERNETES: Self =
        Self { number: 3, name: "kubernetes", title: "Kubernetes", help: "3: Kubernetes on the new masters" };
    pub const CERTIFICATE: Self =
        Self { number: 4, name: "certificate", title: mark!("Certificates"), help: "4: the apiserver's certificate" };
    pub const START: Self = Self { number: 5, name: "start", title: mark!("Start"), help: "5: start the new masters" };
    pub const WORKERS: Self =
        Self { number: 6, name: "workers", title: mark!("Clients"), help: "6: the workers' proxies" };

    pub const SHARED: [Self; 6] =
        [Self::BACKUP, Self::ETCD, Self::KUBERNETES, Self::CERTIFICATE, Self::START, Self::WORKERS];
}
