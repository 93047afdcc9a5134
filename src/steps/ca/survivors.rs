//! Names the credentials that a rotation does not revoke, although the holder of the old ones can know them.

use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::Value;

use crate::{
    inspect::transition::Rotation,
    remote::{Program, clean, kube::Object},
    steps::{prelude::*, transition::objects::TOKEN_TYPE},
};

fn stored_token(secret: &Value) -> Option<(Object, Vec<u8>)> {
    Some((Object::of("secret", secret), STANDARD.decode(secret["data"]["token"].as_str()?).ok()?))
}

/// One sentence for each kind.
pub(super) async fn find(cx: &Ctx, rotation: &Rotation) -> Result<Vec<String>> {
    let mut apiservers =
        cx.answering().filter_map(|master| cx.observed.host(&master.name)?.components.get(Program::Apiserver));
    let file = apiservers.find_map(|apiserver| apiserver.flag("token-auth-file"));
    let mut all = Vec::from_iter(file.map(|path| {
        tr!("the static tokens in {path} stay valid, so replace them after a leak", path = clean::line(path))
    }));
    // Once the round has begun, banister's own replacements have the new key, too.
    let has_begun = cx.observed.transitions().rotation.is_some_and(|recorded| recorded.round == rotation.round);
    if let Some(keys) = rotation.token_keys.as_ref().filter(|_| !has_begun) {
        let (_, api) = cx.kube().await?;
        let secrets = api.list(&format!("/api/v1/secrets?fieldSelector=type%3D{TOKEN_TYPE}"), stored_token).await?;
        let names: Vec<_> =
            secrets.into_iter().filter(|(_, token)| keys.new.has_signed(token)).map(|(name, _)| name).collect();
        all.extend((!names.is_empty()).then(|| {
            tr!(
                "the old credentials could read these tokens from the new key, so delete their Secrets after a leak: {names}",
                names = some_of(&names)
            )
        }));
    }
    Ok(all)
}
