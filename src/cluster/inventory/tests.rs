use std::path::Path;

use super::{Inventory, ListedHosts};
use crate::cluster::{Role, SshSettings};

/// Writes the files, and reads `source` among them.
fn read(source: &str, files: &[(&str, &str)]) -> Result<ListedHosts, String> {
    let dir = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = dir.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    let inventory = Inventory::load(&dir.path().join(source)).map_err(|problem| problem.to_string())?;
    inventory.hosts(Some(Path::new("/home/ann"))).map_err(|all| all.iter().map(ToString::to_string).collect())
}

fn file(text: &str) -> Result<ListedHosts, String> {
    read("hosts", &[("hosts", text)])
}

fn ssh(arguments: &str) -> Result<SshSettings, String> {
    let text = format!("[kube_master]\na\n[all:vars]\nansible_ssh_common_args='{arguments}'\n");
    Ok(file(&text)?.hosts.remove(0).ssh)
}

/// Beside each inventory is the output of `ansible-inventory --list`, with the children of each group resolved.
#[test]
fn groups_and_variables_are_those_of_ansible() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/inventories");
    for (source, name) in [("ini/inventory.ini", "ini"), ("yaml", "yaml"), ("addresses/hosts", "addresses")] {
        let inventory = Inventory::load(&root.join(source)).unwrap();
        let expected: serde_json::Value =
            std::fs::read_to_string(root.join(format!("{name}.json"))).unwrap().parse().unwrap();
        for (group, hosts) in expected["groups"].as_object().unwrap() {
            let found: Vec<_> = inventory.members(&[group]).iter().map(|entry| entry.host.clone()).collect();
            assert_eq!(serde_json::json!(found), *hosts, "{name}: {group}");
        }
        let hosts = expected["hosts"].as_object().unwrap();
        assert_eq!(inventory.hosts.len(), hosts.len(), "{name}");
        for (host, own) in hosts {
            for key in hosts.values().flat_map(|variables| variables.as_object().unwrap().keys()) {
                let found = inventory.variable(host, key).map(|variable| variable.text().unwrap());
                assert_eq!(found, own[key].as_str().filter(|text| !text.is_empty()), "{name}: {key} of {host}");
            }
        }
    }
}

#[test]
fn a_host_has_one_role_its_addresses_in_order_and_the_bastion() {
    let text = "\u{feff}bastion ansible_host=fd00::1 ansible_user=gate\r\n[kube-master]\r\n\
        M1 ansible_host=192.0.2.1 access_ip=10.1.0.1 ip=10.0.0.1 ansible_ssh_user=old ansible_user=new\r\n\
        [etcd]\r\n10.0.0.5:2222 ansible_private_key_file=~/key\r\n[kube-node]\r\nM1\r\n10.0.0.9 k8s_nodename='w_1'\r\n";
    let hosts = file(text).unwrap().hosts;
    let roles: Vec<_> = hosts.iter().map(|host| (host.node_name.as_str(), host.role)).collect();
    assert_eq!(roles, [("m1", Role::Existing), ("10.0.0.5", Role::Etcd), ("w-1", Role::Worker)]);
    assert_eq!(format!("{:?}", hosts[0].addresses), "[10.0.0.1, 10.1.0.1, 192.0.2.1]");
    assert_eq!((hosts[0].ssh.user.as_deref(), hosts[0].ssh.jump.as_deref()), (Some("old"), Some("gate@[fd00::1]")));
    assert_eq!((hosts[1].ssh.port, hosts[1].ssh.identity.clone()), (Some(2222), Some("/home/ann/key".into())));
}

#[test]
fn a_proxy_command_becomes_a_bastion_or_an_error() {
    for (arguments, jump) in [
        ("-o StrictHostKeyChecking=no -o ProxyJump=ann@gate:22,inner", "ann@gate:22,inner"),
        ("-Jgate -J other", "gate"),
        (r#"-o ProxyCommand="ssh -W %h:%p -q ann@gate -p 2200""#, "ann@gate:2200"),
        (r#"-o "proxycommand /usr/bin/ssh -l ann -J outer -qW [%h]:%p gate""#, "outer,ann@gate"),
        (r#"-oProxyCommand="ssh gate nc %h %p""#, "gate"),
    ] {
        assert_eq!(ssh(arguments).unwrap().jump.as_deref(), Some(jump), "{arguments}");
    }
    for command in ["sshpass -p hunter2 ssh -W %h:%p gate", "other -W %h:%p gate", "ssh -W %h:%p gate;hunter2"] {
        let error = ssh(&format!("-o ProxyCommand=\"{command}\"")).unwrap_err();
        assert!(error.contains("hosts:4: ") && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn an_error_has_the_line_and_no_value() {
    let levels = (1..40).map(|n| format!("k{n}: &a{n} [*a{0}, *a{0}]\n", n - 1));
    let aliases = format!("k0: &a0 x\n{}", levels.collect::<Vec<_>>().concat());
    for (text, words) in [
        ("[kube_master]\na ansible_user=\"{{ 'hunter2' }}\"", ":2: `ansible_user` is a Jinja"),
        ("[kube_master]\na ansible_password=my hunter2", ":2: a variable has no `=`"),
        ("[kube_master]\na ansible_password='hunter2", ":2: a quote is not closed"),
        ("[kube_master]\nansible_password=hunter2", ":2: this is not a valid host"),
        ("[kube_master]\na ansible_port=hunter2", ":2: `ansible_port` has an invalid value"),
        ("[kube_master]\na ip=10.0.0.300", ":2: `ip` has an invalid value"),
        ("[kube_master]\n-a", ":2: SSH cannot use this name"),
        ("[kube_master]\nn[0:999][0:999]", ":2: this is not a valid host"),
        ("[kube_master]\nn[3:1]", ":2: this is not a valid host"),
        ("\n[kube_master:var]", ":2: this is not a valid section"),
        ("[a:children]\nb\n[b:children]\na", ":4: groups contain each other"),
        ("[web]\na", ": no host is in one of the groups"),
        ("#!/bin/sh\necho {}", ":1: this is a dynamic inventory"),
        ("---\nplugin: aws_ec2", ":2: this is a dynamic inventory"),
        ("$ANSIBLE_VAULT;1.1;AES256\n3132", ":1: the file is encrypted"),
        (
            "kube_master:\n  hosts:\n    a:\n      ansible_user: !vault |\n        hunter2",
            ":4: `ansible_user` is encrypted",
        ),
        ("kube_master:\n  hosts:\n    - a", ":3: Ansible needs a mapping"),
        ("all:\n  vars: hunter2: x", ":2: this is not valid YAML"),
        (&aliases, "too large"),
    ] {
        let error = file(text).unwrap_err();
        assert!(error.contains(words) && !error.contains("hunter2"), "{text}: {error}");
    }
}

#[test]
fn values_that_a_login_does_not_need_are_only_notes() {
    let hosts =
        "[kube_master]\na ip='{{ x }}' ansible_ssh_pass=hunter2\nb\n[etcd]\na\nc\n[all:vars]\ndir=\"{{ base }}/x\"\n";
    let files = [
        ("hosts", hosts),
        ("hosts.bak", "["),
        ("config.yml", "CA_EXPIRY: 1h"),
        ("group_vars/all/vault.yml", "$ANSIBLE_VAULT;1.1;AES256"),
    ];
    let listed = read("", &files).unwrap();
    let notes: String = listed.notes.iter().map(ToString::to_string).collect();
    for words in [
        "config.yml: skipped",
        "vault.yml:1: skipped",
        ":2: skipped: `ip`",
        ":2: banister does not read passwords",
        ":3: skipped: the master b",
        ":6: c runs etcd",
    ] {
        assert!(notes.contains(words), "{words}: {notes}");
    }
    assert!(!format!("{listed:?}").contains("hunter2"));
}
