//! Callbacks of russh: check the host key, and record messages from the host.

use std::sync::{Arc, Mutex, OnceLock};

use russh::{
    Channel, ChannelId, ChannelOpenFailure, Error,
    client::{ChannelOpenHandle as Reply, DisconnectReason, Handler, Msg, Session},
    keys::{PublicKey, PublicKeyOrCertificate},
};
use tokio::sync::Notify;

use crate::remote::{clean, locked};

use super::hostkey::{Records, Verdict};

/// Data from the callbacks of a connection, for error messages.
#[derive(Default)]
pub(super) struct Noticed {
    /// Key that the host presented, and the result of its check.
    pub key: OnceLock<(PublicKey, Verdict)>,
    /// That key or its certificate, as a line of OpenSSH.
    pub presented: OnceLock<String>,
    /// Why the connection ended, if known.
    pub goodbye: OnceLock<String>,
    refusals: Mutex<Vec<(ChannelOpenFailure, String)>>,
    refusal: Notify,
}

impl Noticed {
    /// Returns the message for a refused channel. russh returns only the code, and passes the message to a callback
    /// right after that. So two refusals with the same code at the same time may get each other's message.
    pub async fn refusal(&self, code: &ChannelOpenFailure) -> String {
        let take = || {
            let mut refusals = locked(&self.refusals);
            refusals.iter().position(|(c, _)| c == code).map(|at| refusals.remove(at).1)
        };
        for _ in 0..2 {
            let more = self.refusal.notified();
            if let Some(words) = take() {
                return words;
            }
            let _ = tokio::time::timeout(std::time::Duration::from_millis(100), more).await;
        }
        take().unwrap_or_default()
    }
}

type Chan = Channel<Msg>;
type Done = Result<(), Error>;

/// The callbacks of one connection.
pub(super) struct Client {
    /// Recorded keys of this host.
    pub records: Records,
    pub noticed: Arc<Noticed>,
}

impl Handler for Client {
    type Error = Error;

    async fn check_server_key(&mut self, presented: &PublicKeyOrCertificate) -> Result<bool, Error> {
        let (key, verdict, line) = match presented {
            PublicKeyOrCertificate::PublicKey { key, .. } => {
                (key.clone(), self.records.verdict(key), key.to_openssh()?)
            }
            PublicKeyOrCertificate::Certificate(certificate) => {
                let now = jiff::Timestamp::now().as_second().unsigned_abs();
                let verdict = self.records.verdict_on_certificate(certificate, now);
                (certificate.public_key().clone().into(), verdict, certificate.to_openssh()?)
            }
        };
        let _ = self.noticed.presented.set(line);
        let known = verdict == Verdict::Known;
        let _ = self.noticed.key.set((key, verdict));
        Ok(known)
    }

    async fn channel_open_failure(
        &mut self,
        _: ChannelId,
        reason: ChannelOpenFailure,
        description: &str,
        _: &str,
        _: &mut Session,
    ) -> Done {
        let mut refusals = locked(&self.noticed.refusals);
        if refusals.len() >= 32 {
            refusals.remove(0);
        }
        refusals.push((reason, clean::line(description)));
        drop(refusals);
        self.noticed.refusal.notify_waiters();
        Ok(())
    }

    async fn disconnected(&mut self, reason: DisconnectReason<Error>) -> Done {
        let (words, result) = match reason {
            DisconnectReason::ReceivedDisconnect(info) => (clean::line(&info.message), Ok(())),
            DisconnectReason::Error(e) => (clean::line(&e.to_string()), Err(e)),
        };
        let _ = self.noticed.goodbye.set(words);
        result
    }

    // banister never asks for forwarding, so it refuses every channel that a host opens. Dropping the reply handle
    // refuses the channel; the default methods would accept it.
    async fn server_channel_open_forwarded_tcpip(
        &mut self,
        _: Chan,
        _: &str,
        _: u32,
        _: &str,
        _: u32,
        _: Reply,
        _: &mut Session,
    ) -> Done {
        Ok(())
    }

    async fn server_channel_open_forwarded_streamlocal(&mut self, _: Chan, _: &str, _: Reply, _: &mut Session) -> Done {
        Ok(())
    }

    async fn server_channel_open_agent_forward(&mut self, _: Chan, _: Reply, _: &mut Session) -> Done {
        Ok(())
    }

    async fn server_channel_open_session(&mut self, _: Chan, _: Reply, _: &mut Session) -> Done {
        Ok(())
    }

    async fn server_channel_open_direct_tcpip(
        &mut self,
        _: Chan,
        _: &str,
        _: u32,
        _: &str,
        _: u32,
        _: Reply,
        _: &mut Session,
    ) -> Done {
        Ok(())
    }

    async fn server_channel_open_direct_streamlocal(&mut self, _: Chan, _: &str, _: Reply, _: &mut Session) -> Done {
        Ok(())
    }

    async fn server_channel_open_x11(&mut self, _: Chan, _: &str, _: u32, _: Reply, _: &mut Session) -> Done {
        Ok(())
    }
}
