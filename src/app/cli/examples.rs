//! The examples at the top of each help page.

/// The section for a subcommand, or for the program itself. A command in a `group`, such as `ca`, gets those of the
/// group's examples that use it.
pub(super) fn of(command: &str, group: Option<&str>) -> String {
    let example = |purpose: &str, arguments: &str| format!("  # {purpose}\n  banister {arguments}");
    let mut examples = match group.unwrap_or(command) {
        "practice" => vec![
            example(trs!("Add two masters to a simulated cluster"), "practice"),
            example(trs!("Replace a dead master, one step at a time"), "practice dead-master --step"),
        ],
        "check" => vec![
            example(trs!("Check a cluster, and save it under the name prod"), "check root@10.0.0.11 --save prod"),
            example(trs!("Show one row for each saved cluster"), "check --all"),
            example(trs!("Check the hosts of an Ansible inventory"), "check -i hosts.ini"),
            example(trs!("Report only problems, for example from cron"), "check prod --quiet --fail-on warning"),
        ],
        "plan" => {
            vec![example(trs!("Write a runbook for a change request"), "plan cluster.yaml -o markdown > change.md")]
        }
        "apply" => vec![
            example(trs!("Review the plan, then confirm each step"), "apply cluster.yaml --step"),
            example(trs!("Run from a script, without prompts"), "apply cluster.yaml --no-tui --auto-approve all"),
        ],
        "add" => vec![
            example(trs!("Grow from three masters to five"), "add prod master04=10.0.0.14 master05=10.0.0.15"),
            example(trs!("Preview the change"), "add root@10.0.0.11 master04=10.0.0.14 --dry-run"),
        ],
        "remove" => vec![
            example(trs!("Shrink from five masters to three"), "remove prod master04 master05"),
            example(
                trs!("Remove a dead master from a script"),
                "remove prod m3 --no-tui --auto-approve all --powered-off m3",
            ),
        ],
        "replace" => vec![
            example(trs!("Replace master03 with a new host"), "replace prod master03 master04=10.0.0.14"),
            example(
                trs!("Replace the master whose address all nodes use"),
                "replace prod m1 m4=10.0.0.14 --endpoint api.example.com:6443",
            ),
        ],
        "renew" => vec![
            example(trs!("Renew the certificates that expire within 90 days"), "renew prod --within 90d"),
            example(trs!("Preview the change"), "renew root@10.0.0.11 --all --dry-run"),
        ],
        "san" => vec![
            example(trs!("Make the API reachable under a new name"), "san add prod api.example.com 10.0.0.10"),
            example(trs!("Preview the change"), "san remove prod old.example.com --dry-run"),
        ],
        "ca" => vec![
            example(trs!("Make the CAs last ten more years"), "ca extend prod"),
            example(trs!("Begin to replace all keys, and pause after the first round"), "ca rotate prod --round trust"),
            example(trs!("Replace only the key that signs tokens"), "ca rotate prod --only service-account"),
        ],
        "repair" => vec![
            example(trs!("Find the cause of an outage, and fix it step by step"), "repair root@10.0.0.11"),
            example(trs!("Preview the change"), "repair prod --dry-run"),
        ],
        "config" => vec![
            example(trs!("See what has changed since the cluster worked"), "config diff prod"),
            example(trs!("Show one setting on all hosts"), "config get prod kubelet.maxPods"),
            example(trs!("Change two settings"), "config set prod apiserver.event-ttl=2h kubelet.maxPods=200"),
            example(trs!("Turn on audit logging"), "config set prod --preset audit"),
            example(trs!("Return to the default"), "config unset prod apiserver.event-ttl"),
            example(trs!("Keep manual edits through the next upgrade"), "config adopt prod"),
        ],
        "reboot" => vec![
            example(trs!("Reboot two workers"), "reboot prod node01 node02"),
            example(trs!("Patch and reboot all hosts"), "reboot prod --run 'dnf -y upgrade'"),
        ],
        "upgrade" => vec![
            example(trs!("Show the versions and the obstacles"), "upgrade prod"),
            example(trs!("Upgrade without internet access"), "upgrade prod 1.36.3 --from release"),
        ],
        "encryption" => vec![
            example(trs!("Encrypt Secrets at rest"), "encryption enable prod"),
            example(trs!("Replace the encryption key"), "encryption rotate prod"),
            example(trs!("Count the Secrets under each key"), "encryption status prod"),
        ],
        "defrag" => vec![
            example(trs!("Defragment the members that need it"), "defrag prod"),
            example(trs!("Preview the change"), "defrag prod --all --dry-run"),
        ],
        "restore" => vec![
            example(trs!("See which data a restore would use"), "restore prod --dry-run"),
            example(trs!("Restore from a specific backup"), "restore prod --snapshot backup.tar"),
        ],
        "recover" => vec![
            example(trs!("Get a deleted namespace back"), "recover prod --namespace shop"),
            example(
                trs!("Print a deleted object instead of creating it"),
                "recover prod configmap/web -n shop -o yaml",
            ),
        ],
        "undo" => vec![
            example(trs!("See what would be rolled back"), "undo prod --dry-run"),
            example(trs!("Review the plan, then confirm each step"), "undo prod --step"),
        ],
        "backup" => vec![
            example(
                trs!("Take a backup from cron, and keep the latest 14"),
                "backup prod --to /srv/backups --keep 14 --quiet",
            ),
            example(
                trs!("Copy the backup off-site"),
                r#"backup prod --upload 'rclone copy "$BANISTER_BACKUP" s3:k8s'"#,
            ),
            example(trs!("Test that a backup can be restored"), "backup prod --verify backup.tar"),
            example(trs!("See which objects were deleted or changed since the last backup"), "backup prod --diff"),
        ],
        "report" => vec![example(trs!("Save the report as Markdown"), "report prod > report.md")],
        "approve" => {
            vec![example(trs!("Act as the second person for a run in another terminal"), "approve --name ann")]
        }
        "replay" => vec![example(trs!("Play a recording at double speed"), "replay run.cast --speed 2")],
        _ => vec![
            example(trs!("Try banister on a simulated cluster"), "practice"),
            example(trs!("Open a cluster in the terminal UI"), "root@10.0.0.11"),
            example(trs!("Check a cluster, and save it under the name prod"), "check root@10.0.0.11 --save prod"),
            example(trs!("Preview the replacement of a master"), "replace prod master03 master04=10.0.0.14 --dry-run"),
        ],
    };
    if let Some(group) = group {
        examples.retain(|example| example.contains(&format!("banister {group} {command} ")));
    }
    format!("{}\n{}", trs!("Examples:"), examples.join("\n"))
}
