//! The commands of `kubeadm` for certificates and kubeconfigs.

use base64::{Engine, engine::general_purpose::STANDARD};
use rcgen::KeyPair;

use super::{
    Tool,
    kube_client::content,
    signing::{self, Authority},
};
use crate::{
    formats::kubeconfig::Kubeconfig,
    pki::CertInfo,
    practice::{
        ops::Done,
        scenario::KUBECONFIG,
        shell::{
            args::Args,
            context::{Cx, Ran, fail, lines, unsupported, usage},
            format::{age, columns, row, time},
        },
    },
};

pub const TOOLS: &[Tool] = &[Tool::new(
    "kubeadm",
    "certs check-expiration
     certs renew all|NAME
     init phase certs NAME [--control-plane-endpoint NAME] [--apiserver-cert-extra-sans NAME,...]
     init phase kubeconfig admin|controller-manager|scheduler|kubelet [--control-plane-endpoint NAME]
     kubeconfig user --client-name NAME --org GROUP",
    "--control-plane-endpoint= --apiserver-cert-extra-sans= --apiserver-advertise-address= --client-name= --org=",
    kubeadm,
)];

const DAYS: i32 = 365;
const CAS: [&str; 3] = ["ca", "etcd-ca", "front-proxy-ca"];
const SERVICE_NAMES: &str =
    "kubernetes,kubernetes.default,kubernetes.default.svc,kubernetes.default.svc.cluster.local,10.96.0.1";

/// A certificate that kubeadm manages.
struct Managed {
    name: &'static str,
    ca: &'static str,
    subject: &'static str,
    /// How `certs renew` describes it.
    purpose: &'static str,
}

const MANAGED: [Managed; 9] = [
    Managed {
        name: "admin.conf",
        ca: "ca",
        subject: "O=kubeadm:cluster-admins/CN=kubernetes-admin",
        purpose: "embedded in the kubeconfig file for the admin to use and for kubeadm itself",
    },
    Managed { name: "apiserver", ca: "ca", subject: "CN=kube-apiserver", purpose: "for serving the Kubernetes API" },
    Managed {
        name: "apiserver-etcd-client",
        ca: "etcd-ca",
        subject: "CN=kube-apiserver-etcd-client",
        purpose: "the apiserver uses to access etcd",
    },
    Managed {
        name: "apiserver-kubelet-client",
        ca: "ca",
        subject: "O=kubeadm:cluster-admins/CN=kube-apiserver-kubelet-client",
        purpose: "for the API server to connect to kubelet",
    },
    Managed {
        name: "controller-manager.conf",
        ca: "ca",
        subject: "CN=system:kube-controller-manager",
        purpose: "embedded in the kubeconfig file for the controller manager to use",
    },
    Managed {
        name: "etcd-peer",
        ca: "etcd-ca",
        subject: "CN={host}",
        purpose: "for etcd nodes to communicate with each other",
    },
    Managed { name: "etcd-server", ca: "etcd-ca", subject: "CN={host}", purpose: "for serving etcd" },
    Managed {
        name: "front-proxy-client",
        ca: "front-proxy-ca",
        subject: "CN=front-proxy-client",
        purpose: "for the front proxy client",
    },
    Managed {
        name: "scheduler.conf",
        ca: "ca",
        subject: "CN=system:kube-scheduler",
        purpose: "embedded in the kubeconfig file for the scheduler manager to use",
    },
];

fn managed(name: &str) -> Ran<&'static Managed> {
    MANAGED.iter().find(|one| one.name == name).ok_or_else(|| unsupported(name))
}

fn is_kubeconfig(name: &str) -> bool {
    name.contains('.')
}

fn stem(name: &str) -> String {
    name.strip_prefix("etcd-").map_or_else(|| name.to_owned(), |rest| format!("etcd/{rest}"))
}

fn file(name: &str) -> String {
    if is_kubeconfig(name) {
        format!("/etc/kubernetes/{name}")
    } else {
        format!("/etc/kubernetes/pki/{}.crt", stem(name))
    }
}

fn key_file(name: &str) -> String {
    format!("/etc/kubernetes/pki/{}.key", stem(name))
}

/// The certificate with this name, as PEM.
fn read(cx: &Cx<'_>, name: &str) -> Option<Vec<u8>> {
    let bytes = cx.host().files.read(file(name).as_ref()).ok()?;
    if is_kubeconfig(name) {
        content(cx, Kubeconfig::parse(&bytes).ok()?.client_cert()).ok()?
    } else {
        Some(bytes.into())
    }
}

fn authority(cx: &mut Cx<'_>, name: &str) -> Ran<Authority> {
    Authority::read(cx, &file(name), &key_file(name))
}

fn kubeadm(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    match args.operands[..] {
        ["certs", "check-expiration"] => Ok(check_expiration(cx)),
        ["certs", "renew", "all"] => {
            let advice = "\nDone renewing certificates. You must restart the kube-apiserver, kube-controller-manager, \
                          kube-scheduler and etcd, so that they can use the new certificates.";
            let renewed = Done::of_all(MANAGED.iter().map(|one| renew(cx, one)))?;
            Done::of_all([Ok(renewed), Ok(lines([advice]))])
        }
        ["certs", "renew", name] => renew(cx, managed(name)?),
        ["init", "phase", "certs", "all"] => {
            Done::of_all(MANAGED.iter().filter(|one| !is_kubeconfig(one.name)).map(|one| create_cert(cx, one, args)))
        }
        ["init", "phase", "certs", name] if !is_kubeconfig(name) => create_cert(cx, managed(name)?, args),
        ["init", "phase", "kubeconfig", user] => create_kubeconfig(cx, &format!("{user}.conf"), args),
        ["kubeconfig", "user"] => {
            let subject = format!("O={}/CN={}", args.required("--org")?, args.required("--client-name")?);
            let admin = Kubeconfig::parse(&cx.read("error", &file("admin.conf"))?).map_err(fail)?;
            kubeconfig(cx, &subject, admin.server().unwrap_or_default().trim_start_matches("https://")).map(Done::out)
        }
        _ => Err(usage()),
    }
}

fn check_expiration(cx: &Cx<'_>) -> Done {
    let describe = |name: &str, ca: Option<&str>| {
        let Some(cert) = read(cx, name).and_then(|pem| CertInfo::from_pem(&pem).ok()) else {
            return row![format!("!MISSING! {name}")];
        };
        let left = if cert.not_after < cx.now() { "<invalid>".to_owned() } else { age(cert.not_after - cx.now()) };
        let has_key = cx.host().files.text(key_file(ca.unwrap_or(name))).is_some();
        let mut cells = row![name, time(cert.not_after, "%b %d, %Y %H:%M UTC"), left];
        cells.extend(ca.into_iter().chain([if has_key { "no" } else { "yes" }]).map(str::to_owned));
        cells
    };
    let leaves = MANAGED.map(|one| describe(one.name, Some(one.ca)));
    let mut all = columns("CERTIFICATE, EXPIRES, RESIDUAL TIME, CERTIFICATE AUTHORITY, EXTERNALLY MANAGED", &leaves);
    all.push(String::new());
    all.extend(columns(
        "CERTIFICATE AUTHORITY, EXPIRES, RESIDUAL TIME, EXTERNALLY MANAGED",
        &CAS.map(|ca| describe(ca, None)),
    ));
    lines(all)
}

fn renew(cx: &mut Cx<'_>, one: &Managed) -> Ran {
    let Some(old) = read(cx, one.name) else { return Ok(lines([format!("MISSING! certificate {}", one.purpose)])) };
    let (params, key) = signing::like(&old)?;
    let mut new = authority(cx, one.ca)?.sign(cx, params, &key, DAYS)?;
    if is_kubeconfig(one.name) {
        new = cx.text("error", &file(one.name))?.replace(&STANDARD.encode(old), &STANDARD.encode(new));
    }
    cx.write("error", &file(one.name), new)?;
    Ok(lines([format!("certificate {} renewed", one.purpose)]))
}

/// Like the real command, it knows only the names in its flags, and not those in the cluster's configuration.
fn create_cert(cx: &mut Cx<'_>, one: &Managed, args: &Args<'_>) -> Ran {
    let stem = stem(one.name);
    match (read(cx, one.name), cx.bytes(&key_file(one.name))) {
        (Some(_), Ok(_)) => return Ok(lines([format!("[certs] Using existing {stem} certificate and key on disk")])),
        (None, Err(_)) => {}
        (cert, _) => {
            let (part, path) =
                if cert.is_none() { ("certificate", file(one.name)) } else { ("private key", key_file(one.name)) };
            return Err(fail(format!(
                "error: error execution phase certs/{}: failed to write or validate certificate {stem:?}: \
                 couldn't load the {part} file {path}: open {path}: no such file or directory",
                one.name
            )));
        }
    }
    let host = cx.host().hostname();
    let address =
        args.value("--apiserver-advertise-address").map_or_else(|| cx.host().address.to_string(), str::to_owned);
    let endpoint = args.value("--control-plane-endpoint").and_then(|endpoint| endpoint.split(':').next());
    let extra: Vec<_> = args.values("--apiserver-cert-extra-sans").chain(endpoint).collect();
    let (names, usages) = match one.name {
        "apiserver" => (format!("{host},{address},{SERVICE_NAMES},{}", extra.join(",")), "serverAuth"),
        "etcd-peer" | "etcd-server" => (format!("{host},{address},localhost,127.0.0.1,::1"), "serverAuth,clientAuth"),
        _ => (String::new(), "clientAuth"),
    };
    let mut params = signing::for_subject(&one.subject.replace("{host}", &host));
    params.subject_alt_names = signing::sans(names.split(',').filter(|name| !name.is_empty()))?;
    params.extended_key_usages = signing::usages(usages);
    let key = KeyPair::generate().map_err(fail)?;
    let cert = authority(cx, one.ca)?.sign(cx, params, &key, DAYS)?;
    cx.write("error", &file(one.name), cert)?;
    signing::write_private(cx, &key_file(one.name), key.serialize_pem())?;
    Ok(lines([format!("[certs] Generating {stem:?} certificate and key")]))
}

fn create_kubeconfig(cx: &mut Cx<'_>, name: &str, args: &Args<'_>) -> Ran {
    let subject = match name {
        "kubelet.conf" => format!("O=system:nodes/CN=system:node:{}", cx.host().hostname()),
        _ => managed(name)?.subject.to_owned(),
    };
    if cx.bytes(&file(name)).is_ok() {
        return Ok(lines([format!("[kubeconfig] Using existing kubeconfig file: {:?}", file(name))]));
    }
    let server = args.value("--control-plane-endpoint").map_or_else(|| cx.host().address.to_string(), str::to_owned);
    let text = kubeconfig(cx, &subject, &if server.contains(':') { server } else { server + ":6443" })?;
    signing::write_private(cx, &file(name), text)?;
    Ok(lines([format!("[kubeconfig] Writing {name:?} kubeconfig file")]))
}

fn kubeconfig(cx: &mut Cx<'_>, subject: &str, server: &str) -> Ran<String> {
    let mut params = signing::for_subject(subject);
    params.extended_key_usages = signing::usages("clientAuth");
    let key = KeyPair::generate().map_err(fail)?;
    let cert = authority(cx, "ca")?.sign(cx, params, &key, DAYS)?;
    let text = KUBECONFIG
        .replace("{b64 ca.pem}", &STANDARD.encode(read(cx, "ca").unwrap_or_default()))
        .replace("{b64 {user}.pem}", &STANDARD.encode(cert))
        .replace("{b64 {user}-key.pem}", &STANDARD.encode(key.serialize_pem()))
        .replace("{user}", "default")
        .replace("{server}", server);
    cx.terminal.secrets.collect(&text);
    Ok(text)
}
