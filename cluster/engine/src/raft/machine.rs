//! The state machine: the shard in memory, rebuilt from snapshot and log.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, RwLock, RwLockReadGuard, RwLockWriteGuard};

use bytes::Bytes;
use futures_util::{Stream, TryStreamExt};
use jam_proto::level::{self, FeatureLevel, Newer};
use jam_proto::shard::{Outcome, Shard};
use jam_proto::wire::log::v1::{LogEntry, ShardSnapshot};
use openraft::entry::RaftEntry;
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder};
use prost::Message;

use super::observer::{AppliedEntry, ApplyObserver, Payload, SongChange};
use super::snapshot_pace::SnapshotPace;
use super::snapshots::Snapshots;
use super::types::{Answer, LogId, Proposal, Snapshot, SnapshotMeta, StoredMembership, Types};

/// The state that results from the applied log.
#[derive(Clone, Default)]
pub struct State {
    /// The rooms, sessions and tracks.
    pub shard: Shard,
    /// The last applied entry.
    pub applied: Option<LogId>,
    /// The last applied membership.
    pub membership: StoredMembership,
}

/// A handle for reading the state. Clones share it.
#[derive(Clone, Default)]
pub struct SharedState {
    state: Arc<RwLock<State>>,
    newer: Arc<OnceLock<String>>,
    is_snapshot_demanded: Arc<AtomicBool>,
}

impl SharedState {
    /// Keeps the next snapshot from being postponed. Openraft does not distinguish a requested
    /// snapshot from a scheduled one.
    pub(crate) fn demand_snapshot(&self) {
        self.is_snapshot_demanded.store(true, Ordering::Release);
    }

    /// If this build met data that a newer build wrote, returns a sentence that says why it can't
    /// continue the log.
    pub fn newer(&self) -> Option<&str> {
        self.newer.get().map(String::as_str)
    }

    /// Records that `what` was written by a newer build, and returns the error that stops Raft.
    fn stop_at(&self, what: &str, newer: Newer) -> io::Error {
        let sentence = format!(
            "{what} was written by a newer build ({newer}). Nothing is lost: install the build that the other nodes \
             run, and start this node again"
        );
        io::Error::other(self.newer.get_or_init(|| sentence).clone())
    }

    /// Locks the state for reading.
    ///
    /// # Panics
    /// Panics if applying an entry has panicked, since no reader may see a partly changed state.
    pub fn read(&self) -> RwLockReadGuard<'_, State> {
        self.state.read().expect("applying an entry never panics")
    }

    fn write(&self) -> RwLockWriteGuard<'_, State> {
        self.state.write().expect("applying an entry never panics")
    }
}

/// The state machine that openraft uses.
pub struct Machine {
    state: SharedState,
    snapshots: Snapshots,
    observer: Arc<dyn ApplyObserver>,
    known: FeatureLevel,
    pace: SnapshotPace,
}

impl Machine {
    /// Creates a state machine that has applied nothing yet, for a build that supports feature
    /// levels up to `known`.
    pub fn new(
        snapshots: Snapshots,
        observer: Arc<dyn ApplyObserver>,
        known: FeatureLevel,
    ) -> Self {
        Self {
            state: SharedState::default(),
            snapshots,
            observer,
            known,
            pace: SnapshotPace::default(),
        }
    }

    /// Decodes the entries of a proposal. The node stops before an entry that this build can't
    /// apply, because skipping it would make this node's rooms diverge from the others'.
    fn decode(&self, index: u64, proposal: &Proposal) -> io::Result<Vec<LogEntry>> {
        let entries = proposal.decode().map_err(io::Error::other)?;
        for entry in &entries {
            level::check_entry(entry, self.known)
                .map_err(|newer| self.state.stop_at(&format!("log entry {index}"), newer))?;
        }
        Ok(entries)
    }

    /// Returns a handle for reading the state.
    pub fn state(&self) -> SharedState {
        self.state.clone()
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotData = Bytes;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> Result<(Option<LogId>, StoredMembership), io::Error> {
        let state = self.state.read();
        Ok((state.applied, state.membership.clone()))
    }

    /// Applies committed entries in order. For each one, the proposer and the observer are notified
    /// while the state is still locked.
    async fn apply<S>(&mut self, mut entries: S) -> Result<(), io::Error>
    where
        S: Stream<Item = Result<EntryResponder<Types>, io::Error>> + Unpin + OptionalSend,
    {
        while let Some((entry, responder)) = entries.try_next().await? {
            let (term, index) = term_and_index(entry.log_id());
            let decoded = match &entry.payload {
                EntryPayload::Normal(proposal) => {
                    self.pace.add_entry(proposal.bytes().len());
                    self.decode(index, proposal)?
                }
                EntryPayload::Blank | EntryPayload::Membership(_) => Vec::new(),
            };
            let payload = match &entry.payload {
                EntryPayload::Blank => Payload::Blank,
                EntryPayload::Membership(membership) => Payload::Members(membership.to_string()),
                EntryPayload::Normal(proposal) => Payload::Batch(proposal.bytes()),
            };

            let mut state = self.state.write();
            let state = &mut *state;
            state.applied = Some(entry.log_id());
            if let EntryPayload::Membership(membership) = &entry.payload {
                state.membership = StoredMembership::new(Some(entry.log_id()), membership.clone());
            }

            let mut answer = Answer(Vec::with_capacity(decoded.len()));
            let mut done = AppliedEntry::new(term, index, payload);
            done.events.reserve(decoded.len());
            for operation in &decoded {
                let applied = state.shard.apply_phrased(term, operation);
                if let Outcome::Track(track) = &applied.outcome {
                    done.songs.push(SongChange::Needed(track.clone()));
                }
                done.songs.extend(applied.gone.into_iter().map(SongChange::Released));
                done.evicted.extend(applied.evicted);
                done.events.extend(applied.events);
                answer.0.push(applied.outcome);
            }
            // The proposer gets its outcome first, because the observer may wake many watchers.
            if let Some(responder) = responder {
                responder.send(answer);
            }
            self.observer.applied(&done, &state.shard);
        }
        Ok(())
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<Builder> {
        let is_demanded = self.state.is_snapshot_demanded.swap(false, Ordering::AcqRel);
        if !force && !is_demanded && self.pace.postpones(self.snapshots.bytes()) {
            return None;
        }
        self.pace = SnapshotPace::default();
        Some(self.get_snapshot_builder().await)
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        let state = Some(self.state.read().clone());
        Builder { state, snapshots: self.snapshots.clone() }
    }

    /// Decodes and saves a leader's snapshot, and then replaces the state with it. The old state is
    /// dropped on a blocking thread, outside the lock.
    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        snapshot: Bytes,
    ) -> Result<(), io::Error> {
        let bytes = snapshot.clone();
        let known = self.known;
        let state = self.state();
        let shard = self
            .snapshots
            .blocking(move || {
                let wire = ShardSnapshot::decode(bytes).map_err(io::Error::other)?;
                level::check_snapshot(&wire, known)
                    .map_err(|newer| state.stop_at("the snapshot", newer))?;
                Shard::from_wire(&wire).map_err(io::Error::other)
            })
            .await?;

        self.snapshots.save(meta.clone(), snapshot).await?;
        let installed =
            State { shard, applied: meta.last_log_id, membership: meta.last_membership.clone() };
        let before = {
            let mut state = self.state.write();
            let before = std::mem::replace(&mut *state, installed);
            let (term, index) = meta.last_log_id.map_or((0, 0), term_and_index);
            self.observer.snapshot_installed(term, index, &state.shard);
            before
        };

        self.snapshots
            .blocking(move || {
                drop(before);
                Ok(())
            })
            .await
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot>, io::Error> {
        let loaded = self.snapshots.load().await?;
        Ok(loaded.map(|(meta, snapshot)| Snapshot { meta, snapshot }))
    }
}

fn term_and_index(id: LogId) -> (u64, u64) {
    (id.committed_leader_id().term, id.index)
}

/// A frozen copy of the state, from which one snapshot is built.
pub struct Builder {
    state: Option<State>,
    snapshots: Snapshots,
}

impl RaftSnapshotBuilder<Types> for Builder {
    type SnapshotData = Bytes;

    async fn build_snapshot(&mut self) -> Result<Snapshot, io::Error> {
        let state = self.state.take();
        let State { shard, applied, membership } =
            state.ok_or_else(|| io::Error::other("this state was saved already"))?;
        let meta = SnapshotMeta { last_log_id: applied, last_membership: membership };
        // The shard is also dropped on the blocking thread. Parts that changed meanwhile are no
        // longer shared, and are slow to free.
        let encode = move || Ok(Bytes::from(shard.to_wire().encode_to_vec()));
        let snapshot = self.snapshots.blocking(encode).await?;
        self.snapshots.save(meta.clone(), snapshot.clone()).await?;
        Ok(Snapshot { meta, snapshot })
    }
}
