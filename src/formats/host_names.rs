//! Finds host names in settings of any format.

use std::net::IpAddr;

/// Parts of settings whose URLs are identifiers or documentation. Nothing connects to them.
const NOT_CONTACTED: [&str; 4] = ["service-account-issuer", "service-account-jwks-uri", "audiences", "Documentation="];

fn settings(text: &str) -> impl Iterator<Item = &str> {
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let lines = lines.map(|line| line.split(" #").next().unwrap_or(line));
    lines.filter(|line| !NOT_CONTACTED.iter().any(|part| line.contains(part)))
}

fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_.".contains(c)
}

fn as_name(word: &str) -> Option<String> {
    let is_name = word.len() <= 253 && word.starts_with(|c: char| c.is_ascii_alphanumeric());
    (is_name && word.parse::<IpAddr>().is_err()).then(|| word.to_ascii_lowercase())
}

/// The words that could be host names, in lowercase.
pub fn words(text: &str) -> impl Iterator<Item = String> {
    settings(text).flat_map(|line| line.split(|c| !is_name_char(c))).filter_map(as_name)
}

/// The host names in URLs, in lowercase and without the credentials before them.
pub fn in_urls(text: &str) -> impl Iterator<Item = String> {
    settings(text).flat_map(|line| line.split("://").skip(1)).filter_map(|rest| {
        let authority = rest.split(|c: char| c.is_whitespace() || "/\"'".contains(c)).next()?;
        as_name(authority.rsplit('@').next()?.split(|c| !is_name_char(c)).next()?)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_names_of_contacted_hosts_are_found() {
        let text = "--etcd-servers=https://E1.corp:2379,https://10.0.0.1:2379,https://[fd00::1]:2379\n\
                    proxy: 'http://ann:secret@proxy:3128' # https://docs.example\n\
                    # server: https://old.example\n\
                    --service-account-issuer=https://issuer.example\n\
                    endpoint: unix:///run/kms.sock\n";
        assert_eq!(in_urls(text).collect::<Vec<_>>(), ["e1.corp", "proxy"]);
    }
}
