//! Finds the file with the apiserver's list of etcd members: its manifest, or one of the files of its unit.

use super::manifests;
use crate::{
    formats::EditError,
    inspect::{FlagSource, read_unit},
    remote::script::processes::Program,
    steps::{context::cannot_edit, copy::copied::unit_files, prelude::*},
};

pub const SERVERS: &str = "etcd-servers";

pub struct FlagFile {
    pub source: FlagSource,
    pub text: String,
    /// Whether an interrupted run left a manifest under its hidden name, which kubelet ignores.
    pub parked: bool,
    /// Files beside a manifest that could start a second pod or replace the right one.
    pub stray: Vec<Finding>,
}

impl FlagFile {
    pub async fn read(cx: &Ctx, host: &HostName) -> Result<Self> {
        let Some(name) = &cx.layout(host).kube.units.apiserver else { return manifests::read(cx, host).await };
        let unit = read_unit(&cx.remote, host, Program::Apiserver, name).await?.and_then(|apiserver| apiserver.unit);
        let Some(unit) = unit else {
            return fail(tr!(
                "{source}: the files of {name}.service cannot be read; restore them, then run again",
                source = host,
                name
            ));
        };
        // A drop-in can replace the command of the unit, so the last file counts.
        for file in unit_files(cx, host, &unit.file).await?.into_iter().rev() {
            let source = FlagSource::UnitFile(file.path.clone());
            match source.flag(file.text(), SERVERS).map_err(cannot_edit(host, &file.path))? {
                None => {}
                Some(list) if list.contains('$') => {
                    return Err(cannot_edit(host, &file.path)(EditError::Elusive(format!("--{SERVERS}"))));
                }
                Some(_) => return Ok(Self { source, text: file.text().to_owned(), parked: false, stray: Vec::new() }),
            }
        }
        Err(cannot_edit(host, &unit.file)(EditError::Missing(format!("--{SERVERS}"))))
    }

    pub fn path(&self) -> &Path {
        self.source.path()
    }
}
