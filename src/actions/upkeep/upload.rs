//! Sends a file of a release from the operator's machine to a host.

use std::path::PathBuf;

use crate::{
    actions::{Action, ActionContext, ActionError, ShortCommand, Shown, copy::pipe},
    cluster::HostName,
    guard::Impact,
    inspect::upgrade::LocalFile,
    remote::{Io, Op, Put, op::Owner, short::file},
};

#[derive(Debug, Clone)]
pub struct Upload {
    host: HostName,
    file: LocalFile,
    to: PathBuf,
    op: Op,
}

impl Upload {
    /// The file keeps its name in the directory `dir`.
    pub fn new(host: &HostName, file: &LocalFile, dir: &std::path::Path) -> Result<Self, ActionError> {
        let sha256 =
            file.sha256().map_err(|error| ActionError::Local { path: file.path.clone(), why: error.to_string() })?;
        let to = dir.join(file.name());
        let op = Put::ReceiveFile { path: to.clone(), mode: 0o600, owner: Owner::root(), sha256, backup: None }.into();
        Ok(Self { host: host.clone(), file: file.clone(), to, op })
    }
}

impl Action for Upload {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.host, [self.op.clone()])
    }

    fn shown(&self) -> Shown {
        let short = ShortCommand::on(
            &self.host,
            tr!("# receive {from} as {to}", from = file(&self.file.path), to = file(&self.to)),
        );
        let title = tr!("send {path}", path = self.file.path.display());
        Shown { host: Some(self.host.clone()), title, commands: self.op.script(), short: vec![short] }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let unreadable =
            |error: std::io::Error| ActionError::Local { path: self.file.path.clone(), why: error.to_string() };
        let mut source = tokio::fs::File::open(&self.file.path).await.map_err(unreadable)?;
        let (mut writer, reader) = pipe(cx, self.file.size, self.file.size);
        // The host reports a failed transfer, because the checksum differs.
        let send = async move {
            tokio::io::copy_buf(&mut tokio::io::BufReader::with_capacity(256 << 10, &mut source), &mut writer).await
        };
        let io = Io { stdin: Some(Box::pin(reader)), ..Io::default() };
        tokio::join!(cx.run_ok(&self.host, &self.op, io), send).0.map(drop)
    }
}
