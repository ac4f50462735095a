//! The leader decodes the long songs whose loudness was estimated, at low priority, and commits
//! what it measures.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::group::shard::Group;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::ids::TrackId;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{LibraryChange, SetLoudness};
use tokio::time::Instant;

use crate::blobs::{Blobs, SongError};

const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// The pause after a temporary failure, such as a song that is not here yet or a missing quorum.
const RETRY_AFTER: Duration = Duration::from_secs(60);
/// A song that is too damaged to be measured keeps its estimate. Its copy may be repaired by then.
const REFUSED_RETRY_AFTER: Duration = Duration::from_secs(24 * 3600);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// The leader's job that measures one estimated song in each run.
pub struct MeasureLoudness {
    blobs: Arc<Blobs>,
    /// Songs that failed, and when each is tried again.
    retry_at: BTreeMap<TrackId, Instant>,
}

impl MeasureLoudness {
    pub fn new(blobs: Arc<Blobs>) -> Self {
        Self { blobs, retry_at: BTreeMap::new() }
    }

    async fn measure(&self, group: &Group, id: TrackId) -> Result<(), SongError> {
        let loudness = self.blobs.measure(id).await?;

        let set = SetLoudness { track: id.to_wire(), loudness };
        let change = LibraryChange { caller: None, kind: Some(Kind::SetLoudness(set)) };
        let proposed = group.propose(Op::Library(Box::new(change)), PROPOSE_TIMEOUT).await;
        proposed.map(drop).map_err(|error| SongError::Relayed(ApiError::from(error).into()))
    }
}

impl Job for MeasureLoudness {
    const NEEDS: Needs = Needs::Lease;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    async fn run(&mut self, leader: &Leader) {
        self.retry_at.retain(|_, until| *until > Instant::now());
        let next = leader.group.read(|shard| {
            let mut estimated = shard.estimated_tracks();
            estimated.find(|id| !self.retry_at.contains_key(id) && !shard.is_lost(id))
        });
        let Some(id) = next else { return };

        let again_in = match self.measure(&leader.group, id).await {
            Ok(()) => return,
            Err(SongError::Unsupported(refusal)) => {
                tracing::warn!(song = %id, %refusal, "a song's loudness can't be measured; it keeps its estimate");
                REFUSED_RETRY_AFTER
            }
            Err(error) => {
                tracing::debug!(song = %id, %error, "could not measure a song's loudness yet");
                RETRY_AFTER
            }
        };
        self.retry_at.insert(id, Instant::now() + again_in);
    }
}
