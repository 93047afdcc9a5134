//! The address at which clients reach the API.

use std::{fmt, net::IpAddr};

use super::host_port;

/// Port in a URL without one.
const HTTPS: u16 = 443;

/// A DNS name or an IP address, with a port.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ApiEndpoint {
    /// Without brackets.
    pub host: String,
    pub port: u16,
}

impl ApiEndpoint {
    pub fn at(address: IpAddr, port: u16) -> Self {
        Self { host: address.to_string(), port }
    }

    /// The server of a kubeconfig.
    pub fn in_url(url: &str) -> Option<Self> {
        Self::read(url, HTTPS)
    }

    /// Reads a URL, or a host with or without a port.
    pub fn read(text: &str, usual_port: u16) -> Option<Self> {
        if let Ok(address) = text.parse() {
            return Some(Self::at(address, usual_port));
        }
        let url = text.parse::<hyper::Uri>().ok()?;
        let host = url.host()?.trim_matches(['[', ']']).to_owned();
        let usual_port = if url.scheme().is_some() { HTTPS } else { usual_port };
        Some(Self { host, port: url.port_u16().unwrap_or(usual_port) })
    }

    /// `None` for a DNS name.
    pub fn address(&self) -> Option<IpAddr> {
        self.host.parse().ok()
    }

    /// Whether it is on the host with this address, whatever DNS says.
    pub fn is_local(&self, own: IpAddr) -> bool {
        self.host == "localhost" || self.address().is_some_and(|address| address.is_loopback() || address == own)
    }

    pub fn url(&self) -> String {
        format!("https://{self}")
    }
}

impl fmt::Display for ApiEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&host_port(&self.host, self.port))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_spelling_is_read() {
        for (text, endpoint) in [
            ("api.example.com", "api.example.com:6443"),
            ("10.0.0.1:8443", "10.0.0.1:8443"),
            ("fd00::1", "[fd00::1]:6443"),
            ("https://[fd00::1]:8443/", "[fd00::1]:8443"),
            ("https://api.example.com", "api.example.com:443"),
        ] {
            assert_eq!(ApiEndpoint::read(text, 6443).unwrap().to_string(), endpoint);
        }
        assert_eq!(ApiEndpoint::read("", 6443), None);
    }
}
