use super::*;

fn in_cri(lines: &str) -> String {
    lines.lines().map(|line| format!("2026-12-26T10:00:00.123456789Z stderr F {line}\n")).collect::<Vec<_>>().concat()
}

fn in_docker(lines: &str) -> String {
    let wrap = |line| format!("{{\"log\":{},\"stream\":\"stderr\"}}\n", serde_json::json!(format!("{line}\n")));
    lines.lines().map(wrap).collect::<Vec<_>>().concat()
}

/// Lines that begin with `!` are those of systemd.
fn in_journal(lines: &str) -> String {
    let wrap = |line: &str| match line.strip_prefix('!') {
        Some(line) => format!("2026-12-26T10:00:00+0000 m1 systemd[1]: {line}\n"),
        None => format!("2026-12-26T10:00:00+0000 m1 kubelet[812]: {line}\n"),
    };
    lines.lines().map(wrap).collect()
}

fn missing(path: &str) -> Cause {
    Cause::MissingFile(Some(path.into()))
}

#[test]
fn the_line_with_the_cause_is_found_in_the_log_of_a_container() {
    let cases = [
        (
            "Error: unknown flag: --bad\nUsage:\n  kube-apiserver [flags]\n\nGeneric flags:\n      --goaway-chance float   an error is returned if it fails",
            "unknown flag: --bad",
            Some(Cause::Flag),
        ),
        (
            r#"I1226 10:00:00.100000       1 options.go:263] external host was not specified, using 10.0.0.1
E1226 10:00:00.200000       1 run.go:72] "command failed" err="failed to create listener: failed to listen on 0.0.0.0:6443: listen tcp 0.0.0.0:6443: bind: address already in use""#,
            "failed to create listener: failed to listen on 0.0.0.0:6443: listen tcp 0.0.0.0:6443: bind: address already in use",
            Some(Cause::PortInUse),
        ),
        (
            r#"{"ts":1.7e12,"caller":"app/server.go:150","msg":"Version","v":0}
{"ts":1.7e12,"caller":"cli/run.go:72","msg":"command failed","err":"open /etc/kubernetes/audit.yaml: no such file or directory"}"#,
            "open /etc/kubernetes/audit.yaml: no such file or directory",
            Some(missing("/etc/kubernetes/audit.yaml")),
        ),
        (
            "I1226 10:00:00.100000       1 serving.go:331] Generated self-signed cert in-memory\nstat /etc/kubernetes/scheduler.conf: no such file or directory",
            "stat /etc/kubernetes/scheduler.conf: no such file or directory",
            Some(missing("/etc/kubernetes/scheduler.conf")),
        ),
        (
            r#"{"level":"warn","ts":"2026-12-26T10:00:00Z","msg":"check file permission","error":"directory exists"}
{"level":"panic","ts":"2026-12-26T10:00:00Z","caller":"backend/backend.go:189","msg":"failed to open database","path":"/var/lib/etcd/member/snap/db","error":"invalid database","stacktrace":"go.etcd.io/x"}
panic: failed to open database
go.uber.org/zap.(*Logger).Panic()"#,
            "failed to open database /var/lib/etcd/member/snap/db: invalid database",
            Some(Cause::Database),
        ),
        (
            "2026-12-26 10:00:00.000000 I | etcdmain: etcd Version: 3.4.13\n2026-12-26 10:00:00.100000 C | etcdmain: cannot access data directory: open /var/lib/etcd/.touch: no space left on device",
            "etcdmain: cannot access data directory: open /var/lib/etcd/.touch: no space left on device",
            Some(Cause::DiskFull),
        ),
        (
            "2026-12-26T10:00:00.000Z    FATAL    etcdmain/etcd.go:204    discovery failed    {\"error\": \"member count is unequal\"}",
            "discovery failed: member count is unequal",
            None,
        ),
        (
            r#"W1226 10:00:00.100000       1 logging.go:55] grpc: Err: "authentication handshake failed: x509: certificate has expired or is not yet valid"
F1226 10:00:20.100000       1 instance.go:232] Error creating leases: error creating storage factory: context deadline exceeded"#,
            r#"grpc: Err: "authentication handshake failed: x509: certificate has expired or is not yet valid""#,
            Some(Cause::Expired),
        ),
        (
            r#"time="2026-12-26T10:00:00Z" level=fatal msg="eth9 is not a valid interface, password=hunter2""#,
            "eth9 is not a valid interface, password=***",
            None,
        ),
    ];
    for (log, text, cause) in cases {
        for wrapped in [in_cri(log), in_docker(log), log.to_owned()] {
            let line = LogLine::in_container(&wrapped).expect(log);
            assert_eq!((line.text.as_str(), &line.cause), (text, &cause));
        }
    }
    assert_eq!(LogLine::in_container(&in_cri("I1226 10:00:00.100000       1 server.go:1] no error so far")), None);
}

#[test]
fn the_line_with_the_cause_is_found_in_the_last_failed_run_of_a_unit() {
    let cases = [
        (
            r#"Flag --pod-infra-container-image has been deprecated, will be removed in a future release.
E1226 10:00:00.200000     812 run.go:72] "command failed" err="failed to run Kubelet: running with swap on is not supported, please disable swap or set --fail-swap-on flag to false""#,
            "failed to run Kubelet: running with swap on is not supported",
            Cause::Swap,
        ),
        (
            r#"F1226 10:00:00.200000     812 server.go:269] failed to run Kubelet: misconfiguration: kubelet cgroup driver: "systemd" is different from docker cgroup driver: "cgroupfs"
goroutine 1 [running]:
k8s.io/kubernetes/vendor/k8s.io/klog/v2.Fatalf(...)"#,
            "failed to run Kubelet: misconfiguration",
            Cause::CgroupDriver,
        ),
        (
            r#"E1226 10:00:00.100000     812 bootstrap.go:241] "Unhandled Error" err="unable to read existing bootstrap client config from /etc/kubernetes/kubelet.conf: invalid configuration: [unable to read client-cert /var/lib/kubelet/pki/kubelet-client-current.pem for default-auth due to open /var/lib/kubelet/pki/kubelet-client-current.pem: no such file or directory]" logger="UnhandledError"
E1226 10:00:00.200000     812 run.go:72] "command failed" err="failed to run Kubelet: unable to load bootstrap kubeconfig: stat /etc/kubernetes/bootstrap-kubelet.conf: no such file or directory""#,
            "unable to read existing bootstrap client config",
            missing("/var/lib/kubelet/pki/kubelet-client-current.pem"),
        ),
        (
            r"E1226 10:00:00.100000     812 bootstrap.go:265] part of the existing bootstrap client certificate is expired: 2026-12-01 10:00:00 +0000 UTC
F1226 10:00:00.200000     812 server.go:269] failed to run Kubelet: unable to load bootstrap kubeconfig: stat /etc/kubernetes/bootstrap-kubelet.conf: no such file or directory",
            "part of the existing bootstrap client certificate is expired",
            Cause::Expired,
        ),
        (
            "containerd: failed to load TOML: /etc/containerd/config.toml: (3, 1): no value",
            "containerd: failed",
            Cause::Config,
        ),
        (
            "!kubelet.service: Failed to locate executable /usr/bin/kubelet: No such file or directory",
            "Failed to locate executable",
            missing("/usr/bin/kubelet"),
        ),
    ];
    let run = |lines: &str| {
        format!(
            "!Started kubelet.service - kubelet.\n{lines}\n!kubelet.service: Main process exited, code=exited, status=1/FAILURE\n!kubelet.service: Failed with result 'exit-code'.\n"
        )
    };
    for (lines, start, cause) in cases {
        let journal = run("Error: an earlier fault") + &run(lines) + "!Started kubelet.service - kubelet.\nFlags";
        let line = LogLine::in_failed_unit(&in_journal(&journal)).expect(lines);
        assert!(line.text.starts_with(start) && line.cause == Some(cause), "{line:?}");
    }
}

#[test]
fn the_last_words_of_kubelet_about_a_pod_count() {
    let image = r#"E1226 10:00:00.100000     812 pod_workers.go:1324] "Error syncing pod, skipping" err="failed to \"StartContainer\" for \"kube-scheduler\" with ImagePullBackOff: \"Back-off pulling image \\\"registry.k8s.io/kube-scheduler:v9\\\"\"" pod="kube-system/kube-scheduler-m1" podUID="7""#;
    let crash = r#"E1226 10:00:00.100000     812 pod_workers.go:1324] "Error syncing pod, skipping" err="failed to \"StartContainer\" for \"kube-scheduler\" with CrashLoopBackOff: \"back-off 10s\"" pod="kube-system/kube-scheduler-m1""#;
    let manifest = r#"E1226 10:00:00.100000     812 file.go:187] "Could not process manifest file" err="/m/etcd.yaml: couldn't parse as pod(key \"image\" already set), please check config file" path="/m/etcd.yaml""#;
    let about = |pod: &str, lines: &[&str]| {
        KubeletSays::about(pod, &Path::new("/m").join(format!("{pod}.yaml")), &in_journal(&lines.join("\n")))
    };
    let said = about("kube-scheduler", &[crash, image, manifest]);
    let error = said.error.unwrap();
    assert_eq!(error.text, r#"ImagePullBackOff: "Back-off pulling image "registry.k8s.io/kube-scheduler:v9"""#);
    assert_eq!((said.backs_off, error.cause), (false, Some(Cause::Image)));
    assert!(about("kube-scheduler", &[image, crash]).backs_off);
    assert_eq!(about("etcd", &[manifest, image]).error.unwrap().cause, Some(Cause::Manifest));
    assert_eq!(about("kube-apiserver", &[crash, image, manifest]), KubeletSays::default());
}

#[test]
fn a_line_is_short_and_has_no_control_characters() {
    let long = format!("Error: start {}: permission denied", "主 x ".repeat(500));
    let line = LogLine::in_container(&long).unwrap();
    assert!(line.text.starts_with("start") && line.text.ends_with("denied") && line.text.chars().count() < 310);
    let escaped = r#"{"level":"fatal","msg":"a\u001b[2Jb\nc"}"#;
    assert_eq!(LogLine::in_container(escaped).unwrap().text, "ab c");
}

#[test]
fn the_error_before_a_lost_lease_counts_unless_the_lease_was_really_lost() {
    let error = r#"E0108 01:27:21.412915       1 a.go:278] "Error building controllers" err="cidr is out the range""#;
    let renewal = r#"I0108 01:27:21.412900       1 a.go:297] "Failed to renew lease" err="context deadline exceeded""#;
    let end = r#"E0108 01:27:21.412963       1 a.go:413] "leaderelection lost/stopped""#;
    let line = LogLine::in_container(&[error, end].join("\n")).unwrap();
    assert!(line.is_fatal && line.text.contains("out the range"), "{line:?}");
    let line = LogLine::in_container(&[renewal, error, end].join("\n")).unwrap();
    assert!(!line.text.contains("out the range"), "{line:?}");
}

#[test]
fn an_error_with_several_lines_is_quoted() {
    let log = "E0108 01:27:21.412915 1 run.go:72] \"command failed\" err=<\n    unknown \"labels\"\n    in --node-labels\n >\n";
    assert_eq!(LogLine::in_container(log).unwrap().text, "unknown \"labels\" in --node-labels");
}

#[test]
fn a_fatal_line_that_journald_has_dropped_comes_from_an_earlier_crash_of_the_same_kind() {
    let run = |last: &str, status: &str| {
        let lines = [
            "systemd[1]: Started kubelet.service.".to_owned(),
            format!("kubelet[7]: {last}"),
            format!("systemd[1]: kubelet.service: Main process exited, code=exited, status={status}"),
            "systemd[1]: kubelet.service: Failed with result 'exit-code'.".to_owned(),
        ];
        lines.map(|line| format!("2027-01-10T12:21:25+0000 master01 {line}\n")).concat()
    };
    let first =
        run("F0110 12:21:24.601036 7 kubelet.go:1347] could not restore state from checkpoint", "255/EXCEPTION");
    for (status, expected) in [("255/EXCEPTION", "checkpoint"), ("1/FAILURE", "oom score")] {
        let journal = first.clone() + &run("E0110 12:21:30.601036 7 oom.go:40] failed to apply oom score", status);
        let line = LogLine::in_failed_unit(&journal).unwrap();
        assert!(line.text.contains(expected), "{line:?}");
    }
}
