//! Edits what kubeadm's settings say about single masters and members. All other lines stay as they are.

use super::roster::Roster;

/// Keys whose value is an address of the API.
const ENDPOINTS: [&str; 2] = ["controlPlaneEndpoint", "apiServerEndpoint"];

/// A value without its quotes and its comment.
fn bare(value: &str) -> &str {
    value.split_whitespace().next().unwrap_or_default().trim_matches(['"', '\''])
}

/// The value of a line such as `- value`.
fn item_in(line: &str) -> Option<&str> {
    line.trim_start().strip_prefix("- ").map(bare)
}

/// The text with other items in each list that has this key, and one item on each line or all in brackets.
pub fn with_items(text: &str, key: &str, change: impl Fn(&[&str]) -> Vec<String>) -> String {
    let mut out = String::new();
    let mut lines = text.split_inclusive('\n').peekable();
    while let Some(line) = lines.next() {
        let Some(rest) = line.trim_start().strip_prefix(key).and_then(|rest| rest.strip_prefix(':')) else {
            out.push_str(line);
            continue;
        };
        if let Some((inside, _)) = rest.trim_start().strip_prefix('[').and_then(|rest| rest.rsplit_once(']')) {
            let old: Vec<_> = inside.split(',').map(bare).filter(|item| !item.is_empty()).collect();
            let new = change(&old);
            let quoted: Vec<_> = new.iter().map(|item| format!("{item:?}")).collect();
            out.push_str(&if new == old { line.to_owned() } else { line.replacen(inside, &quoted.join(", "), 1) });
            continue;
        }
        out.push_str(line);
        let is_inside = |line: &&str| item_in(line).is_some() || line.trim().is_empty() || line.trim().starts_with('#');
        let list: Vec<_> = std::iter::from_fn(|| lines.next_if(is_inside)).collect();
        let old: Vec<_> = list.iter().copied().filter_map(item_in).collect();
        let new = change(&old);
        let last = list.iter().rposition(|line| item_in(line).is_some());
        for (at, line) in list.iter().enumerate() {
            if item_in(line).is_none_or(|item| new.iter().any(|stays| stays == item)) {
                out.push_str(line);
            }
            if Some(at) == last {
                new.iter().filter(|item| !old.contains(&item.as_str())).for_each(|item| add_item(&mut out, line, item));
            }
        }
    }
    out
}

/// Adds an item with the indent and the quotes of the line `like`.
fn add_item(out: &mut String, like: &str, item: &str) {
    if !out.ends_with('\n') {
        out.push('\n');
    }
    let indent = &like[..like.len() - like.trim_start().len()];
    let quote = if like.contains(['"', '\'']) { "\"" } else { "" };
    out.extend([indent, "- ", quote, item, quote, if like.ends_with("\r\n") { "\r\n" } else { "\n" }]);
}

/// SANs without those of masters that are gone. Where they name a master that stays, they name all in that form.
pub fn sans_of(old: &[&str], masters: &Roster) -> Vec<String> {
    let mut sans: Vec<_> = old.iter().copied().filter(|san| !masters.is_gone(san)).map(str::to_owned).collect();
    for san in old {
        let Some(model) = masters.listed.iter().find(|master| master.is(san)) else { continue };
        for like in masters.listed.iter().map(|master| model.rewritten_for(master, san)) {
            if !sans.contains(&like) {
                sans.push(like);
            }
        }
    }
    sans
}

/// The text with `endpoint` in place of each address of the API that is a master that is gone.
pub fn with_endpoint(text: &str, masters: &Roster, endpoint: &str) -> String {
    let edit = |line: &str| {
        let (key, value) = line.split_once(':')?;
        let value = bare(value);
        let host = value.rsplit_once(':').map_or(value, |(host, _)| host).trim_matches(['[', ']']);
        (ENDPOINTS.contains(&key.trim()) && masters.is_gone(host)).then(|| line.replacen(value, endpoint, 1))
    };
    text.split_inclusive('\n').map(|line| edit(line).unwrap_or_else(|| line.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_keeps_its_style_and_its_other_items() {
        let roster = Roster::numbered(&[2, 4], &[1]);
        let edited = |text: &str| with_items(text, "certSANs", |old| sans_of(old, &roster));
        for (before, after) in [
            (
                "certSANs:\n- m1\n# lb\n- 10.0.0.11\n- m2 # second\n\nother:\n- m1\n",
                "certSANs:\n# lb\n- 10.0.0.11\n- m2 # second\n- m4\n\nother:\n- m1\n",
            ),
            (
                "  certSANs:\n    - \"10.0.0.1\"\n    - \"10.0.0.2\"",
                "  certSANs:\n    - \"10.0.0.2\"\n    - \"10.0.0.4\"\n",
            ),
            ("certSANs: [m1, m2.corp] # all\n", "certSANs: [\"m2.corp\", \"m4.corp\"] # all\n"),
            ("certSANs: []\n", "certSANs: []\n"),
        ] {
            assert_eq!(edited(before), after);
            assert_eq!(edited(after), after);
        }
    }

    #[test]
    fn only_the_endpoint_of_a_removed_master_moves() {
        let text =
            "controlPlaneEndpoint: \"10.0.0.1:6443\"\n  apiServerEndpoint: 10.0.0.11:6443\nproxy: 10.0.0.1:3128\n";
        let after = with_endpoint(text, &Roster::numbered(&[2], &[1]), "10.0.0.2:6443");
        assert_eq!(after, text.replace("10.0.0.1:6443", "10.0.0.2:6443"));
    }
}
