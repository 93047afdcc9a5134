//! Asks an apiserver what it makes of a token. The API stores no review.

use data_encoding::BASE64URL_NOPAD;
use serde_json::json;

use super::{KubeError, KubeLook, bytes, client::JSON};
use crate::remote::{SecretBytes, tls::Method};

const PATH: &str = "/apis/authentication.k8s.io/v1/tokenreviews";

/// The texts come from the apiserver, and are not cleaned.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Review {
    User(String),
    Refused(String),
}

impl KubeLook {
    pub async fn review_token(&self, token: &SecretBytes) -> Result<Review, KubeError> {
        let token = String::from_utf8_lossy(token.expose());
        let review = json!({ "apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": { "token": token.trim() } });
        let answer = self.answer(Method::POST, PATH, Some((JSON, &bytes(&review)))).await?;
        let status = &self.read(PATH, &answer)?["status"];
        Ok(match status["user"]["username"].as_str().filter(|_| status["authenticated"] == true) {
            Some(user) => Review::User(user.to_owned()),
            None => Review::Refused(status["error"].as_str().unwrap_or_default().to_owned()),
        })
    }

    /// Reviews an OIDC token that is valid apart from its signature. The reason for its refusal shows whether the apiserver has
    /// reached the issuer.
    pub async fn review_unsigned_token(&self, issuer: &str, client_id: &str) -> Result<Review, KubeError> {
        let now = jiff::Timestamp::now();
        // An apiserver caches its answer for each token.
        let claims =
            json!({ "iss": issuer, "aud": client_id, "sub": now.to_string(), "exp": now.as_second() + 86_400 });
        let parts = [json!({ "alg": "RS256" }).to_string(), claims.to_string(), "none".into()];
        let token = parts.map(|part| BASE64URL_NOPAD.encode(part.as_bytes())).join(".");
        self.review_token(&SecretBytes::new(token.into())).await
    }
}
