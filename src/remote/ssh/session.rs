//! A logged-in connection with its channels: commands, and tunnels to other addresses.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use russh::{
    ChannelOpenFailure, Error,
    client::{Handle, Msg},
};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{Instant, timeout},
};

use super::{
    Connected,
    channel::Channel,
    handler::{Client, Noticed},
    system::System,
    tunnel::Tunnel,
};

/// Maximum number of parallel commands in a session: sshd allows ten channels by default (`MaxSessions`), and two stay
/// free.
const EXECS: usize = 8;
/// Maximum number of relays among them. A relay can stay for the whole run.
const RELAYS: usize = 6;
/// Maximum number of new sessions for one command.
const REPLACEMENTS: usize = 32;
/// Deadline for opening a channel.
pub(super) const OPEN: Duration = Duration::from_secs(5);
/// Maximum time for a host to remove channels that have ended.
const FREES: Duration = Duration::from_secs(5);
/// Pause between two attempts during that time.
const ASK_AGAIN: Duration = Duration::from_millis(100);

/// The program that holds a connection.
pub(super) enum Link {
    /// With the time that the host may be silent.
    Russh(Handle<Client>, Arc<Noticed>, Duration),
    System(Box<System>),
}

/// A logged-in connection.
pub(super) struct Session {
    link: Link,
    execs: Arc<Semaphore>,
    relays: Arc<Semaphore>,
    /// Each running relay has a reference.
    relaying: Arc<()>,
    dead: AtomicBool,
    /// When the login was complete.
    pub since: Instant,
    /// Another login may need the user, so bulk streams use this session too.
    pub is_only: bool,
    /// Details of the login, for the caller.
    pub facts: Connected,
}

/// One of the [`RELAYS`] places.
pub(super) struct Seat {
    permit: OwnedSemaphorePermit,
    session: Arc<Session>,
}

impl Seat {
    /// The relay counts as running until the result is dropped.
    pub fn taken(self) -> (OwnedSemaphorePermit, Arc<()>) {
        (self.permit, self.session.relaying.clone())
    }
}

/// Why no channel opened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum NotOpened {
    /// The connection is lost; a new one may work.
    Gone,
    /// The host allows no more commands, and relays are among those that run. A new connection has room.
    Full,
    /// The host refused, with this code and message.
    Refused(ChannelOpenFailure, String),
    /// No answer in time.
    Slow(Duration),
}

impl Session {
    pub fn new(link: Link, is_only: bool, facts: Connected) -> Self {
        let [execs, relays] = [EXECS, RELAYS].map(|places| Arc::new(Semaphore::new(places)));
        Self {
            link,
            execs,
            relays,
            relaying: Arc::default(),
            dead: AtomicBool::new(false),
            since: Instant::now(),
            is_only,
            facts,
        }
    }

    /// Whether the connection is still up, as far as is known, and takes new channels.
    pub fn alive(&self) -> bool {
        let is_open = match &self.link {
            Link::Russh(handle, ..) => !handle.is_closed(),
            Link::System(system) => system.alive(),
        };
        is_open && !self.dead.load(Ordering::SeqCst)
    }

    /// Lets the next caller log in again, because this connection is full, or has stopped working before russh noticed. Its
    /// channels stay.
    pub fn give_up(&self) {
        self.dead.store(true, Ordering::SeqCst);
    }

    /// Gives up the session if a new one can help after this error. `count` is the number of new sessions for one command.
    pub fn is_worth_replacing(&self, error: &NotOpened, count: &mut usize) -> bool {
        let helps = match error {
            NotOpened::Gone => *count == 0,
            NotOpened::Full => *count < REPLACEMENTS,
            NotOpened::Refused(..) | NotOpened::Slow(_) => false,
        };
        if helps {
            *count += 1;
            self.give_up();
        }
        helps
    }

    /// Checks whether the host answers now; marks the connection as dead if it does not.
    pub async fn answers(&self) -> bool {
        if let Link::Russh(handle, ..) = &self.link
            && timeout(OPEN, handle.send_ping()).await.is_err()
        {
            self.give_up();
        }
        self.alive()
    }

    /// Whether a tunnel opens only if the other side has accepted it.
    pub fn confirms_tunnels(&self) -> bool {
        matches!(self.link, Link::Russh(..))
    }

    /// Waits for one of the [`EXECS`] places.
    pub async fn place(&self) -> Option<OwnedSemaphorePermit> {
        self.execs.clone().acquire_owned().await.ok()
    }

    /// `None` if all are taken.
    pub fn relay_seat(self: &Arc<Self>) -> Option<Seat> {
        Some(Seat { permit: self.relays.clone().try_acquire_owned().ok()?, session: self.clone() })
    }

    /// Starts a command. Nothing has started after an error.
    ///
    /// A busy sshd still counts channels that have ended, and refuses a new one until it has removed them. So this tries
    /// again, for at most [`FREES`].
    pub async fn start(&self, line: &str) -> Result<Channel, NotOpened> {
        let (handle, noticed, silence) = match &self.link {
            Link::Russh(handle, noticed, silence) => (handle, noticed, *silence),
            Link::System(system) => return system.start(line).map_err(|e| not_started(&e)),
        };
        let began = Instant::now();
        let channel = loop {
            match self.opened(noticed, silence.max(OPEN), handle.channel_open_session()).await {
                // sshd before 7.5 has the second code.
                Err(NotOpened::Refused(
                    ChannelOpenFailure::ConnectFailed | ChannelOpenFailure::AdministrativelyProhibited,
                    _,
                )) if began.elapsed() < FREES => {
                    if Arc::strong_count(&self.relaying) > 1 && began.elapsed() > ASK_AGAIN {
                        return Err(NotOpened::Full);
                    }
                    tokio::time::sleep(ASK_AGAIN).await;
                }
                other => break other?,
            }
        };
        channel.exec(true, line).await.map_err(|_| NotOpened::Gone)?;
        Ok(Channel::of_russh(channel, true))
    }

    /// Opens a byte stream from the host to another address; at most `limit` bytes can wait unread.
    pub async fn open_tunnel(self: &Arc<Self>, host: &str, port: u16, limit: usize) -> Result<Tunnel, NotOpened> {
        let channel = match &self.link {
            Link::Russh(handle, noticed, _) => {
                let opening = handle.channel_open_direct_tcpip(host, port.into(), "127.0.0.1", 0);
                Channel::of_russh(self.opened(noticed, OPEN, opening).await?, false)
            }
            Link::System(system) => system.tunnel(host, port).map_err(|e| not_started(&e))?,
        };
        Ok(Tunnel::new(channel, Bytes::new(), limit, self.clone()))
    }

    async fn opened(
        &self,
        noticed: &Noticed,
        deadline: Duration,
        opening: impl Future<Output = Result<russh::Channel<Msg>, Error>>,
    ) -> Result<russh::Channel<Msg>, NotOpened> {
        match timeout(deadline, opening).await {
            Ok(Ok(channel)) => Ok(channel),
            Ok(Err(Error::ChannelOpenFailure(code))) => {
                let words = noticed.refusal(&code).await;
                Err(NotOpened::Refused(code, words))
            }
            Ok(Err(_)) => Err(NotOpened::Gone),
            Err(_) if !self.alive() => Err(NotOpened::Gone),
            Err(_) => Err(NotOpened::Slow(deadline)),
        }
    }
}

fn not_started(error: &io::Error) -> NotOpened {
    NotOpened::Refused(ChannelOpenFailure::ResourceShortage, error.to_string())
}
