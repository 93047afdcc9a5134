//! The flags of `banister recover`.

use std::path::PathBuf;

use clap::{
    Args, ValueEnum as _,
    builder::{PossibleValuesParser, TypedValueParser},
};

use super::{Format, TargetArgs};
use crate::{
    inspect::recover::{Named, Request},
    procedures::Recover,
};

#[derive(Debug, Args)]
#[command(
    mut_arg("output", |arg| arg.value_parser(formats()).help("Output format (implies --no-tui); yaml prints the objects instead of creating them")),
    mut_arg("stop_after", |arg| arg.hide(true).conflicts_with("file")),
    mut_arg("max_unavailable", |arg| arg.hide(true)),
)]
pub struct RecoverArgs {
    #[command(flatten)]
    pub target: TargetArgs,
    /// Objects to recover [default: the whole namespace]
    #[arg(value_name = "KIND/NAME")]
    objects: Vec<Named>,
    /// Namespace to recover, or that of the named objects
    #[arg(long, short, value_name = "NAME", value_parser = namespace, required_unless_present = "objects")]
    namespace: Option<String>,
    /// Backup or etcd snapshot on this machine [default: etcd's history, or the newest backup that has the objects]
    #[arg(long, value_name = "FILE")]
    pub snapshot: Option<PathBuf>,
    /// File containing the age private key for an encrypted backup
    #[arg(long, value_name = "FILE")]
    identity: Option<PathBuf>,
    /// Leave out these objects
    #[arg(long, value_name = "KIND/NAME", value_delimiter = ',')]
    except: Vec<Named>,
    /// Also give the objects that exist their old content, after showing a diff
    #[arg(long)]
    replace: bool,
    /// Also recover the objects that were deleted shortly before their namespace
    #[arg(long)]
    include_earlier: bool,
    /// Also recover the status of custom resources
    #[arg(long)]
    include_status: bool,
}

impl RecoverArgs {
    pub(in crate::app) fn procedure(&self) -> Recover {
        let request = Request {
            namespace: self.namespace.clone(),
            objects: self.objects.clone(),
            except: self.except.clone(),
            snapshot: self.snapshot.clone(),
            identity: self.identity.clone(),
            replaces: self.replace,
            includes_earlier: self.include_earlier,
            includes_status: self.include_status,
        };
        Recover(request.normalized())
    }

    pub(in crate::app) fn prints_objects(&self) -> bool {
        self.target.run.no_tui.output == Some(Format::Yaml)
    }
}

fn formats() -> impl TypedValueParser<Value = Format> {
    PossibleValuesParser::new(["text", "json", "markdown", "yaml"])
        .map(|name| Format::from_str(&name, false).unwrap_or(Format::Yaml))
}

fn namespace(text: &str) -> Result<String, &'static str> {
    let is_name = (1..=63).contains(&text.len()) && text.bytes().all(|c| matches!(c, b'a'..=b'z' | b'0'..=b'9' | b'-'));
    is_name.then(|| text.into()).ok_or("a namespace has up to 63 lowercase letters, digits and hyphens")
}
