//! Gives a new member certificates of its own, and the files that all members have. The others keep their certificates: each
//! needs only the address of its own host.

use std::collections::BTreeMap;

use crate::{
    actions::issue::ForKey,
    cluster::{KeyPair, is_named_after, renamed},
    formats::roster::Listed,
    inspect::parity::{Made, Wanted},
    pki::{CertInfo, PrivateKey, San, is_signed_by, with_added},
    steps::{copy::directories::Missing, kubeadm::carried::Carried, prelude::*},
};

pub const ABOUT: About = About::new("etcd.own-certs", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct OwnCerts;

pub(super) type Files = BTreeMap<PathBuf, FileState>;

/// The files that etcd and its client use on a host, and all others in a directory that is etcd's own.
pub(super) async fn read_files(cx: &Ctx, node: &Node) -> Result<Files> {
    let etcd = &cx.layout(node).etcd;
    let mut files = cx.on(&node.name).stat_all(etcd.files.all().cloned().collect()).await?;
    if etcd.pki.to_string_lossy().contains("etcd") {
        let beside = cx.on(&node.name).tree(&etcd.pki).await?;
        files.extend(beside.into_iter().filter(|file| file.path.parent() == Some(&etcd.pki)));
    }
    Ok(files.into_iter().filter(|file| file.kind == FileKind::File).map(|file| (file.path.clone(), file)).collect())
}

/// A certificate with its key, by the usual names.
fn pair_at(cert: &Path, files: &Files) -> Option<KeyPair> {
    cert.extension().filter(|end| *end == "pem" || *end == "crt")?;
    let keys = [cert.with_extension("key"), cert.with_file_name(format!("{}-key.pem", cert.file_stem()?.display()))];
    Some(KeyPair { cert: cert.to_owned(), key: keys.into_iter().find(|key| files.contains_key(key))? })
}

/// The files of the existing members.
struct Members {
    source: Files,
    others: Vec<Files>,
}

impl Members {
    async fn read(cx: &Ctx) -> Result<Self> {
        let others: Vec<_> =
            cx.answering_members().filter(|node| *node != cx.etcd_source()).map(|node| read_files(cx, node)).collect();
        let (source, others) =
            tokio::try_join!(read_files(cx, cx.etcd_source()), futures::future::try_join_all(others))?;
        Ok(Self { source, others })
    }

    fn differs_on_each(&self, key: &Path) -> bool {
        let differs =
            |other: &Files| other.get(key).zip(self.source.get(key)).is_some_and(|(a, b)| a.sha256 != b.sha256);
        !self.others.is_empty() && self.others.iter().all(differs)
    }

    /// The certificates of which each member has its own.
    fn own(&self, cx: &Ctx, node: &Node) -> Vec<Counterpart> {
        let source = &cx.source_in_files().name;
        let theirs = &cx.layout(cx.etcd_source()).etcd.files;
        let mine = &cx.layout(node).etcd.files;
        let mut own = vec![
            Counterpart { template: theirs.server.cert.clone(), new: mine.server.clone(), serves: true },
            Counterpart { template: theirs.peer.cert.clone(), new: mine.peer.clone(), serves: true },
        ];
        let pairs = self.source.keys().filter_map(|cert| pair_at(cert, &self.source)).chain([theirs.client.clone()]);
        for pair in pairs.filter(|pair| {
            *pair != theirs.ca && (is_named_after(&pair.cert, source) || self.differs_on_each(&pair.key))
        }) {
            let new =
                KeyPair { cert: renamed(&pair.cert, source, &node.name), key: renamed(&pair.key, source, &node.name) };
            own.push(Counterpart { template: pair.cert, new, serves: false });
        }
        own.sort_by_key(|one| one.new.cert.clone());
        own.dedup_by_key(|one| one.new.cert.clone());
        own
    }
}

/// A certificate of the source, and where the new member has one like it.
struct Counterpart {
    template: PathBuf,
    new: KeyPair,
    /// Whether it needs the address of its host.
    serves: bool,
}

impl Counterpart {
    /// Whether a host has a certificate with its key at the new paths, which `node` can use.
    async fn is_usable(&self, cx: &Ctx, on: &HostName, node: &Node, ca: &[u8]) -> Result<bool> {
        let (cert, key) = tokio::try_join!(cx.on(on).secret(&self.new.cert), cx.on(on).secret(&self.new.key))?;
        let Some((pem, key)) = cert.zip(key) else { return Ok(false) };
        let (Ok(cert), Ok(key)) = (CertInfo::from_pem(pem.expose()), PrivateKey::from_pem(key.expose())) else {
            return Ok(false);
        };
        let has_address = !self.serves || cert.sans.contains(&San::Ip(node.address));
        Ok(has_address
            && key.matches(&cert)
            && is_signed_by(pem.expose(), ca)
            && cert.valid_at(jiff::Timestamp::now().as_second()))
    }

    /// The SANs of the template, with the new member in place of all others.
    fn sans(&self, cx: &Ctx, node: &Node, template: &CertInfo) -> Vec<San> {
        let source = Listed::from(&cx.source_in_files());
        let for_new = |san: &San| match san {
            San::Ip(address) if *address == source.address => Some(San::Ip(node.address)),
            San::Dns(name) if source.is_named(name) => Some(San::Dns(source.rewritten_for(&node.into(), name))),
            _ if cx.cluster.hosts().any(|other| Listed::from(other).is(&san.to_string())) => None,
            _ => Some(san.clone()),
        };
        let sans: Vec<_> = template.sans.iter().filter_map(for_new).collect();
        with_added(&sans, self.serves.then_some(San::Ip(node.address)).as_slice())
    }

    async fn issue(self, cx: &Ctx, node: &Node, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let source = &cx.etcd_source().name;
        let (template, like) =
            tokio::try_join!(cx.on(source).need_cert(&self.template), cx.on(source).stat(&self.template))?;
        let sans = self.sans(cx, node, &template);
        let old_name = template.subject_values("CN").concat();
        let new_name = Listed::from(&cx.source_in_files()).rewritten_for(&node.into(), &old_name);
        let KeyPair { cert, key } = self.new;
        let user = &cx.layout(node).etcd.user;
        // Only its owner can read the new key.
        let user = if cx.layout(node).etcd.is_pod() || user == "root" { like.user.clone() } else { user.clone() };
        let common_name = (new_name != old_name).then_some(new_name);
        let key = ForKey::Fresh { backup: Some(cx.backup_path(ABOUT.kind, &key)), path: key, common_name };
        let file = FileState { path: cert, user, ..like };
        let edit = cx.edit_cert(&ABOUT, host, &file, Previous::Sans(&[]), cx.signer_of(&template, source)?);
        let edit = edit.like(source, &self.template).with_key(key).with_sans(sans);
        plan.issue(edit.note(trs!("new key of the same type, with a certificate from the same CA")));
        Ok(())
    }
}

pub struct Lacking {
    copies: Carried,
    unissued: Vec<Counterpart>,
}

impl Lacking {
    fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.unissued
            .iter()
            .flat_map(|one| [&one.new.cert, &one.new.key])
            .chain(self.copies.stale().map(|file| &file.path))
    }
}

impl StepOn<Node> for OwnCerts {
    const ABOUT: &'static About = &ABOUT;
    type State = Lacking;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Lacking> {
        let source = &cx.etcd_source().name;
        let used = &cx.layout(node).etcd.files;
        let members = Members::read(cx).await?;
        let ca = cx.on(source).need_bytes(&cx.layout(source).etcd.ca()).await?;
        let mut shared = members.source.clone();
        let is_needed = |path: &PathBuf| [&used.ca.cert, &used.client.cert, &used.client.key].contains(&path);
        shared.retain(|path, _| is_needed(path) || members.others.iter().all(|other| other.contains_key(path)));
        let mut unissued = Vec::new();
        for own in members.own(cx, node) {
            // The members can have it from an earlier host with this name. All apiservers can be using that one.
            let is_kept_for_it =
                own.new.cert != own.template && shared.contains_key(&own.new.cert) && shared.contains_key(&own.new.key);
            if is_kept_for_it && own.is_usable(cx, source, node, &ca).await? {
                continue;
            }
            shared.remove(&own.new.cert);
            shared.remove(&own.new.key);
            if !own.is_usable(cx, &node.name, node, &ca).await? {
                unissued.push(own);
            }
        }
        let wanted = shared.into_iter().map(|(path, like)| Wanted { path, like, made: Made::Copy }).collect();
        Ok(Lacking { copies: Carried::read(cx, source, &node.name, wanted).await?, unissued })
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        self.blockers_now(cx, node).await
    }

    fn probe(&self, _: &Ctx, _: &Node, lacking: &Lacking) -> Probe {
        match lacking.paths().count() {
            0 => Probe::Done(tr!("it has its own certificates and the files that all members share")),
            count => Probe::Todo(tr!("certificates and keys to write: {count}", count)),
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, lacking: Lacking, plan: &mut Plan) -> Result<()> {
        let etcd = &cx.layout(node).etcd;
        // A unit's own directory comes with its installation.
        let dirs = lacking.paths().filter_map(|path| path.parent()).filter(|dir| etcd.is_pod() || *dir != etcd.pki);
        let missing = Missing::among(cx, node, dirs.map(Path::to_owned).collect()).await?;
        missing.make(plan, &node.name);
        lacking.copies.write(cx, &ABOUT, plan, |_| None);
        if lacking.copies.stale().any(|file| file.path == etcd.ca_key()) {
            plan.note(tr!("this includes the key of etcd's CA, because all members have it"));
        }
        for own in lacking.unissued {
            own.issue(cx, node, plan).await?;
        }
        missing.remove(plan, &node.name);
        Ok(())
    }
}
