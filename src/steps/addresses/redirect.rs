//! Without quorum, no peer URL can change. So the members first reach each other at the old addresses, through NAT rules.

use std::net::IpAddr;

use crate::{
    actions::run::RunOps,
    formats::addresses::Moves,
    remote::{Op, Program},
    steps::prelude::*,
};

pub const DATA: About = About::new("move.data", Risk::Reversible, EtcdNeed::NotNeeded);
pub const ADD: About = About::new("move.redirect", Risk::Reversible, EtcdNeed::NotNeeded);
pub const REMOVE: About = ADD.renamed("move.direct");
pub const OLD_SANS: About = ADD.renamed("move.sans");

/// Copies the data of the stopped members, since no snapshot is possible.
pub struct CopyData;

fn data_copy(cx: &Ctx) -> PathBuf {
    cx.backup_dir().join("etcd-data")
}

impl StepOn<Cluster> for CopyData {
    const ABOUT: &'static About = &DATA;
    /// The hosts without a copy.
    type State = Vec<HostName>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let mut hosts = Vec::new();
        for node in cx.answering_members() {
            let runs = cx.observed.host(&node.name).is_some_and(|seen| seen.components.runs(Program::Etcd));
            if !runs && cx.on(&node.name).stat(&data_copy(cx).join("SHA256SUMS")).await?.kind == FileKind::Absent {
                hosts.push(node.name.clone());
            }
        }
        Ok(hosts)
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, hosts: &Self::State) -> Probe {
        if hosts.is_empty() {
            Probe::Done(tr!("each stopped member has a copy of its data in {dir}", dir = data_copy(cx).display()))
        } else {
            Probe::Todo(tr!("the etcd data has no copy yet on {hosts}", hosts = join(hosts)))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, hosts: Self::State, plan: &mut Plan) -> Result<()> {
        for host in hosts {
            let etcd = &cx.layout(&host).etcd;
            let from = [etcd.data.join("member")].into_iter().chain(etcd.wal.clone()).collect();
            plan.run(&host, Do::BackupTrees { from, except: cx.cluster.backup_dir.clone(), to: data_copy(cx) });
        }
        Ok(())
    }
}

pub struct Redirect {
    pub moves: Moves,
    pub is_on: bool,
}

impl StepOn<Cluster> for Redirect {
    const ABOUT: &'static About = &ADD;
    type State = Vec<RunOps>;

    async fn read(&self, cx: &Ctx, cluster: &Cluster) -> Result<Self::State> {
        let port = cluster.ports.etcd_peer;
        let title = if self.is_on {
            tr!("redirect etcd's peer port to the new addresses")
        } else {
            tr!("remove the redirects")
        };
        let of_members = self.moves.iter().filter(|(_, new)| cluster.members().any(|node| node.address == **new));
        let wanted: Moves = of_members.map(|(old, new)| (*old, *new)).collect();
        let mut all = Vec::new();
        for node in cx.answering_members() {
            let present = cx.on(&node.name).redirects(port).await?;
            // A rule in the opposite direction is from a move that was interrupted and then reversed.
            let is_surplus = |(old, new): &&(IpAddr, IpAddr)| {
                self.moves.get(new) == Some(old) || (!self.is_on && self.moves.contains_key(old))
            };
            let surplus =
                present.iter().filter(is_surplus).map(|&(old, new)| Do::Redirect { old, new, port, is_on: false });
            let lacking = wanted.clone().into_iter().filter(|rule| self.is_on && !present.contains(rule));
            let ops: Vec<Op> = surplus
                .chain(lacking.map(|(old, new)| Do::Redirect { old, new, port, is_on: true }))
                .map(Into::into)
                .collect();
            all.extend((!ops.is_empty()).then(|| RunOps { host: node.name.clone(), title: title.clone(), ops }));
        }
        Ok(all)
    }

    fn follows(&self, _: &Ctx, _: &Self::State) -> bool {
        !self.is_on
    }

    fn probe(&self, _: &Ctx, _: &Cluster, changes: &Self::State) -> Probe {
        match changes.as_slice() {
            [] if self.is_on => Probe::Done(tr!("each member redirects the old peer addresses")),
            [] => Probe::Done(tr!("no redirect is left")),
            all => Probe::Todo(tr!(
                "the NAT rules have to change on {hosts}",
                hosts = join(all.iter().map(|one| &one.host))
            )),
        }
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, changes: Self::State, plan: &mut Plan) -> Result<()> {
        plan.in_parallel(changes);
        Ok(())
    }
}
