//! The lease, and the plays that no node has confirmed yet.
//!
//! A batch gets its number and is written to the disk before it is sent, and stays the same until a
//! node confirms it. So a crash, a lost answer or a second process can only repeat it, and the
//! cluster ignores a repeat.

use std::fs::File;

use jam_proto::plays::BATCH_SPANS_MAX;
use jam_proto::wire::v1::offline_client::OfflineClient;
use jam_proto::wire::v1::{LeaseRequest, PlayBatch, ReportedPlay};
use serde::{Deserialize, Serialize};
use tonic::Status;

use super::positions::Positions;
use super::store::Store;
use crate::error::Failure;
use crate::error::call_error::CallError;
use crate::net::connection::NodeClient;
use crate::surroundings;

const FILE: &str = "ledger";
/// Each running player holds a shared lock on this file.
const PLAYING: &str = "playing";
/// About a year of daily listening. Beyond it the oldest play is dropped.
const WAITING_MAX: usize = 20_000;
/// A renewal is saved only after the lease divided by this has passed. `jam host` contacts its node
/// every few seconds, which must not keep the disk awake.
const RENEWALS_PER_LEASE: u32 = 100;

#[derive(Default, Serialize, Deserialize)]
pub struct Ledger {
    /// The user and the nodes of the last contact. Without a login, they identify the folder.
    pub(crate) user: String,
    pub(crate) servers: Vec<String>,
    /// The id of the cluster of the last contact. Earlier releases left it empty.
    #[serde(default)]
    cluster: String,
    /// When the lease was last renewed, by this machine's clock.
    pub(crate) renewed_unix: i64,
    lease_secs: u32,
    /// Whether the login has ended, which locks the downloads until their owner has another.
    #[serde(default)]
    pub is_logged_out: bool,
    /// The last batch. Its plays are dropped once it is confirmed.
    batch: PlayBatch,
    waiting: Vec<Heard>,
    /// Earlier batches, which another login's ledger has too. A cluster that gets them from both
    /// counts them once.
    #[serde(default)]
    shared: Vec<PlayBatch>,
}

/// A play that is in no batch yet.
#[derive(Clone, Serialize, Deserialize)]
pub struct Heard {
    /// A random number that identifies the play when it is updated.
    pub serial: u64,
    /// Whether the play may still grow. Such a play is sent only when no player runs.
    pub is_open: bool,
    pub play: ReportedPlay,
}

impl Ledger {
    pub fn read(store: &Store) -> Result<Self, Failure> {
        store.read(FILE)
    }

    /// When the lease ends, or `None` if it has no end.
    pub fn expires_unix(&self) -> Option<i64> {
        (self.lease_secs > 0).then(|| self.renewed_unix + i64::from(self.lease_secs))
    }

    pub fn is_locked(&self) -> bool {
        self.is_logged_out || self.expires_unix().is_some_and(|expires| now_unix() > expires)
    }

    /// Locks the downloads, because their login has ended.
    pub(crate) fn log_out(store: &Store) -> Result<(), Failure> {
        Self::edit(store, |ledger| ledger.is_logged_out = true).map(drop)
    }

    /// Undoes [`Self::log_out`]. The lease stays as it is.
    pub(crate) fn log_in(store: &Store) -> Result<(), Failure> {
        Self::edit(store, |ledger| ledger.is_logged_out = false).map(drop)
    }

    pub fn unsent_plays(&self) -> usize {
        let shared: usize = self.shared.iter().map(|batch| batch.plays.len()).sum();
        shared + self.batch.plays.len() + self.waiting.len()
    }

    /// Open plays are held back until the returned file is closed.
    pub fn hold_open_plays(store: &Store) -> Result<File, Failure> {
        let file = store.lock_file(PLAYING)?;
        file.lock_shared().map_err(|error| store.failure(error))?;
        Ok(file)
    }

    /// Adds a play, or updates it.
    pub fn note(store: &Store, heard: &Heard) -> Result<(), Failure> {
        let noted = Self::edit(store, |ledger| {
            ledger.waiting.retain(|old| old.serial != heard.serial);
            ledger.waiting.push(heard.clone());
            if ledger.waiting.len() > WAITING_MAX {
                ledger.waiting.remove(0);
            }
        });
        noted.map(drop)
    }

    /// Starts the lease again, after a node has confirmed the login.
    pub fn renew(store: &Store, contact: &Contact, lease_secs: u32) -> Result<Self, Failure> {
        let saved = Self::read(store)?;
        let is_same_cluster = saved.cluster == contact.cluster;
        if !is_same_cluster && !saved.cluster.is_empty() {
            Positions::offer_again(store)?;
        }

        // Without a login, the time of the last contact also selects the folder.
        if contact.has_login && is_same_cluster && saved.is_current(lease_secs, now_unix()) {
            return Ok(saved);
        }

        Self::edit(store, |ledger| {
            ledger.cluster = contact.cluster.clone();
            ledger.user = contact.user.clone();
            ledger.servers = contact.servers.clone();
            ledger.renewed_unix = now_unix();
            ledger.lease_secs = lease_secs;
            ledger.is_logged_out = false;
            ledger.close_batch(store);
        })
    }

    /// Gives the downloads of another login the lease and the unreported plays, which also stay.
    pub(super) fn share(from: &Store, to: &Store) -> Result<(), Failure> {
        let ledger = Self::edit(from, |ledger| {
            ledger.close_batch(from);
            while !ledger.batch.plays.is_empty() {
                ledger.shared.push(ledger.batch.clone());
                ledger.batch.plays.clear();
                ledger.close_batch(from);
            }
        })?;

        // It numbers its later batches as another sender.
        let batch = PlayBatch::default();
        to.write(FILE, &Self { batch, waiting: Vec::new(), is_logged_out: false, ..ledger })
    }

    /// Whether a renewal would change too little to be saved.
    fn is_current(&self, lease_secs: u32, now_unix: i64) -> bool {
        let recent_secs = 0..i64::from(lease_secs / RENEWALS_PER_LEASE);
        let is_recent = lease_secs == 0 || recent_secs.contains(&(now_unix - self.renewed_unix));
        let was_saved = !self.batch.sender.is_empty();
        let is_unchanged = self.lease_secs == lease_secs && !self.is_logged_out;
        was_saved && is_recent && is_unchanged && self.unsent_plays() == 0
    }

    /// Reads, changes and writes the ledger under its lock.
    fn edit(store: &Store, change: impl FnOnce(&mut Self)) -> Result<Self, Failure> {
        let lock = store.lock_file(FILE)?;
        lock.lock().map_err(|error| store.failure(error))?;

        let mut ledger = Self::read(store)?;
        change(&mut ledger);
        store.write(FILE, &ledger)?;
        Ok(ledger)
    }

    /// Moves waiting plays into the next batch, unless the last one is unconfirmed.
    fn close_batch(&mut self, store: &Store) {
        if self.batch.sender.is_empty() {
            self.batch.sender = hex::encode(rand::random::<[u8; 16]>());
        }

        if self.batch.plays.is_empty() {
            let is_idle = store.lock_file(PLAYING).is_ok_and(|file| file.try_lock().is_ok());
            let ready = self.waiting.extract_if(.., |heard| is_idle || !heard.is_open);
            self.batch.plays = ready.take(BATCH_SPANS_MAX).map(|heard| heard.play).collect();
            if !self.batch.plays.is_empty() {
                self.batch.number += 1;
            }
        }
    }
}

/// A node that has answered.
pub struct Contact {
    pub(crate) node: NodeClient,
    /// The id of its cluster, in hex.
    pub(crate) cluster: String,
    pub(crate) user: String,
    pub(crate) servers: Vec<String>,
    pub(crate) has_login: bool,
}

impl Contact {
    /// Renews the lease, reports all plays, and exchanges the positions. Cancel safe.
    pub(crate) async fn check_in(&self, store: &Store) -> Result<(), Failure> {
        let mut client = self.node.service(OfflineClient::new);
        let lease = client.lease(LeaseRequest::default()).await.map_err(failure)?;
        let Ledger { mut batch, shared, .. } =
            Ledger::renew(store, self, lease.into_inner().lease_secs)?;

        for earlier in shared {
            let sent = PlayBatch { user: self.user.clone(), ..earlier.clone() };
            client.record(sent).await.map_err(failure)?;
            Ledger::edit(store, |ledger| ledger.shared.retain(|other| *other != earlier))?;
        }

        while !batch.plays.is_empty() {
            let number = batch.number;
            batch.user.clone_from(&self.user);
            client.record(batch).await.map_err(failure)?;

            let next = Ledger::edit(store, |ledger| {
                if ledger.batch.number == number {
                    ledger.batch.plays.clear();
                }
                ledger.close_batch(store);
            });
            batch = next?.batch;
        }

        Box::pin(Positions::exchange(store, self)).await
    }
}

pub fn now_unix() -> i64 {
    surroundings::world().clock.unix_secs()
}

pub(super) fn failure(status: Status) -> Failure {
    CallError::of(&status).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renewal_is_skipped_only_if_it_is_early_and_changes_nothing_else() {
        const LEASE_SECS: u32 = 10_000;
        let batch = PlayBatch { sender: "device".to_owned(), ..PlayBatch::default() };
        let mut ledger =
            Ledger { renewed_unix: 5_000, lease_secs: LEASE_SECS, batch, ..Ledger::default() };

        assert!(ledger.is_current(LEASE_SECS, 5_099));
        assert!(!ledger.is_current(LEASE_SECS, 5_100));
        assert!(!ledger.is_current(LEASE_SECS, 4_999), "the clock was set back");
        assert!(!ledger.is_current(0, 5_000), "the lease was turned off");
        assert!(!Ledger::default().is_current(0, 5_000), "this is the first contact");

        ledger.waiting.push(Heard { serial: 1, is_open: false, play: ReportedPlay::default() });
        assert!(!ledger.is_current(LEASE_SECS, 5_000));
    }
}
