//! Turns a phrase into a sentence.

use super::{Lang, current};

/// Adds a period, and a capital letter unless the first word may be a name, such as `etcd` or `master01`.
pub fn sentence(text: &str) -> String {
    const NAMES: [&str; 6] = ["banister", "containerd", "etcd", "kubeadm", "kubectl", "kubelet"];
    let word = text.split([' ', '\'']).next().unwrap_or_default();
    let is_name = NAMES.contains(&word) || !word.chars().all(|c| c.is_ascii_lowercase());
    let start = if is_name { text.to_owned() } else { upper_first(text) };
    let stop = match current() {
        _ if text.ends_with(['.', '。', '?', '？']) => "",
        Lang::English => ".",
        Lang::Chinese => "。",
    };
    start + stop
}

fn upper_first(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().into_iter().flat_map(char::to_uppercase).chain(chars).collect()
}
