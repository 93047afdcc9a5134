//! `openssl`.

use rcgen::{BasicConstraints, CertificateParams, CertificateSigningRequestParams, IsCa, KeyPair};

use super::{
    Tool,
    signing::{self, Authority},
    x509_text,
};
use crate::{
    pki::{CertInfo, is_signed_by},
    practice::{
        ops::Done,
        shell::{
            args::Args,
            context::{Cx, Ran, fail, lines, usage},
        },
    },
};

pub const TOOLS: &[Tool] = &[Tool::new(
    "openssl",
    "x509 -in FILE -noout -text|-dates|-enddate|-subject|-issuer|-fingerprint
     x509 -in FILE -noout -ext subjectAltName|-checkend SECONDS
     x509 [-req] -in FILE -CA FILE -CAkey FILE -days N [-extfile FILE] -out FILE
     req -new -key FILE -subj /CN=NAME [-addext EXTENSION] -out FILE
     req -x509 -newkey TYPE -nodes -keyout FILE -subj /CN=NAME -days N -out FILE
     verify -CAfile FILE FILE...",
    "-in= -out= -noout -text -dates -startdate -enddate -subject -issuer -serial -fingerprint -sha256 -ext= -checkend= \
     -req -CA= -CAkey= -CAcreateserial -days= -extfile= -extensions= -copy_extensions= -new -x509 -key= -newkey= \
     -keyout= -nodes|-noenc -subj= -addext= -CAfile=",
    openssl,
)];

/// OpenSSL's default for `-days`.
const DAYS: i32 = 30;

fn openssl(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let mut done = Done::default();
    let pem = match &args.operands[..] {
        ["verify", files @ ..] if !files.is_empty() => {
            return Done::of_all(files.iter().map(|file| verify(cx, file, args)));
        }
        ["req"] => request(cx, args)?,
        ["x509"] if args.has("-CA") => {
            let pem = sign(cx, args)?;
            if args.has("-req") {
                let subject = x509_text::name(&CertInfo::from_pem(pem.as_bytes()).map_err(fail)?.subject);
                done.stderr = format!("Certificate request self-signature ok\nsubject={subject}\n");
            }
            pem
        }
        ["x509"] => {
            let cert = certificate(cx, args.value("-in").unwrap_or("-"))?;
            done = x509_text::print(&cert, cx.now(), args)?;
            cert.to_pem()
        }
        _ => return Err(usage()),
    };
    match args.value("-out") {
        _ if args.has("-noout") || args.has("-checkend") => {}
        Some(file) => cx.write("Can't open for writing", file, pem)?,
        None => done.stdout.extend(pem.bytes()),
    }
    Ok(done)
}

fn certificate(cx: &mut Cx<'_>, file: &str) -> Ran<CertInfo> {
    let cannot = |what| fail(format!("Could not {what} certificate from {file}\nUnable to load certificate"));
    CertInfo::from_pem(&cx.read("", file).map_err(|_| cannot("open file or uri for loading"))?)
        .map_err(|_| cannot("read"))
}

fn verify(cx: &mut Cx<'_>, file: &str, args: &Args<'_>) -> Ran {
    let ca = cx.read("Error loading file", args.required("-CAfile")?)?;
    let cert = certificate(cx, file)?;
    let (code, why) = match cx.now() {
        _ if !is_signed_by(cert.to_pem().as_bytes(), &ca) => (20, "unable to get local issuer certificate"),
        now if now > cert.not_after => (10, "certificate has expired"),
        now if now < cert.not_before => (9, "certificate is not yet valid"),
        _ => return Ok(lines([format!("{file}: OK")])),
    };
    let subject = x509_text::name(&cert.subject);
    Err(Done::failed(
        2,
        format!("{subject}\nerror {code} at 0 depth lookup: {why}\nerror {file}: verification failed\n"),
    ))
}

/// Applies the lines of an extensions file. Its sections are ignored, so `IP.1 = …` always adds a SAN.
fn extend<'a>(params: &mut CertificateParams, settings: impl Iterator<Item = &'a str>) -> Ran<()> {
    let mut names = Vec::new();
    for (key, value) in settings.filter_map(|line| line.split_once('=')).map(|(key, value)| (key.trim(), value.trim()))
    {
        match key.split('.').next() {
            Some("subjectAltName") => {
                names.extend(value.split(',').filter_map(|name| Some(name.split_once(':')?.1.trim())));
            }
            Some("IP" | "DNS") => names.push(value),
            Some("extendedKeyUsage") => params.extended_key_usages = signing::usages(value),
            _ => {}
        }
    }
    if !names.is_empty() {
        params.subject_alt_names = signing::sans(names)?;
    }
    Ok(())
}

fn request(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran<String> {
    let mut params = signing::for_subject(args.required("-subj")?);
    extend(&mut params, args.values("-addext"))?;
    let key = match args.value("-key") {
        Some(file) => signing::read_key(cx, file)?,
        None => {
            let key = KeyPair::generate().map_err(fail)?;
            signing::write_private(cx, args.required("-keyout")?, key.serialize_pem())?;
            key
        }
    };
    if !args.has("-x509") {
        return params.serialize_request(&key).and_then(|request| request.pem()).map_err(fail);
    }
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    signing::set_lifetime(cx, &mut params, args.number("-days")?.unwrap_or(DAYS))?;
    Ok(params.self_signed(&key).map_err(fail)?.pem())
}

fn sign(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran<String> {
    let ca = Authority::read(cx, args.required("-CA")?, args.required("-CAkey")?)?;
    let days = args.number("-days")?.unwrap_or(DAYS);
    let extensions = cx.text("Can't open", args.value("-extfile").unwrap_or("/dev/null"))?;
    let file = args.value("-in").unwrap_or("-");
    if !args.has("-req") {
        let (mut params, key) = signing::like(certificate(cx, file)?.to_pem().as_bytes())?;
        extend(&mut params, extensions.lines())?;
        return ca.sign(cx, params, &key, days);
    }
    let request = CertificateSigningRequestParams::from_pem(&cx.text("Can't open", file)?);
    let mut request = request.map_err(|_| fail("Unable to load certificate request input"))?;
    // OpenSSL drops the extensions of a request by default, which is how SANs get lost.
    if !matches!(args.value("-copy_extensions"), Some("copy" | "copyall")) {
        request.params.subject_alt_names.clear();
        request.params.extended_key_usages.clear();
    }
    extend(&mut request.params, extensions.lines())?;
    ca.sign(cx, request.params, &request.public_key, days)
}
