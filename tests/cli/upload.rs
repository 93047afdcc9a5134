//! Where an upload command can come from, and where it must not appear.

use super::shell::{assert_has, exits, offline, write};

#[test]
fn an_upload_command_is_refused_if_it_is_empty_simulated_or_in_the_cluster_file() {
    let home = offline();
    assert_has(&exits(&home, "backup prod --upload=", 2).err, &["--upload is empty"]);
    assert_has(&exits(&home, "backup practice:kubeadm --upload true", 2).err, &["omit --upload"]);
    let file = std::fs::read_to_string(home.path("f.yaml")).unwrap();
    write(&home.path("f.yaml"), file + "upload: 'true'\n");
    assert_has(&exits(&home, "backup f.yaml", 2).err, &["unknown key `upload`"]);
}

#[test]
fn a_suggested_command_line_omits_the_upload_command() {
    let home = offline();
    for flag in ["--upload hunter2", "--upload=hunter2"] {
        let printed = exits(&home, &format!("backup practice:kubadm {flag} -o json"), 2);
        let all = printed.out + &printed.err;
        assert!(all.contains("COMMAND") && !all.contains("hunter2"), "{all}");
    }
}
