//! Raises the cluster's feature level once every member's build knows the next one.

use std::time::Duration;

use jam_proto::level::FeatureLevel;
use jam_proto::shard::{Outcome, Shard};
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{HoldLevel, RaiseLevel};
use tokio::time::{Instant, sleep};

use super::{Group, ProposeError};
use crate::raft::levels::{Held, decide};
use crate::task::poll;

/// The interval between checks of which level the members allow.
const ASK_EVERY: Duration = Duration::from_secs(1);
const FIRST_RAISE_TIMEOUT: Duration = Duration::from_secs(5);
const LEVEL_POLL_INTERVAL: Duration = Duration::from_millis(20);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Why the level did not rise.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RaiseError {
    /// The members don't allow it.
    #[error(transparent)]
    Held(#[from] Held),
    /// The proposal failed, or its outcome is unknown.
    #[error(transparent)]
    Propose(#[from] ProposeError),
}

impl Group {
    /// The level in force. A new cluster raises its level within a second or two, and this waits
    /// for that.
    pub async fn settled_level(&self) -> FeatureLevel {
        let may_rise = self.inner.handle.levels.allowed > FeatureLevel::FIRST;
        // One deadline for all requests, so that a cluster with an old member still refuses
        // clearly.
        let deadline = *self.inner.first_raise.get_or_init(|| Instant::now() + FIRST_RAISE_TIMEOUT);
        loop {
            let level = self.read(Shard::level);
            if level > FeatureLevel::FIRST || !may_rise || Instant::now() >= deadline {
                return level;
            }
            sleep(LEVEL_POLL_INTERVAL).await;
        }
    }

    /// Asks all members which level they allow, raises the cluster to that level, and ends any
    /// hold. Leader only.
    ///
    /// With `force`, members that don't answer are ignored. They must be replaced or upgraded
    /// before they start again.
    pub async fn raise_level(&self, force: bool) -> Result<FeatureLevel, RaiseError> {
        let is_held = self.read(Shard::is_level_held);
        let level = match self.allowed_level(force).await {
            Err(RaiseError::Held(Held::AtTop(level))) if is_held => level,
            allowed => allowed?,
        };
        if !is_held {
            return Ok(self.raise_to(level).await?);
        }
        self.hold_level(/* is_held */ false).await?;
        // The hold has ended, so the level will rise. No error may say that it won't.
        Ok(self.raise_to(level).await.map_err(|_| ProposeError::Unknown)?)
    }

    /// Holds the level where it is, or lets it rise again. Returns the level in force. Leader only.
    pub async fn hold_level(&self, is_held: bool) -> Result<FeatureLevel, ProposeError> {
        self.propose_level(Op::HoldLevel(HoldLevel { is_held })).await
    }

    /// Raises the level ahead of this leader's `ClockEpoch`, if all members allow that now.
    pub(crate) async fn raise_level_before_epoch(&self) -> Result<(), RaiseError> {
        let level = self.unanimous_level().await?;
        self.propose_epoch(Op::RaiseLevel(RaiseLevel { level: level.0 }), PROPOSE_TIMEOUT).await?;
        Ok(())
    }

    async fn unanimous_level(&self) -> Result<FeatureLevel, RaiseError> {
        self.allowed_level(false).await
    }

    async fn allowed_level(&self, force: bool) -> Result<FeatureLevel, RaiseError> {
        if !self.status().leads_with_lease {
            return Err(ProposeError::NotLeader { leader: None }.into());
        }
        let members = self.inner.handle.member_levels().await;
        Ok(decide(self.read(Shard::level), &members, force)?)
    }

    async fn raise_to(&self, level: FeatureLevel) -> Result<FeatureLevel, ProposeError> {
        self.propose_level(Op::RaiseLevel(RaiseLevel { level: level.0 })).await
    }

    async fn propose_level(&self, op: Op) -> Result<FeatureLevel, ProposeError> {
        match self.propose(op, PROPOSE_TIMEOUT).await? {
            Outcome::Level(level) => Ok(level),
            _ => Err(ProposeError::Unknown),
        }
    }
}

/// Raises the level whenever all members allow it, for as long as the group runs. Only the leader
/// queries the members, and only while its own build allows a higher level.
pub async fn raise_when_allowed(group: Group) {
    let allowed = group.inner.handle.levels.allowed;
    let mut last_logged = None;
    while !group.is_stopped() {
        poll::pause(ASK_EVERY).await;
        let may_rise = group.read(|shard| shard.level() < allowed && !shard.is_level_held());
        if !may_rise || !group.status().leads_with_lease {
            continue;
        }
        let raised = async { Ok(group.raise_to(group.unanimous_level().await?).await?) };
        match raised.await {
            Ok(level) => tracing::info!(%level, "the cluster's feature level rises"),
            Err(RaiseError::Held(held)) if last_logged.as_ref() != Some(&held) => {
                tracing::info!(reason = %held, "the cluster's feature level can't rise yet");
                last_logged = Some(held);
            }
            Err(error) => tracing::debug!(%error, "the cluster's feature level does not rise"),
        }
    }
}
