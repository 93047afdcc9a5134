//! Inventories in INI.

use super::{Entry, Inventory, Place, Remark, Syntax, Variable, groups::Value};

#[derive(Clone, Copy)]
enum Section<'t> {
    Hosts(&'t str),
    Children(&'t str),
    Variables(&'t str),
}

pub(super) fn read(text: &str, file: &Place, inventory: &mut Inventory) -> Result<(), Remark> {
    let mut section = Section::Hosts("ungrouped");
    for (line, number) in text.lines().map(str::trim).zip(1..) {
        let place = file.at(number);
        let bare = line.split('#').next().unwrap_or_default().trim_end();
        match section {
            _ if bare.is_empty() || line.starts_with(';') => {}
            // An IPv6 address with a port starts with a bracket, too.
            _ if bare.starts_with('[') && !bare.contains("]:") => section = header(bare, &place)?,
            Section::Hosts(group) => {
                let words = shell_words::split(line).map_err(|_| open_quote(&place))?;
                let Some((host, rest)) = words.split_first() else { continue };
                let variables =
                    rest.iter().map(|word| variable(word, &place, str::trim)).collect::<Result<Vec<_>, _>>()?;
                let entry = Entry {
                    host: host.clone(),
                    group: group.into(),
                    place,
                    last_line: number,
                    syntax: Syntax::Ini,
                    is_in_range: false,
                };
                inventory.add_hosts(&entry, &variables)?;
            }
            Section::Children(group) if is_group(bare) => inventory.add_child(group, bare, place),
            Section::Children(_) => {
                return Err(place.remark(trs!("this is not the name of a group"), trs!("write one group per line")));
            }
            Section::Variables(group) => {
                inventory.group(group).variables.inline.push(variable(line, &place, without_comment)?);
            }
        }
    }
    Ok(())
}

pub(super) fn open_quote(place: &Place) -> Remark {
    place.remark(trs!("a quote is not closed"), trs!("add the closing quote"))
}

fn is_group(name: &str) -> bool {
    !name.is_empty() && !name.contains(|c: char| c.is_whitespace() || ":[]".contains(c))
}

fn header<'t>(line: &'t str, place: &Place) -> Result<Section<'t>, Remark> {
    let inside = line[1..].strip_suffix(']').unwrap_or_default();
    match inside.split_once(':').unwrap_or((inside, "hosts")) {
        (group, "hosts") if is_group(group) => Ok(Section::Hosts(group)),
        (group, "children") if is_group(group) => Ok(Section::Children(group)),
        (group, "vars") if is_group(group) => Ok(Section::Variables(group)),
        _ => Err(place.remark(
            trs!("this is not a valid section"),
            trs!("write `[group]`, `[group:children]` or `[group:vars]`"),
        )),
    }
}

/// `bare` gives a value that has no quotes.
fn variable(text: &str, place: &Place, bare: fn(&str) -> &str) -> Result<Variable, Remark> {
    let (name, value) = text.split_once('=').ok_or_else(|| {
        place.remark(trs!("a variable has no `=`"), trs!("write `name=value`, with quotes around a value with spaces"))
    })?;
    let value = value.trim();
    let value = string_literal(value).unwrap_or_else(|| bare(value).to_owned());
    Ok(Variable { name: name.trim().into(), value: Value::Text(value.into()), place: place.clone() })
}

fn without_comment(value: &str) -> &str {
    let start = value.match_indices('#').find(|(at, _)| value[..*at].ends_with([' ', '\t']));
    start.map_or(value, |(at, _)| value[..at].trim_end())
}

/// Ansible reads a value as a literal of Python if it is one.
fn string_literal(value: &str) -> Option<String> {
    let mut chars = value.chars();
    let quote = chars.next().filter(|c| matches!(c, '"' | '\''))?;
    let mut text = String::new();
    loop {
        match chars.next()? {
            '\\' if chars.as_str().starts_with(['\\', '"', '\'']) => text.extend(chars.next()),
            c if c == quote => break,
            c => text.push(c),
        }
    }
    let rest = chars.as_str().trim_start();
    (rest.is_empty() || rest.starts_with('#')).then_some(text)
}
