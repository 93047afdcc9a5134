//! Asks kube-proxy and kubelet which endpoint their running processes use. A file tells only that of the next start.

use std::{
    net::{IpAddr, Ipv4Addr},
    path::PathBuf,
};

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    time::timeout,
};

use crate::{
    cluster::{ApiEndpoint, HostName},
    remote::{
        Reader, RemoteError, Target,
        kube::{KubeLook, Node},
        script::processes::Program,
        tls,
    },
};

/// kube-proxy's port for metrics. It needs no login.
const PROXY_METRICS: u16 = 10249;

/// Limit for its answer, in bytes.
const MOST: u64 = 4 << 20;

/// What a process has counted about its requests to an endpoint.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Requests {
    /// The endpoint has answered at least one.
    Answered,
    /// It has none of another endpoint, and no answer yet.
    Unanswered,
    /// It uses another endpoint.
    Elsewhere,
    /// The process does not tell.
    Unknown,
}

/// The whole HTTP response from the metrics port of a host's kube-proxy.
pub async fn ask_proxy(remote: &Reader, host: &HostName, path: &str) -> Option<Vec<u8>> {
    let ask = async {
        let port = Target { address: Ipv4Addr::LOCALHOST.into(), port: PROXY_METRICS };
        let mut stream = remote.dial(host, port).await.ok()?;
        stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).await.ok()?;
        stream.flush().await.ok()?;
        let mut answer = Vec::new();
        stream.take(MOST).read_to_end(&mut answer).await.ok()?;
        Some(answer)
    };
    timeout(tls::DEADLINE, ask).await.ok().flatten()
}

impl Requests {
    pub async fn of_proxy(remote: &Reader, host: &HostName, endpoint: &ApiEndpoint) -> Self {
        let answer = ask_proxy(remote, host, "/metrics").await;
        answer.map_or(Self::Unknown, |metrics| Self::count(&metrics, endpoint))
    }

    /// Asks through the apiserver, so it needs no login on the node.
    pub async fn of_kubelet(api: &KubeLook, node: &str, endpoint: &ApiEndpoint) -> Self {
        let answer = api.raw(&format!("{}/proxy/metrics", Node::path(node))).await.ok().flatten();
        answer.map_or(Self::Unknown, |metrics| Self::count(metrics.expose(), endpoint))
    }

    fn count(metrics: &[u8], endpoint: &ApiEndpoint) -> Self {
        let text = String::from_utf8_lossy(metrics);
        let counters = text.lines().filter(|line| line.starts_with("rest_client_requests_total{"));
        let is_its_own = |line: &&str| label(line, "host").and_then(ApiEndpoint::in_url).as_ref() == Some(endpoint);
        let (own, others): (Vec<_>, Vec<_>) = counters.partition(is_its_own);
        if own.iter().any(|line| label(line, "code").is_some_and(|code| code.starts_with('2'))) {
            Self::Answered
        } else if own.is_empty() && !others.is_empty() {
            Self::Elsewhere
        } else if text.contains("process_start_time_seconds") {
            Self::Unanswered
        } else {
            Self::Unknown
        }
    }
}

fn label<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    line.split_once(&format!("{name}=\""))?.1.split('"').next()
}

/// Whether kube-proxy finds other addresses for a name than its host. A pod gets its copy of `/etc/hosts` at its start.
pub async fn proxy_has_old_hosts(remote: &Reader, host: &HostName, name: &str) -> Result<bool, RemoteError> {
    let processes = remote.on(host).processes(&[Program::Proxy]).await?;
    let Some(proxy) = processes.iter().find(|process| !process.ports.is_empty()) else { return Ok(false) };
    let copy = PathBuf::from(format!("/proc/{}/root/etc/hosts", proxy.pid));
    let theirs = listed_in(&remote.on(host).lossy_text(&copy).await?.unwrap_or_default(), name);
    if theirs.is_empty() {
        return Ok(false);
    }
    let now = remote.on(host).resolve(name).await?;
    Ok(!now.is_empty() && !theirs.iter().any(|address| now.contains(address)))
}

/// Addresses of a name in the text of `/etc/hosts`.
fn listed_in(hosts: &str, name: &str) -> Vec<IpAddr> {
    let address = |line: &str| {
        let mut words = line.split('#').next()?.split_whitespace();
        let address = words.next()?.parse().ok()?;
        words.any(|word| word == name).then_some(address)
    };
    hosts.lines().filter_map(address).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_answer_of_the_endpoint_counts() {
        let endpoint = ApiEndpoint::in_url("https://api:6443").unwrap();
        let counter = |code, host| format!("rest_client_requests_total{{code=\"{code}\",host=\"{host}\"}} 2\n");
        for (counters, expected) in [
            (counter("200", "api:6443"), Requests::Answered),
            (counter("<error>", "api:6443"), Requests::Unanswered),
            (String::new(), Requests::Unanswered),
            (counter("200", "10.0.0.1:6443"), Requests::Elsewhere),
        ] {
            let metrics = format!("process_start_time_seconds 1\n{counters}");
            assert_eq!(Requests::count(metrics.as_bytes(), &endpoint), expected, "{counters}");
        }
        assert_eq!(Requests::count(b"404 page not found", &endpoint), Requests::Unknown);
    }

    #[test]
    fn a_name_is_found_in_the_hosts_file() {
        let hosts = "10.0.0.1 m1 api\n# 10.0.0.2 api\n10.0.0.3 api2 # api\n";
        assert_eq!(listed_in(hosts, "api"), [IpAddr::from([10, 0, 0, 1])]);
    }
}
