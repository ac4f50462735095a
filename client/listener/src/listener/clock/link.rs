//! The link to one node's clock: a connection that carries only probes.

use std::sync::Arc;
use std::time::Duration;

use jam_audio::clocks::{differ, slept_ns};
use jam_link::{Address, Backoff, Options, ProbeStream};
use jam_proto::sync::clock_follower::{Burst, LinkId, ProbePolicy, Prober};
use jam_proto::wire::v1::time_client::TimeClient;
use jam_proto::wire::v1::{ListenerReport, TimeProbe};
use jam_world::Clock;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::played_on::PlayedOn;
use crate::error::call_error::CallError;
use crate::net::connection::OPTIONS;
use crate::net::connection::nodes::NodeDirectory;

/// Probes have their own timeouts, and need no pings.
const PROBES: Options = Options { keep_alive: None, ..OPTIONS };
/// The least time between two reports to the source.
const REPORT_PAUSE: Duration = Duration::from_millis(700);
/// While connections keep failing, the least time between two of them grows to this.
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// A connection that lasted this long resets the backoff. An answered probe does not: the report
/// after it may be refused.
const STABLE_AFTER: Duration = Duration::from_secs(5);

/// The result of one burst of probes on a link.
pub(super) struct BurstResult {
    pub link: LinkId,
    /// The burst, or the reason why the node did not answer.
    pub burst: Result<Burst, String>,
}

pub(super) struct Link {
    pub id: LinkId,
    pub address: Address,
    pub nodes: Arc<NodeDirectory>,
    pub policy: watch::Receiver<ProbePolicy>,
    pub report: watch::Receiver<Option<ListenerReport>>,
    pub played_on: Arc<PlayedOn>,
    pub answers: mpsc::Sender<BurstResult>,
}

impl Link {
    /// Probes until the clock task has ended.
    pub async fn run(mut self) {
        let mut backoff = Backoff::default();
        loop {
            let began = Instant::now();
            let Err(why) = self.connected().await else { return };
            if !self.send_result(Err(why)).await {
                return;
            }

            if began.elapsed() >= STABLE_AFTER {
                backoff.reset();
            }
            let pause = Prober::retry_pause(*self.policy.borrow());
            // Jitter, so that listeners who lost the same node don't come back in step.
            let pause = pause.mul_f64(rand::random_range(0.7..1.0));
            if !self.pause_until(Instant::now() + pause).await {
                return;
            }
            // Losing the leader changes the policy, which ends the pause above at once.
            sleep_until(began + backoff.next_pause(BACKOFF_MAX)).await;
        }
    }

    /// Connects, and probes until the connection fails. Returns `Ok` if the clock task has ended.
    async fn connected(&mut self) -> Result<(), String> {
        let mut exchange = self.open().await?;
        let mut last_report = None;
        loop {
            let policy = *self.policy.borrow_and_update();
            let began = Instant::now();
            let pause = exchange.prober.begin(policy, exchange.machine.raw_ns());

            let is_report_due = last_report.is_none_or(|at: Instant| at.elapsed() >= REPORT_PAUSE);
            let is_source = policy.leader == Some(self.id);
            let report =
                if is_report_due && is_source { self.report.borrow().clone() } else { None };
            let report = report.map(|report| self.played_on.add_to(report));
            if report.is_some() {
                last_report = Some(began);
            }

            let burst = exchange.burst(report).await?;
            if !self.send_result(Ok(burst)).await || !self.pause_until(began + pause).await {
                return Ok(());
            }
        }
    }

    /// Connects to the node and opens a stream of time probes, unless its address no longer belongs
    /// to a member.
    async fn open(&self) -> Result<Exchange, String> {
        // Another machine may have the address by now, and must not get the token.
        if !self.nodes.all().contains(&self.address) {
            return Err("it is no longer a member".into());
        }

        let dialer = self.nodes.dialer();
        let dialed = dialer.dial_stream(&self.address, PROBES).await;
        let (connection, _) = dialed.map_err(|no_answer| no_answer.why)?;

        let machine = dialer.world().clock.clone();
        let prober = Prober::new(self.id);
        let sync = |probes| async move { TimeClient::new(connection).sync(probes).await };
        let opening = ProbeStream::open(machine.clone(), sync);
        match timeout(prober.reply_timeout(), opening).await {
            Ok(Ok(probes)) => Ok(Exchange {
                machine,
                probes,
                prober,
                members: Vec::new(),
                member_ids: Vec::new(),
            }),
            Ok(Err(status)) => Err(CallError::of(&status).message),
            Err(_) => Err("no answer".into()),
        }
    }

    /// Sends a result to the clock task. Returns `false` if that task has ended.
    async fn send_result(&self, burst: Result<Burst, String>) -> bool {
        self.answers.send(BurstResult { link: self.id, burst }).await.is_ok()
    }

    /// Sleeps until `until`, or until the policy changes. Returns `false` if the clock task has
    /// ended.
    async fn pause_until(&mut self, until: Instant) -> bool {
        tokio::select! {
            () = sleep_until(until) => true,
            changed = self.policy.changed() => {
                if changed.is_ok() {
                    // The policy changes several times in quick succession during a leader change.
                    sleep(Duration::from_millis(1)).await;
                }
                changed.is_ok()
            }
        }
    }
}

/// An open probe stream.
struct Exchange {
    machine: Arc<dyn Clock>,
    probes: ProbeStream,
    prober: Prober,
    /// The members' addresses. The node sends them only when they change, and each burst passes
    /// them on.
    members: Vec<String>,
    /// The ids that came with `members`.
    member_ids: Vec<u64>,
}

impl Exchange {
    /// Sends probes until the prober has a complete burst. The first probe carries `report`.
    async fn burst(&mut self, mut report: Option<ListenerReport>) -> Result<Burst, String> {
        let mut slept_before_ns = slept_ns(self.machine.as_ref());
        loop {
            let immediate = self.prober.is_immediate();
            let longest = self.prober.reply_timeout();
            let probe = TimeProbe { immediate, report: report.take(), ..TimeProbe::default() };
            let answers = match self.prober.train() {
                Some(train) => self.probes.train(train, longest).await,
                None => self.probes.exchange(probe, longest).await.map(|answer| vec![answer]),
            };

            let mut answers = answers.map_err(|status| status.message().to_owned())?.into_iter();
            let mut replies = answers.as_slice().iter().map(|(_, reply)| reply);
            if let Some(reply) = replies.rfind(|reply| !reply.members.is_empty()) {
                self.members = reply.members.clone();
                self.member_ids = reply.member_ids.clone();
            }

            let slept_now_ns = slept_ns(self.machine.as_ref());
            if differ(slept_now_ns, slept_before_ns) {
                // The machine was suspended, which invalidates the probes so far.
                self.prober.forget();
                slept_before_ns = slept_now_ns;
            } else if let Some(mut burst) =
                answers.find_map(|(probe, reply)| self.prober.take(probe, reply))
            {
                burst.last.members = self.members.clone();
                burst.last.member_ids = self.member_ids.clone();
                return Ok(burst);
            }
        }
    }
}
