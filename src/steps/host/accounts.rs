//! Creates the users and groups that own the files of a new host.

use std::collections::BTreeSet;

use crate::{
    inspect::prerequisites::missing_accounts,
    remote::script::accounts::{Account, AccountKind},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("host.accounts", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct CreateAccounts(BTreeSet<Account>);

impl CreateAccounts {
    /// Returns `None` if there are no accounts to create.
    pub fn of(accounts: &BTreeSet<Account>) -> Option<Self> {
        (!accounts.is_empty()).then(|| Self(accounts.clone()))
    }
}

impl StepOn<Node> for CreateAccounts {
    const ABOUT: &'static About = &ABOUT;
    /// The accounts that are missing.
    type State = BTreeSet<Account>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        Ok(missing_accounts(cx.on(&node.name), &self.0).await?)
    }

    /// The plan that installs etcd depends on whether its user exists.
    fn ends_question(&self, cx: &Ctx, node: &Node) -> bool {
        self.0.iter().any(|account| account.name == cx.layout(node).etcd.user)
    }

    fn probe(&self, _: &Ctx, _: &Node, missing: &Self::State) -> Probe {
        if missing.is_empty() {
            return Probe::Done(tr!("the owners of all copied files exist"));
        }
        Probe::Todo(tr!("missing or different: {lacking}", lacking = join(missing.iter().map(Account::describe))))
    }

    async fn preview(&self, _: &Ctx, node: &Node, missing: Self::State, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        for Account { kind, name } in missing {
            match kind {
                AccountKind::User => {
                    plan.run(host, Do::AddUser { name: name.clone(), home: Path::new("/home").join(&name) });
                    plan.undo_run(host, Do::RemoveUser { name });
                }
                AccountKind::Group => {
                    plan.run(host, Do::AddGroup { name: name.clone() });
                    plan.undo_run(host, Do::RemoveGroup { name });
                }
            }
        }
        Ok(())
    }
}
