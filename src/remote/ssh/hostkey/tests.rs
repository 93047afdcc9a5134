use super::*;
use std::os::unix::fs::PermissionsExt;

const A: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIB9dG4kjRhQTtWTVzd2t27+t0DEHBPW7iOD23TUiYLio";
const B: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK2pr+Bfus1hvPof4Wb/plZCzSbqadHH0u+/f4ODtKnE";
const EC: &str = "ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBHwf2HMM5TRXvo2SQJjsNkiDD5KqiiNjrGVv3UUh+mMT5RHxiRtOnlqvjhQtBq0VpmpCV/PwUdhOig4vkbqAcEc=";
/// Hashed name of another host.
const HASHED: &str = "|1|lcY/In3lsGnkJikLENb0DM70B/I=|Qs4e9Nr7mM6avuEv02fw2uFnwQo=";

fn key(text: &str) -> PublicKey {
    PublicKey::from_openssh(text).unwrap()
}

fn verdict(file: &str, host: &str, port: u16, presented: &str) -> Verdict {
    let mut r = Records::default();
    r.add(Path::new("kh"), file, &record_name(host, port)).unwrap();
    r.verdict(&key(presented))
}

fn changed(line: usize) -> Verdict {
    Verdict::Changed(Place { file: "kh".into(), line })
}

#[test]
fn a_key_is_known_unknown_or_changed() {
    // Created like `ssh-keygen -H` does: HMAC-SHA1 of the name with a random salt.
    let salt = [7u8; 20];
    let hash = Hmac::<Sha1>::new_from_slice(&salt).unwrap().chain_update(b"[m1]:2222").finalize().into_bytes();
    let b64 = |b: &[u8]| base64::Engine::encode(&base64::engine::general_purpose::STANDARD, b);
    let hashed = format!("{HASHED} {B}\n|1|{}|{} {A}\n", b64(&salt), b64(&hash));
    let plain = format!("# comment\n\nm1,10.0.0.1   {A} ann@laptop\nm2 {B}\n");
    let revoked = format!("m1 {A}\n@revoked * {A}\n");
    let patterns = format!("10.0.0.*,!10.0.0.9,[*.lan]:2?2 {A}\n");
    for (file, host, port, presented, wanted) in [
        (&plain, "m1", 22, A, Verdict::Known),
        (&plain, "10.0.0.1", 22, A, Verdict::Known),
        (&plain, "M1", 22, A, Verdict::Known),
        (&plain, "m1", 22, B, changed(3)),
        (&plain, "m3", 22, A, Verdict::Unknown),
        (&plain, "m1", 2222, A, Verdict::Unknown),
        (&format!("[m1]:2222 {A}"), "m1", 2222, A, Verdict::Known),
        // If only a key of another type is recorded, an attacker may present this one.
        (&plain, "m1", 22, EC, changed(3)),
        (&format!("m1 {A}\nm1 {EC}\n"), "m1", 22, EC, Verdict::Known),
        (&revoked, "m1", 22, A, changed(2)),
        (&revoked, "m9", 22, A, changed(2)),
        (&revoked, "m9", 22, B, Verdict::Unknown),
        (&patterns, "10.0.0.1", 22, A, Verdict::Known),
        (&patterns, "10.0.0.9", 22, A, Verdict::Unknown),
        (&patterns, "a.lan", 212, A, Verdict::Known),
        (&hashed, "m1", 2222, A, Verdict::Known),
        (&hashed, "m1", 2222, B, changed(2)),
        (&hashed, "m1", 22, A, Verdict::Unknown),
    ] {
        assert_eq!(verdict(file, host, port, presented), wanted, "{host}:{port} in {file}");
    }
    assert!(glob(b"*a*b", b"xxaxxbxb") && !glob(b"*a*b", b"xxaxxbxc") && glob(b"**", b"") && !glob(b"?", b""));
}

#[test]
fn only_an_invalid_revoked_key_is_an_error() {
    let mut r = Records::default();
    assert!(r.add(Path::new("kh"), "@revoked * ssh-ed25519 garbage\n", "m1").unwrap_err().contains("line 1"));
    assert!(r.add(Path::new("kh"), "m1 ssh-ed25519 garbage\n", "m1").is_ok());
}

#[test]
fn recorded_types_are_asked_for_first_and_sha1_never() {
    let mut r = Records::default();
    r.add(Path::new("kh"), &format!("m1 {EC}\n"), "m1").unwrap();
    let asked = r.algorithms();
    assert_eq!(asked[0], Algorithm::Ecdsa { curve: EcdsaCurve::NistP256 });
    assert_eq!(asked.len(), OFFERED.len());
    assert!(!asked.contains(&Algorithm::Rsa { hash: None }));
}

#[test]
fn a_certificate_counts_only_from_a_recorded_ca_for_this_host_and_time() {
    use russh::keys::{PrivateKey, key::safe_rng, ssh_key::certificate::Builder};
    let [ca, other] = [(); 2].map(|()| PrivateKey::random(&mut safe_rng(), Algorithm::Ed25519).unwrap());
    let issue = |ca: &PrivateKey, kind, name: &str| {
        let mut builder = Builder::new([0; 16], key(A).key_data().clone(), 10, 20).unwrap();
        builder.cert_type(kind).unwrap().valid_principal(name).unwrap();
        builder.sign(ca).unwrap()
    };
    let dir = tempfile::tempdir().unwrap();
    let [own, named] = ["own", "named"].map(|name| dir.path().join(name));
    let read = |[own_text, named_text]: [&str; 2], port| {
        std::fs::write(&own, own_text).unwrap();
        std::fs::write(&named, named_text).unwrap();
        Records::read(std::slice::from_ref(&own), Some(&named), "m1.lan", port).unwrap()
    };
    let ca_key = ca.public_key().to_openssh().unwrap();
    let trusted = format!("@cert-authority *.lan {ca_key}\n");
    let good = issue(&ca, CertType::Host, "m1.lan");
    for port in [22, 2222] {
        assert_eq!(read([&trusted, ""], port).verdict_on_certificate(&good, 15), Verdict::Known);
    }
    let records = read([&trusted, ""], 22);
    assert_eq!(records.verdict(ca.public_key()), Verdict::Unknown, "a CA's key is no host's key");
    for (certificate, now) in [
        (good.clone(), 20),
        (issue(&other, CertType::Host, "m1.lan"), 15),
        (issue(&ca, CertType::User, "m1.lan"), 15),
        (issue(&ca, CertType::Host, "m2.lan"), 15),
    ] {
        assert_eq!(records.verdict_on_certificate(&certificate, now), Verdict::Unknown);
    }
    for files in [[&*format!("{trusted}@revoked * {ca_key}\n"), ""], [&*format!("m1.lan {B}\n"), &*trusted]] {
        assert!(matches!(read(files, 22).verdict_on_certificate(&good, 15), Verdict::Changed(_)), "{files:?}");
    }
    let plain = read([&format!("m1.lan {A}\n"), ""], 2222);
    assert_eq!((plain.verdict(&key(A)), plain.verdict(&key(B))), (Verdict::Known, Verdict::Unknown));
}

#[test]
fn an_unreadable_file_is_an_error_and_a_missing_one_is_not() {
    let dir = tempfile::tempdir().unwrap();
    assert!(Records::read(&[dir.path().join("none")], None, "m1", 22).is_ok());
    // A directory cannot be read as a file, even by root.
    let why = Records::read(&[dir.path().to_owned()], None, "m1", 22).unwrap_err();
    assert!(why.contains("cannot be read"), "{why}");
}

#[test]
fn the_cluster_files_list_never_outvotes_the_operators() {
    let dir = tempfile::tempdir().unwrap();
    let own = dir.path().join("own");
    let system = dir.path().join("system");
    let named = dir.path().join("named");
    let files = [own.clone(), system.clone()];
    let verdict = |presented: &str| Records::read(&files, Some(&named), "m1", 22).unwrap().verdict(&key(presented));
    let changed = |file: &Path| Verdict::Changed(Place { file: file.into(), line: 1 });
    std::fs::write(&named, format!("m1 {A}\n")).unwrap();
    assert_eq!(verdict(A), Verdict::Known, "it vouches for a host that nobody else knows");
    assert_eq!(verdict(B), changed(&named));
    std::fs::write(&own, format!("m1 {B}\n")).unwrap();
    assert_eq!(verdict(A), changed(&own));
    assert_eq!(verdict(B), changed(&named));
    std::fs::write(&named, format!("m1 {EC}\n")).unwrap();
    assert_eq!(verdict(EC), changed(&own), "another type does not get round it either");
    assert_eq!(verdict(B), Verdict::Known);
    std::fs::write(&system, format!("m1 {EC}\n")).unwrap();
    assert_eq!((verdict(B), verdict(EC)), (Verdict::Known, Verdict::Known), "each file may know one of its keys");
}

#[test]
fn a_list_of_revoked_keys_counts_and_must_be_readable() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("revoked");
    let mut r = Records::default();
    r.add(Path::new("kh"), &format!("m1 {A}\n"), "m1").unwrap();
    assert!(r.revoke(&file).unwrap_err().contains("cannot be read"));
    std::fs::write(&file, format!("# lost\n\n{A} old@m1\n")).unwrap();
    r.revoke(&file).unwrap();
    assert_eq!(r.verdict(&key(A)), Verdict::Changed(Place { file: file.clone(), line: 3 }));
    std::fs::write(&file, b"no key\n").unwrap();
    assert!(r.revoke(&file).unwrap_err().contains("line 1"));
}

#[test]
fn learning_keeps_what_is_there() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("state/banister/known_hosts");
    learn(&file, "m1", 22, &key(A)).unwrap();
    assert_eq!(std::fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(std::fs::metadata(file.parent().unwrap()).unwrap().permissions().mode() & 0o777, 0o700);
    std::fs::write(&file, format!("m0 {EC}")).unwrap();
    learn(&file, "fd00::1", 2222, &key(B)).unwrap();
    assert_eq!(std::fs::read_to_string(&file).unwrap(), format!("m0 {EC}\n[fd00::1]:2222 {B}\n"));
    let again = Records::read(&[file], None, "fd00::1", 2222).unwrap();
    assert_eq!(again.verdict(&key(B)), Verdict::Known);
}

#[test]
fn only_a_plain_name_is_ever_written() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("known_hosts");
    for host in ["", "*", "m?", "m1,m2", "m1 m2", "m1\nm2", "!m1", "|1|a|b", "@revoked", "#m1", "-m1", "m1\t"] {
        for port in [22, 2222] {
            assert!(learn(&file, host, port, &key(A)).is_err(), "{host:?}");
        }
    }
    assert!(!file.exists());
}
