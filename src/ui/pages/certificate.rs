//! The details of the certificates in one row. Identical copies on several hosts appear once.

use super::Sheet;
use crate::{
    cluster::HostName,
    inspect::HostSeen,
    lang::ranges,
    pki::{CertInfo, San},
    remote::clean,
    ui::{
        brief::grouped,
        certificates::{CertId, File, State, changes, files, users},
        draw::{Lines, Tone},
        model::Model,
        text,
    },
    watch::PortSeen,
};

/// Maximum number of files that are described. A row can stand for thousands of workers.
const MOST: usize = 28;

struct OnHost<'m> {
    host: &'m HostName,
    seen: &'m HostSeen,
    file: File<'m>,
}

pub fn fill(model: &Model, ids: &[CertId], sheet: &mut Sheet<'_>) {
    let lines = &mut sheet.body;
    let described = ids.iter().take(MOST).filter_map(|id| Some((id, describe(model, &find(model, id)?, lines.width))));
    for ((role, facts), copies) in grouped(described, |(id, facts)| (id.role.clone(), facts.all.clone())) {
        lines.heading(&format!("{role} · {}", ranges(copies.iter().map(|(id, _)| id.host.as_str()))));
        lines.all.extend(facts);
    }
    if lines.all.is_empty() {
        lines.prose(trs!("This certificate was removed, or its host is unreachable."), Tone::Warn);
    } else if ids.len() > MOST {
        lines.blank();
        lines.line(tr!("  … {count} more", count = ids.len() - MOST), Tone::Dim);
    }
}

fn find<'m>(model: &'m Model, id: &'m CertId) -> Option<OnHost<'m>> {
    let seen = model.seen(&id.host)?;
    let file = files(&id.host, seen).into_iter().find(|file| file.role == id.role && file.disk.path == id.path)?;
    Some(OnHost { host: &id.host, seen, file })
}

fn describe(model: &Model, copy: &OnHost<'_>, width: usize) -> Lines {
    let OnHost { host, seen, file } = copy;
    let mut lines = Lines::new(width);
    let (sign, state, tone) = State::of(model, host, file).describe();
    lines.fact(trs!("status"), &format!("{sign} {state}"), tone);
    lines.fact(trs!("path"), &file.disk.path.to_string_lossy(), Tone::Plain);
    lines.fact(trs!("used by"), &users(seen, file).join("\n"), Tone::Plain);
    match &file.disk.cert {
        Err(why) => lines.fact("", why, Tone::Bad),
        Ok(cert) => {
            lines.fact(trs!("subject"), &cert.subject, Tone::Plain);
            lines.fact(trs!("issuer"), &cert.issuer, Tone::Plain);
            add_sans(model, copy, cert, &mut lines);
            lines.fact(trs!("expires"), &expiry(model, cert), Tone::Plain);
            let key = match file.disk.key_matches {
                Some(true) => format!("{} · {}", cert.key_type, trs!("key matches")),
                Some(false) => format!("{} · {}", cert.key_type, trs!("key does not match")),
                None => cert.key_type.clone(),
            };
            lines.fact(trs!("private key"), &key, Tone::Plain);
            lines.fact(trs!("serial"), &cert.serial, Tone::Plain);
            if let Some(port) = file.port.and_then(|port| model.masters.port(host, port)) {
                add_port(model, port, cert, &mut lines);
            }
        }
    }
    lines
}

fn add_sans(model: &Model, copy: &OnHost<'_>, cert: &CertInfo, lines: &mut Lines) {
    let changes = changes(model, copy.host, &copy.file);
    let mut label = "SAN";
    for ((change, progress), sans) in &changes {
        let (sign, tone) = change.sign();
        lines.fact(std::mem::take(&mut label), &format!("{sign} {} ({})", joined(sans), progress.describe().1), tone);
    }
    let kept = cert.sans.iter().filter(|san| changes.values().all(|changed| !changed.contains(san)));
    lines.fact(label, &joined(kept), Tone::Plain);
}

fn joined<'a>(sans: impl IntoIterator<Item = &'a San>) -> String {
    clean::line(&sans.into_iter().map(San::to_string).collect::<Vec<_>>().join("  "))
}

fn expiry(model: &Model, cert: &CertInfo) -> String {
    let days = text::days(cert.days_left(model.now.epoch));
    match jiff::Timestamp::from_second(cert.not_after) {
        Ok(time) => format!("{} ({days})", time.strftime("%Y-%m-%d %H:%M UTC")),
        Err(_) => days,
    }
}

fn add_port(model: &Model, port: &PortSeen, on_disk: &CertInfo, lines: &mut Lines) {
    let label = tr!("port {number}", number = port.number);
    let served = match &port.served {
        Ok(served) => served,
        Err(why) => return lines.fact(&label, why, Tone::Warn),
    };
    if served.cert.fingerprint == on_disk.fingerprint {
        lines.fact(&label, trs!("serves this certificate"), Tone::Plain);
    } else {
        let words = tr!(
            "serves a different certificate with serial {serial}, valid until {expiry}",
            serial = served.cert.serial,
            expiry = expiry(model, &served.cert)
        );
        lines.fact(&label, &words, Tone::Warn);
    }
    lines.fact("", &served.problem, Tone::Warn);
}
