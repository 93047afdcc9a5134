//! Gives the operator a copy of the administrator's kubeconfig that needs no other file.

use std::path::{Path, PathBuf};

use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::json;

use super::{Action, ActionContext, ActionError, ShortCommand, Shown, copy::through_age};
use crate::{
    backups::{PrivateFile, PublicKey},
    cluster::{ApiEndpoint, HostName, url},
    formats::kubeconfig::{self, Kubeconfig, Pem},
    guard::Impact,
    remote::{
        kube::ApiAt,
        short::{file, over_ssh},
    },
};

#[derive(Debug)]
pub struct FetchAdminConfig {
    pub at: ApiAt,
    /// The path on this machine.
    pub to: PathBuf,
    pub encrypt_to: Vec<PublicKey>,
}

struct Flattened {
    kubeconfig: String,
    cas: String,
}

impl FetchAdminConfig {
    /// The file next to the kubeconfig that has only its CAs, and so can be given to anyone.
    pub const BUNDLE: &str = "ca.crt";

    async fn embedded(&self, cx: &ActionContext, pem: Option<Pem<'_>>) -> Result<Option<String>, ActionError> {
        Ok(match pem {
            Some(Pem::Inside(data)) => Some(data.to_owned()),
            Some(Pem::File(path)) => {
                let path = kubeconfig::beside(&self.at.kubeconfig, path);
                Some(STANDARD.encode(cx.reader().on(&HostName::new(&self.at.host)).need_secret(&path).await?.expose()))
            }
            None => None,
        })
    }

    /// Only these fields are copied: a credential plugin in a host's file would run on this machine.
    async fn flatten(&self, cx: &ActionContext) -> Result<Flattened, ActionError> {
        let text = cx.reader().on(&HostName::new(&self.at.host)).need_secret(&self.at.kubeconfig).await?;
        let config = Kubeconfig::parse(text.expose()).map_err(ActionError::NotVerified)?;
        let endpoint = config.server().and_then(ApiEndpoint::in_url).filter(|one| !one.is_local(self.at.address));
        let server = endpoint.map_or_else(|| url(self.at.address, self.at.port), |endpoint| endpoint.url());
        let ca = self.embedded(cx, config.current_cluster().and_then(kubeconfig::Cluster::ca)).await?;
        let cert = self.embedded(cx, config.client_cert()).await?;
        let key = self.embedded(cx, config.current_user().and_then(kubeconfig::User::key)).await?;
        let user = match config.current_user().and_then(|user| user.token.as_ref()) {
            Some(token) if cert.is_none() => json!({ "token": token }),
            _ => json!({ "client-certificate-data": cert, "client-key-data": key }),
        };
        let name = &cx.cluster.name;
        let admin = format!("{name}-admin");
        let flat = json!({
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{ "name": name, "cluster": { "server": server, "certificate-authority-data": ca } }],
            "users": [{ "name": admin, "user": user }],
            "contexts": [{ "name": name, "context": { "cluster": name, "user": admin } }],
            "current-context": name,
        });
        let kubeconfig = serde_yaml::to_string(&flat).map_err(|why| ActionError::NotVerified(why.to_string()))?;
        let blocks = crate::formats::pem::blocks(&ca.unwrap_or_default());
        Ok(Flattened { kubeconfig, cas: blocks.iter().filter_map(|block| Some(block.cert()?.to_pem())).collect() })
    }
}

pub(crate) fn write_private(path: &Path, text: &str, to: &[PublicKey]) -> Result<(), ActionError> {
    let write = || {
        let mut file = PrivateFile::create(path, to)?;
        file.append(text.as_bytes())?;
        file.finish()
    };
    write().map_err(|why| ActionError::Local { path: path.to_owned(), why: why.to_string() })
}

impl Action for FetchAdminConfig {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let view = format!("kubectl --kubeconfig {} config view --minify --flatten", file(&self.at.kubeconfig));
        let read = over_ssh(&HostName::new(&self.at.host), &view);
        let command = format!("(umask 077; {read}{} >{})", through_age(&self.encrypt_to), file(&self.to));
        Shown {
            host: None,
            title: tr!("save the admin kubeconfig and its CAs on this machine (0600)"),
            commands: tr!("# banister does the equivalent of:\n{command}", command),
            short: vec![ShortCommand::anywhere(command)],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let Flattened { kubeconfig, cas } = self.flatten(cx).await?;
        write_private(&self.to, &kubeconfig, &self.encrypt_to)?;
        write_private(&self.to.with_file_name(Self::BUNDLE), &cas, &[])
    }
}
