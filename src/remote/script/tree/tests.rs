//! Runs the scripts on real directories on this machine.

use std::{
    fs,
    process::{Command, Stdio},
    time::Duration,
};

use super::*;
use crate::remote::{
    Do, Look, Put,
    script::{
        shell::qp,
        testing::{Place, run, text},
    },
};

fn with_tree() -> Place {
    let place = Place::new();
    place.put("from/tree/sub/[odd] dir/file with blank", "one", 0o644);
    place.put("from/tree/script", "two", 0o750);
    place.put("from/tree/pki/key", "secret", 0o600);
    place.link("from/tree/link", "../else where");
    drop(std::os::unix::net::UnixListener::bind(place.path("from/tree/s")).unwrap());
    place
}

/// A new master with an old tree of four files and a staged copy.
fn with_old_tree() -> Place {
    let place = with_tree();
    for name in ["a", "b", "c", "d"] {
        place.put(&format!("to/tree/{name}"), "old", 0o644);
    }
    place.copy(Vec::new());
    place
}

impl Place {
    fn list(&self, dir: &str, except: Vec<PathBuf>) -> Listing {
        parse_listing(&run(Look::ListEntries { dir: self.path(dir), except })).unwrap()
    }

    fn copy(&self, except: Vec<PathBuf>) {
        let pack = Look::PackTree { path: self.path("from/tree"), except };
        let unpack = Put::UnpackTree { path: self.path("to/tree") };
        let line = format!("({}) | ({})", pack.script(), unpack.script());
        assert!(Command::new("sh").args(["-c", &line]).status().unwrap().success());
    }

    fn place_op(&self) -> Do {
        Do::PlaceTree { path: self.path("to/tree"), kept: self.path("kept/tree") }
    }

    fn restore_op(&self) -> Do {
        Do::RestoreTree { path: self.path("to/tree"), kept: self.path("kept/tree") }
    }

    fn old_tree_is_back(&self) {
        assert_eq!(self.names("to/tree"), ["a", "b", "c", "d"]);
        assert_eq!(self.names("to"), ["tree"], "nothing is left beside it");
    }
}

/// `before` is shell code that replaces programs.
fn shell(before: &str, op: &Do) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", &format!("{before}\n{}", op.script())]).stderr(Stdio::null());
    command
}

fn succeeds(before: &str, op: &Do) -> bool {
    shell(before, op).status().unwrap().success()
}

#[test]
fn a_copy_is_the_tree_itself_without_what_is_left_out() {
    let place = with_tree();
    let except = vec![place.path("from/tree/pki")];
    place.copy(except.clone());
    let here = place.list("from/tree", except);
    let there = place.list("to/.tree.banister", Vec::new());
    assert_eq!(here, there, "owners, modes, links, times and sums");
    let names: Vec<_> = here.keys().map(|p| p.to_str().unwrap()).collect();
    assert_eq!(names, ["", "link", "script", "sub", "sub/[odd] dir", "sub/[odd] dir/file with blank"]);
    assert_eq!(here[Path::new("link")].target.as_deref(), Some("../else where"));
    assert_eq!(here[Path::new("script")].mode & 0o7777, 0o750);
    assert!(!place.path("to/tree").exists(), "nothing lies there before it was compared");
    run(place.place_op());
    assert!(place.path("to/tree/script").exists() && !place.path("to/tree/tree").exists(), "not nested");
}

#[test]
fn one_file_with_a_patterns_characters_can_be_left_out() {
    let place = with_tree();
    let listing = place.list("from/tree", vec![place.path("from/tree/sub/[odd] dir")]);
    assert!(listing.contains_key(Path::new("sub")) && !listing.contains_key(Path::new("sub/[odd] dir")));
    assert!(listing.contains_key(Path::new("pki/key")));
}

#[test]
fn what_was_there_is_kept_once_and_comes_back() {
    let place = with_tree();
    place.put("to/tree/old", "old", 0o644);
    for _ in 0..2 {
        place.copy(Vec::new());
        run(place.place_op());
        assert!(!place.path("to/tree/old").exists());
        assert_eq!(text(&place.path("kept/tree/old")), "old", "the second copy keeps the first old one");
    }
    run(place.restore_op());
    assert_eq!(place.names("to"), ["tree"], "nothing is left beside it");
    assert_eq!(text(&place.path("to/tree/old")), "old");
    run(place.restore_op());
    assert!(place.path("to/tree/old").exists(), "a second time does nothing");
}

#[test]
fn where_nothing_was_nothing_remains() {
    let place = with_tree();
    place.copy(Vec::new());
    run(place.place_op());
    run(place.restore_op());
    assert_eq!(place.names("to"), [""; 0]);
}

#[test]
fn a_kill_between_the_two_renames_loses_nothing() {
    let placed = with_tree();
    let undone = with_tree();
    for place in [&placed, &undone] {
        place.put("to/.tree.banister-old/old", "old", 0o644);
    }
    run(undone.restore_op());
    assert!(undone.path("to/tree/old").exists());
    placed.copy(Vec::new());
    run(placed.place_op());
    assert!(placed.path("to/tree/script").exists() && placed.path("kept/tree/old").exists());
}

/// Fake programs that behave as if the backup were on another disk.
const ANOTHER_DISK: &str = "stat() { if [ \"$2\" = %d ]; then echo \"$4\"; else command stat \"$@\"; fi; }";

#[test]
fn an_undo_during_the_backup_loses_nothing() {
    let place = with_old_tree();
    let half = place.path("half");
    let go = place.path("go");
    // Copies half of the tree, and waits for the file `go` before it copies the rest.
    let slow = format!(
        "{ANOTHER_DISK}\ncp() {{ mkdir -p \"$4\"; command cp \"$3/a\" \"$3/b\" \"$4\"; : > {half}; until [ -e {go} ]; do sleep 0.01; done; command cp \"$3/c\" \"$3/d\" \"$4\"; }}",
        half = qp(&half),
        go = qp(&go),
    );
    let mut placing = shell(&slow, &place.place_op()).spawn().unwrap();
    while !half.exists() {
        assert_eq!(placing.try_wait().unwrap(), None, "it ended without a copy");
        std::thread::sleep(Duration::from_millis(5));
    }
    assert!(succeeds(ANOTHER_DISK, &place.restore_op()));
    fs::write(go, "").unwrap();
    placing.wait().unwrap();
    place.old_tree_is_back();
    assert!(succeeds(ANOTHER_DISK, &place.restore_op()));
    place.old_tree_is_back();
}

#[test]
fn a_full_backup_disk_keeps_the_old_tree() {
    let full = format!("{ANOTHER_DISK}\ncp() {{ mkdir -p \"$4\"; command cp \"$3/a\" \"$4\"; return 1; }}");
    // Tests an undo, and a second attempt with free disk space. For a mount point, only its content is removed.
    for mounted in ["mountpoint() { false; }", "mountpoint() { true; }"] {
        let place = with_old_tree();
        assert!(!succeeds(&format!("{full}\n{mounted}"), &place.place_op()));
        assert_eq!(place.names("kept"), [""; 0], "half a copy");
        let disk = format!("{ANOTHER_DISK}\n{mounted}");
        assert!(succeeds(&disk, &place.restore_op()));
        place.old_tree_is_back();
        place.copy(Vec::new());
        assert!(!succeeds(&format!("{full}\n{mounted}"), &place.place_op()));
        place.copy(Vec::new());
        assert!(succeeds(&disk, &place.place_op()));
        assert_eq!(place.names("kept/tree"), ["a", "b", "c", "d"]);
        assert!(place.path("to/tree/script").exists() && !place.path("to/tree/a").exists());
        assert!(succeeds(&disk, &place.restore_op()));
        place.old_tree_is_back();
        assert_eq!(place.names("kept"), [""; 0]);
    }
}

/// The backup is on another disk, and the undo is interrupted while it removes the backup. The rest must not look like
/// a complete backup.
#[test]
fn an_undo_that_was_interrupted_can_be_repeated() {
    let place = with_old_tree();
    assert!(succeeds(ANOTHER_DISK, &place.place_op()));
    let killed = format!(
        "{ANOTHER_DISK}\nrm() {{ for last; do :; done; case $last in {k} | {k}.part) [ ! -e \"$last\" ] || {{ command rm \"$last/a\"; exit 1; }} ;; *) command rm \"$@\" ;; esac; }}",
        k = qp(&place.path("kept/tree")),
    );
    assert!(!succeeds(&killed, &place.restore_op()));
    assert!(succeeds(ANOTHER_DISK, &place.restore_op()));
    place.old_tree_is_back();
    assert_eq!(place.names("kept"), [""; 0]);
}

#[test]
fn a_tree_behind_a_link_is_replaced_and_comes_back() {
    let place = with_old_tree();
    fs::create_dir(place.path("disk")).unwrap();
    fs::rename(place.path("to/tree"), place.path("disk/kubelet")).unwrap();
    place.link("to/tree", "../disk/kubelet");
    run(place.place_op());
    assert!(place.path("to/tree").is_symlink() && place.path("disk/kubelet/script").exists());
    let mentions =
        Look::FindMentions { roots: vec![place.path("to/tree")], except: Vec::new(), words: vec!["two".into()] };
    assert!(run(mentions).contains("script"));
    run(place.restore_op());
    assert!(place.path("to/tree").is_symlink());
    assert_eq!(place.names("disk/kubelet"), ["a", "b", "c", "d"]);
    assert_eq!((place.names("to"), place.names("disk")), (vec!["tree".into()], vec!["kubelet".into()]));
}

#[test]
fn a_stream_that_breaks_leaves_nothing() {
    let place = with_tree();
    let pack = Look::PackTree { path: place.path("from/tree"), except: Vec::new() };
    let whole = Command::new("sh").args(["-c", &pack.script()]).output().unwrap().stdout;
    let unpack = Put::UnpackTree { path: place.path("to/tree") }.script();
    let mut child =
        Command::new("sh").args(["-c", &unpack]).stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    std::io::Write::write_all(&mut child.stdin.take().unwrap(), &whole[..700]).unwrap();
    assert!(!child.wait().unwrap().success());
    assert_eq!(place.names("to"), [""; 0]);
}

#[test]
fn mentions_names_text_files_alone() {
    let place = with_tree();
    let root = place.path("from/tree");
    for (name, text) in [
        ("a.conf", "server 10.0.0.1:6443;\n"),
        ("pki/b.conf", "10.0.0.1\n"),
        ("binary", "\0\x01 10.0.0.1"),
        ("it's", "on m1\n"),
    ] {
        fs::write(root.join(name), text).unwrap();
    }
    let op = Look::FindMentions {
        roots: vec![place.path("none"), root.clone()],
        except: vec![root.join("pki")],
        words: vec!["10.0.0.1".into(), "on m1".into()],
    };
    let mut found: Vec<_> = run(op).lines().map(PathBuf::from).collect();
    found.sort();
    assert_eq!(found, [root.join("a.conf"), root.join("it's")]);
}

#[test]
fn a_directory_that_is_not_there_is_empty_or_refused() {
    assert_eq!(run(Look::ListEntries { dir: "/no/such/dir".into(), except: Vec::new() }), "");
    let pack = Look::PackTree { path: "/no/such/dir".into(), except: Vec::new() }.script();
    assert_eq!(Command::new("sh").args(["-c", &pack]).status().unwrap().code(), Some(44));
    assert!(Put::UnpackTree { path: "/etc".into() }.script().contains("refused"));
}
