use base64::{Engine, engine::general_purpose::STANDARD};

use super::{Readability::*, *};

/// The start of a Secret, encrypted by OpenSSL and libsodium with 32 times `a` as the key.
const VALUES: [(&str, &str); 3] = [
    ("aescbc", "AAECAwQFBgcICQoLDA0OD0VBEqF98RvUSyStY9bMkFBZe/ULKHkkRs/euS4MICy8"),
    ("aesgcm", "AAECAwQFBgcICQoL3CKX4FqDSJep+D0x+vslVtNTv0ZdW0muD+p1EJiRIOPhWw=="),
    ("secretbox", "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGY50rTt0X/ECps+40usbT2nyYzFMfXpyHnCci07VbSccQQ=="),
];

fn sample((cipher, data): (&str, &str)) -> Sample {
    Sample::of(&[format!("k8s:enc:{cipher}:v1:old:").into_bytes(), STANDARD.decode(data).unwrap()].concat())
}

fn key(cipher: &str, name: &str, letter: &str) -> String {
    format!("{{ {cipher}: {{ keys: [{{ name: '{name}', secret: {} }}] }} }}", STANDARD.encode(letter.repeat(32)))
}

fn config(resource: &str, providers: &str) -> EncryptionConfig {
    let text = format!(
        "kind: EncryptionConfiguration\nresources: [{{ resources: ['{resource}'], providers: [{providers}] }}]"
    );
    EncryptionConfig::parse(text.as_bytes()).unwrap()
}

fn resource(key: &str) -> Resource {
    Resource::of_key(&format!("/registry/{key}"), "/registry").unwrap()
}

#[test]
fn a_key_must_fit_by_name_resource_and_content_and_a_missing_one_is_added() {
    let secrets = resource("secrets/shop/database");
    for value @ (cipher, _) in VALUES {
        let sample = sample(value);
        let right = config("secrets", &key(cipher, "old", "a"));
        assert_eq!(right.readability(&secrets, &sample), Readable, "{cipher}");
        for (pattern, name, letter) in [("secrets", "new", "a"), ("secrets", "old", "b"), ("configmaps", "old", "a")] {
            let before = config(pattern, &key(cipher, name, letter));
            assert_eq!(before.readability(&secrets, &sample), Unreadable, "{cipher} {pattern} {name}");
            let mut edited = before.clone();
            assert!(edited.add_provider(&secrets, &sample, std::slice::from_ref(&before)).is_none());
            edited.add_provider(&secrets, &sample, std::slice::from_ref(&right)).unwrap();
            let written = EncryptionConfig::parse(&edited.to_file()).unwrap();
            assert_eq!(written.readability(&secrets, &sample), Readable);
            assert!(written.has_providers_of(&before));
        }
    }
}

#[test]
fn plain_objects_need_the_identity_provider_where_a_rule_applies() {
    for (pattern, stored, expected) in [
        ("secrets", "secrets/a/b", Unreadable),
        ("secrets", "configmaps/a/b", Readable),
        ("*.", "minions/a", Unreadable),
        ("*.", "deployments/a/b", Readable),
        ("deployments.apps", "deployments/a/b", Unreadable),
        ("*.batch", "deployments/a/b", Readable),
        ("*.example.com", "example.com/widgets/a", Unreadable),
        ("secrets", "example.com/secrets/a", Readable),
        ("*.*", "roles/a/b", Unreadable),
    ] {
        let found = config(pattern, &key("aescbc", "new", "b")).readability(&resource(stored), &Sample::of(b"k8s\0"));
        assert_eq!(found, expected, "{pattern} {stored}");
    }
}

#[test]
fn kms_is_never_reported_as_tested() {
    let config = config("secrets", "{ kms: { apiVersion: v2, name: vault } }");
    let of = |value: &[u8]| config.readability(&resource("secrets/a/b"), &Sample::of(value));
    assert_eq!(of(b"k8s:enc:kms:v2:vault:data"), NeedsKms);
    assert_eq!(of(b"k8s:enc:kms:v1:vault:data"), Unreadable);
}

#[test]
fn a_name_that_looks_like_a_number_stays_quoted() {
    let file = config("secrets", &key("aescbc", "2026_01", "a")).to_file();
    assert!(!String::from_utf8(file).unwrap().contains(" 2026_01"));
}
