//! Reads the list of acknowledged warnings.

use jiff::civil::Date;

use super::{
    Reader,
    check::{self, Checked, wrong},
    fields::{Fields, Spot, kind_word},
    hosts::Host,
    tree::{Kind, Value},
};
use crate::{
    cluster::{Acknowledgement, Code, HostName},
    lang::closest,
};

const KEY: &str = "acknowledge";
const ENTRY: &str = "code, host, reason, until";

pub(super) fn list(root: &mut Fields<'_>, hosts: &[&Host]) -> Vec<Acknowledgement> {
    let reader = root.reader;
    let Some(Spot { line, value }) = root.take(KEY) else { return Vec::new() };
    match value.kind {
        Kind::List(items) => items.into_iter().filter_map(|item| entry(reader, item, hosts)).collect(),
        Kind::Null | Kind::Reported => Vec::new(),
        other => {
            let what = tr!("`{key}` must be a list, not {other}", key = KEY, other = kind_word(&other));
            reader.report(line, what, trs!("start each entry with `- `, and give it `code`, `reason` and `until`"));
            Vec::new()
        }
    }
}

fn entry(reader: &Reader<'_>, item: Value, hosts: &[&Host]) -> Option<Acknowledgement> {
    let mut fields = Fields::open(reader, item, KEY, ENTRY)?;
    let code = fields.required("code", trs!("add the code that `banister check -o json` prints for the warning"), code);
    let host = fields.checked("host", |text| host(text, hosts));
    let reason = fields.required("reason", trs!("add the reason why the warning is acceptable"), check::comment);
    let until = fields.required("until", trs!("add the last day on which it applies, as YYYY-MM-DD"), day);
    Some(Acknowledgement { code: code?.value, host, reason: reason?.value, until: until?.value })
}

fn code(text: &str) -> Checked<Code> {
    if let Some(code) = Code::ALL.iter().find(|code| code.word() == text) {
        return Ok(*code);
    }
    let fix = suggestion(text, Code::ALL.iter().map(|code| code.word()));
    wrong(trs!("which is not a finding code"), fix.unwrap_or_else(|| tr!("see docs/reference/findings.md")))
}

fn host(text: &str, hosts: &[&Host]) -> Checked<HostName> {
    let names = || hosts.iter().filter_map(|host| Some(host.name.as_ref()?.value.as_str()));
    if names().any(|name| name == text) {
        return Ok(HostName::new(text));
    }
    let fix = suggestion(text, names()).unwrap_or_else(|| tr!("write the `name` of a host, or remove this entry"));
    wrong(trs!("which is not a host of this file"), fix)
}

fn suggestion<'k>(text: &str, known: impl Iterator<Item = &'k str>) -> Option<String> {
    closest(text, known).map(|near| tr!("did you mean `{near}`?", near))
}

/// The parser also accepts a time, which would be ignored.
fn day(text: &str) -> Checked<Date> {
    match text.parse::<Date>() {
        Ok(day) if day.to_string() == text => Ok(day),
        _ => wrong(trs!("which is not a valid date"), trs!("write it as YYYY-MM-DD, such as `2027-03-31`")),
    }
}
