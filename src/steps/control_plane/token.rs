//! Tests that every apiserver accepts service-account tokens.

use std::net::IpAddr;

use crate::{
    actions::kube::{Tokens, TokensAccepted, ask_tokens},
    remote::kube::ApiAt,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("kube.token", Risk::ReadOnly, EtcdNeed::NotNeeded);

/// Time limit for a new apiserver to load the service accounts.
const DEADLINE: Duration = Duration::from_mins(1);

pub struct TestTokens;

fn masters(cx: &Ctx) -> Vec<(HostName, IpAddr)> {
    cx.with_new().map(|n| (n.name.clone(), n.address)).collect()
}

pub struct TokenState {
    at: ApiAt,
    tokens: Tokens,
}

impl StepOn<Cluster> for TestTokens {
    const ABOUT: &'static About = &ABOUT;
    type State = TokenState;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let (at, _) = cx.kube().await?;
        let tokens = ask_tokens(&cx.remote, &at, &masters(cx)).await?;
        Ok(TokenState { at, tokens })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, TokenState { tokens: seen, .. }: &Self::State) -> Probe {
        if !seen.all_taken() {
            return Probe::Todo(seen.why_not());
        }
        let tokens = seen.shown.len();
        let masters = seen.masters;
        Probe::Done(tr!(
            "{tokens} tokens ({shown}), each accepted by all {masters} apiservers",
            tokens,
            shown = seen.shown.join(", "),
            masters
        ))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, TokenState { at, .. }: Self::State, plan: &mut Plan) -> Result<()> {
        plan.note(trs!("new tokens expire after 10 min; all tokens are sent only to the masters in the cluster file"));
        plan.wait(TokensAccepted { at, masters: masters(cx) }, DEADLINE);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_token_at_all_verifies_nothing() {
        assert!(!Tokens::default().all_taken());
        assert!(Tokens::default().why_not().contains("controller-manager"));
    }
}
