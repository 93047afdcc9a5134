//! Gives a master a Node with its role, even if its kubelet cannot reach the API yet.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::{
    actions::{
        Action, ActionContext, ActionError, ShortCommand, Shown,
        bootstrap::{CRI_SOCKET, MarkRole},
        restart::Restart,
    },
    guard::Impact,
    remote::{
        kube::{KubeError, Taint, bytes},
        script::shell::q,
    },
};

/// Creates the Node of a master with its labels and taints, or adds them to the Node that exists. kubelet adopts an
/// existing Node when it starts.
#[derive(Debug, Clone)]
pub struct RegisterMaster {
    pub role: MarkRole,
    pub initial: InitialSettings,
    /// The restart of a kubelet whose Node is missing. A kubelet registers only once.
    pub restart: Option<Restart>,
}

/// The settings that kubelet applies only if it creates its Node itself.
#[derive(Debug, Clone, Default)]
pub struct InitialSettings {
    pub labels: BTreeMap<String, String>,
    pub taints: Vec<Taint>,
    pub provider_id: Option<String>,
}

impl RegisterMaster {
    fn object(&self) -> Value {
        let marks = &self.role.mark.marks;
        let labels: BTreeMap<_, _> = marks.labels.iter().chain(&self.initial.labels).collect();
        let is_new = |taint: &&Taint| marks.taints.iter().all(|own| own.key != taint.key || own.effect != taint.effect);
        let taints: Vec<_> = marks.taints.iter().chain(self.initial.taints.iter().filter(is_new)).collect();
        let annotations: BTreeMap<_, _> = self.role.socket.iter().map(|socket| (CRI_SOCKET, socket)).collect();
        json!({
            "apiVersion": "v1",
            "kind": "Node",
            "metadata": { "name": self.role.mark.node, "labels": labels, "annotations": annotations },
            "spec": { "taints": taints, "unschedulable": marks.unschedulable, "providerID": self.initial.provider_id },
        })
    }
}

impl Action for RegisterMaster {
    fn impacts(&self) -> Vec<Impact> {
        self.restart.iter().flat_map(Action::impacts).chain(self.role.impacts()).collect()
    }

    fn shown(&self) -> Shown {
        let mut commands: Vec<_> = self.restart.iter().map(|restart| restart.shown().commands).collect();
        let create = format!("echo {} | kubectl create -f -", q(&self.object().to_string()));
        let mut short: Vec<_> = self.restart.iter().flat_map(|restart| restart.shown().short).collect();
        short.push(ShortCommand::anywhere(&create));
        short.extend(self.role.shown().short);
        commands.push(create);
        commands.push(self.role.shown().commands);
        Shown { short, commands: commands.join("\n"), ..self.role.mark.shown() }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        // The restart comes first: once the Node exists, a resumed run could not tell that it is still needed.
        if let Some(restart) = &self.restart {
            restart.run(cx).await?;
        }
        match cx.api(&self.role.mark.at).await?.post("/api/v1/nodes", &bytes(&self.object())).await {
            Ok(_) => Ok(()),
            Err(KubeError::Refused { status: 409, .. }) => self.role.run(cx).await,
            Err(error) => Err(error.into()),
        }
    }
}

/// Registers masters before the scheduler starts. An admission webhook can be down until the controllers run, so a
/// refusal does not stop the restore: a later step tries again. Its description is the same for any masters, because it
/// is approved before the restored Nodes can be read.
#[derive(Debug, Clone)]
pub struct RegisterEarly(pub Vec<RegisterMaster>);

impl Action for RegisterEarly {
    fn impacts(&self) -> Vec<Impact> {
        self.0.iter().flat_map(Action::impacts).collect()
    }

    fn shown(&self) -> Shown {
        Shown {
            host: None,
            title: tr!("register the masters that are missing from the restored data"),
            commands: tr!("# for each one: restart kubelet, and create its Node with the masters' labels and taints"),
            short: vec![ShortCommand::anywhere(tr!(
                "# create a Node for each master that is missing from the restored data"
            ))],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        for master in &self.0 {
            match master.run(cx).await {
                Ok(()) => cx.say(master.shown().title),
                Err(error @ (ActionError::Kube(_) | ActionError::NotVerified(_))) => cx.say(error),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}
