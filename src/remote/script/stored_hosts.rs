//! Finds members and nodes in etcd's database file, while neither etcd nor the API answers. No other file on the first
//! master of a kubeadm cluster names them. Free pages of the file can still have hosts that were removed.

use std::{collections::BTreeMap, net::IpAddr, path::Path};

use memchr::memmem;
use serde_json::Value;

use super::shell::{NOT_THERE, q, qp};
use crate::{formats::flags::urls, remote::clean};

/// Names by address.
#[derive(Debug, Default)]
pub struct StoredHosts {
    pub members: BTreeMap<IpAddr, String>,
    pub nodes: BTreeMap<IpAddr, String>,
}

pub fn script(database: &Path) -> String {
    format!(
        "[ -e {p} ] || exit {NOT_THERE}\n\
         tr '\\n\\0' '\\1\\n' < {p} | grep -aoE {pattern} | sort -u | head -n 20000",
        p = qp(database),
        pattern = q(r#"\{"id":[0-9]+,"peerURLs":[^}]*\}|InternalIP[[:cntrl:]].{0,200}"#)
    )
}

pub fn parse(output: &[u8]) -> StoredHosts {
    let lines = output.split(|byte| *byte == b'\n');
    StoredHosts { members: lines.clone().filter_map(member).collect(), nodes: lines.filter_map(node).collect() }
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
        let script = script(file.path());
        let out = std::process::Command::new("sh").args(["-c", &script]).env("LC_ALL", "C").output().unwrap();
        let found = parse(&out.stdout);
        assert_eq!(format!("{:?}", found.members), r#"{10.0.0.2: "m2"}"#);
        assert_eq!(format!("{:?}", found.nodes), r#"{10.0.0.151: "node01"}"#);
    }
}
