//! Copies a song to a majority before it is committed.

use std::sync::Arc;
use std::time::Duration;

use jam_engine::task::request;
use jam_proto::error_code::{ErrorCode, never_sent};
use jam_proto::ids::ContentHash;
use jam_proto::node_id;
use jam_proto::wire::peer::v1::HoldRequest;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::Status;
use tonic::metadata::MetadataValue;

use super::peers::{BACKGROUND_HEADER, TO_STORE_HEADER, signed};
use super::throttle::Urgency;
use super::{Blobs, Neighbour, SongError};

/// A node that is copying reports its progress at least once a second. One that is silent for this
/// long is no longer waited for.
const STALL_TIMEOUT: Duration = Duration::from_secs(5);

impl Blobs {
    /// As [`Blobs::copy_to_majority`]. If the song store is the home of songs, the file is also
    /// verified there.
    pub(super) async fn make_durable(
        self: &Arc<Self>,
        id: ContentHash,
        bytes: u64,
        urgency: Urgency,
    ) -> Result<Vec<u64>, SongError> {
        let _lease = self.lease(id);
        let holders = self.copy_to_majority(id, bytes, urgency).await?;
        if !self.home().is_store {
            return Ok(holders);
        }

        if !self.is_edge {
            Box::pin(self.ensure_stored(id)).await?;
            return Ok(holders);
        }

        // An edge has no credentials for the store, so it asks the holders until one succeeds.
        let mut failure = SongError::Unreachable(id);
        for node in self.others() {
            if holders.contains(&node.id) {
                match self.hold_at(&node, id, bytes, Some(TO_STORE_HEADER)).await {
                    Ok(()) => return Ok(holders),
                    Err(status) => failure = SongError::Relayed(status),
                }
            }
        }
        Err(failure)
    }

    /// Waits until a majority of the voters holds the song durably, and returns the nodes that do.
    /// This node counts if it votes. A voter that has been replaced does not count, because it will
    /// lose its vote. The remaining nodes continue to copy.
    async fn copy_to_majority(
        self: &Arc<Self>,
        id: ContentHash,
        bytes: u64,
        urgency: Urgency,
    ) -> Result<Vec<u64>, SongError> {
        let members = self.cluster.members();
        let own = self.cluster.own_id();
        let voters = members.iter().filter(|node| node.voter).count();
        let needed = voters / 2 + 1;
        let mut copies = members.iter().filter(|node| node.voter && node.id == own).count();
        let mut holders = vec![own];

        let header = (urgency == Urgency::Later).then_some(BACKGROUND_HEADER);
        let mut requests = JoinSet::new();
        for node in members.into_iter().filter(|node| node.id != own && !node_id::is_edge(node.id))
        {
            // A learner fetches it in its own order, after the songs that it needs for its vote.
            if urgency == Urgency::Later && !node.voter {
                continue;
            }

            let blobs = self.clone();
            requests.spawn(request::scope(request::current(), async move {
                let held = blobs.hold_at(&node, id, bytes, header).await;
                (node, held)
            }));
        }

        let mut full_voter = None;
        while copies < needed {
            match requests.join_next().await {
                Some(Ok((node, Ok(())))) => {
                    if node.voter && !node.is_replaced {
                        copies += 1;
                    }
                    holders.push(node.id);
                }
                Some(Ok((node, Err(status)))) => {
                    tracing::warn!(node = node_id::of(node.id), song = %id, %status, "a node did not accept a copy");
                    if node.voter && ErrorCode::of(&status) == Some(ErrorCode::DiskFull) {
                        full_voter = Some(node_id::of(node.id));
                    }
                }
                Some(Err(error)) => tracing::error!(song = %id, %error, "copying to a node failed"),
                None => return Err(too_few_copies(copies, needed, full_voter)),
            }
        }

        requests.detach_all();
        Ok(holders)
    }

    /// Asks a node to copy a song from this one, and waits until it holds the song durably.
    async fn hold_at(
        &self,
        node: &Neighbour,
        id: ContentHash,
        bytes: u64,
        header: Option<&'static str>,
    ) -> Result<(), Status> {
        let stalled = |_| Status::deadline_exceeded("the node stopped copying");
        let ask = async || {
            let from = self.cluster.own_id();
            let message = HoldRequest { id: id.to_wire().into(), bytes, from };
            let mut request = signed(&*self.cluster, node.id, message)?;
            if let Some(header) = header {
                request.metadata_mut().insert(header, MetadataValue::from_static("1"));
            }
            timeout(STALL_TIMEOUT, self.peers.to(node)?.hold(request)).await.map_err(stalled)?
        };

        let response = match ask().await {
            // If the caller that started a connection attempt has gone, the channel passes the
            // attempt's error to the next call.
            Err(status) if never_sent(&status) => ask().await?,
            asked => asked?,
        };

        let mut reports = response.into_inner();
        while let Some(report) =
            timeout(STALL_TIMEOUT, reports.message()).await.map_err(stalled)??
        {
            if report.durable {
                return Ok(());
            }
        }
        Err(Status::aborted("the node ended the transfer without storing the song"))
    }
}

/// `full_voter` is the id of a voter that had no space for the song.
fn too_few_copies(copies: usize, needed: usize, full_voter: Option<u64>) -> SongError {
    let Some(node) = full_voter else { return SongError::NoQuorum { copies, needed } };
    SongError::Relayed(ErrorCode::NoQuorum.status(format!(
        "only {copies} of the {needed} nodes that are needed have the song, and the disk of node {node} is full; free some space \
         there, or keep fewer copies with `jam library budget`"
    )))
}
