//! Deletes songs that no room needs any more. After a grace period the leader commits that they are
//! forgotten, and each node removes their files once it has applied that.

use std::time::Duration;

use futures_util::future::join_all;
use jam_engine::group::shard::Group;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::ids::TrackId;
use jam_proto::shard::Outcome;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::ForgetTrack;
use jam_proto::wire::log::v1::log_entry::Op;

const POLL_INTERVAL: Duration = Duration::from_secs(10);
const FORGET_TIMEOUT: Duration = Duration::from_secs(2);
/// How many songs are forgotten in one run, so that these entries do not hold up others in the log.
const AT_ONCE: usize = 64;

/// Forgets the songs that no room has needed for this long.
pub struct ForgetUnused(pub Duration);

impl Job for ForgetUnused {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        POLL_INTERVAL.min(self.0)
    }

    async fn run(&mut self, Leader { group, clock }: &Leader) {
        let grace = Flicks::from_millis(i64::try_from(self.0.as_millis()).unwrap_or(i64::MAX));
        let now = clock.now();
        let (before, unused): (_, Vec<_>) = group.read(|shard| {
            let before = shard.aged(now) - grace;
            (before, shard.unused_before(before).take(AT_ONCE).collect())
        });

        join_all(unused.iter().map(|id| forget(group, id, before))).await;
    }
}

/// Proposes to forget a song. If it is needed again by the time that this is applied, it stays.
async fn forget(group: &Group, id: &TrackId, before: SharedTime) {
    let op = Op::ForgetTrack(ForgetTrack { track: id.to_wire(), unused_before: before.0 });
    match group.propose(op, FORGET_TIMEOUT).await {
        Ok(Outcome::Forgotten) => tracing::info!(song = %id, "deleted a song that no room needs"),
        Ok(_) => tracing::debug!(song = %id, "somebody needs this song again; keeping it"),
        Err(error) => tracing::debug!(song = %id, %error, "could not delete a song"),
    }
}
