//! Reads kubeconfigs as kubectl does, and changes their server.

use std::path::{Path, PathBuf};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde::{Deserialize, Deserializer, de::DeserializeOwned};

use super::yaml::{self, YamlError};

/// Not `Debug`, because it contains keys.
#[derive(Deserialize, Default)]
#[serde(default, rename_all = "kebab-case")]
pub struct Kubeconfig {
    #[serde(deserialize_with = "or_default")]
    current_context: String,
    #[serde(deserialize_with = "or_default")]
    clusters: Vec<Named<Cluster>>,
    #[serde(deserialize_with = "or_default")]
    users: Vec<Named<User>>,
    #[serde(deserialize_with = "or_default")]
    contexts: Vec<Named<Context>>,
}

#[derive(Deserialize)]
#[serde(bound = "T: Deserialize<'de> + Default")]
struct Named<T> {
    #[serde(default)]
    name: String,
    #[serde(alias = "cluster", alias = "user", alias = "context", default, deserialize_with = "or_default")]
    value: T,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "kebab-case")]
pub struct Cluster {
    server: Option<String>,
    certificate_authority: Option<PathBuf>,
    certificate_authority_data: Option<String>,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "kebab-case")]
pub struct User {
    client_certificate: Option<PathBuf>,
    client_certificate_data: Option<String>,
    client_key: Option<PathBuf>,
    client_key_data: Option<String>,
    pub token: Option<String>,
    #[serde(rename = "tokenFile")]
    pub token_file: Option<PathBuf>,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Context {
    cluster: String,
    user: String,
}

/// kubectl writes `null` for an empty list.
fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(value: D) -> Result<T, D::Error> {
    Option::deserialize(value).map(Option::unwrap_or_default)
}

/// Where a kubeconfig has a certificate or a key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Pem<'a> {
    /// In base64; see [`decode`].
    Inside(&'a str),
    /// See [`beside`].
    File(&'a Path),
}

impl<'a> Pem<'a> {
    /// If both are set, the data counts.
    fn of(data: Option<&'a str>, file: Option<&'a Path>) -> Option<Self> {
        data.filter(|data| !data.is_empty()).map(Self::Inside).or(file.map(Self::File))
    }
}

/// `None` if it is not base64.
pub fn decode(data: &str) -> Option<Vec<u8>> {
    STANDARD.decode(data.split_whitespace().collect::<String>()).ok()
}

/// Path of a file that a kubeconfig names. A relative one starts at the kubeconfig's directory.
pub fn beside(kubeconfig: &Path, file: &Path) -> PathBuf {
    kubeconfig.parent().unwrap_or(Path::new("/")).join(file)
}

/// The text with another URL. A longer one that starts with `old` is that of another cluster.
pub fn replace_url(text: &str, old: &str, new: &str) -> String {
    let continues = |c: char| c.is_ascii_alphanumeric() || ".-:/".contains(c);
    let mut parts = text.split(old);
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |text, rest| text + if rest.starts_with(continues) { old } else { new } + rest)
}

impl Cluster {
    pub fn ca(&self) -> Option<Pem<'_>> {
        Pem::of(self.certificate_authority_data.as_deref(), self.certificate_authority.as_deref())
    }
}

impl User {
    pub fn cert(&self) -> Option<Pem<'_>> {
        Pem::of(self.client_certificate_data.as_deref(), self.client_certificate.as_deref())
    }

    pub fn key(&self) -> Option<Pem<'_>> {
        Pem::of(self.client_key_data.as_deref(), self.client_key.as_deref())
    }
}

impl Kubeconfig {
    /// The error is a message with advice, and shows nothing of the file.
    pub fn parse(content: &[u8]) -> Result<Self, String> {
        let text = std::str::from_utf8(content).map_err(|_| YamlError::Line(1));
        text.and_then(first_document)
            .map_err(|why| tr!("not a valid kubeconfig: {why}; compare it with another master's", why))
    }

    /// URL of the API in the current context.
    pub fn server(&self) -> Option<&str> {
        self.current_cluster()?.server.as_deref()
    }

    /// The URLs of all clusters.
    pub fn servers(&self) -> impl Iterator<Item = &str> {
        self.clusters.iter().filter_map(|cluster| cluster.value.server.as_deref())
    }

    /// The CAs of all clusters.
    pub fn cas(&self) -> Vec<Pem<'_>> {
        self.clusters.iter().filter_map(|cluster| cluster.value.ca()).collect()
    }

    /// Client certificate of the current context. `None` if its user has a token instead.
    pub fn client_cert(&self) -> Option<Pem<'_>> {
        self.current_user()?.cert()
    }

    /// Client certificates of all users.
    pub fn client_certs(&self) -> Vec<Pem<'_>> {
        self.users.iter().filter_map(|user| user.value.cert()).collect()
    }

    /// The cluster of the current context, or without a context the only one.
    pub fn current_cluster(&self) -> Option<&Cluster> {
        chosen(&self.clusters, self.context().map(|context| context.cluster.as_str()))
    }

    /// The user of the current context, or without a context the only one.
    pub fn current_user(&self) -> Option<&User> {
        chosen(&self.users, self.context().map(|context| context.user.as_str()))
    }

    fn context(&self) -> Option<&Context> {
        chosen(&self.contexts, Some(&self.current_context)).or_else(|| chosen(&self.contexts, None))
    }
}

/// kubectl ignores a byte order mark, and all after the first document.
pub(super) fn first_document<T: DeserializeOwned + Default>(text: &str) -> Result<T, YamlError> {
    let all: Vec<Option<T>> = yaml::documents(text.trim_start_matches('\u{feff}'))?;
    Ok(all.into_iter().next().flatten().unwrap_or_default())
}

/// The entry with this name, or without a name the only one.
fn chosen<'a, T>(list: &'a [Named<T>], name: Option<&str>) -> Option<&'a T> {
    match (name, list) {
        (Some(name), _) => list.iter().find(|entry| entry.name == name).map(|entry| &entry.value),
        (None, [only]) => Some(&only.value),
        (None, _) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Kubeconfig {
        Kubeconfig::parse(text.as_bytes()).unwrap()
    }

    #[test]
    fn the_api_of_a_node_is_in_its_kubeconfig() {
        let config = parse("clusters:\n- name: k\n  cluster: {server: \"https://10.0.0.9:6443\"}\n");
        assert_eq!(config.server(), Some("https://10.0.0.9:6443"));
        assert_eq!(parse("clusters: []").server(), None);
    }

    #[test]
    fn the_current_context_counts_and_not_the_first_entry() {
        let config = parse(
            "\u{feff}current-context: z\ncontexts:\n- {name: a, context: {cluster: a, user: a}}\n\
             - {name: z, context: {cluster: z, user: z}}\n\
             clusters:\n- {name: a, cluster: {server: one}}\n- {name: z, cluster: {server: two}}\n\
             users:\n- {name: a, user: {client-certificate: a}}\n- {name: z, user: {client-certificate: z}}\n---\n",
        );
        assert_eq!(config.server(), Some("two"));
        assert!(config.client_cert() == Some(Pem::File(Path::new("z"))));
        assert_eq!(config.client_certs().len(), 2);
    }

    #[test]
    fn only_a_whole_url_is_replaced() {
        let text = "server: https://a\nserver: https://a:1\n\"server\": \"https://a\"";
        assert_eq!(replace_url(text, "https://a", "X"), "server: X\nserver: https://a:1\n\"server\": \"X\"");
    }

    #[test]
    fn a_kubeconfig_has_its_certificate_inside_or_names_it() {
        let inside = parse("users:\n- name: a\n  user: { client-certificate-data: cGVt, client-key-data: eA== }\n");
        assert!(matches!(inside.client_cert(), Some(Pem::Inside(data)) if decode(data).unwrap() == b"pem"));
        let named = parse("users:\n- name: a\n  user: { client-certificate: pki/a.pem }\n");
        assert!(matches!(named.client_cert(), Some(Pem::File(path)) if path == Path::new("pki/a.pem")));
        for other in ["users:\n- name: a\n  user: { token: x }\n", "users: []", "users: null"] {
            assert!(parse(other).client_cert().is_none(), "{other}");
        }
        assert!(Kubeconfig::parse(b"users: [").is_err());
    }
}
