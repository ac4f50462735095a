//! The network links of a real cluster. Each pair of a dialler (a node or a client) and a target (a
//! node) has its own TCP proxy, which can break each direction independently. It needs no root.
//!
//! ```no_run
//! # use jam_chaos::live::links::{End, Link, LinkCondition};
//! # async fn story(node: std::net::SocketAddr) -> std::io::Result<()> {
//! let link = Link::open("n1-n2", node, 7).await?;
//! println!("n1 dials {}", link.address());
//! link.set(LinkCondition::blackhole(), LinkCondition::default()); // n2 receives nothing from n1
//! link.set(LinkCondition::default(), LinkCondition::delay(50, 20));
//! link.half_open(End::Target); // n2 forgets its connections, n1 does not know
//! link.heal();
//! # Ok(()) }
//! ```
//!
//! A healthy link is transparent: it forwards bytes, FIN and RST as they arrive. A broken link
//! differs from a broken network in these ways:
//!
//! - The dialler's kernel always reaches the link's listener. A connection is therefore established
//!   at once, and only then refused, ignored or served. The link dials the target once both
//!   directions are open.
//! - A blackhole discards bytes that a network would lose and TCP would retransmit. A connection
//!   that lost bytes (or its FIN or RST) is dead until neither direction is a blackhole, and is
//!   then reset. A connection that has lost nothing continues.
//! - Acknowledgements are not affected, so one direction keeps working indefinitely while the other
//!   is a blackhole.
//! - RST travels in the direction of the bytes, and is delayed, held and discarded like them.

mod condition;
mod connection;
mod delay_line;
mod direction;
mod tally;

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::Instant;

use connection::LinkState;
use tally::Count;

pub use condition::{Gate, LinkCondition};
pub use delay_line::HELD_BYTES_MAX;
pub use tally::{Bytes, Tally};

/// One of the two ends of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum End {
    /// The end that opened the connection.
    Dialler,
    /// The end that accepted it.
    Target,
}

impl End {
    /// The opposite end.
    pub fn other(self) -> Self {
        match self {
            Self::Dialler => Self::Target,
            Self::Target => Self::Dialler,
        }
    }
}

/// The settings that a link's handles publish to its connections.
#[derive(Clone, Debug, Default)]
struct Settings {
    /// The direction from the dialler to the target.
    there: LinkCondition,
    /// The direction from the target to the dialler.
    back: LinkCondition,
    refuse: bool,
    closed: bool,
    /// The end that the last [`Link::half_open`] removed from the connections of that time. `None`
    /// once healed.
    gone: Option<End>,

    // One-off actions are counted, so that a connection that reads the settings late misses none.
    resets: u64,
    half_opens: u64,
    heals: u64,
}

impl Settings {
    /// Whether neither direction is a blackhole.
    fn passes(&self) -> bool {
        self.there.gate != Gate::Blackhole && self.back.gate != Gate::Blackhole
    }
}

/// A handle to a link. The link closes when its last handle is dropped.
#[derive(Clone)]
pub struct Link {
    state: Arc<LinkState>,
    address: SocketAddr,
    settings: Arc<watch::Sender<Settings>>,
}

impl Link {
    /// Opens a healthy link to a target, which may be down. The link listens on a free port of
    /// 127.0.0.1. Its random draws depend only on the seed and the name, but their timing depends
    /// on the machine.
    pub async fn open(name: &str, to: SocketAddr, seed: u64) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?;

        let state = Arc::new(LinkState {
            name: name.to_owned(),
            to,
            seed,
            epoch: Instant::now(),
            count: Count::default(),
        });
        let (sender, receiver) = watch::channel(Settings::default());
        tokio::spawn(connection::listen(listener, state.clone(), receiver));
        Ok(Self { state, address, settings: Arc::new(sender) })
    }

    /// The name that it was opened with.
    pub fn name(&self) -> &str {
        &self.state.name
    }

    /// The address at which it listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The address to which it forwards.
    pub fn target(&self) -> SocketAddr {
        self.state.to
    }

    /// Sets the condition of both directions: `there` leads from the dialler to the target, and
    /// `back` the other way.
    pub fn set(&self, there: LinkCondition, back: LinkCondition) {
        self.update(|settings| {
            settings.there = there;
            settings.back = back;
        });
    }

    /// Sets the condition from the dialler to the target.
    pub fn set_there(&self, there: LinkCondition) {
        self.update(|settings| settings.there = there);
    }

    /// Sets the condition from the target to the dialler.
    pub fn set_back(&self, back: LinkCondition) {
        self.update(|settings| settings.back = back);
    }

    /// The current conditions: from the dialler to the target, and back.
    pub fn ways(&self) -> (LinkCondition, LinkCondition) {
        let settings = self.settings.borrow();
        (settings.there.clone(), settings.back.clone())
    }

    /// Sets whether new connections are reset at once.
    pub fn refuse(&self, refuse: bool) {
        self.update(|settings| settings.refuse = refuse);
    }

    /// Resets both ends of all connections, whatever the conditions are. New connections are not
    /// affected.
    pub fn reset(&self) {
        self.update(|settings| settings.resets += 1);
    }

    /// Makes one end of all connections vanish: its socket sees a reset. The other end is not
    /// notified, and what it sends is discarded, until [`Link::heal`] or [`Link::reset`] resets it
    /// too. New connections are not affected.
    pub fn half_open(&self, gone: End) {
        self.update(|settings| {
            settings.gone = Some(gone);
            settings.half_opens += 1;
        });
    }

    /// Restores both directions and accepts new connections again. Connections that are half-open
    /// or have lost bytes are reset.
    pub fn heal(&self) {
        self.update(|settings| {
            settings.there = LinkCondition::default();
            settings.back = LinkCondition::default();
            settings.refuse = false;
            settings.gone = None;
            settings.heals += 1;
        });
    }

    /// Resets all connections and stops listening, permanently and for all handles.
    pub fn close(&self) {
        self.update(|settings| settings.closed = true);
    }

    /// The link's traffic counters.
    pub fn tally(&self) -> Tally {
        self.state.count.tally()
    }

    fn update(&self, change: impl FnOnce(&mut Settings)) {
        self.settings.send_modify(change);
    }
}

#[cfg(test)]
mod tests;
