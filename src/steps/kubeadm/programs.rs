//! Copies kubeadm and kubelet with its unit, where no package has brought them to the masters.

use crate::{
    actions::{copy::CopyFile, tree::CopyTree},
    formats::roster::Listed,
    inspect::parity::{
        Made, Wanted,
        copied::{CNI_PLUGINS, CRICTL, KUBEADM_BINARIES},
    },
    remote::SecretBytes,
    steps::{
        copy::{copied, directories::Missing, programs::copies},
        kubeadm::carried::Carried,
        prelude::*,
    },
};

pub const ABOUT: About = About::new("kubeadm.programs", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct CopyPrograms;

impl CopyPrograms {
    pub fn is_needed(cx: &Ctx, node: &Node) -> bool {
        let host = cx.observed.joining.hosts.get(&node.name).and_then(|host| host.as_ref().ok());
        host.and_then(|host| host.kubeadm.as_ref()).is_some_and(|kubeadm| kubeadm.copies_programs)
    }
}

pub struct Lacking {
    programs: Vec<CopyFile>,
    settings: Carried,
    /// `None` if the host has some, or the source master has none.
    plugins: Option<CopyTree>,
}

/// kubelet's unit and kubeadm's drop-in. The other files of the unit come with those of the control plane.
async fn read_settings(cx: &Ctx, node: &Node) -> Result<Carried> {
    let source = &cx.source().name;
    let unit = &cx.layout(source).kube.kubelet_unit_file;
    let mut wanted = Vec::new();
    for file in copied::unit_files(cx, source, unit).await? {
        if file.path == *unit || file.path.ends_with("10-kubeadm.conf") {
            let text = Listed::from(cx.source()).rewritten_for(&node.into(), file.text());
            let like = cx.on(source).stat(&file.path).await?;
            wanted.push(Wanted { path: file.path, like, made: Made::Text(SecretBytes::new(text.into())) });
        }
    }
    let like = cx.on(source).stat(CRICTL.as_ref()).await?;
    if like.kind == FileKind::File {
        wanted.push(Wanted { path: CRICTL.into(), like, made: Made::CopyIfMissing });
    }
    Carried::read(cx, source, &node.name, wanted).await
}

async fn read_plugins(cx: &Ctx, node: &Node) -> Result<Option<CopyTree>> {
    let source = &cx.source().name;
    let root = PathBuf::from(CNI_PLUGINS);
    if !cx.on(&node.name).names(&root).await?.is_empty() || cx.on(source).names(&root).await?.is_empty() {
        return Ok(None);
    }
    let listing = cx.on(source).listing(&root, &[]).await?;
    Ok(Some(CopyTree {
        from: source.clone(),
        to: node.name.clone(),
        except: Vec::new(),
        size: listing.values().map(|entry| entry.size).sum(),
        entries: listing.len(),
        kept: cx.backup_path(ABOUT.kind, &root),
        root,
    }))
}

impl StepOn<Node> for CopyPrograms {
    const ABOUT: &'static About = &ABOUT;
    type State = Lacking;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Lacking> {
        let source = cx.on(&cx.source().name);
        let (theirs, mine) =
            tokio::try_join!(source.programs(&KUBEADM_BINARIES), cx.on(&node.name).programs(&KUBEADM_BINARIES))?;
        let (settings, plugins) = tokio::try_join!(read_settings(cx, node), read_plugins(cx, node))?;
        let mut paths = Vec::new();
        for program in KUBEADM_BINARIES.iter().filter_map(|name| theirs.get(name)) {
            // crictl belongs to the runtime, which can have another version here.
            let fits = mine.get(&program.name).is_some_and(|own| {
                own.name == "crictl" || (own.path == program.path && own.version == program.version)
            });
            paths.extend((!fits).then(|| (program.real.clone(), program.path.clone())));
        }
        let programs = copies(cx, &ABOUT, node, paths).await?;
        Ok(Lacking { programs, settings, plugins })
    }

    fn probe(&self, cx: &Ctx, _: &Node, seen: &Lacking) -> Probe {
        let paths = seen.programs.iter().map(|copy| &copy.to_path).chain(seen.settings.stale().map(|file| &file.path));
        let paths = paths.chain(seen.plugins.iter().map(|tree| &tree.root)).map(|path| path.display().to_string());
        let lacking = join(paths);
        if lacking.is_empty() {
            return Probe::Done(tr!(
                "{units}: binaries and units match {source}",
                units = "kubeadm, kubelet",
                source = cx.source().name
            ));
        }
        Probe::Todo(tr!("missing or different: {lacking}", lacking))
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Lacking, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let files = seen.programs.iter().map(|copy| &copy.to_path).chain(seen.settings.stale().map(|file| &file.path));
        let files = files.chain(seen.plugins.iter().map(|tree| &tree.root));
        let missing =
            Missing::among(cx, node, files.filter_map(|path| path.parent()).map(Path::to_owned).collect()).await?;
        missing.make(plan, host);
        for copy in seen.programs {
            plan.undo_run(host, cx.restore(&ABOUT, &copy.to_path));
            plan.add(copy);
        }
        if let Some(tree) = seen.plugins {
            plan.undo_run(host, Do::RestoreTree { path: tree.root.clone(), kept: tree.kept.clone() });
            plan.add(tree);
        }
        seen.settings.write(cx, &ABOUT, plan, |text| Some((None, text.to_owned())));
        plan.run(host, Do::DaemonReload);
        plan.undo_run(host, Do::DaemonReload);
        missing.remove(plan, host);
        Ok(())
    }
}
