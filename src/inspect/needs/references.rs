//! Which keys of which configuration files name other files. Any other value is data, even if it looks like a path.

use serde_json::Value;

use super::Format;

/// A key whose value is a file that the component reads.
pub(super) struct Reference {
    /// The keys from the root of the document, separated by dots. A list stands for each of its items.
    keys: &'static str,
    pub format: Format,
    /// The flag with the same meaning, which takes precedence.
    pub flag: Option<&'static str>,
}

const fn key(keys: &'static str, format: Format) -> Reference {
    Reference { keys, format, flag: None }
}

const fn key_or_flag(keys: &'static str, format: Format, flag: &'static str) -> Reference {
    Reference { keys, format, flag: Some(flag) }
}

/// Some of these files need no `kind`, so the full path of a key identifies it.
pub(super) const REFERENCES: [Reference; 21] = [
    // KubeletConfiguration
    key_or_flag("tlsCertFile", Format::Certificate, "tls-cert-file"),
    key_or_flag("tlsPrivateKeyFile", Format::Key, "tls-private-key-file"),
    key_or_flag("authentication.x509.clientCAFile", Format::Certificate, "client-ca-file"),
    // KubeSchedulerConfiguration
    key("clientConnection.kubeconfig", Format::Kubeconfig),
    key("algorithmSource.policy.file.path", Format::Unknown),
    key("extenders.tlsConfig.certFile", Format::Certificate),
    key("extenders.tlsConfig.keyFile", Format::Key),
    key("extenders.tlsConfig.caFile", Format::Certificate),
    // AdmissionConfiguration, and the files of its plugins
    key("plugins.path", Format::Unknown),
    key("plugins.configuration.kubeConfigFile", Format::Unknown),
    key("plugins.configuration.imagePolicy.kubeConfigFile", Format::Unknown),
    key("kubeConfigFile", Format::Unknown),
    key("imagePolicy.kubeConfigFile", Format::Unknown),
    // AuthorizationConfiguration
    key("authorizers.webhook.connectionInfo.kubeConfigFile", Format::Unknown),
    // EgressSelectorConfiguration
    key("egressSelections.connection.transport.tcp.tlsConfig.caBundle", Format::Certificate),
    key("egressSelections.connection.transport.tcp.tlsConfig.clientCert", Format::Certificate),
    key("egressSelections.connection.transport.tcp.tlsConfig.clientKey", Format::Key),
    // The kubeconfig of a webhook
    key("clusters.cluster.certificate-authority", Format::Certificate),
    key("users.user.client-certificate", Format::Certificate),
    key("users.user.client-key", Format::Key),
    key("users.user.tokenFile", Format::Unknown),
];

impl Reference {
    /// The paths that a document has at this key.
    pub(super) fn paths<'d>(&self, document: &'d Value) -> Vec<&'d str> {
        let mut values = vec![document];
        for key in self.keys.split('.') {
            let items =
                values.into_iter().flat_map(|value| value.as_array().map_or(std::slice::from_ref(value), |all| all));
            // An admission plugin with an embedded configuration ignores its `path`.
            let used = items.filter(|item| key != "path" || item["configuration"].is_null());
            values = used.map(|item| &item[key]).collect();
        }
        values.into_iter().filter_map(Value::as_str).collect()
    }
}
