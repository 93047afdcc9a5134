//! The SANs that kubeadm gives to the certificate of each apiserver.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use serde_json::Value;

use super::Settings;
use crate::{inspect::kubelet::host_in, pki::San};

/// Address of the Service `kubernetes`: the first one in the first network.
pub fn service_address(networks: &str) -> Option<IpAddr> {
    let (address, bits) = networks.split(',').next()?.split_once('/')?;
    let bits: u32 = bits.parse().ok()?;
    Some(match address.parse().ok()? {
        IpAddr::V4(v4) => Ipv4Addr::from_bits((v4.to_bits() & !u32::MAX.checked_shr(bits)?) | 1).into(),
        IpAddr::V6(v6) => Ipv6Addr::from_bits((v6.to_bits() & !u128::MAX.checked_shr(bits)?) | 1).into(),
    })
}

impl Settings {
    /// Those of a master with this node name and address.
    pub fn sans(&self, name: &str, address: IpAddr) -> Vec<San> {
        let service = format!("kubernetes.default.svc.{}", self.or("/networking/dnsDomain", "cluster.local"));
        let names = [name, "kubernetes", "kubernetes.default", "kubernetes.default.svc", &service];
        let mut sans: Vec<_> = names.map(San::of_host).into();
        sans.extend(service_address(self.or("/networking/serviceSubnet", "10.96.0.0/12")).map(San::Ip));
        sans.push(San::Ip(address));
        sans.extend(self.endpoint.iter().map(|endpoint| San::of_host(&host_in(&format!("https://{endpoint}")))));
        let further = self.all["apiServer"]["certSANs"].as_array().into_iter().flatten();
        sans.extend(further.filter_map(Value::as_str).map(San::of_host));
        sans
    }
}
