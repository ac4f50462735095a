//! The runner of the leader's background jobs.
//!
//! Every node runs every job's loop, and only the leader does the work. What is due follows from
//! replicated or stored state, so the next leader continues where this one stopped.

use std::sync::Arc;
use std::time::Duration;

use jam_proto::shard::Shard;

use crate::group::shard::{Group, GroupStatus, IdleBackoff};
use crate::task::poll;
use crate::time::clock::NodeClock;

/// A follower only cleans up, which is not worth waking for more often.
const FOLLOWER_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// What a job needs of this node's leadership.
#[derive(Clone, Copy, Debug)]
pub enum Needs {
    /// A majority has confirmed it recently.
    Lease,
    /// It has committed its clock epoch, so its time is the shared time and listeners report to it.
    /// Rooms have resumed from any outage.
    Clock,
    LeaseAndClock,
}

/// Work that the leader repeats.
pub trait Job: Send {
    const NEEDS: Needs;

    /// The time from one round to the next, as [`poll::pause`] takes it.
    fn interval(&self) -> Duration;

    /// Local cleanup before each round, which followers do too.
    fn clean_up(&mut self) {}

    /// Runs one round. It logs its own failures, and the next round tries again.
    fn run(&mut self, leader: &Leader) -> impl Future<Output = ()> + Send;
}

/// This node, as a possible leader.
#[derive(Clone)]
pub struct Leader {
    pub group: Group,
    pub clock: Arc<NodeClock>,
}

impl Leader {
    /// Runs a job for as long as the node runs.
    pub async fn repeat<J: Job>(self, mut job: J) {
        let mut statuses = self.group.status_changes();
        let mut idle_backoff = IdleBackoff::default();
        loop {
            let interval = job.interval();
            if interval < FOLLOWER_INTERVAL_MIN && !leads(&statuses.borrow()) {
                let elected = async { statuses.wait_for(leads).await.is_ok() };
                tokio::select! {
                    true = elected => {}
                    () = poll::pause(FOLLOWER_INTERVAL_MIN) => {}
                }
            } else {
                idle_backoff.pause(&self.group, interval).await;
            }
            job.clean_up();
            if self.has(J::NEEDS) {
                job.run(&self).await;
            }
        }
    }

    pub fn has(&self, needs: Needs) -> bool {
        match needs {
            Needs::Lease => self.group.status().leads_with_lease,
            Needs::Clock => {
                self.clock.leads_in().is_some() && self.group.read(Shard::outage).is_none()
            }
            Needs::LeaseAndClock => self.has(Needs::Clock) && self.has(Needs::Lease),
        }
    }
}

fn leads(status: &GroupStatus) -> bool {
    status.leader == Some(status.id)
}
