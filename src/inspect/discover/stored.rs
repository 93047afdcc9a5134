//! Finds members and nodes in etcd's database file, while neither etcd nor the API answers. No other file on the first
//! master of a kubeadm cluster names them. Free pages of the file can still have hosts that were removed.

use std::{collections::BTreeMap, net::IpAddr, path::Path};

use memchr::memmem;
use serde_json::Value;

use crate::{
    cluster::HostName,
    formats::flags::urls,
    inspect::NodeSeen,
    remote::{Look, Reader, clean},
};

#[derive(Debug, Default)]
pub(super) struct Stored {
    pub members: BTreeMap<IpAddr, String>,
    pub nodes: Vec<NodeSeen>,
}

/// Empty if the file cannot be read.
pub(super) async fn read(remote: &Reader, host: &HostName, data: &Path) -> Stored {
    let found = remote.ok(host, &Look::StoredHosts { database: data.join("member/snap/db") }).await;
    found.map(|out| parse(&out.stdout)).unwrap_or_default()
}

fn parse(output: &[u8]) -> Stored {
    let lines = output.split(|byte| *byte == b'\n');
    let nodes: BTreeMap<_, _> = lines.clone().filter_map(node).collect();
    let nodes = nodes.into_iter().map(|(at, name)| NodeSeen { name, address: Some(at), ..NodeSeen::default() });
    Stored { members: lines.filter_map(member).collect(), nodes: nodes.collect() }
}

fn member(line: &[u8]) -> Option<(IpAddr, String)> {
    let member: Value = serde_json::from_slice(line).ok()?;
    Some((urls(member["peerURLs"][0].as_str()?).first()?.address, clean::line(member["name"].as_str()?)))
}

/// Reads `status.addresses` of a node, in protobuf: after each type come the byte 0x12, a length and the value.
fn node(line: &[u8]) -> Option<(IpAddr, String)> {
    let value = |kind: &[u8]| {
        let (length, rest) = line[memmem::find(line, kind)? + kind.len()..].split_first()?;
        let length = if *length == 1 { b'\n' } else { *length };
        std::str::from_utf8(rest.get(..usize::from(length))?).ok()
    };
    Some((value(b"InternalIP\x12")?.parse().ok()?, clean::line(value(b"Hostname\x12")?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_and_nodes_are_found_between_other_data() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let content: [&[u8]; 4] = [
            b"\0\xff{\"id\":7,\"peerURLs\":[\"https://10.0.0.2:2380\"],\"name\":\"m2\"}\xfe\0",
            b"*\x18\n\nInternalIP\x12\n10.0.0.151*\x12\n\x08Hostname\x12\x06node012\x05\n\x03\0",
            b"--kubelet-preferred-address-types=InternalIP,Hostname\0",
            b"InternalIP\x12\x7fcut off",
        ];
        std::fs::write(&file, content.concat()).unwrap();
        let script = Look::StoredHosts { database: file.path().into() }.script();
        let out = std::process::Command::new("sh").args(["-c", &script]).env("LC_ALL", "C").output().unwrap();
        let found = parse(&out.stdout);
        assert_eq!(format!("{:?}", found.members), r#"{10.0.0.2: "m2"}"#);
        let nodes: Vec<_> = found.nodes.iter().map(|node| (node.name.as_str(), node.address)).collect();
        assert_eq!(nodes, [("node01", Some([10, 0, 0, 151].into()))]);
    }
}
