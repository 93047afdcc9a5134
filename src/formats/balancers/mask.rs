//! Hides everything that can be a password.

use std::net::IpAddr;

/// Settings of both programs whose values are not secret. Passwords can be in all others, and in comments.
const HARMLESS: &str = "global defaults frontend backend listen bind mode balance server default-server default_backend \
    timeout retries maxconn user group global_defs router_id vrrp_instance vrrp_script state interface virtual_router_id \
    priority advert_int unicast_src_ip mcast_src_ip unicast_peer virtual_ipaddress track_script track_interface interval \
    weight fall rise { }";

fn mask_line(line: &str) -> String {
    let code = line.split(['#', '!']).next().unwrap_or_default().trim_end();
    let rest = code.trim_start();
    let indent = &code[..code.len() - rest.len()];
    let first = rest.split_whitespace().next().unwrap_or_default();
    let is_address = first.split('/').next().is_some_and(|address| address.parse::<IpAddr>().is_ok());
    let is_harmless = is_address || HARMLESS.split_whitespace().any(|word| word == first);
    let is_keyword = first.chars().all(|c| c.is_ascii_lowercase() || "_-.".contains(c));
    if rest.is_empty() {
        if line.trim().is_empty() { String::new() } else { "# …".into() }
    } else if (is_harmless && !rest.contains("pass") && !rest.contains("auth")) || (is_keyword && rest == first) {
        code.to_owned()
    } else if is_keyword {
        format!("{indent}{first} …")
    } else {
        format!("{indent}…")
    }
}

/// A file of haproxy or keepalived for the screen and the run log. It has the same lines.
pub fn masked(text: &str) -> String {
    text.lines().map(|line| mask_line(line) + "\n").collect()
}
