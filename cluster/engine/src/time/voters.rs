//! A new leader that cannot continue its own clock reads the clocks of the other voters.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use jam_proto::sync::readings::Reading;
use jam_proto::wire::peer::v1::ReadClockRequest;
use jam_proto::wire::peer::v1::clocks_client::ClocksClient;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::Status;
use tonic::transport::Channel;

use super::clock::{CONTINUED_BOUND_NS_MAX, NodeClock};
use crate::group::shard::{Group, Member};
use crate::net::peers::NodeChannels;

/// The timeout for reading all voters in parallel. Commands wait meanwhile, so a voter that is down
/// must not cost more than an election.
const READ_TIMEOUT: Duration = Duration::from_millis(300);
/// A node that already votes may need another moment to start serving its ports.
const RETRY_EVERY: Duration = Duration::from_millis(20);
/// The number of readings per voter. The first one opens the connection, and the quickest one is
/// used.
const READINGS: usize = 3;
/// Error bounds near or above the limit for continuing a clock, which a quicker exchange on a busy
/// machine may bring below it, ns.
const IMPROVABLE_BOUND_NS: Range<i64> = CONTINUED_BOUND_NS_MAX * 4 / 5..CONTINUED_BOUND_NS_MAX * 4;
/// The timeout for those further exchanges. They delay commands, but a new epoch would interrupt
/// the music.
const IMPROVE_TIMEOUT: Duration = Duration::from_secs(1);

/// Reads the clocks of a group's other voters.
#[derive(Clone)]
pub struct Voters {
    /// The Raft group.
    pub group: Group,
    /// The channels to the other nodes.
    pub links: Arc<NodeChannels>,
    /// The clock that their readings are for.
    pub clock: Arc<NodeClock>,
}

impl Voters {
    /// Returns the quickest reading of each voter that replies within [`READ_TIMEOUT`]. The best
    /// running clock is read again if it narrowly misses the limit.
    pub async fn read(&self) -> Vec<Reading> {
        let deadline = Instant::now() + self.group.distance().extend_timeout(READ_TIMEOUT);
        let status = self.group.status();
        let others = status.members.iter().filter(|one| one.voter && one.id != status.id);
        let mut readings =
            join_all(others.clone().map(|voter| self.read_one(voter, deadline))).await;
        let running = others.zip(&mut readings).filter_map(|(voter, reading)| {
            Some((voter, reading.as_mut().filter(|reading| reading.continued)?))
        });
        let best = running.min_by_key(|(_, reading)| reading.error_bound.bound_ns);
        if let Some((voter, best)) = best {
            self.improve(voter, best).await;
        }
        tracing::debug!(?readings, "read the clocks of the voters");
        readings.into_iter().flatten().collect()
    }

    async fn improve(&self, voter: &Member, best: &mut Reading) {
        let deadline = Instant::now() + IMPROVE_TIMEOUT;
        while IMPROVABLE_BOUND_NS.contains(&best.error_bound.bound_ns) && Instant::now() < deadline
        {
            sleep(RETRY_EVERY).await;
            let reading = self.read_one(voter, deadline).await;
            *best = reading
                .filter(|it| it.error_bound.bound_ns < best.error_bound.bound_ns)
                .unwrap_or(*best);
        }
    }

    /// Reads a voter's clock `READINGS` times, or until the deadline, and returns the reading with
    /// the smallest error bound.
    async fn read_one(&self, voter: &Member, deadline: Instant) -> Option<Reading> {
        let mut quickest: Option<Reading> = None;
        let read_all = async {
            // Use a dedicated channel, so that no client request is queued ahead of the readings.
            let mut client = match self.links.own(&voter.addresses.peers) {
                Ok(channel) => ClocksClient::new(channel),
                Err(refusal) => {
                    return tracing::debug!(node = voter.id, %refusal, "is not an address");
                }
            };
            for _ in 0..READINGS {
                let reading = self.exchange_with_retries(voter.id, &mut client).await;
                let is_quicker = quickest
                    .as_ref()
                    .is_none_or(|best| reading.error_bound.bound_ns < best.error_bound.bound_ns);
                if is_quicker {
                    quickest = Some(reading);
                }
            }
        };
        if timeout_at(deadline, read_all).await.is_err() {
            tracing::debug!(node = voter.id, "did not report its time before the deadline");
        }
        quickest
    }

    async fn exchange_with_retries(
        &self,
        node: u64,
        client: &mut ClocksClient<Channel>,
    ) -> Reading {
        loop {
            match self.exchange(node, client).await {
                Ok(reading) => return reading,
                Err(status) => tracing::debug!(node, %status, "does not report its time"),
            }
            sleep(RETRY_EVERY).await;
        }
    }

    /// Reads a voter's clock once, between two readings of this machine's raw clock. Fails if this
    /// machine was suspended in between.
    async fn exchange(
        &self,
        node: u64,
        client: &mut ClocksClient<Channel>,
    ) -> Result<Reading, Status> {
        let mut request = self.links.request(ReadClockRequest {});
        self.group.sign(node, request.metadata_mut())?;
        let watch = self.clock.watch_for_sleep();
        let sent_ns = self.clock.raw_ns();
        let reply = client.read(request).await?.into_inner();
        let back_ns = self.clock.raw_ns();
        if watch.has_slept() {
            return Err(Status::aborted("this machine was suspended meanwhile"));
        }
        Reading::answered(sent_ns, &reply, back_ns)
            .map_err(|error| Status::internal(error.to_string()))
    }
}
