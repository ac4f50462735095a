//! For operators: whether a new node votes, and why not. The leader gives it the vote when it asks
//! and lacks nothing ([`jam_engine::raft::members`]), so an operator can't bring that forward.

use std::collections::BTreeSet;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::group::shard::GroupStatus;
use jam_engine::raft::members::LAG_ENTRIES_MAX;
use jam_proto::shard::VACANT;
use jam_proto::wire::peer::v1::ReadinessReply;
use jam_proto::wire::v1::{PromoteReply, PromoteRequest};
use tokio::time::timeout;

use super::cluster::ClusterService;
use super::replace::no_such_node;

const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// A learner asks for its vote four times a second.
const VOTE_TIMEOUT: Duration = Duration::from_secs(1);

impl ClusterService {
    pub(super) async fn promote_here(
        &self,
        request: PromoteRequest,
    ) -> Result<PromoteReply, ApiError> {
        let place = request.node;
        self.group.read_barrier(READ_TIMEOUT).await?;
        let status = self.group.status();
        let id = self.group.read(|shard| shard.replacement(place)).unwrap_or(place);
        if jam_proto::place::is_edge(id) {
            return Err(ApiError::Invalid(format!(
                "node {place} is an edge, and never votes; remove it, and join it again with an empty data folder and without --edge"
            )));
        }
        let Some(member) = status.members.iter().find(|member| member.id == id) else {
            if id == place || id == VACANT {
                return Err(no_such_node(place));
            }
            return Err(ApiError::NodeNotReady(format!(
                "node {place} has not joined yet; start jamd --id {place} with an empty data folder"
            )));
        };
        if !member.voter {
            let report = self.rebalancer().report_of(member, 0).await;
            judge_learner(place, report.as_ref(), status.applied)?;
        }
        let votes = |now: &GroupStatus| now.members.iter().any(|it| it.id == id && it.voter);
        let mut statuses = self.group.status_changes();
        let limit = self.group.distance().extend_timeout(VOTE_TIMEOUT);
        let Ok(Ok(now)) = timeout(limit, statuses.wait_for(votes)).await else {
            return Err(ApiError::Unavailable(format!(
                "node {place} lacks nothing, and is about to vote; if it joined by a token, it waits until that leaves an odd number of voters"
            )));
        };
        let voters = now.members.iter().filter(|member| member.voter).map(|member| member.place);
        Ok(PromoteReply { voters: Vec::from_iter(BTreeSet::from_iter(voters)) })
    }
}

/// Whether the learner at a place lacks nothing, by its report.
fn judge_learner(
    place: u64,
    report: Option<&ReadinessReply>,
    applied: u64,
) -> Result<(), ApiError> {
    let Some(report) = report else {
        return Err(ApiError::NodeSilent(format!("node {place} does not answer; start it")));
    };
    let behind = applied.saturating_sub(report.applied);
    let lacks = match report.songs_missing {
        _ if behind > LAG_ENTRIES_MAX => format!("{behind} log entries"),
        0 => return Ok(()),
        files => format!("{files} files of songs"),
    };
    Err(ApiError::NodeNotReady(format!(
        "node {place} can't vote yet: it lacks {lacks}. It fetches them, and then becomes a voter automatically"
    )))
}
