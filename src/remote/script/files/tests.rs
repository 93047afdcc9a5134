//! Runs the scripts on real files on this machine.

use std::{
    fs,
    io::Write as _,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
};

use crate::remote::{
    Content, Do, Look, Op, Put,
    op::Owner,
    script::{
        shell::qp,
        testing::{Place, text},
    },
};

fn mode(path: &Path) -> u32 {
    fs::symlink_metadata(path).unwrap().permissions().mode() & 0o7777
}

fn me() -> Owner {
    let name = |flag| {
        let out = Command::new("id").arg(flag).output().unwrap();
        String::from_utf8(out.stdout).unwrap().trim().to_owned()
    };
    Owner { user: name("-un"), group: name("-gn") }
}

fn write(path: &Path, mode: u32, owner: Owner, backup: Option<PathBuf>) -> Put {
    Put::WriteFile { path: path.to_owned(), content: Content::Text("new".into()), mode, owner, backup }
}

/// Runs an operation; `before` is shell code that replaces programs.
fn run_with(before: &str, op: impl Into<Op>) -> Output {
    let op = op.into();
    let mut child = Command::new("sh")
        .args(["-c", &format!("{before}\n{}", op.script())])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    // The script may end before it reads anything.
    let _ = child.stdin.take().unwrap().write_all(op.stdin().as_ref().map_or(&[], |s| s.expose()));
    child.wait_with_output().unwrap()
}

fn run(op: impl Into<Op>) {
    let op = op.into();
    let out = run_with("", op.clone());
    assert!(out.status.success(), "{}: {}", op.summary(), String::from_utf8_lossy(&out.stderr));
}

/// Checks that the operation fails with this message.
fn fails(before: &str, op: impl Into<Op>, says: &str) {
    let op = op.into();
    let out = run_with(before, op.clone());
    let said = String::from_utf8_lossy(&out.stderr);
    assert!(!out.status.success() && said.contains(says), "{}: {said}", op.summary());
}

/// Shell code that makes another user the owner of files with this name.
fn anothers(name: &str) -> String {
    format!("stat() {{ case \"$2 $4\" in '%u '*{name}) echo 4242 ;; *) command stat \"$@\" ;; esac; }}")
}

/// A path that is removed during the check counts as absent, for example the directory of a TLS test.
#[test]
fn what_goes_while_it_is_looked_at_is_absent() {
    let place = Place::new();
    let look = |op: Look, stat: &str| {
        place.put("going/inner/file", "", 0o644);
        place.put("stays", "", 0o644);
        let out = run_with(&format!("stat() {{ {stat}; command stat \"$@\"; }}"), op);
        (out.status.code(), String::from_utf8(out.stdout).unwrap())
    };
    let removes = format!("rm -rf {}", qp(&place.path("going")));
    let both = Look::Stat { paths: vec![place.path("going"), place.path("stays")] };
    let (status, text) = look(both.clone(), &removes);
    let lines: Vec<_> = text.lines().collect();
    assert_eq!((status, lines.len()), (Some(0), 2), "{text}");
    assert_eq!(lines[0], format!("absent - - - - - - {}", place.path("going").display()));
    assert!(lines[1].starts_with("file "), "{text}");
    assert_eq!(look(Look::ListTree { dir: place.path("going") }, &removes), (Some(0), String::new()));
    // A path that exists but cannot be checked is an error.
    assert_eq!(look(both, "return 1"), (Some(1), String::new()));
    assert_eq!(look(Look::ListTree { dir: place.path("going") }, "return 1"), (Some(1), String::new()));
}

/// The disk becomes full during the copy; `cp` then prints this message.
#[test]
fn half_a_backup_never_passes_for_the_old_file() {
    let place = Place::new();
    let file = place.put("etcd.conf", "old", 0o644);
    let backup = place.path("kept/etcd.conf");
    let op = write(&file, 0o644, me(), Some(backup.clone()));
    let full = "cp() { for last; do :; done; printf o > \"$last\"; echo 'No space left on device' >&2; return 1; }";
    fails(full, op.clone(), "No space left");
    assert_eq!(text(&file), "old");
    assert_eq!(place.names("kept"), Vec::<String>::new(), "half a copy");
    run(op);
    assert_eq!((text(&backup), text(&file)), ("old".into(), "new".into()), "once there is room");
    assert_eq!(place.names(""), ["etcd.conf", "kept"], "nothing is left beside it");
}

#[test]
fn what_a_host_says_of_an_owner_is_never_run() {
    let place = Place::new();
    let made = place.path("made");
    let owner = Owner { user: me().user, group: format!("root$(touch {})", qp(&made)) };
    fails("", write(&place.path("file"), 0o644, owner.clone(), None), "invalid group");
    fails("", Do::MakeDir { path: place.path("dir"), mode: 0o755, owner }, "invalid group");
    assert!(!made.exists());
}

#[test]
fn a_file_behind_a_link_keeps_its_mode_and_the_link_stays() {
    let place = Place::new();
    let file = place.put("srv/real.conf", "old", 0o644);
    let link = place.link("etc/nginx.conf", "../srv/real.conf");
    let backup = place.path("kept/nginx.conf");
    let out = run_with("", Look::Stat { paths: vec![link.clone(), place.link("etc/lost", "nowhere")] });
    let seen = String::from_utf8(out.stdout).unwrap();
    let seen: Vec<Vec<&str>> = seen.lines().map(|l| l.split(' ').collect()).collect();
    assert_eq!(seen[0][..2], ["link:file", "644"]);
    assert!(out.status.success() && seen[1][0] == "link", "{seen:?}");
    run(write(&link, u32::from_str_radix(seen[0][1], 8).unwrap(), me(), Some(backup.clone())));
    assert_eq!((text(&file), mode(&file), text(&backup)), ("new".into(), 0o644, "old".into()));
    run(Do::RestoreFile { path: link.clone(), backup });
    assert_eq!((text(&file), mode(&file)), ("old".into(), 0o644), "undo restores the target");
    assert!(link.is_symlink(), "and leaves the link");
    // The same for a new file in a directory that is a link.
    let dir = place.link("etc/etcd", "../srv");
    let backup = place.path("kept/new.conf");
    run(write(&dir.join("new.conf"), 0o600, me(), Some(backup.clone())));
    assert_eq!(mode(&place.path("srv/new.conf")), 0o600);
    run(Do::RestoreFile { path: dir.join("new.conf"), backup });
    assert_eq!(place.names("srv"), ["real.conf"]);
    // If the directory no longer exists, there is nothing to remove.
    let path = place.path("gone/file");
    let backup = place.path("kept/file");
    place.put("kept/file.absent", "", 0o600);
    run(Do::RestoreFile { path, backup });
}

#[test]
fn another_users_link_is_not_followed() {
    let place = Place::new();
    let file = place.put("etc/shadow", "old", 0o600);
    let link = place.link("ssl/server.crt", "../etc/shadow");
    place.link("ssl/.server.crt.banister", "../etc/shadow");
    let says = "is a link that does not belong to root";
    let backup = place.put("kept/shadow", "older", 0o600);
    fails(&anothers("server.crt"), write(&link, 0o644, me(), None), says);
    fails(&anothers("server.crt"), Do::RestoreFile { path: link.clone(), backup }, says);
    // The same for a directory in the path.
    let dir = place.link("pki", "etc");
    fails(&anothers("pki"), write(&dir.join("shadow"), 0o644, me(), None), says);
    fails(&anothers("pki"), Do::MakeDir { path: dir, mode: 0o777, owner: me() }, says);
    // The same for a link that replaces the new directory while the script runs.
    let swapped = format!("mktemp() {{ ln -s {} .swapped; echo .swapped; }}", qp(&place.path("etc")));
    fs::remove_file(&link).unwrap();
    fails(&swapped, write(&link, 0o644, me(), None), "is not a directory");
    assert_eq!((text(&file), mode(&file), place.names("etc")), ("old".into(), 0o600, vec!["shadow".into()]));
    run(write(&link, 0o644, me(), None));
    assert_eq!(text(&file), "old", "the dot name of old releases is a link there");
}

/// Another user, who owns the directory of `nginx.conf`, puts a link where the script writes the new file.
#[test]
fn the_test_of_a_new_nginx_conf_overwrites_no_other_file() {
    let place = Place::new();
    let file = place.put("shadow", "old", 0o600);
    let conf = place.put("srv/nginx.conf", "old", 0o644);
    let link = qp(&place.path("srv/.swapped"));
    let swapped = format!("mktemp() {{ ln -s ../shadow {link}; echo {link}; }}");
    let op = Put::TestNginx { container: "proxy".into(), file: conf, content: "new".into() };
    fails(&swapped, op, "is not a directory");
    assert_eq!(text(&file), "old");
}

#[test]
fn a_file_that_everyone_can_write_is_not_written_but_restored() {
    let place = Place::new();
    let file = place.put("nginx.conf", "odd", 0o777);
    let backup = place.put("kept/nginx.conf", "old", 0o644);
    fails("", write(&file, 0o644, me(), None), "everyone can write");
    assert_eq!(text(&file), "odd");
    run(Do::RestoreFile { path: file.clone(), backup });
    assert_eq!((text(&file), mode(&file)), ("old".into(), 0o644), "an older release made it so");
}

#[test]
fn a_backup_has_the_files_behind_links() {
    let place = Place::new();
    place.put("srv/etcd/ssl/ca.crt", "ca", 0o640);
    place.put("srv/etcd/data/db", "not this", 0o600);
    place.put("srv/etcd.service", "unit", 0o644);
    let dir = place.link("etc/etcd", "../srv/etcd");
    let unit = place.link("etc/etcd.service", "../srv/etcd.service");
    let to = place.path("backup");
    run(Do::BackupTrees { from: vec![dir.clone(), unit.clone()], except: dir.join("data"), to: to.clone() });
    let copy = |path: &Path| to.join(path.strip_prefix("/").unwrap());
    assert_eq!((text(&copy(&dir).join("ssl/ca.crt")), mode(&copy(&dir).join("ssl/ca.crt"))), ("ca".into(), 0o640));
    assert!(!copy(&dir).is_symlink() && !copy(&dir).join("data").exists());
    assert_eq!(text(&copy(&unit)), "unit");
    assert_eq!(text(&to.join("SHA256SUMS")).lines().count(), 2);
}

/// Another user creates the directory right after its removal, with a link where root writes the log.
#[test]
fn the_log_of_the_tls_test_overwrites_no_other_file() {
    let place = Place::new();
    let file = place.put("shadow", "old", 0o600);
    let scratch = place.path("tls-test");
    let pair = (file.clone(), file.clone());
    let url = "https://127.0.0.1:1";
    let op = Do::TlsTestEtcd {
        bin: place.path("none"),
        user: me().user,
        scratch: scratch.clone(),
        peer_url: url.into(),
        client_url: url.into(),
        ca: file.clone(),
        peer: pair.clone(),
        server: pair,
    };
    // Without `kill`, the script always gets as far as the log.
    let quick = format!("rm() {{ mkdir {s}; ln -s ../shadow {s}/log; }}\nkill() {{ :; }}", s = qp(&scratch));
    fails(&quick, op.clone(), "File exists");
    assert_eq!(text(&file), "old");
    fs::remove_dir_all(&scratch).unwrap();
    run_with("", op);
    assert!(!scratch.exists(), "nothing is left of it");
}

#[test]
fn a_replaced_file_keeps_its_acl_and_label_and_a_new_one_gets_the_label_of_its_path() {
    let place = Place::new();
    let old = place.put("old", "old", 0o600);
    let log = place.path("log");
    let fakes = format!(
        "selinuxenabled() {{ :; }}; chcon() {{ echo \"$@\" >>{0}; }}; restorecon() {{ echo \"$@\" >>{0}; }}",
        qp(&log)
    );
    // Not every machine has the program, and not every file system has ACLs.
    let has_acl = Command::new("setfacl").args(["-m", "u:4242:r"]).arg(&old).status().is_ok_and(|s| s.success());
    let acl = || has_acl.then(|| Command::new("getfacl").arg("-np").arg(&old).output().unwrap().stdout);
    let before = acl();
    for path in [&old, &place.path("new")] {
        assert!(run_with(&fakes, write(path, mode(&old), me(), None)).status.success());
        assert_eq!(text(path), "new");
    }
    assert_eq!(acl(), before);
    assert_eq!(text(&log), format!("--reference=../old new\n-- {}\n", place.path("new").display()));
}

#[test]
fn an_owner_can_have_spaces_or_no_name() {
    let place = Place::new();
    let path = place.put("dir/a b", "", 0o600);
    let id = |flag| String::from_utf8(Command::new("id").arg(flag).output().unwrap().stdout).unwrap().trim().to_owned();
    let real = String::from_utf8(Command::new("sh").args(["-c", "command -v stat"]).output().unwrap().stdout).unwrap();
    for (user, group, wanted) in [
        ("ann b c", "domain users", Owner { user: "ann b c".into(), group: "domain users".into() }),
        ("UNKNOWN", "UNKNOWN", Owner { user: id("-u"), group: id("-g") }),
    ] {
        let rename =
            format!("for a; do shift; set -- \"$@\" \"$(echo \"$a\" | sed 's/%U/{user}/; s/%G/{group}/')\"; done");
        place.program("stat", &format!("{rename}\nexec {} \"$@\"", real.trim()));
        let output = |look: Look| String::from_utf8(place.shell(&look.script()).output().unwrap().stdout).unwrap();
        let files = super::super::stat::parse(&output(Look::Stat { paths: vec![path.clone()] })).unwrap();
        assert_eq!((files[0].owner(), &files[0].path), (wanted, &path));
        let listed = output(Look::ListEntries { dir: place.path("dir"), except: Vec::new() });
        let fields = format!(" {} {} 0 ", user.replace(' ', ":"), group.replace(' ', ":"));
        assert!(listed.lines().any(|line| line.contains(&fields) && line.ends_with(" ./a b")), "{listed}");
    }
}

/// Writes a file with a rollback copy on a host whose `sync --help` prints this text. Returns what was flushed.
fn flushed_by_a_write(help: &str) -> String {
    let place = Place::new();
    let log = place.path("flushed");
    place.program("sync", &format!("[ \"$1\" != --help ] || exec echo '{help}'\necho sync \"$@\" >>{}", log.display()));
    let dd = "command -p dd \"$@\" || exit\nfile=$(readlink /proc/$$/fd/1)";
    place.program("dd", &format!("{dd}\necho dd \"$file\" >>{}", log.display()));
    let target = place.put("etc/file", "old", 0o644);
    let backup = place.path("backup/file");
    let search = format!("PATH={}:$PATH", place.path("").display());
    let out = run_with(&search, write(&target, 0o644, me(), Some(backup.clone())));
    assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    assert_eq!([text(&target), text(&backup)], ["new", "old"]);
    text(&log)
}

#[test]
fn a_write_flushes_only_its_own_files_even_if_sync_ignores_arguments() {
    for (help, command) in [("-f, --file-system", "sync -- "), ("Usage: sync [OPTION]", "dd /")] {
        let flushed = flushed_by_a_write(help);
        assert!(flushed.lines().all(|line| line.starts_with(command)), "{flushed}");
        assert!(flushed.contains("backup/file.part\n") && flushed.contains("new\n"), "{flushed}");
    }
}
