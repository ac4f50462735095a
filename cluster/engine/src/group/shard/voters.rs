//! Reads and changes the set of voters, and looks up members' addresses.

use std::collections::BTreeSet;
use std::sync::Arc;

use jam_proto::shard::Holder;
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;
use tokio::sync::Mutex;

use super::{Group, Member};
use crate::error::api_error::ApiError;
use crate::raft::address_hints::AddressHints;
use crate::raft::types::StoredMembership;

/// A committed membership with one set of voters.
pub struct SettledVoters(Arc<StoredMembership>);

impl SettledVoters {
    pub fn voters(&self) -> Vec<u64> {
        self.0.voter_ids().collect()
    }
}

impl Group {
    /// The Raft ids of the voters. There are two sets during a change.
    pub fn voter_sets(&self) -> Vec<BTreeSet<u64>> {
        self.membership().membership().get_joint_config().clone()
    }

    fn membership(&self) -> Arc<StoredMembership> {
        self.inner.handle.raft.metrics().borrow_watched().membership_config.clone()
    }

    /// Held by the task that chooses new voters.
    pub fn rebalancing(&self) -> &Mutex<()> {
        &self.inner.handle.admissions.rebalancing
    }

    /// Waits for a change that this leader is making. Fails while another change is unfinished.
    pub async fn settled_voters(&self) -> Result<SettledVoters, ApiError> {
        let handle = &self.inner.handle;
        let _fence = handle.admissions.song_fence.close(&[]).await;
        let latest = self.membership();
        let state = handle.state.read();
        let is_settled = latest.log_id() == state.membership.log_id()
            && latest.membership().get_joint_config().len() == 1
            && latest
                .nodes()
                .all(|(_, it)| state.shard.replacement(it.node_id) != Some(Holder::Vacant));
        is_settled.then_some(SettledVoters(latest)).ok_or_else(changing)
    }

    /// Commits `voters` in place of `before`; the other members stay as learners. `holders` are
    /// Raft ids, each with the log index at which it held all essential songs. Leader only.
    pub async fn replace_voters(
        &self,
        before: &SettledVoters,
        voters: &[u64],
        holders: &[(u64, u64)],
    ) -> Result<(), ApiError> {
        let change = ChangeMembers::ReplaceAllVoters(voters.iter().copied().collect());
        match self.inner.handle.change_voters(&before.0, change, holders).await {
            Ok(is_changed) => is_changed.then_some(()).ok_or_else(changing),
            Err(_) => Err(ApiError::Unknown),
        }
    }

    /// Whether this is a personal machine without a vote that has quit, or that this leader does
    /// not hear. Nothing waits for it.
    pub fn is_known_absent(&self, member: &Member) -> bool {
        !member.voter
            && self.read(|shard| {
                let record = shard.machine(member.id).filter(|it| it.is_personal);
                record.is_some_and(|it| member.alive.map_or(it.is_away, |is_alive| !is_alive))
            })
    }

    /// Where a member is reached now. Without a quorum, that may differ from the membership.
    pub fn peer_address(&self, member: &Member) -> String {
        self.inner.handle.peer_address(member.id, &member.addresses.peers)
    }

    pub fn address_hints(&self) -> &AddressHints {
        &self.inner.handle.address_hints
    }
}

fn changing() -> ApiError {
    ApiError::Unavailable("the members or their songs are changing; try again".to_owned())
}
