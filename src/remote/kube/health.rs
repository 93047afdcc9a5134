//! Asks an apiserver whether it is ready for requests.

/// Answer of an apiserver about its health.
#[derive(Debug)]
pub struct Health {
    /// The path that has answered.
    pub path: &'static str,
    pub status: u16,
    /// Text from the server: clean it before you show it.
    pub body: String,
}

impl Health {
    /// Requests `/readyz` with `get`, which returns the HTTP status and the body. `/healthz` is ok also while an apiserver
    /// cannot fill its caches or shuts down, so it counts only if there is no `/readyz` (before Kubernetes 1.16).
    pub async fn ask<B: AsRef<[u8]>, E, F>(get: impl Fn(&'static str) -> F) -> Result<Self, E>
    where
        F: Future<Output = Result<(u16, B), E>>,
    {
        let of = |path, (status, body): (u16, B)| Self {
            path,
            status,
            body: String::from_utf8_lossy(body.as_ref()).into_owned(),
        };
        let ready = of("/readyz", get("/readyz").await?);
        if ready.status == 404 { Ok(of("/healthz", get("/healthz").await?)) } else { Ok(ready) }
    }

    pub fn is_ok(&self) -> bool {
        self.status == 200 && self.body.trim() == "ok"
    }

    /// Lines of the checks that have failed.
    pub fn failed(&self) -> impl Iterator<Item = &str> {
        self.body.lines().filter(|line| line.starts_with("[-]"))
    }
}
