//! The log panel: one line for each entry, folded repeats, and filters.

use banister::{
    ui::Msg,
    watch::{LogLine, LogMsg},
};

use crate::{
    support::{
        fixtures::{START, Seat},
        live,
    },
    ui::small::small,
};

/// Indexes into [`live::sources`].
const ETCD: usize = 0;
const KUBELET: usize = 1;
const SECOND_ETCD: usize = 2;

fn empty_logs() -> Seat {
    let mut seat = small("logs");
    seat.send(Msg::Sources(live::sources()));
    seat
}

fn line(source: usize, second: i64, text: &str) -> Msg {
    Msg::Journal(LogMsg::Lines(source, vec![LogLine { at: (START + second) * 1_000_000 + 500_000, text: text.into() }]))
}

#[test]
fn each_format_gives_one_line_with_one_timestamp_and_its_level() {
    let mut seat = empty_logs();
    for (raw, shown) in [
        ("etcd[7]: 2026-03-14 09:09:09.123456 W | rafthttp: lost the stream", "W etcd: rafthttp: lost the stream"),
        ("etcd[7]: raft2026/03/14 09:09:09 INFO: elected leader", "  etcd: elected leader"),
        ("E0314 09:09:09.000001       1 run.go:72] cannot bind", "E etcd: cannot bind"),
        ("I0314 09:09:09.000001       1 run.go:72] 0 failed", "  etcd: 0 failed"),
        (r#"{"level":"warn","ts":"09:09:09","msg":"a\u001b[2J","id":7,"error":"EOF"}"#, "W etcd: a: EOF id=7"),
        ("systemd[1]: Failed to start etcd.", "E etcd: Failed to start etcd."),
        ("容器 --token=hunter2", "容器 --token=***"),
    ] {
        seat.send(line(ETCD, 1, raw)).has_row(&["03:15:01 master01", shown]).omits("09:09:09");
    }
    seat.types("\r").omits("hunter2").types("\x1b");
    seat.send(line(ETCD, 2, &format!("{}the end", "long ".repeat(12)))).has_row(&["long", "…"]).omits("the end");
    seat.types("\r").has_row(&["the end"]).types("\x1b→").has_row(&["master01", "the end"]);
}

#[test]
fn repeats_are_folded_across_other_lines_but_different_peers_and_later_events_are_not() {
    let mut seat = empty_logs();
    for n in 0..311 {
        seat.send(line(ETCD, n, &format!("etcd[{n}]: request took {n}.5ms")));
        seat.send(line(ETCD, n, &format!("etcd[{n}]: rejected 10.0.0.4:{}", 40_000 + n)));
    }
    seat.has_row(&["×311 request took 310.5ms"]).has_row(&["×311 rejected"]);
    seat.types("\r").has_row(&["311 times from 03:15:00 to 03:20:10"]).types("\x1b");
    seat.send(line(ETCD, 311, "rejected 10.0.0.5:40000")).has_row(&["etcd: rejected 10.0.0.5"]);
    seat.send(line(ETCD, 900, "request took 1s")).has_row(&["etcd: request took 1s"]);
}

#[test]
fn filters_combine_and_apply_to_new_lines() {
    let mut seat = empty_logs();
    seat.send(line(ETCD, 1, "compacted")).send(line(ETCD, 2, "slow disk"));
    seat.send(line(KUBELET, 3, "synced")).send(line(SECOND_ETCD, 4, "elected"));
    seat.types("h").has_row(&["synced"]).omits("elected");
    seat.types("o").has_row(&["compacted"]).omits("synced");
    seat.types("l").has_row(&["master01 · etcd · warnings and errors"]).has_row(&["slow disk"]).omits("compacted");
    seat.types("l").has_row(&["No log lines match"]);
    seat.send(line(ETCD, 5, "write failed")).send(line(KUBELET, 6, "mount failed"));
    seat.has_row(&["write failed"]).omits("mount").types("a").has_row(&["mount"]).has_row(&["elected"]);
}

#[test]
fn lines_stay_in_place_while_the_operator_reads_them() {
    let mut seat = empty_logs();
    let flood = |seat: &mut Seat, start: i64| {
        for n in 0..40 {
            seat.send(line(ETCD, start + n, &format!("line {n}.")));
        }
    };
    flood(&mut seat, 0);
    let rows = |seat: &Seat| seat.small_page().lines().filter(|row| row.contains("master01")).collect::<String>();
    let before = rows(seat.types("kkk").has_row(&["▶", "line 36."]));
    flood(&mut seat, 40);
    assert_eq!(rows(seat.has_row(&["paused, 40 new lines"])), before);
    seat.types("g").has_row(&["▶", "line 0."]).types("jG").has_row(&["following"]).has_row(&["▶03:16:19"]);
}

#[test]
fn a_long_error_keeps_its_cause() {
    let (context, cause) = ("failed to do one more thing: ".repeat(9), "no space left on device");
    for raw in [
        format!("E0314 09:09:09.000001 1 run.go:72] cannot start: {context}{cause}"),
        format!(
            r#"E0314 09:09:09.000001 1 run.go:72] "cannot start" err="\"a\" {context}{cause}" pod="kube-system/etcd-master01""#
        ),
        format!(
            r#"{{"level":"warn","msg":"cannot start","error":"{context}{cause}","local-member-id":"8e9e05c52164694d"}}"#
        ),
    ] {
        empty_logs().send(line(ETCD, 1, &raw)).has_row(&["cannot start", "…", cause]);
    }
}

#[test]
fn a_muted_message_stays_hidden_on_all_hosts() {
    let noise = |source, second: i64| {
        line(source, second, &format!("E0314 09:09:09.000001 1 a.go:1] lease {second} not found"))
    };
    let mut seat = empty_logs();
    seat.send(line(ETCD, 1, "E0314 09:09:09.000001 1 a.go:1] lease 1 is corrupt")).send(noise(ETCD, 2));
    seat.types("m").send(noise(SECOND_ETCD, 3)).omits("not found").has_row(&["is corrupt"]).has_row(&["1 muted"]);
    seat.types("a").has_row(&["lease 3 not found"]);
    let slow = |second, key| line(ETCD, second, &format!(r#"{{"level":"warn","msg":"took too long","key":"{key}"}}"#));
    seat.send(slow(4, "pods")).types("Gm").send(slow(5, "leases")).omits("took too long").has_row(&["is corrupt"]);
}
