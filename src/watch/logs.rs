//! Follows the journals of systemd units and the logs of static pods on all hosts, in parallel.

use std::{collections::BTreeMap, time::Duration};

use serde::Deserialize;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _},
    sync::mpsc::Sender,
};

use crate::{
    cluster::HostName,
    remote::{Io, Look, Reader, clean, script::shell::NOT_THERE},
};

/// Number of old lines to read at the start.
const OLD_LINES: u32 = 200;

/// Maximum number of bytes to keep per line. People do not read longer lines.
const LONGEST: usize = 2048;

/// Maximum number of bytes to read per line. It is larger, because docker stores each line as JSON with escapes.
const RAW: usize = 3 * LONGEST;

/// Longest pause before the next attempt to follow a log.
const PATIENCE: Duration = Duration::from_secs(30);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Origin {
    /// Journal of a systemd unit.
    Unit,
    /// Logs of the containers of a static pod.
    Pod,
}

/// Log of a systemd unit or a static pod on a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Source {
    pub host: HostName,
    /// Unit without `.service`, or component that runs as a static pod.
    pub unit: String,
    pub origin: Origin,
}

impl Source {
    pub fn unit(host: &HostName, unit: &str) -> Self {
        Self { host: host.clone(), unit: unit.to_owned(), origin: Origin::Unit }
    }

    pub fn pod(host: &HostName, component: &str) -> Self {
        Self { host: host.clone(), unit: component.to_owned(), origin: Origin::Pod }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogLine {
    /// Microseconds since the epoch, by the host's clock.
    pub at: i64,
    /// Program and message, without control characters.
    pub text: Box<str>,
}

/// State of a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Follow {
    On,
    /// No such container is running yet.
    Absent,
    /// The log cannot be followed, for this reason. It is tried again automatically.
    Lost(String),
}

/// Messages about a source. The number is its index in the list given to [`logs`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LogMsg {
    Lines(usize, Vec<LogLine>),
    State(usize, Follow),
}

/// Follows all sources until the receiver is closed. The channel is bounded: if lines arrive too fast, the hosts wait.
/// The static pods of a host share one SSH channel, because sshd allows only a few by default.
pub async fn logs(remote: Reader, sources: Vec<Source>, out: Sender<LogMsg>) {
    let mut all = tokio::task::JoinSet::new();
    // Indexes and components by host.
    let mut pods: BTreeMap<HostName, (Vec<usize>, Vec<String>)> = BTreeMap::new();
    for (number, Source { host, unit, origin }) in sources.into_iter().enumerate() {
        if origin == Origin::Pod {
            let (into, components) = pods.entry(host).or_default();
            into.push(number);
            components.push(unit);
        } else {
            let op = Look::FollowLog { unit, lines: OLD_LINES };
            all.spawn(Stream { remote: remote.clone(), host, op, into: vec![number] }.follow(out.clone()));
        }
    }
    for (host, (into, components)) in pods {
        let op = Look::FollowPods { components, lines: OLD_LINES };
        all.spawn(Stream { remote: remote.clone(), host, op, into }.follow(out.clone()));
    }
    while all.join_next().await.is_some() {}
}

/// Output of one operation: the lines of one unit, or of all static pods on a host.
struct Stream {
    remote: Reader,
    host: HostName,
    op: Look,
    /// Index of each source.
    into: Vec<usize>,
}

impl Stream {
    async fn follow(self, out: Sender<LogMsg>) {
        // Newest time per source. After a reconnect, it identifies lines that were already sent.
        let mut newest = vec![i64::MIN; self.into.len()];
        let mut pause = Duration::from_secs(1);
        while !out.is_closed() {
            let (theirs, ours) = tokio::io::duplex(64 << 10);
            let io = Io { stdout: Some(Box::pin(theirs)), ..Io::default() };
            let run = self.remote.run(&self.host, &self.op, io);
            let before = newest.clone();
            let (ended, ()) = tokio::join!(run, self.relay(ours, &mut newest, &out));
            let pods = matches!(self.op, Look::FollowPods { .. });
            let state = match ended {
                // The containers have changed: follow the new ones at once.
                Ok(output) if output.status == 0 && pods => None,
                Ok(output) if output.status == NOT_THERE && pods => Some(Follow::Absent),
                Ok(output) if output.status == 0 => Some(Follow::Lost(trs!("journalctl exited").to_owned())),
                Ok(output) => Some(Follow::Lost(tr!(
                    "{what} exited with status {status}: {why}",
                    what = if pods { "tail" } else { "journalctl" },
                    status = output.status,
                    why = clean::tail(&output.stderr, 2)
                ))),
                Err(e) => Some(Follow::Lost(e.to_string())),
            };
            if let Some(state) = state {
                for number in &self.into {
                    if out.send(LogMsg::State(*number, state.clone())).await.is_err() {
                        return;
                    }
                }
            }
            // Retry soon if the last attempt brought new lines.
            pause = if newest == before { (pause * 2).min(PATIENCE) } else { Duration::from_secs(1) };
            tokio::time::sleep(pause).await;
        }
    }

    /// Sends lines in batches. Skips lines that were already sent before a reconnect.
    async fn relay(&self, mut from: impl AsyncRead + Unpin, newest: &mut [i64], out: &Sender<LogMsg>) {
        let known = newest.to_vec();
        let mut lines = match &self.op {
            Look::FollowPods { components, .. } => Lines::pods(components.clone(), known.clone()),
            _ => Lines::unit(known.clone()),
        };
        let mut buf = vec![0; 32 << 10];
        let mut followed = vec![false; self.into.len()];
        loop {
            let read = match from.read(&mut buf).await {
                Ok(0) | Err(_) => return,
                Ok(read) => read,
            };
            lines.take(&buf[..read]);
            for (place, number) in self.into.iter().enumerate() {
                let there = lines.there(place);
                if there != std::mem::replace(&mut followed[place], there)
                    && out.send(LogMsg::State(*number, Follow::On)).await.is_err()
                {
                    return;
                }
                let mut batch = std::mem::take(&mut lines.out[place]);
                batch.retain(|l| l.at > known[place]);
                let Some(last) = batch.last() else { continue };
                newest[place] = newest[place].max(last.at);
                if out.send(LogMsg::Lines(*number, batch)).await.is_err() {
                    return;
                }
            }
        }
    }
}

/// Splits bytes into lines, reads their timestamps, and assigns each line to its source.
#[derive(Debug, Default)]
struct Lines {
    begun: Vec<u8>,
    /// New lines per source.
    out: Vec<Vec<LogLine>>,
    /// Time of the last line per source, for lines without a timestamp.
    last: Vec<i64>,
    /// Names of the static pods; `None` for a unit's journal.
    names: Option<Vec<String>>,
    /// Log files and the index of their source; a journal has no path.
    files: Vec<(String, usize)>,
    /// Source of the next lines.
    current: Option<usize>,
}

/// A line of a log file in docker's json-file format.
#[derive(Deserialize)]
struct DockerLine {
    log: String,
    time: String,
}

impl Lines {
    fn unit(last: Vec<i64>) -> Self {
        Self { out: vec![Vec::new()], last, files: vec![(String::new(), 0)], current: Some(0), ..Self::default() }
    }

    fn pods(names: Vec<String>, last: Vec<i64>) -> Self {
        Self { out: vec![Vec::new(); names.len()], last, names: Some(names), ..Self::default() }
    }

    /// Whether a log was found for this source.
    fn there(&self, place: usize) -> bool {
        self.files.iter().any(|(_, p)| *p == place)
    }

    fn take(&mut self, mut bytes: &[u8]) {
        while let Some(end) = memchr::memchr(b'\n', bytes) {
            self.keep(&bytes[..end]);
            bytes = &bytes[end + 1..];
            let mut line = std::mem::take(&mut self.begun);
            self.line(&line);
            line.clear();
            self.begun = line;
        }
        self.keep(bytes);
    }

    fn keep(&mut self, bytes: &[u8]) {
        let room = RAW.saturating_sub(self.begun.len());
        self.begun.extend_from_slice(&bytes[..bytes.len().min(room)]);
    }

    fn line(&mut self, raw: &[u8]) {
        let raw = String::from_utf8_lossy(raw);
        if self.names.is_some() {
            self.pod_line(&raw);
        } else if let Some((at, rest)) = stamp(&raw) {
            // Drop the host name after the timestamp: the source already has it.
            self.push(Some(at), rest.split_once(' ').map_or(rest, |(_, message)| message));
        // Messages of journalctl: `-- Journal begins at …`, `-- No entries --`, `-- Reboot --`.
        } else if !raw.starts_with("-- ") {
            self.push(None, &raw);
        }
    }

    /// Reads `file NAME PATH`, a heading that `tail` prints between files, or a log line in the format of docker or the
    /// CRI.
    fn pod_line(&mut self, raw: &str) {
        if let Some((name, path)) = raw.strip_prefix("file ").and_then(|r| r.split_once(' ')) {
            let place = self.names.iter().flatten().position(|n| n == name);
            self.files.extend(place.map(|p| (path.to_owned(), p)));
            // If there is only one file, `tail` prints no heading.
            self.current = place;
            return;
        }
        if let Some(path) = raw.strip_prefix("==> ").and_then(|r| r.strip_suffix(" <==")) {
            self.current = self.files.iter().find(|(p, _)| p == path).map(|(_, place)| *place);
            return;
        }
        if let Ok(line) = serde_json::from_str::<DockerLine>(raw) {
            self.push(micros(&line.time), &line.log);
        } else if let Some((at, rest)) = stamp(raw) {
            // Drop the stream and the flag for a partial line: `stderr F message`.
            let message = rest.splitn(3, ' ').nth(2).unwrap_or(rest);
            self.push(Some(at), message);
        } else if !raw.is_empty() {
            // A long line that was cut is not valid JSON.
            let cut = raw.strip_prefix("{\"log\":\"").unwrap_or(raw);
            self.push(None, cut);
        }
    }

    fn push(&mut self, at: Option<i64>, text: &str) {
        let Some(place) = self.current.filter(|p| *p < self.out.len()) else { return };
        let at = at.unwrap_or(self.last[place]);
        self.last[place] = at;
        let text = text.trim_end();
        let cut = &text[..text.floor_char_boundary(LONGEST)];
        self.out[place].push(LogLine { at, text: clean::line(cut).into_boxed_str() });
    }
}

/// Splits a line into its timestamp, in microseconds since the epoch, and the rest.
fn stamp(line: &str) -> Option<(i64, &str)> {
    let (time, rest) = line.split_once(' ')?;
    Some((micros(time)?, rest))
}

/// Reads `2026-03-14T03:15:02.123456+0000` (short-iso-precise), also without a fraction or with more digits, and with
/// `+00:00` or `Z`.
fn micros(time: &str) -> Option<i64> {
    time.parse().ok().map(jiff::Timestamp::as_microsecond)
}

#[cfg(test)]
mod tests {
    use std::sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    };

    use async_trait::async_trait;
    use tokio::{io::AsyncWriteExt as _, sync::mpsc};

    use super::*;
    use crate::remote::{BoxStream, Op, Output, Remote, RemoteError, Target};

    #[test]
    fn stamps_of_old_and_new_systemd_are_read() {
        let expected = Some((1_773_458_102_123_456, "m1 etcd[7]: x"));
        for time in [
            "2026-03-14T03:15:02.123456+0000",
            "2026-03-14T04:15:02.123456+01:00",
            "2026-03-13T21:45:02.123456-0530",
            // Timestamps of docker and the CRI have any number of digits.
            "2026-03-14T03:15:02.123456789Z",
        ] {
            assert_eq!(stamp(&format!("{time} m1 etcd[7]: x")), expected, "{time}");
        }
        assert_eq!(stamp("2026-03-14T03:15:02+0000 m1 x"), Some((1_773_458_102_000_000, "m1 x")));
        for bad in ["", "x y", "-- Logs begin at Mon", "2026-03-14T03:15 m1 x", "2026-03-14T0a:15:02+0000 m x"] {
            assert_eq!(stamp(bad), None, "{bad}");
        }
    }

    #[test]
    fn lines_are_whole_cleaned_and_bounded_however_they_are_cut() {
        let long = "x".repeat(10_000);
        let text = format!(
            "-- Journal begins at now. --\n2026-03-14T03:15:02.000001+0000 m1 etcd[7]: a\u{1b}[2Jb\n  continued\n\
             2026-03-14T03:15:03.000000+0000 m1 etcd[7]: {long}\n"
        );
        for step in [1, 7, 100_000] {
            let mut lines = Lines::unit(vec![0]);
            text.as_bytes().chunks(step).for_each(|c| lines.take(c));
            let all = std::mem::take(&mut lines.out[0]);
            assert_eq!(all.len(), 3, "{step}");
            assert_eq!(&*all[0].text, "etcd[7]: ab");
            assert_eq!((&*all[1].text, all[1].at), ("  continued", all[0].at));
            assert!(all[2].text.len() <= LONGEST);
            assert_eq!(all[2].at - all[0].at, 999_999);
        }
    }

    #[test]
    fn the_lines_of_static_pods_find_their_sources_in_dockers_form_and_in_the_cris() {
        let text = "file a /d/1-json.log\nfile b /d/2.log\n==> /d/1-json.log <==\n\
            {\"log\":\"I0314 one\\u001b[2J\\n\",\"stream\":\"stderr\",\"time\":\"2026-03-14T03:15:02.5Z\"}\n\n\
            ==> /d/2.log <==\n2026-03-14T03:15:03.000000001+00:00 stderr F two words\n\n\
            ==> /d/1-json.log <==\n{\"log\":\"W0314 three\\n\",\"stream\":\"stderr\",\"time\":\"2026-03-14T03:15:04Z\"}\n\
            ==> /d/other.log <==\nnobody's\n";
        for step in [1, 13, 100_000] {
            let mut lines = Lines::pods(vec!["a".into(), "b".into(), "c".into()], vec![0; 3]);
            text.as_bytes().chunks(step).for_each(|c| lines.take(c));
            let seen = |i: usize| lines.out[i].iter().map(|l| (l.at / 1000 % 100_000, &*l.text)).collect::<Vec<_>>();
            assert_eq!(seen(0), [(2500, "I0314 one"), (4000, "W0314 three")], "{step}");
            assert_eq!(seen(1), [(3000, "two words")]);
            assert_eq!([0, 1, 2].map(|i| lines.there(i)), [true, true, false]);
        }
        // If there is only one file, `tail` prints no heading.
        let mut lines = Lines::pods(vec!["a".into(), "b".into()], vec![0; 2]);
        lines.take(b"file b /d/2.log\n2026-03-14T03:15:03Z stderr F x\n");
        assert_eq!((lines.out[0].len(), lines.out[1].len()), (0, 1));
    }

    /// A host whose journal ends after each line. When it is followed again, the old lines come first.
    struct Flaky {
        follows: AtomicUsize,
    }

    #[async_trait]
    impl Remote for Flaky {
        async fn run(&self, _: &HostName, _: &Op, io: Io) -> Result<Output, RemoteError> {
            let n = self.follows.fetch_add(1, Ordering::SeqCst);
            let Some(mut out) = io.stdout else { return Ok(Output::default()) };
            for i in 0..=n {
                let line = format!("2026-03-14T03:15:{i:02}.000000+0000 m1 etcd[7]: line {i}\n");
                let _ = out.write_all(line.as_bytes()).await;
            }
            Ok(Output { status: 1, stderr: "gone".into(), ..Output::default() })
        }

        async fn dial(&self, _: &HostName, _: Target) -> Result<BoxStream, RemoteError> {
            Ok(Box::new(tokio::io::duplex(1).0))
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_journal_that_ends_is_followed_again_and_no_line_comes_twice() {
        let (out, mut arriving) = mpsc::channel(4);
        let source = Source::unit(&HostName::new("m1"), "etcd");
        let remote = Reader::new(Arc::new(Flaky { follows: AtomicUsize::new(0) }));
        let following = tokio::spawn(logs(remote, vec![source], out));
        let mut lines = Vec::new();
        let mut problems = 0;
        while lines.len() < 4 {
            match arriving.recv().await.unwrap() {
                LogMsg::Lines(0, batch) => lines.extend(batch.into_iter().map(|l| l.text.to_string())),
                LogMsg::State(0, Follow::Lost(why)) => {
                    assert!(why.contains("gone"), "{why}");
                    problems += 1;
                }
                LogMsg::State(0, Follow::On) => {}
                other => panic!("{other:?}"),
            }
        }
        assert_eq!(lines, ["etcd[7]: line 0", "etcd[7]: line 1", "etcd[7]: line 2", "etcd[7]: line 3"]);
        assert!(problems >= 3);
        drop(arriving);
        following.await.unwrap();
    }
}
