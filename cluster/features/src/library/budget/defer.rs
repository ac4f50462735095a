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

use crate::changes::{NO_CALLER, operation};
use crate::library::queueing::Queueing;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// The most tracks in one operation.
const BATCH_TRACKS_MAX: usize = 256;

pub(super) struct DeferCopies {
    queueing: Queueing,
    blobs: Arc<Blobs>,
    nodes: Vec<Node>,
}

/// A member that keeps songs, with the files that it is known to hold.
struct Node {
    member: Neighbour,
    inventory: Inventory,
    /// Whether it has answered every call of this round.
    is_reachable: bool,
}

#[derive(Default)]
struct Plan {
    defer: Vec<TrackId>,
    /// The tracks to confirm, grouped by the nodes that hold them.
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

    /// Updates what each node holds, and commits which copies are deferred and which are confirmed.
    /// It asks no node while all of them vote and no copy is deferred or lost.
    async fn round(&mut self, leader: &Leader) -> Result<(), ApiError> {
        let state = leader.group.read(Shard::clone);
        if !state.defers_copies() || state.library().copies().next().is_none() {
            return Ok(());
        }

        let members = self.blobs.keepers();
        let lost = self.blobs.lost();
        let mut inventories: BTreeMap<_, _> =
            self.nodes.drain(..).map(|node| (node.member.id, node.inventory)).collect();
        let is_settled = members.iter().all(|member| member.voter)
            && state.deferred_tracks().iter(state.core()).next().is_none()
            && lost.is_empty();
        if is_settled {
            return Ok(());
        }

        for member in members {
            let inventory = inventories.remove(&member.id).unwrap_or_default();
            self.nodes.push(Node { member, inventory, is_reachable: true });
        }
        self.update_inventories(&[]).await;

        // The computation runs on another thread, so it takes the nodes and hands them back.
        let nodes = std::mem::take(&mut self.nodes);
        let planned_state = state.clone();
        let now = leader.clock.now();
        let make_plan = move || (Plan::of(&planned_state, now, &nodes, &lost), nodes);
        let (plan, nodes) = self.queueing.changes.compute(make_plan).await?;
        self.nodes = nodes;

        for tracks in plan.defer.chunks(BATCH_TRACKS_MAX) {
            self.defer(leader, &state, tracks).await?;
        }
        for (holders, tracks) in &plan.confirm {
            for tracks in tracks.chunks(BATCH_TRACKS_MAX) {
                self.confirm(leader, &state, holders, tracks).await?;
            }
        }
        Ok(())
    }

    /// Asks all nodes which files they hold, and whether they still hold those in `check`. A node
    /// whose call fails is left out for the rest of the round.
    async fn update_inventories(&mut self, check: &[ContentHash]) {
        let blobs = &self.blobs;
        let mut calls = Vec::new();
        for Node { member, inventory, is_reachable } in &mut self.nodes {
            calls.push(async move {
                if *is_reachable {
                    *is_reachable = blobs.update_inventory(member, inventory, check).await.is_ok();
                }
            });
        }
        join_all(calls).await;
    }

    /// Defers those tracks whose files still exist. The sources check the files first, because the
    /// catalog may not know yet that one is gone or changed.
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
        self.update_inventories(&files).await;

        let mut tracks = tracks.to_vec();
        tracks.retain(|track| {
            let current_holders = holders_of(state, *track, &self.nodes);
            holders.iter().all(|node| current_holders.contains(node))
        });

        let set = SetDeferred {
            confirm: to_wire(&tracks),
            holders: holders.to_vec(),
            ..SetDeferred::default()
        };
        propose(leader, set).await
    }
}

impl Plan {
    /// `lost` has the files that no node holds. They can't be queued until their source has copied
    /// them again.
    fn of(state: &Shard, now: SharedTime, nodes: &[Node], lost: &[ContentHash]) -> Self {
        let mut plan = Self::default();
        let voters = || nodes.iter().filter(|node| node.member.voter).map(|node| node.member.id);
        for (&track, _) in state.tracks().filter(|(track, _)| !state.is_lost(track)) {
            let holders = holders_of(state, track, nodes);
            let mut learners = nodes.iter().filter(|node| node.is_reachable && !node.member.voter);
            // A learner may vote only once it holds the track, unless the track is deferred.
            let delays_vote = learners.any(|node| !holders.contains(&node.member.id));

            if state.deferred_tracks().is_deferred(state.core(), &track) {
                let holding_voters = voters().filter(|id| holders.contains(id)).count();
                let is_on_majority = 2 * holding_voters > voters().count();
                let stays_deferred = delays_vote && state.is_replaceable(track);
                if is_on_majority && !stays_deferred {
                    plan.confirm.entry(holders).or_default().push(track);
                }
            } else {
                // `Blobs::lost` returns the hashes in order.
                let is_lost = lost.binary_search(&track.into()).is_ok();
                if (delays_vote || is_lost)
                    && state.deferred_tracks().may_defer(state.core(), track, now)
                {
                    plan.defer.push(track);
                }
            }
        }
        plan
    }
}

/// The reachable nodes that hold a track. For a replaceable song they must also hold its derived
/// files, such as the cover. A song whose source is gone has to play without those.
fn holders_of(state: &Shard, track: TrackId, nodes: &[Node]) -> Vec<u64> {
    let mut files = Blobs::files_of(state, track);
    if !state.is_replaceable(track) {
        files.truncate(1);
    }

    let holds = |node: &&Node| files.iter().all(|(id, _)| node.inventory.held.contains(id));
    nodes.iter().filter(|node| node.is_reachable).filter(holds).map(|node| node.member.id).collect()
}

fn to_wire(tracks: &[TrackId]) -> Vec<Vec<u8>> {
    tracks.iter().map(|track| track.to_wire()).collect()
}

async fn propose(leader: &Leader, set: SetDeferred) -> Result<(), ApiError> {
    if !set.defer.is_empty() || !set.confirm.is_empty() {
        leader.group.propose(operation(NO_CALLER, Kind::SetDeferred(set)), PROPOSE_TIMEOUT).await?;
    }
    Ok(())
}
