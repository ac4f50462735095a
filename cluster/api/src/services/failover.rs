//! Machines that come and go: each records in the log what it is, and whether it is leaving. The
//! leader moves the votes to match.

mod plan;
mod rebalance;
mod survival;

use std::time::Duration;

use futures_util::future::join;
use jam_engine::error::api_error::ApiError;
use jam_engine::group::shard::IdleBackoff;
use jam_proto::level::FeatureLevel;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::Machine;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::peer::v1::RebalanceReply;
use jam_proto::wire::v1::failover_server::Failover;
use jam_proto::wire::v1::{
    LeaveClusterReply, LeaveClusterRequest, ResumeMachineReply, ResumeMachineRequest,
    ShowFailoverReply, ShowFailoverRequest,
};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::{Request, Response, Status};

pub(crate) use self::rebalance::Rebalancer;
use crate::config::node_file::FOUNDER;

const CHECK_EVERY: Duration = Duration::from_millis(500);
const RETRY_EVERY: Duration = Duration::from_millis(100);
/// A new leader, or a broken connection, leaves a friend's machine unconnected for this long.
const CONNECT_EVERY: Duration = Duration::from_secs(2);
const COMMIT_TIMEOUT: Duration = Duration::from_secs(3);
/// Somebody waits to close the lid.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(10);

/// The `Failover` service.
#[derive(Clone)]
pub struct FailoverService {
    pub votes: Rebalancer,
    /// What the log should say about this process. `None`: it was set up by `--id` and `--peers`.
    pub own: watch::Sender<Option<Machine>>,
}

#[tonic::async_trait]
impl Failover for FailoverService {
    async fn show(
        &self,
        _: Request<ShowFailoverRequest>,
    ) -> Result<Response<ShowFailoverReply>, Status> {
        Ok(Response::new(self.votes.survival().await))
    }

    async fn leave(
        &self,
        request: Request<LeaveClusterRequest>,
    ) -> Result<Response<LeaveClusterReply>, Status> {
        let ends_party = request.get_ref().ends_party;
        let is_founder = self.votes.group.place() == FOUNDER && self.own.borrow().is_some();
        if ends_party && !is_founder {
            let why = "only the machine that started the party can end it";
            return Err(ApiError::Invalid(why.to_owned()).into());
        }
        self.change_own(|own| own.ends_party = ends_party);
        Ok(Response::new(if ends_party {
            self.end_party().await
        } else if self.is_visitor() {
            self.hand_back().await
        } else {
            done("The voters stay as they are.".to_owned())
        }))
    }

    async fn resume(
        &self,
        _: Request<ResumeMachineRequest>,
    ) -> Result<Response<ResumeMachineReply>, Status> {
        self.change_own(|own| {
            own.is_away = false;
            own.ends_party = false;
        });
        Ok(Response::new(ResumeMachineReply {}))
    }
}

impl FailoverService {
    /// Keeps this machine's record current, and finishes what a crash interrupted. Runs for as long
    /// as the node does.
    pub async fn run(self) {
        join(self.keep_settling(), self.stay_connected()).await;
    }

    async fn keep_settling(&self) {
        let mut idle_backoff = IdleBackoff::default();
        loop {
            for result in [self.record().await, self.votes.rebalance_if_due().await] {
                result.unwrap_or_else(|error| tracing::debug!(%error, "votes are not settled yet"));
            }
            idle_backoff.pause(&self.votes.group, CHECK_EVERY).await;
        }
    }

    /// Keeps a friend's connection to the leader open. A closing lid leaves no time for handshakes.
    async fn stay_connected(&self) {
        while self.is_visitor() {
            sleep(CONNECT_EVERY).await;
            if !self.is_away()
                && let Err(error) = self.votes.forwarder.catch_up(COMMIT_TIMEOUT).await
            {
                tracing::debug!(%error, "there is no connection to the leader");
            }
        }
    }

    /// Hands back the vote of a personal machine, unless that was tried already.
    pub async fn before_exit(&self) {
        if self.is_visitor() && !self.is_away() {
            let reply = self.hand_back().await;
            tracing::info!(keeps_vote = !reply.is_done, "this machine is leaving");
        }
    }

    fn is_visitor(&self) -> bool {
        self.votes.group.place() != FOUNDER
            && self.own.borrow().as_ref().is_some_and(|own| own.is_personal)
    }

    fn is_away(&self) -> bool {
        self.own.borrow().as_ref().is_some_and(|own| own.is_away)
    }

    fn change_own(&self, change: impl FnMut(&mut Machine)) {
        self.own.send_modify(|own| own.iter_mut().for_each(change));
    }

    async fn hand_back(&self) -> LeaveClusterReply {
        let group = &self.votes.group;
        let node = group.status().id;
        let votes = || group.voter_sets().iter().any(|set| set.contains(&node));
        let had_vote = votes();
        self.change_own(|own| own.is_away = true);
        let no_vote =
            || done("This machine has no vote, so the party does not need it.".to_owned());
        if !had_vote && !group.contact().is_live() {
            return no_vote();
        }
        match self.settle(|reply| !reply.voters.contains(&node)).await {
            Ok(reply) if reply.voters.contains(&node) => {
                kept("This machine keeps its vote", &reply)
            }
            Err(error) if had_vote || votes() => {
                failed("This machine may still have its vote", &error)
            }
            _ if had_vote => done(
                "This machine handed back its vote, and can vote again when it returns.".to_owned(),
            ),
            _ => no_vote(),
        }
    }

    async fn end_party(&self) -> LeaveClusterReply {
        let alone = || done("This machine is the only voter, so it can start alone.".to_owned());
        // Its record would only keep learners from getting a vote, and needs the feature level.
        let group = &self.votes.group;
        let members = group.status().members;
        let is_old = group.read(Shard::level) < FeatureLevel::HOUSEHOLD;
        if members.iter().filter(|it| it.voter || !is_old).count() == 1 {
            return alone();
        }
        match self.settle(|_| false).await {
            Ok(reply) if !reply.kept_because.is_empty() => {
                kept("The voters stay as they are", &reply)
            }
            Ok(reply) if reply.voters.len() == 1 => alone(),
            Ok(_) => done("Only this machine and the jamd services vote now.".to_owned()),
            Err(error) => failed("The other machines may still have their votes", &error),
        }
    }

    /// Commits this machine's record, and has the leader act on it.
    async fn settle(
        &self,
        is_enough: impl Fn(&RebalanceReply) -> bool,
    ) -> Result<RebalanceReply, ApiError> {
        let deadline = Instant::now() + LEAVE_TIMEOUT;
        let group = &self.votes.group;
        if group.settled_level().await < FeatureLevel::HOUSEHOLD {
            return Ok(RebalanceReply {
                voters: group.voter_sets().into_iter().flatten().collect(),
                kept_because:
                    "votes move only once all machines are upgraded and the feature level is raised"
                        .to_owned(),
                is_waiting: false,
            });
        }
        let mut last = Err(ApiError::Unknown);
        while let Ok(result) = timeout_at(deadline, self.settle_once()).await {
            match &result {
                Ok(reply) if is_enough(reply) || !reply.is_waiting => return result,
                Err(ApiError::NoQuorum) => return result,
                _ => last = result,
            }
            if Instant::now() + RETRY_EVERY >= deadline {
                break;
            }
            sleep(RETRY_EVERY).await;
        }
        last
    }

    async fn settle_once(&self) -> Result<RebalanceReply, ApiError> {
        // The network may be going down. Once the record is out, any leader can do the rest alone.
        if let Some(machine) = self.unrecorded() {
            self.votes.forwarder.propose(Op::SetMachine(machine), COMMIT_TIMEOUT).await?;
        }

        self.votes.forwarder.catch_up(COMMIT_TIMEOUT).await?;
        while self.unrecorded().is_some() {
            self.record().await?;
        }
        self.votes.rebalance_at_leader().await
    }

    async fn record(&self) -> Result<(), ApiError> {
        let Some(machine) = self.unrecorded() else { return Ok(()) };
        let forwarder = &self.votes.forwarder;
        forwarder.propose(Op::SetMachine(machine), COMMIT_TIMEOUT).await?;
        forwarder.catch_up(COMMIT_TIMEOUT).await
    }

    /// The record to propose, if the log has another one.
    fn unrecorded(&self) -> Option<Machine> {
        let (own, node) = (self.own.borrow().clone()?, self.votes.group.status().id);
        self.votes.group.read(|shard: &Shard| {
            let known = shard.machine(node);
            let own = Machine { node, revision: known.map_or(0, |it| it.revision), ..own };
            let may = shard.level() >= FeatureLevel::HOUSEHOLD && !shard.is_superseded(node);
            (may && known != Some(&own))
                .then(|| Machine { revision: own.revision.saturating_add(1), ..own })
        })
    }
}

fn done(summary: String) -> LeaveClusterReply {
    LeaveClusterReply { is_done: true, summary, is_waiting: false }
}

fn kept(what: &str, reply: &RebalanceReply) -> LeaveClusterReply {
    let summary = format!("{what}, because {}.", reply.kept_because);
    LeaveClusterReply { is_done: false, summary, is_waiting: reply.is_waiting }
}

fn failed(what: &str, error: &ApiError) -> LeaveClusterReply {
    let summary = match error {
        ApiError::NoQuorum => format!("{what}, because too few voters can be reached."),
        error => format!("{what}: {error}."),
    };
    LeaveClusterReply { is_done: false, summary, is_waiting: false }
}
