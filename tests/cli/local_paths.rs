//! The arguments that name a place to write on this machine.

use super::shell::{assert_has, exits, offline};

#[test]
fn a_remote_or_unexpanded_path_is_refused_and_nothing_is_written() {
    let home = offline();
    let entries = || std::fs::read_dir(home.path("")).unwrap().count();
    let before = entries();
    for command in ["backup prod --to", "check prod --textfile", "check -i hosts.ini --save", "apply prod --record"] {
        let flag = command.rsplit(' ').next().unwrap();
        for (value, advice) in [
            ("s3://bucket/prod", "./name:"),
            ("gs://bucket", "./name:"),
            ("https://ops:hunter2@store.example/prod", "./name:"),
            ("ops@nas:backups", "./name:"),
            ("remote:path/prod", "./name:"),
            ("//nas/share", "mounted directory"),
            ("~/backups", "full path"),
            ("$HOME/backups", "full path"),
            ("-", "standard output"),
        ] {
            let err = exits(&home, &format!("{command} {value}"), 2).err;
            assert_has(&err, &[flag, advice]);
            assert!(!err.contains("hunter2"), "{err}");
        }
    }
    assert_eq!(entries(), before);
}

#[test]
fn a_local_name_with_a_colon_works_with_a_directory_before_it() {
    let home = offline();
    exits(&home, "check prod --textfile ./prod:1.prom", 4);
    assert!(home.path("prod:1.prom").is_file());
}
