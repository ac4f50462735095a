//! For operators: one node more, or one less. The leader decides, and the log remembers, so a later leader finishes what this one
//! began. Asking twice does no harm.

use std::time::Duration;

use jam_proto::level::FeatureLevel;
use jam_proto::shard::{Outcome, Shard, VACANT};
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{AddNode, RemoveNode};
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::{AddReply, AddRequest, NodeReport, RemoveReply, RemoveRequest};
use tokio::time::Instant;
use tonic::{Response, Status};

use super::cluster::ClusterService;
use super::replace::check_place;
use crate::api_error::ApiError;
use crate::forward::{Leader, LeaderEndpoint, RequestKind};
use crate::links::judge;
use crate::shard::Member;

const TIMEOUT: Duration = Duration::from_secs(5);

impl ClusterService {
    pub(super) async fn add_at_leader(&self, request: AddRequest) -> Result<AddReply, ApiError> {
        let deadline = Instant::now() + TIMEOUT;
        let added = self.forwarder.at_leader(RequestKind::Edit, deadline, |leader| async move {
            let Leader::There(LeaderEndpoint { channel, .. }) = leader else {
                return self.add_here(request).await;
            };
            let request = self.forwarder.links().request(request);
            relayed(ClusterClient::new(channel).add(request).await)
        });
        added.await
    }

    pub(super) async fn remove_at_leader(
        &self,
        request: RemoveRequest,
    ) -> Result<RemoveReply, ApiError> {
        let deadline = Instant::now() + TIMEOUT;
        let removed = self.forwarder.at_leader(RequestKind::Edit, deadline, |leader| async move {
            let Leader::There(LeaderEndpoint { channel, .. }) = leader else {
                return self.remove_here(request).await;
            };
            let request = self.forwarder.links().request(request);
            relayed(ClusterClient::new(channel).remove(request).await)
        });
        removed.await
    }

    /// Has the log keep a place for a new node. That node joins as a replacement does.
    pub(super) async fn add_here(&self, request: AddRequest) -> Result<AddReply, ApiError> {
        let place = request.node;
        self.expect_current(place, "cluster add").await?;
        if self.group.status().members.iter().any(|member| member.place == place && member.voter) {
            return Err(ApiError::Invalid(format!(
                "node {place} is a member already; `jam cluster replace {place}` is for a node whose disk was lost"
            )));
        }
        match self.group.propose(Op::AddNode(AddNode { place }), TIMEOUT).await? {
            Outcome::Node(id) => {
                tracing::info!(place, id, "a place waits for a new node");
                Ok(AddReply { id })
            }
            other => Err(ApiError::strange(&other)),
        }
    }

    /// Has the log vacate a place, and takes its nodes out of the membership.
    pub(super) async fn remove_here(
        &self,
        request: RemoveRequest,
    ) -> Result<RemoveReply, ApiError> {
        let place = request.node;
        self.expect_current(place, "cluster remove").await?;
        let members = self.group.status().members;
        let first = members.iter().find(|member| member.place == place).map(|member| member.id);
        let Some(holder) = self.group.read(|shard| shard.replacement(place)).or(first) else {
            let sentence = format!("there is no node {place}; `jam cluster members` lists them");
            return Err(ApiError::NodeUnknown(sentence));
        };
        let mut lacking = 0;
        if holder != VACANT {
            let staying = self.judge_removal(request, &members).await?;
            lacking = staying.iter().map(|report| report.songs_missing).max().unwrap_or(0);
            if self.group.place() == place {
                self.group.hand_over().await;
                return Err(ApiError::NotLeader);
            }
            let staying = staying.iter().map(|report| report.id).collect();
            let op = Op::RemoveNode(RemoveNode { place, holder, staying });
            if self.group.propose(op, TIMEOUT).await? != Outcome::Node(VACANT) {
                return Err(ApiError::Unavailable("the members changed meanwhile".to_owned()));
            }
            tracing::info!(place, lacking, "a node is removed");
        }
        // The log has it, so it will happen. No error may say that it won't.
        self.group.finish_removals().await.map_err(|_| ApiError::Unknown)?;
        let voters = self.group.status().members.into_iter();
        let voters = voters.filter(|member| member.voter && member.place != place);
        Ok(RemoveReply { voters: voters.map(|member| member.place).collect(), lacking })
    }

    /// Checks that this node leads, has applied all that was acknowledged, and that the cluster knows the command.
    async fn expect_current(&self, place: u64, command: &'static str) -> Result<(), ApiError> {
        check_place(place)?;
        self.group.read_barrier(TIMEOUT).await?;
        let (needed, in_force) = (FeatureLevel::MEMBERS, self.group.read(Shard::level));
        if in_force < needed {
            return Err(ApiError::LevelNeeded { command, needed, in_force });
        }
        Ok(())
    }

    /// The reports of the voters that stay and answer, if the cluster can do without the others.
    async fn judge_removal(
        &self,
        request: RemoveRequest,
        members: &[Member],
    ) -> Result<Vec<NodeReport>, ApiError> {
        let committed = self.group.status().applied;
        let is_vacant = |place| self.group.read(|shard| shard.replacement(place) == Some(VACANT));
        let stays = |it: &&Member| it.voter && it.place != request.node && !is_vacant(it.place);
        let voters: Vec<&Member> = members.iter().filter(stays).collect();
        let mut reports = self.inspect_all().await.reports;
        reports.retain(|report| voters.iter().any(|voter| voter.id == report.id));
        // One that can't write its log would not help to commit.
        reports.retain(|report| report.stall.is_none());
        judge_staying(request, &voters, &reports, committed)?;
        Ok(reports)
    }
}

fn relayed<T>(reply: Result<Response<T>, Status>) -> Result<T, ApiError> {
    reply.map(Response::into_inner).map_err(|status| judge(&status))
}

/// Whether the `voters` that stay can go on by themselves, and have every song. `reports` are of those of them that answer.
fn judge_staying(
    RemoveRequest { node: place, force }: RemoveRequest,
    voters: &[&Member],
    reports: &[NodeReport],
    committed: u64,
) -> Result<(), ApiError> {
    if voters.is_empty() {
        return Err(ApiError::Invalid(format!("node {place} is the last voter, and must stay")));
    }
    if 2 * reports.len() <= voters.len() {
        return Err(ApiError::NodeSilent(format!(
            "without node {place} only {} of {} voters would answer, which is no majority; start the others first",
            reports.len(),
            voters.len()
        )));
    }
    for report in reports.iter().filter(|_| !force) {
        let other = voters.iter().find(|it| it.id == report.id).map_or(report.id, |it| it.place);
        // What it says of songs is as old as its state.
        if report.applied < committed {
            return Err(ApiError::Unavailable(format!("node {other} is behind; try again")));
        }
        if report.songs_missing > 0 {
            return Err(ApiError::TooFewCopies(format!(
                "node {other} lacks {} files of songs, and node {place} may have the only copies; nothing was changed. Wait \
                 until `jam cluster check` finds none missing, or accept their loss with --force",
                report.songs_missing
            )));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::addresses::Addresses;

    /// The code for removing node 9, if so many voters stay, and those that answer have applied and lack so much.
    fn code(voters: u64, answers: &[(u64, u64)], force: bool) -> String {
        let member = |id| {
            let addresses = Addresses::default();
            Member { id, place: id, addresses, voter: true, matched: None, alive: None }
        };
        let voters: Vec<Member> = (1..=voters).map(member).collect();
        let report = |(id, &(applied, songs_missing))| NodeReport {
            id,
            applied,
            songs_missing,
            ..NodeReport::default()
        };
        let reports: Vec<NodeReport> = (1..).zip(answers).map(report).collect();
        let (request, voters) = (RemoveRequest { node: 9, force }, Vec::from_iter(&voters));
        let judged = judge_staying(request, &voters, &reports, 10);
        judged.map_or_else(|refusal| refusal.code().to_string(), |()| "ok".to_owned())
    }

    #[test]
    fn those_that_stay_are_a_majority_and_have_every_song() {
        let well = (10, 0);
        assert_eq!(code(2, &[well; 2], false), "ok");
        assert_eq!(code(4, &[well; 3], false), "ok");
        assert_eq!(code(2, &[well, (9, 0)], false), "unavailable");
        assert_eq!(code(2, &[well, (10, 1)], false), "too_few_copies");
        assert_eq!(code(2, &[well, (9, 1)], true), "ok");
        assert_eq!(code(2, &[well], true), "node_silent");
        assert_eq!(code(0, &[], true), "invalid");
    }
}
