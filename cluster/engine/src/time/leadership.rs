//! Opens each leadership of this node with a `ClockEpoch`. Nothing is timestamped before that entry
//! is applied, because it tells all nodes whose clock is the reference, and whether the time was
//! continued.

use std::sync::Arc;
use std::time::Duration;

use jam_proto::shard::Shard;
use jam_proto::sync::readings::Reading;
use jam_proto::wire::log::v1::log_entry::Op;
use tokio::time::{Instant, sleep};

use super::outage::{Gap, Outage};
use super::voters::Voters;
use crate::group::shard::ProposeError;
use crate::task::poll;
use crate::time::presence::Presence;

/// The timeout of one attempt. The next attempt starts from the state at that time.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause between attempts, while a leader cannot reach a majority or has just been deposed.
const RETRY_EVERY: Duration = Duration::from_millis(5);
/// How often a leader confirms to its clock that it has its lease.
const CONFIRM_EVERY: Duration = Duration::from_secs(1);
/// How often it checks whether the listeners have returned after an outage.
const RETURNS_EVERY: Duration = Duration::from_millis(50);

/// Opens this node's leaderships and ends outages, for as long as the node runs.
pub async fn open_leaderships(voters: Voters, presence: Arc<Presence>) {
    let Voters { group, clock, .. } = &voters;
    let mut statuses = group.status_changes();
    let mut suspends = clock.broken();
    let mut outage: Option<Outage> = None;
    loop {
        let status = statuses.borrow_and_update().clone();
        suspends.mark_unchanged();
        let leads = status.leader == Some(status.id);

        if !leads {
            clock.step_down();
            if outage.take().is_some() {
                presence.end_returns();
            }
        } else if clock.leads_in() != Some(status.term) {
            clock.step_down();
            match open(&voters, &presence, status.term, status.id).await {
                Ok(found) => outage = found,
                Err(error) => {
                    tracing::debug!(term = status.term, %error, "could not start serving as the leader yet");
                    clock.step_down();
                    sleep(RETRY_EVERY).await;
                    continue;
                }
            }
        } else if status.leads_with_lease {
            if let Some(pending) = &outage
                && pending.end_if_due(group, &presence).await
            {
                outage = None;
            }
            // Ending it may have taken so long that the leadership has lapsed again.
            if clock.leads_in().is_some() {
                clock.note_leader(outage.is_some());
            }
        }
        let pause = async {
            match outage {
                Some(_) => sleep(RETURNS_EVERY).await,
                None => poll::pause(CONFIRM_EVERY).await,
            }
        };
        tokio::select! {
            changed = statuses.changed() => if changed.is_err() { return },
            _ = suspends.changed() => {}
            () = pause, if leads => {}
        }
    }
}

/// Commits the `ClockEpoch` for `term`. Returns the outage that this leader has to end, if any.
async fn open(
    voters: &Voters,
    presence: &Presence,
    term: u64,
    id: u64,
) -> Result<Option<Outage>, ProposeError> {
    let Voters { group, clock, .. } = voters;
    // The last timestamp and the current epoch must include all that earlier leaders have
    // committed.
    group.read_barrier(ATTEMPT_TIMEOUT).await?;
    group.raise_before_epoch().await;
    let shard = group.read(Shard::clone);
    let succession = shard.succession();
    let last_stamp = shard.last_stamp();
    let committed = succession.epoch;
    clock.set_round_trip(group.distance().round_trip());
    // Before the first epoch there is nothing to continue.
    let others = match committed == 0 || clock.continues(succession, last_stamp) {
        true => Vec::new(),
        false => read_voters(voters, term, id).await?,
    };
    clock.notices_sleep();
    let mut opened = clock.open(succession, last_stamp, (term, id), &others, clock.raw_ns());
    let gap = Gap::find(&shard, clock, &opened);
    if let Some(gap) = &gap {
        opened = gap.declare(group, clock, opened);
    }
    group.propose_epoch(Op::ClockEpoch(opened), ATTEMPT_TIMEOUT).await?;
    let (succession, stopped_at) = group.read(|shard| (*shard.succession(), shard.outage()));
    if (succession.term, succession.epoch) != (term, opened.epoch) {
        // Another node is already the leader.
        return Err(ProposeError::NotLeader { leader: None });
    }
    group.raise_if_new().await?;
    let outage = stopped_at.map(|at| Outage::begin(at, gap, clock.clone(), presence));
    // The idle pause runs on another thread, and may look as soon as the clock leads.
    presence.forget_idle_times();
    clock.lead(&succession);
    clock.note_leader(outage.is_some());
    // Commands are accepted from here on, so the scan of all rooms delays none of them.
    let playing = shard.rooms().filter(|(_, room)| shard.needs_listeners(room));
    presence.begin_leading(playing.map(|(code, _)| code.clone()).collect(), Instant::now());
    let continued = opened.epoch == committed;
    tracing::debug!(
        term,
        epoch = opened.epoch,
        continued,
        bound_ns = opened.error_bound_ns,
        drift_ppb = opened.drift_bound_ppb,
        "serving as the leader"
    );
    Ok(outage)
}

/// Reads the voters' clocks. That takes a while, during which another node may be elected.
async fn read_voters(voters: &Voters, term: u64, id: u64) -> Result<Vec<Reading>, ProposeError> {
    tracing::info!(term, "this node has no usable shared time; asking the voters for theirs");
    let watch = voters.clock.watch_for_sleep();
    let others = voters.read().await;
    if watch.has_slept() {
        // The first replies are from before the suspend.
        return Err(ProposeError::NotLeader { leader: None });
    }
    let status = voters.group.status();
    if (status.term, status.leader) != (term, Some(id)) {
        return Err(ProposeError::NotLeader { leader: None });
    }
    Ok(others)
}
