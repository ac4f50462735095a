//! The leader defers the copies that a new node would wait for, and confirms those that have
//! reached a majority since.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use jam_engine::error::api_error::ApiError;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::SetDeferred;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_songs::blobs::{Blobs, Inventory, Neighbour};

use crate::changes::operation;
use crate::library::queueing::Queueing;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// Tracks in one operation.
const AT_ONCE: usize = 256;

pub(super) struct DeferCopies {
    queueing: Queueing,
    blobs: Arc<Blobs>,
    nodes: Vec<Node>,
}

struct Node {
    member: Neighbour,
    inventory: Inventory,
    answers: bool,
}

#[derive(Default)]
struct Plan {
    defer: Vec<TrackId>,
    /// By their holders.
    confirm: BTreeMap<Vec<u64>, Vec<TrackId>>,
}

impl Job for DeferCopies {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    async fn run(&mut self, leader: &Leader) {
        if let Err(error) = self.round(leader).await {
            tracing::debug!(%error, "could not defer or confirm copies");
        }
    }
}

impl DeferCopies {
    pub fn new(queueing: Queueing, blobs: Arc<Blobs>) -> Self {
        Self { queueing, blobs, nodes: Vec::new() }
    }

    async fn round(&mut self, leader: &Leader) -> Result<(), ApiError> {
        let state = leader.group.read(Shard::clone);
        if !state.defers_copies() || state.library().copies().next().is_none() {
            return Ok(());
        }
        let (members, lost) = (self.blobs.keepers(), self.blobs.lost());
        let mut known: BTreeMap<_, _> =
            self.nodes.drain(..).map(|node| (node.member.id, node.inventory)).collect();
        if members.iter().all(|it| it.voter)
            && state.deferred_tracks().iter(state.core()).next().is_none()
            && lost.is_empty()
        {
            return Ok(());
        }
        for member in members {
            let inventory = known.remove(&member.id).unwrap_or_default();
            self.nodes.push(Node { member, inventory, answers: true });
        }
        self.ask(&[]).await;
        let (nodes, seen, now) =
            (std::mem::take(&mut self.nodes), state.clone(), leader.clock.now());
        let plan = move || (Plan::of(&seen, now, &nodes, &lost), nodes);
        let (plan, nodes) = self.queueing.changes.compute(plan).await?;
        self.nodes = nodes;
        for tracks in plan.defer.chunks(AT_ONCE) {
            self.defer(leader, &state, tracks).await?;
        }
        for (holders, tracks) in &plan.confirm {
            for tracks in tracks.chunks(AT_ONCE) {
                self.confirm(leader, &state, holders, tracks).await?;
            }
        }
        Ok(())
    }

    async fn ask(&mut self, check: &[ContentHash]) {
        let (blobs, mut calls) = (&self.blobs, Vec::new());
        for Node { member, inventory, answers } in &mut self.nodes {
            calls.push(async move {
                *answers =
                    *answers && blobs.update_inventory(member, inventory, check).await.is_ok();
            });
        }
        join_all(calls).await;
    }

    /// The catalog may not know yet that a file is gone or changed, so the source looks first.
    async fn defer(
        &self,
        leader: &Leader,
        state: &Shard,
        tracks: &[TrackId],
    ) -> Result<(), ApiError> {
        let items_of = |track: TrackId| -> Vec<_> {
            state.library().items_of(track).map(|item| item.id).collect()
        };
        let items: Vec<_> = tracks.iter().copied().flat_map(items_of).collect();
        let present = self.queueing.sources.verify(&items).await;
        let mut tracks = tracks.to_vec();
        tracks.retain(|track| items_of(*track).iter().all(|item| present.contains(item)));
        propose(leader, SetDeferred { defer: to_wire(&tracks), ..SetDeferred::default() }).await
    }

    /// An inventory may list a file that has been removed since, so the holders are asked once
    /// more.
    async fn confirm(
        &mut self,
        leader: &Leader,
        state: &Shard,
        holders: &[u64],
        tracks: &[TrackId],
    ) -> Result<(), ApiError> {
        let files: Vec<_> = tracks.iter().map(|track| ContentHash::from(*track)).collect();
        self.ask(&files).await;
        let mut tracks = tracks.to_vec();
        tracks.retain(|track| {
            let still = holders_of(state, *track, &self.nodes);
            holders.iter().all(|node| still.contains(node))
        });
        let (confirm, holders) = (to_wire(&tracks), holders.to_vec());
        propose(leader, SetDeferred { confirm, holders, ..SetDeferred::default() }).await
    }
}

impl Plan {
    /// `lost`: files that no node has. They can't be queued until their source has copied them
    /// again.
    fn of(state: &Shard, now: SharedTime, nodes: &[Node], lost: &[ContentHash]) -> Self {
        let mut plan = Self::default();
        let voters = || nodes.iter().filter(|node| node.member.voter).map(|node| node.member.id);
        for (&track, _) in state.tracks().filter(|(track, _)| !state.is_lost(track)) {
            let holders = holders_of(state, track, nodes);
            let mut learners = nodes.iter().filter(|node| node.answers && !node.member.voter);
            let delays_vote = learners.any(|node| !holders.contains(&node.member.id));
            if !state.deferred_tracks().is_deferred(state.core(), &track) {
                let is_lost = lost.binary_search(&track.into()).is_ok();
                if (delays_vote || is_lost)
                    && state.deferred_tracks().may_defer(state.core(), track, now)
                {
                    plan.defer.push(track);
                }
            } else if 2 * voters().filter(|id| holders.contains(id)).count() > voters().count()
                && !(delays_vote && state.is_replaceable(track))
            {
                plan.confirm.entry(holders).or_default().push(track);
            }
        }
        plan
    }
}

/// A replaceable song also waits for its cover. One whose source is gone has to play without.
fn holders_of(state: &Shard, track: TrackId, nodes: &[Node]) -> Vec<u64> {
    let mut files = Blobs::files_of(state, track);
    if !state.is_replaceable(track) {
        files.truncate(1);
    }
    let holds = |node: &&Node| files.iter().all(|(id, _)| node.inventory.held.contains(id));
    nodes.iter().filter(|node| node.answers).filter(holds).map(|node| node.member.id).collect()
}

fn to_wire(tracks: &[TrackId]) -> Vec<Vec<u8>> {
    tracks.iter().map(|track| track.to_wire()).collect()
}

async fn propose(leader: &Leader, set: SetDeferred) -> Result<(), ApiError> {
    if !set.defer.is_empty() || !set.confirm.is_empty() {
        leader.group.propose(operation(None, Kind::SetDeferred(set)), PROPOSE_TIMEOUT).await?;
    }
    Ok(())
}
