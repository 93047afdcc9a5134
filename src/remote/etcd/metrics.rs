//! Reads the Prometheus metrics of a member from its client port.

use std::time::Duration;

use super::EtcdLook;
use crate::{
    cluster::HostName,
    remote::{
        Route,
        tls::{HttpRequest, Method},
    },
};

/// The figures that explain a slow cluster. All count from the start of the member's process.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Vitals {
    /// The syncs of the write-ahead log, for which every write waits.
    pub log_syncs: Histogram,
    /// The commits of the database file.
    pub commits: Histogram,
    pub leader_changes: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Histogram {
    /// Upper bounds in ascending order, each with the number of operations that took no longer.
    buckets: Vec<(Duration, u64)>,
    pub count: u64,
    total: Duration,
}

/// Prometheus prints large counters as `1.5e+06`.
fn whole(number: f64) -> Option<u64> {
    format!("{number:.0}").parse().ok()
}

fn value(metrics: &str, name: &str) -> Option<f64> {
    metrics.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
}

fn seconds(number: f64) -> Option<Duration> {
    Duration::try_from_secs_f64(number).ok()
}

impl Histogram {
    fn parse(metrics: &str, name: &str) -> Option<Self> {
        let bucket = |line: &str| {
            let (bound, count) = line.strip_prefix(name)?.strip_prefix("_bucket{le=\"")?.split_once("\"} ")?;
            Some((seconds(bound.parse().ok()?)?, whole(count.parse().ok()?)?))
        };
        Some(Self {
            buckets: metrics.lines().filter_map(bucket).take(64).collect(),
            count: whole(value(metrics, &format!("{name}_count"))?)?,
            total: seconds(value(metrics, &format!("{name}_sum"))?)?,
        })
    }

    /// The mean of the operations since an earlier reading. `None` if there were none.
    pub fn mean_since(&self, earlier: &Self) -> Option<Duration> {
        let count = u32::try_from(self.count.saturating_sub(earlier.count)).ok()?;
        self.total.saturating_sub(earlier.total).checked_div(count)
    }

    /// An upper bound for 99 % of the same operations. It is [`Duration::MAX`] if they exceed the last bucket.
    pub fn p99_since(&self, earlier: &Self) -> Option<Duration> {
        let count = self.count.checked_sub(earlier.count).filter(|count| *count > 0)?;
        let before = earlier.buckets.iter().map(|(_, count)| *count).chain(std::iter::repeat(0));
        let mut buckets = self.buckets.iter().zip(before);
        let bucket = buckets.find(|((_, now), before)| now.saturating_sub(*before) >= count - count / 100);
        Some(bucket.map_or(Duration::MAX, |((bound, _), _)| *bound))
    }
}

impl Vitals {
    /// `None` if a figure is missing.
    pub fn parse(metrics: &str) -> Option<Self> {
        Some(Self {
            log_syncs: Histogram::parse(metrics, "etcd_disk_wal_fsync_duration_seconds")?,
            commits: Histogram::parse(metrics, "etcd_disk_backend_commit_duration_seconds")?,
            leader_changes: whole(value(metrics, "etcd_server_leader_changes_seen_total")?)?,
        })
    }
}

impl EtcdLook {
    async fn metrics(&self, host: &HostName) -> Result<String, String> {
        let Route { via, target } = self.0.route(host).map_err(|error| error.to_string())?;
        let stream = self.0.remote.dial(&via, target).await.map_err(|error| error.to_string())?;
        let request = HttpRequest { to: target, method: Method::GET, path: "/metrics", bearer: None, body: None };
        let (_, metrics) = self.access().tls.https_send(stream, request).await.map_err(|error| error.to_string())?;
        Ok(String::from_utf8_lossy(&metrics).into_owned())
    }

    /// The quota that the member on a host reports, in bytes.
    pub async fn quota(&self, host: &HostName) -> Result<u64, String> {
        let quota = value(&self.metrics(host).await?, "etcd_server_quota_backend_bytes").and_then(whole);
        quota.ok_or_else(|| tr!("etcd's metrics do not include its quota"))
    }

    /// `None` if the member on this host does not report them.
    pub async fn vitals(&self, host: &HostName) -> Option<Vitals> {
        Vitals::parse(&self.metrics(host).await.ok()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_minute_shows_after_a_million_fast_syncs() {
        let reading = |fast: &str, all: &str, sum: &str| {
            let text = format!(
                "h_bucket{{le=\"0.002\"}} {fast}\nh_bucket{{le=\"0.512\"}} {all}\nh_bucket{{le=\"+Inf\"}} {all}\nh_sum {sum}\nh_count {all}\n"
            );
            Histogram::parse(&text, "h").unwrap()
        };
        let (earlier, now) = (reading("1e+06", "1e+06", "1000"), reading("1.00005e+06", "1.0001e+06", "1025"));
        assert_eq!(now.p99_since(&Histogram::default()), Some(Duration::from_millis(2)));
        assert_eq!(now.p99_since(&earlier), Some(Duration::from_millis(512)));
        assert_eq!(now.mean_since(&earlier), Some(Duration::from_millis(250)));
        assert_eq!((now.p99_since(&now), now.mean_since(&now)), (None, None));
    }
}
