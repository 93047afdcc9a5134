//! The NAT rule with which etcd's members find each other after their addresses have changed.

use std::net::IpAddr;

use super::builder::script;

pub fn tool(address: IpAddr) -> &'static str {
    if address.is_ipv4() { "iptables" } else { "ip6tables" }
}

/// The arguments of the [`tool`] that describe the rule.
pub fn rule(old: IpAddr, new: IpAddr, port: u16) -> String {
    format!("OUTPUT -p tcp -d {old} --dport {port} -j DNAT --to-destination {new}")
}

pub(super) fn script(old: IpAddr, new: IpAddr, port: u16, is_on: bool) -> String {
    script!("redirect.sh")
        .args(rule(old, new, port).split(' '))
        .word("tool", tool(old))
        .word("old", old)
        .word("is_on", is_on)
        .render()
}

/// One of the two tools can be missing.
pub(super) const LIST: &str = "if iptables -w -t nat -S OUTPUT; then ip6tables -w -t nat -S OUTPUT 2>/dev/null || :\nelse ip6tables -w -t nat -S OUTPUT; fi";

/// The old and the new address of each rule for this port.
pub fn parse(text: &str, port: u16) -> Vec<(IpAddr, IpAddr)> {
    let rule = |line: &str| {
        let value = |flag| line.split(' ').skip_while(|word| *word != flag).nth(1)?.split('/').next();
        let addresses = (value("-d")?.parse().ok()?, value("--to-destination")?.parse().ok()?);
        (value("--dport")?.parse() == Ok(port)).then_some(addresses)
    };
    text.lines().filter_map(rule).collect()
}
