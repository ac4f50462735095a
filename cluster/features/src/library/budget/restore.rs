//! Copies songs from this node's sources again when no running node has them, as after a restore
//! without songs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jam_engine::task::poll;
use jam_proto::ids::TrackId;
use jam_proto::library::ItemId;
use jam_proto::shard::Shard;
use jam_songs::blobs::Purpose;
use jam_songs::queued::soonest_first;
use tokio::time::{Instant, sleep};

use super::{Copies, is_read_by};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_AFTER: Duration = Duration::from_secs(20);

/// A lost song that one of this node's sources can provide.
struct LostSong {
    track: TrackId,
    item: ItemId,
    purpose: Purpose,
}

impl Copies {
    /// Copies lost songs from their sources, one at a time, for as long as the node runs. A song is
    /// tried at most once in `RETRY_AFTER`.
    pub(super) async fn restore_lost(&self) {
        let mut tried = BTreeMap::<TrackId, Instant>::new();
        loop {
            tried.retain(|_, tried_at| tried_at.elapsed() < RETRY_AFTER);
            let Some(LostSong { track, item, purpose }) = self.next_lost(&tried).await else {
                poll::pause(POLL_INTERVAL).await;
                continue;
            };

            let began = Instant::now();
            match self.queueing.sources.copy_for(item, purpose).await {
                Ok(_) => tracing::info!(song = %track, "copied a lost song from its source again"),
                Err(error) => {
                    tracing::warn!(song = %track, %error, "could not copy a lost song again")
                }
            }
            tried.insert(track, Instant::now());

            // Pausing as long as the copy took leaves half of the time to serving listeners.
            if purpose == Purpose::Ahead {
                sleep(began.elapsed()).await;
            }
        }
    }

    /// Queued songs come first. The others are copied while the disk has space to spare.
    async fn next_lost(&self, tried: &BTreeMap<TrackId, Instant>) -> Option<LostSong> {
        let files = self.blobs.unobtainable();
        let mut lost: BTreeSet<_> = files.into_iter().map(|id| id.track()).collect();
        lost.retain(|track| !tried.contains_key(track));
        if lost.is_empty() {
            return None;
        }

        let changes = &self.queueing.changes;
        let free = self.blobs.space().await?.above_reserve();
        let state = changes.group.read(Shard::clone);
        let node = changes.group.node_id();
        let find = move || {
            let queued = soonest_first(&state).into_iter().filter(|track| lost.contains(track));
            queued.chain(lost.iter().copied()).find_map(|track| {
                let item =
                    state.library().items_of(track).find(|item| is_read_by(&state, item, node))?;
                if state.is_queued(track) {
                    return Some(LostSong { track, item: item.id, purpose: Purpose::Wanted });
                }

                let fits = state.track(&track)?.bytes <= free;
                fits.then_some(LostSong { track, item: item.id, purpose: Purpose::Ahead })
            })
        };

        // If the computation fails, the caller looks again after its next pause.
        changes.compute(find).await.ok()?
    }
}
