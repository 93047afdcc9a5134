//! The review of OIDC tokens. Each issuer in the domain `example.com` exists, and signs its tokens with the word `practice`.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use serde_json::{Value, json};

use super::api::Reply;
use crate::formats::flags::flag;

/// Answers a token review for an apiserver with this command line.
pub(super) fn review(args: &[String], is_online: bool, body: &[u8]) -> Reply {
    let Some(mut review) = serde_json::from_slice::<Value>(body).ok().filter(Value::is_object) else {
        return Reply::unknown();
    };
    let user = user(args, is_online, review["spec"]["token"].as_str().unwrap_or_default());
    review["status"] = match user {
        Ok(name) => json!({ "authenticated": true, "user": { "username": name } }),
        Err(None) => json!({ "user": {}, "error": "invalid bearer token" }),
        Err(Some(why)) => json!({ "user": {}, "error": format!("[invalid bearer token, oidc: {why}]") }),
    };
    Reply::of(201, &review)
}

/// Fails without a reason if the token is not from the apiserver's issuer.
fn user(args: &[String], is_online: bool, token: &str) -> Result<String, Option<&'static str>> {
    let parts: Vec<_> = token.split('.').filter_map(|part| URL_SAFE_NO_PAD.decode(part).ok()).collect();
    let [_, claims, signature] = &parts[..] else { return Err(None) };
    let claims: Value = serde_json::from_slice(claims).map_err(|_| None)?;
    let issuer = flag(args, "oidc-issuer-url").filter(|issuer| claims["iss"] == *issuer).ok_or(None)?;
    if !is_online || !issuer.split('/').nth(2).is_some_and(|host| host.ends_with("example.com")) {
        Err(Some("authenticator not initialized"))
    } else if signature != b"practice" {
        Err(Some("verify token: failed to verify signature: failed to verify id token signature"))
    } else if claims["aud"].as_str() != flag(args, "oidc-client-id") {
        Err(Some("verify token: oidc: expected a different audience"))
    } else {
        Ok(format!("{issuer}#{}", claims["sub"].as_str().unwrap_or_default()))
    }
}
