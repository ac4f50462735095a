//! A node replays any feature level, but serves only from [`FeatureLevel::FLOOR`] on. Below that it
//! takes part in Raft, and says what keeps the level from rising.

use std::future::pending;
use std::time::Duration;

use jam_proto::level::FeatureLevel;
use jam_proto::node_id;
use jam_proto::shard::Shard;
use tokio::time::timeout;

use super::Group;
use crate::error::api_error::ApiError;
use crate::raft::levels::{Held, decide};

/// How long a request waits for the raise. It is shorter than one attempt of `jam`.
const REQUEST_WAIT: Duration = Duration::from_secs(2);

/// What keeps the level from rising. The messages say what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Obstacle {
    #[error(
        "an operator holds the level. Run `jam cluster feature-level raise` to end the hold, or \
         install the earlier build again"
    )]
    Hold,
    #[error("it has no leader. Start the other nodes")]
    NoLeader,
    #[error(transparent)]
    Members(Held),
    #[error("its voters run an older build. Upgrade them")]
    OlderVoters,
    #[error("{0}")]
    Backup(String),
    #[error("its leader, node {0}, has not raised it yet. If this lasts, read that node's log")]
    Leader(u64),
}

impl Group {
    /// Whether the applied state has reached the floor. The level never falls.
    pub fn serves(&self) -> bool {
        self.read(Shard::level) >= FeatureLevel::FLOOR
    }

    /// Returns once [`Self::serves`] holds. It never returns if Raft stops before that.
    pub async fn until_serving(&self) {
        loop {
            let (applied, level) = self.read_at(|applied, shard| (applied, shard.level()));
            if level >= FeatureLevel::FLOOR {
                return;
            }
            if self.is_stopped() || self.failure().is_some() {
                return pending().await;
            }
            self.applied_after(applied).await;
        }
    }

    /// Waits a moment for the floor, because a new cluster rises as soon as it has a leader.
    ///
    /// # Errors
    /// One that makes the client try another node, which may serve.
    pub async fn expect_serving(&self) -> Result<(), ApiError> {
        let needs_operator = matches!(
            *self.inner.obstacle.borrow(),
            Some(
                Obstacle::Hold | Obstacle::Members(_) | Obstacle::OlderVoters | Obstacle::Backup(_)
            )
        );
        if !needs_operator {
            // The level is checked again below, so a timeout needs no handling.
            let _ = timeout(REQUEST_WAIT, self.until_serving()).await;
        }
        self.why_not_serving().map_or(Ok(()), |why| Err(ApiError::Unavailable(why)))
    }

    /// A sentence for the operator, unless this node serves.
    pub fn why_not_serving(&self) -> Option<String> {
        let level = self.read(Shard::level);
        let floor = FeatureLevel::FLOOR;
        if level >= floor {
            return None;
        }

        Some(match &*self.inner.obstacle.borrow() {
            Some(obstacle) => format!(
                "this build serves from feature level {floor} on, and the cluster stays at level \
                 {level}: {obstacle}. Nobody can log in meanwhile, so `jam cluster` may need \
                 `--servers` with a node's address, and `--token-file` with the file `admin-token` \
                 in that node's data folder"
            ),
            None => "this node is starting, and waits for a leader".to_owned(),
        })
    }

    /// Records what keeps the level down, and logs each change.
    pub(super) fn note_obstacle(&self, obstacle: Option<Obstacle>) {
        let previous = self.inner.obstacle.send_replace(obstacle.clone());
        let Some(obstacle) = obstacle.filter(|it| Some(it) != previous.as_ref()) else { return };
        match self.why_not_serving() {
            Some(why) => tracing::warn!("{why}"),
            None => {
                tracing::info!(reason = %obstacle, "the cluster's feature level can't rise yet")
            }
        }
    }

    /// What a node that does not lead can find out. A node that is catching up knows nothing yet
    /// about the cluster's level.
    pub(super) async fn obstacle_seen_by_follower(&self) -> Option<Obstacle> {
        let Some(leader) = self.status().leader else { return Some(Obstacle::NoLeader) };
        if !self.contact().is_live() {
            return Some(Obstacle::NoLeader);
        }
        if !self.has_caught_up() {
            return None;
        }
        if self.read(Shard::is_level_held) {
            return Some(Obstacle::Hold);
        }

        let members = self.inner.handle.member_levels().await;
        Some(match decide(self.read(Shard::level), &members, /* force */ false) {
            Ok(_) => Obstacle::Leader(node_id::of(leader)),
            // This node allows more, but it is an edge, which does not count.
            Err(Held::AtTop(_)) => Obstacle::OlderVoters,
            Err(held) => Obstacle::Members(held),
        })
    }
}
