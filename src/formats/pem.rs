//! Finds and replaces the certificates and keys in any text: as PEM, or as PEM in base64, as kubeconfigs and Secrets have it.

use std::{ops::Range, sync::Arc};

use base64::{Engine, engine::general_purpose::STANDARD};

use crate::pki::{CertInfo, PrivateKey, token::PublicKey};

const BEGIN: &str = "-----BEGIN ";
const END: &str = "-----END ";

/// The words by which a search finds such a text. The second one is the first in base64.
pub const MARKS: [&str; 2] = [BEGIN, "LS0tLS1CRUdJTi"];

/// The words that mark a private key, in a PEM file and in a kubeconfig.
pub const KEY_MARKS: [&str; 2] = ["PRIVATE KEY-----", "client-key-data"];

/// Any encoded block is longer than this, and any line of a block is shorter.
const SHORTEST_ENCODED: usize = 120;

#[derive(Debug, Clone)]
pub enum Block {
    Cert(Box<CertInfo>),
    Key(Arc<PrivateKey>),
    PublicKey(PublicKey),
    Other,
}

impl Block {
    fn parse(text: &str) -> Self {
        let pem: String = text.lines().flat_map(|line| [line.trim(), "\n"]).collect();
        match pem.lines().next().unwrap_or_default() {
            "-----BEGIN CERTIFICATE-----" => {
                CertInfo::from_pem(pem.as_bytes()).map_or(Self::Other, |cert| Self::Cert(cert.into()))
            }
            "-----BEGIN PUBLIC KEY-----" => Self::PublicKey(PublicKey(pem)),
            _ => PrivateKey::from_pem(pem.as_bytes()).map_or(Self::Other, |key| Self::Key(key.into())),
        }
    }

    pub fn cert(&self) -> Option<&CertInfo> {
        if let Self::Cert(cert) = self { Some(cert) } else { None }
    }

    pub fn key(&self) -> Option<&Arc<PrivateKey>> {
        if let Self::Key(key) = self { Some(key) } else { None }
    }

    /// The fingerprint of the public key that it has or belongs to.
    pub fn key_fingerprint(&self) -> Option<String> {
        match self {
            Self::Cert(cert) => Some(cert.key_fingerprint.clone()),
            Self::Key(key) => Some(key.public_key_fingerprint()),
            Self::PublicKey(key) => Some(key.fingerprint()),
            Self::Other => None,
        }
    }
}

/// For each block of a group, the PEM that replaces it, or `None` if it stays.
pub type Replacements = Vec<Option<String>>;

/// All blocks of a text.
pub fn blocks(text: &str) -> Vec<Block> {
    let mut all = Vec::new();
    rewrite(text, &mut |group| {
        all.extend_from_slice(group);
        Vec::new()
    });
    all
}

/// Calls `change` for each group of blocks that a reader takes as one file. All other bytes stay.
pub fn rewrite(text: &str, change: &mut dyn FnMut(&[Block]) -> Replacements) -> String {
    let text = rewrite_plain(text, change);
    let is_base64 = |c: char| c.is_ascii_alphanumeric() || c == '+' || c == '/';
    let mut out = String::new();
    let mut rest = text.as_str();
    while let Some(start) = rest.find(is_base64) {
        out.push_str(&rest[..start]);
        let after = rest[start..].trim_start_matches(is_base64).trim_start_matches('=');
        let word = &rest[start..rest.len() - after.len()];
        let changed = decoded(word).and_then(|inner| Some(rewrite_plain(&inner, change)).filter(|new| *new != inner));
        out.push_str(&changed.map_or_else(|| word.to_owned(), |new| STANDARD.encode(new)));
        rest = after;
    }
    out + rest
}

fn decoded(word: &str) -> Option<String> {
    let bytes = (word.len() >= SHORTEST_ENCODED).then(|| STANDARD.decode(word))?.ok()?;
    String::from_utf8(bytes).ok()
}

/// The whole lines of a block.
struct Place<'t> {
    range: Range<usize>,
    indent: &'t str,
}

fn places(text: &str) -> Vec<Place<'_>> {
    let mut all = Vec::new();
    let mut open = None;
    let mut at = 0;
    for line in text.split_inclusive('\n') {
        let content = line.trim_start();
        if content.starts_with(BEGIN) {
            open = Some((at, &line[..line.len() - content.len()]));
        }
        at += line.len();
        if content.starts_with(END) && content.trim_end().ends_with("-----") {
            all.extend(open.take().map(|(start, indent)| Place { range: start..at, indent }));
        }
    }
    all
}

fn rewrite_plain(text: &str, change: &mut dyn FnMut(&[Block]) -> Replacements) -> String {
    let mut out = String::new();
    let mut copied = 0;
    // Indented blocks are values in YAML, and belong together only if they touch.
    for group in places(text).chunk_by(|one, next| next.indent.is_empty() || one.range.end == next.range.start) {
        let blocks: Vec<_> = group.iter().map(|place| Block::parse(&text[place.range.clone()])).collect();
        for (place, new) in group.iter().zip(change(&blocks)) {
            let Some(new) = new else { continue };
            let ending = if text[place.range.clone()].contains('\r') { "\r\n" } else { "\n" };
            out.push_str(&text[copied..place.range.start]);
            out.extend(new.lines().flat_map(|line| [place.indent, line, ending]));
            copied = place.range.end;
        }
    }
    out + &text[copied..]
}

#[cfg(test)]
mod tests {
    use super::*;

    const CA: &str = include_str!("../../tests/fixtures/pki/ca.crt");

    #[test]
    fn a_block_is_replaced_in_each_form_and_all_other_bytes_stay() {
        let forms: [fn(&str) -> String; 4] = [
            |pem| format!("# a comment\n{pem}"),
            |pem| pem.replace('\n', "\r\n"),
            |pem| format!("ca: |\n  {}\nnext: 1\n", pem.trim_end().replace('\n', "\n  ")),
            |pem| format!("{{\"certificate-authority-data\": \"{}\"}}", STANDARD.encode(pem)),
        ];
        for form in forms {
            let doubled =
                rewrite(&form(CA), &mut |group| group.iter().map(|block| block.cert().map(|_| CA.repeat(2))).collect());
            assert_eq!(doubled, form(&CA.repeat(2)));
        }
    }
}
