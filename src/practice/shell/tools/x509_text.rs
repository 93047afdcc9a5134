//! The fields of a certificate, as OpenSSL 3.0 prints them.

use sha1::{Digest, Sha1};

use crate::{
    pki::{CertInfo, San, hex, pem_to_der},
    practice::{
        ops::Done,
        shell::{
            args::Args,
            context::{Ran, fail, lines},
            format::time,
        },
    },
};

pub fn name(text: &str) -> String {
    text.replace('=', " = ")
}

fn date(seconds: i64) -> String {
    time(seconds, "%b %e %H:%M:%S %Y GMT")
}

fn with_colons(hex: &str) -> String {
    hex.as_bytes().chunks(2).map(String::from_utf8_lossy).collect::<Vec<_>>().join(":")
}

/// The lines of the extensions that `wanted` names.
fn extensions(cert: &CertInfo, wanted: &str) -> Vec<String> {
    let san = |san: &San| match san {
        San::Ip(address) => format!("IP Address:{address}"),
        San::Dns(name) => format!("DNS:{name}"),
        San::Other(text) => text.clone(),
    };
    let usages = cert.usages.join(", ").replace("serverAuth", "TLS Web Server Authentication");
    let all = [
        ("extendedKeyUsage", "Extended Key Usage: ", usages.replace("clientAuth", "TLS Web Client Authentication")),
        ("basicConstraints", "Basic Constraints: critical", format!("CA:{}", cert.is_ca).to_uppercase()),
        ("subjectAltName", "Subject Alternative Name: ", cert.sans.iter().map(san).collect::<Vec<_>>().join(", ")),
    ];
    let shown = all.into_iter().filter(|(name, _, value)| wanted.contains(name) && !value.is_empty());
    shown.flat_map(|(_, title, value)| [format!("X509v3 {title}"), format!("    {value}")]).collect()
}

/// `-text`, without the bytes of the key and the signature.
fn whole(cert: &CertInfo) -> Vec<String> {
    let mut data = vec![
        "Version: 3 (0x2)".to_owned(),
        "Serial Number:".to_owned(),
        format!("    {}", with_colons(&cert.serial)),
        "Signature Algorithm: ecdsa-with-SHA256".to_owned(),
        format!("Issuer: {}", name(&cert.issuer)),
        "Validity".to_owned(),
        format!("    Not Before: {}", date(cert.not_before)),
        format!("    Not After : {}", date(cert.not_after)),
        format!("Subject: {}", name(&cert.subject)),
        "Subject Public Key Info:".to_owned(),
        "    Public Key Algorithm: id-ecPublicKey".to_owned(),
        "X509v3 extensions:".to_owned(),
    ];
    data.extend(
        extensions(cert, "extendedKeyUsage,basicConstraints,subjectAltName").iter().map(|line| format!("    {line}")),
    );
    ["Certificate:\n    Data:".to_owned()]
        .into_iter()
        .chain(data.iter().map(|line| format!("        {line}")))
        .collect()
}

/// Prints what the flags ask for, in their order.
pub fn print(cert: &CertInfo, now: i64, args: &Args<'_>) -> Ran {
    let start = format!("notBefore={}", date(cert.not_before));
    let end = format!("notAfter={}", date(cert.not_after));
    let mut all = Vec::new();
    for (flag, value) in &args.flags {
        match *flag {
            "-text" => all.extend(whole(cert)),
            "-ext" => all.extend(extensions(cert, value)),
            "-subject" => all.push(format!("subject={}", name(&cert.subject))),
            "-issuer" => all.push(format!("issuer={}", name(&cert.issuer))),
            "-serial" => all.push(format!("serial={}", cert.serial.to_uppercase())),
            "-startdate" => all.push(start.clone()),
            "-enddate" => all.push(end.clone()),
            "-dates" => all.extend([start.clone(), end.clone()]),
            "-fingerprint" if args.has("-sha256") => {
                all.push(format!("sha256 Fingerprint={}", with_colons(&cert.fingerprint).to_uppercase()));
            }
            "-fingerprint" => {
                let der = pem_to_der(cert.to_pem().as_bytes()).map_err(fail)?.concat();
                all.push(format!("SHA1 Fingerprint={}", with_colons(&hex(&Sha1::digest(der))).to_uppercase()));
            }
            _ => {}
        }
    }
    let expires = args.number::<u32>("-checkend")?.map(|seconds| cert.not_after < now + i64::from(seconds));
    all.extend(expires.map(|expires| format!("Certificate will {}expire", if expires { "" } else { "not " })));
    Ok(Done { status: (expires == Some(true)).into(), ..lines(all) })
}
