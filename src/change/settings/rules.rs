//! The settings that cannot change safely on a running cluster, even though their component would start with them.

use std::path::Path;

use super::{Setting, Wish};
use crate::{
    formats::flags::{Flags, is_on},
    inspect::settings::COMPONENTS,
    remote::Program,
};

pub struct Refusal {
    pub why: String,
    pub fix: String,
}

#[expect(clippy::unnecessary_wraps, reason = "each rule returns it in place of `None`")]
fn refuse(why: impl Into<String>, fix: impl Into<String>) -> Option<Refusal> {
    Some(Refusal { why: why.into(), fix: fix.into() })
}

/// A pattern can have `*` at one end. Any other also matches the fields below and above its own.
fn is_among(name: &str, patterns: &str) -> bool {
    patterns.split_whitespace().any(|pattern| match (pattern.strip_prefix('*'), pattern.strip_suffix('*')) {
        (Some(end), _) => name.ends_with(end),
        (_, Some(start)) => name.starts_with(start),
        _ => name.split('.').zip(pattern.split('.')).all(|(own, other)| own == other),
    })
}

/// `flags` are those of the running component. `has_probes` is whether kubelet probes it over HTTP.
pub fn refusal(setting: &Setting, flags: &Flags, has_probes: bool) -> Option<Refusal> {
    of_name(setting.key.program, &setting.key.name).or_else(|| of_value(setting, flags, has_probes))
}

fn of_name(program: Program, name: &str) -> Option<Refusal> {
    use Program::{Apiserver, ControllerManager, Etcd, Kubelet, Proxy, Scheduler};
    let is = |programs: &[Program], patterns| programs.contains(&program) && is_among(name, patterns);
    let new_cluster = trs!("Move the applications to a new cluster that has this setting from the start.");
    let by_node = trs!("Change it by hand on one drained node at a time, and reboot that node.");
    if is(
        &[Apiserver, ControllerManager],
        "service-cluster-ip-range cluster-cidr allocate-node-cidrs node-cidr-mask-size*",
    ) || is(&[Kubelet, Proxy], "clusterDomain cluster-domain podCIDR pod-cidr clusterCIDR cluster-cidr")
    {
        refuse(trs!("Existing Nodes, Services, pods and certificates keep their addresses and names."), new_cluster)
    } else if is(&[Apiserver], "etcd-prefix storage-backend etcd-servers-overrides") {
        refuse(trs!("The apiserver would no longer find the objects that it has stored."), new_cluster)
    } else if is(&[Apiserver], "encryption-provider-config experimental-encryption-provider-config") {
        refuse(
            trs!("One apiserver could write Secrets that another cannot read."),
            trs!("Use `banister encryption enable` or `banister encryption rotate`."),
        )
    } else if is(&[Apiserver], "service-account-issuer") {
        refuse(
            trs!("The tokens of all running pods have the current issuer, and would be rejected."),
            trs!(
                "On each master, add the new issuer as a second flag, then move it first. Remove the old one after its tokens have expired."
            ),
        )
    } else if is(
        &[Etcd],
        "name data-dir wal-dir initial-* listen-peer-urls listen-client-urls advertise-client-urls discovery* config-file",
    ) || is(&[Apiserver], "etcd-servers advertise-address secure-port")
    {
        refuse(
            trs!("It identifies a master or its data, and the rest of the cluster depends on it."),
            trs!("Use `banister replace` to change a master, or `banister repair` after its address has changed."),
        )
    } else if is(&[Etcd], "*cert-file *key-file *trusted-ca-file *auto-tls")
        || is(
            &[Apiserver],
            "tls-cert-file tls-private-key-file *client-ca-file etcd-cafile etcd-certfile etcd-keyfile kubelet-client-* proxy-client-* service-account-key-file service-account-signing-key-file",
        )
        || is(
            &[ControllerManager],
            "root-ca-file service-account-private-key-file cluster-signing-cert-file cluster-signing-key-file",
        )
        || is(&[Kubelet], "tlsCertFile tlsPrivateKeyFile authentication.x509")
        || is(&[ControllerManager, Scheduler, Kubelet, Proxy], "*kubeconfig clientConnection.kubeconfig")
    {
        refuse(
            trs!("Other components trust these credentials, so they cannot change on their own."),
            trs!("Use `banister renew` or `banister ca rotate`."),
        )
    } else if is(
        &[Kubelet],
        "cpuManagerPolicy* memoryManagerPolicy reservedMemory reservedSystemCPUs cgroup* containerRuntimeEndpoint staticPodPath cpu-manager-policy memory-manager-policy container-runtime* pod-manifest-path root-dir",
    ) {
        refuse(
            trs!("The running pods depend on the current value, and kubelet would stop them or fail to start."),
            by_node,
        )
    } else if is(&[Proxy], "mode proxy-mode") {
        refuse(
            trs!("The rules of the old mode would stay on each node, and keep sending traffic to pods that are gone."),
            by_node,
        )
    } else if is(&[Kubelet], "serverTLSBootstrap rotate-server-certificates") {
        refuse(
            trs!(
                "Logs and exec fail on each node until someone approves its certificate request, and again at each renewal."
            ),
            trs!("Install an approver for kubelet serving certificates, then change it by hand on one node at a time."),
        )
    } else if is(&[Kubelet, Proxy], "providerID provider-id node-ip hostnameOverride hostname-override port") {
        refuse(trs!("It identifies a node, so one value cannot be right for all of them."), by_node)
    } else if is(
        &COMPONENTS,
        "apiVersion kind help h version write-config-to cleanup runonce runOnce unsafe-no-fsync force-new-cluster",
    ) {
        refuse(trs!("The component would stop doing its job, or would risk its data."), trs!("Leave it out."))
    } else {
        None
    }
}

fn lasts_less(duration: &str, seconds: i64) -> bool {
    duration.parse::<jiff::SignedDuration>().is_ok_and(|duration| duration.as_secs() < seconds)
}

fn of_value(Setting { key, wish }: &Setting, flags: &Flags, has_probes: bool) -> Option<Refusal> {
    let value = if let Wish::Value(value) = wish { value.as_str() } else { "" };
    let current = |name: &str| flags.get(name).map_or("", String::as_str);
    let has = |list: &str, item: &str| list.split(',').any(|own| own.trim() == item);
    let is_set = *wish != Wish::Unset;
    let relies_on = |item: &str| refuse(tr!("The cluster relies on {item}.", item), trs!("Leave it as it is."));
    let harms = |item: &str| refuse(tr!("{item} would override all permissions.", item), trs!("Leave it out."));
    let too_low = |least: &str| {
        refuse(trs!("Healthy nodes or pods would fail with so low a limit."), tr!("Choose at least {least}.", least))
    };
    let lost = |items: &[&str], before: &str| {
        let item = items.iter().find(|item| has(before, item) && !has(value, item))?;
        if !is_set {
            return relies_on(item);
        }
        let why = tr!("The new list replaces the current one, and the cluster relies on {item}.", item);
        refuse(
            why,
            tr!(
                "Repeat it in the list, as in {key}={list}",
                key,
                list = format!("{item},{value}").trim_end_matches(',')
            ),
        )
    };
    let among = |items: &[&'static str]| items.iter().copied().find(|item| has(value, item));
    let is_below = |least: u32| value.parse().is_ok_and(|number| (1..least).contains(&number));
    match (key.program, key.name.as_str()) {
        (Program::Apiserver, name @ "authorization-mode") => {
            among(&["AlwaysAllow", "AlwaysDeny"]).and_then(harms).or_else(|| lost(&["Node", "RBAC"], current(name)))
        }
        (Program::Apiserver, name @ "enable-admission-plugins") => {
            among(&["AlwaysDeny"]).and_then(harms).or_else(|| lost(&["NodeRestriction"], current(name)))
        }
        (Program::Apiserver, name @ "disable-admission-plugins") => {
            ["ServiceAccount", "NamespaceLifecycle", "Priority"]
                .into_iter()
                .find(|plugin| has(value, plugin) && !has(current(name), plugin))
                .and_then(relies_on)
        }
        (Program::Apiserver, "runtime-config") => {
            let off = value.split(',').filter_map(|item| item.trim().strip_suffix("=false"));
            off.into_iter()
                .find(|api| api.split('/').any(|part| ["v1", "all", "ga"].contains(&part)))
                .and_then(relies_on)
        }
        (Program::Etcd, name @ ("client-cert-auth" | "peer-client-cert-auth"))
        | (Program::Apiserver, name @ ("allow-privileged" | "enable-bootstrap-token-auth"))
            if flags.get(name).is_some_and(|before| is_on(before)) && !(is_set && is_on(value)) =>
        {
            relies_on(name)
        }
        (Program::Kubelet, name @ "rotateCertificates") if !(is_set && is_on(value)) => relies_on(name),
        (Program::Kubelet, "podPidsLimit") if is_below(100) => too_low("100"),
        (Program::Etcd, "max-request-bytes") if is_below(1_572_864) => too_low("1572864"),
        (Program::ControllerManager, "node-monitor-grace-period") if lasts_less(value, 20) => too_low("20s"),
        (Program::ControllerManager, "cluster-signing-duration") if lasts_less(value, 3600) => too_low("1h"),
        (_, "audit-log-path" | "log-file" | "log-outputs")
            if ["/etc", "/var/lib/etcd", "/var/lib/kubelet"].iter().any(|dir| Path::new(value).starts_with(dir)) =>
        {
            refuse(
                trs!("The component would get write access to a directory with the cluster's own files."),
                trs!("Choose a path such as /var/log/kubernetes/audit/audit.log."),
            )
        }
        (_, name) if name.ends_with("-file") && !value.is_empty() && !value.starts_with('/') => refuse(
            trs!("A file on the hosts needs an absolute path."),
            tr!("To upload a file from this machine, write {key}=@{value}", key, value),
        ),
        (Program::Apiserver, name @ "api-audiences") if is_set => {
            let before = if current(name).is_empty() { current("service-account-issuer") } else { current(name) };
            lost(&before.split(',').filter(|one| !one.is_empty()).collect::<Vec<_>>(), before)
        }
        (Program::ControllerManager, name @ "controllers") if is_set => {
            lost(&["*", "bootstrapsigner", "tokencleaner"], if current(name).is_empty() { "*" } else { current(name) })
        }
        (Program::Apiserver, "anonymous-auth") if is_set && !is_on(value) && has_probes => refuse(
            trs!(
                "kubelet probes the apiserver without credentials, and would kill it every few minutes. Joins need anonymous access too."
            ),
            trs!(
                "From Kubernetes 1.32, use apiserver.authentication-config=@FILE to allow only /livez, /readyz, /healthz and cluster-info."
            ),
        ),
        (Program::ControllerManager | Program::Scheduler, "leader-elect") if is_set && !is_on(value) => {
            refuse(trs!("The copies on several masters would all act at once."), trs!("Leave it out."))
        }
        (_, "bind-address" | "address") if is_set && !["0.0.0.0", "::"].contains(&value) => {
            let is_local =
                matches!(key.program, Program::ControllerManager | Program::Scheduler) && value == "127.0.0.1";
            refuse(trs!("One address cannot be right for all hosts and their clients."), tr!("Use {key}=0.0.0.0", key))
                .filter(|_| !is_local)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_dangerous_settings_are_refused() {
        let flags = [
            ("authorization-mode", "Node,RBAC"),
            ("enable-admission-plugins", "NodeRestriction"),
            ("service-account-issuer", "https://a"),
            ("allow-privileged", "true"),
            ("client-cert-auth", "true"),
        ];
        let flags = flags.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let is_refused = |typed: &&str| refusal(&typed.parse().unwrap(), &flags, true).is_some();
        let dangerous = "apiserver.service-cluster-ip-range=10.0.0.0/8 apiserver.authorization-mode=RBAC apiserver.anonymous-auth=false \
            apiserver.enable-admission-plugins=PodNodeSelector apiserver.api-audiences=b etcd.data-dir=/a etcd.peer-cert-file=/a \
            kubelet.cgroupDriver=systemd kubelet.authentication.x509.clientCAFile=/a kube-proxy.mode=ipvs scheduler.bind-address=10.0.0.1 \
            kubelet.authentication={} kube-proxy.clientConnection={} etcd.client-cert-auth=false apiserver.allow-privileged=false \
            apiserver.disable-admission-plugins=ServiceAccount apiserver.enable-admission-plugins=NodeRestriction,AlwaysDeny \
            apiserver.runtime-config=apps/v1=false apiserver.audit-log-path=/var/lib/etcd/a.log kubelet.rotateCertificates=false \
            kubelet.podPidsLimit=1 etcd.max-request-bytes=1024 controller-manager.node-monitor-grace-period=5s";
        let harmless = "apiserver.event-ttl=2h apiserver.authorization-mode=Node,RBAC,Webhook apiserver.api-audiences=https://a,b \
            apiserver.oidc-ca-file=/a etcd.listen-metrics-urls=http://0.0.0.0:2381 kubelet.maxPods=200 scheduler.bind-address=0.0.0.0 \
            kubelet.authentication.anonymous.enabled=false kube-proxy.clientConnection.qps=10 kubelet.podPidsLimit=-1 \
            apiserver.runtime-config=api/beta=false controller-manager.node-monitor-grace-period=1m30s etcd.client-cert-auth=true";
        assert_eq!(dangerous.split_whitespace().find(|one| !is_refused(one)), None);
        assert_eq!(harmless.split_whitespace().find(is_refused), None);
    }
}
