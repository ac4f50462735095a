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

impl Copies {
    pub(super) async fn restore_lost(&self) {
        let mut tried = BTreeMap::<TrackId, Instant>::new();
        loop {
            tried.retain(|_, at| at.elapsed() < RETRY_AFTER);
            let Some((track, item, purpose)) = self.next_lost(&tried).await else {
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
            if purpose == Purpose::Ahead {
                sleep(began.elapsed()).await;
            }
        }
    }

    /// Queued songs come first. The others are copied while the disk has space to spare.
    async fn next_lost(
        &self,
        tried: &BTreeMap<TrackId, Instant>,
    ) -> Option<(TrackId, ItemId, Purpose)> {
        let files = self.blobs.unobtainable();
        let mut lost: BTreeSet<_> = files.into_iter().map(|id| id.track()).collect();
        lost.retain(|track| !tried.contains_key(track));
        lost.first()?;
        let (changes, free) = (&self.queueing.changes, self.blobs.space().await?.above_reserve());
        let (state, node) = (changes.group.read(Shard::clone), changes.group.place());
        let find = move || {
            let queued = soonest_first(&state).into_iter().filter(|track| lost.contains(track));
            queued.chain(lost.iter().copied()).find_map(|track| {
                let item =
                    state.library().items_of(track).find(|it| is_read_by(&state, it, node))?;
                if state.is_queued(track) {
                    return Some((track, item.id, Purpose::Wanted));
                }
                (state.track(&track)?.bytes <= free).then_some((track, item.id, Purpose::Ahead))
            })
        };
        changes.compute(find).await.ok()?
    }
}
