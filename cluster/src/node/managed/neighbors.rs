//! Keeps mDNS running on this machine's current address.

use std::net::SocketAddr;
use std::time::Duration;

use jam_engine::net::discovery::Discovery;
use tokio::time::Instant;

/// The pauses between mDNS queries double up to an hour, so a node without a leader starts over.
const RESTART_EVERY: Duration = Duration::from_secs(20);

#[derive(Default)]
pub(super) struct Neighbors {
    started: Option<Started>,
    /// The cluster family that is currently announced.
    family: Option<String>,
    discovery: Option<Discovery>,
}

/// The address on which mDNS was last started, and when.
#[derive(Clone, Copy)]
struct Started {
    address: SocketAddr,
    at: Instant,
}

impl Neighbors {
    /// Returns the addresses at which other members may be. A `family` is announced to other
    /// clusters.
    pub fn poll(
        &mut self,
        ca_fingerprint: &str,
        family: Option<&str>,
        own: SocketAddr,
        has_leader: bool,
    ) -> Vec<String> {
        let has_moved = self.started.is_none_or(|started| started.address != own);
        let is_old = self.started.is_some_and(|started| started.at.elapsed() > RESTART_EVERY);
        if has_moved || (is_old && !has_leader) || self.family.as_deref() != family {
            self.family = family.map(str::to_owned);
            self.started = Some(Started { address: own, at: Instant::now() });

            let started = Discovery::start(ca_fingerprint, own, family);
            // A failure is logged once for each address, not at every restart.
            if has_moved && let Err(error) = &started {
                tracing::warn!(%error, "can't use mDNS; if all addresses change, machines need a new join token");
            }
            self.discovery = started.ok();
        }

        self.discovery.as_mut().map(Discovery::found).unwrap_or_default()
    }

    /// Returns the addresses at which recovered or restored clusters of this family may be.
    pub fn of_family(&self, family: &str) -> Vec<String> {
        self.discovery.as_ref().map(|discovery| discovery.of_family(family)).unwrap_or_default()
    }
}
