//! The leader turns old plays into monthly counts.

use std::time::Duration;

use jam_proto::plays::Caps;
use jam_proto::wire::log::v1::plays_change::Kind;

use super::plays::operation;
use crate::error::api_error::ApiError;
use crate::library::changes::Changes;
use crate::time::leader_jobs::{Job, Leader, Needs};

const IDLE_INTERVAL: Duration = Duration::from_secs(30);
const BUSY_INTERVAL: Duration = Duration::from_secs(1);
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct FoldOldPlays {
    changes: Changes,
    is_idle: bool,
}

impl FoldOldPlays {
    pub fn new(changes: Changes) -> Self {
        Self { changes, is_idle: false }
    }

    async fn fold(&mut self, leader: &Leader) -> Result<(), ApiError> {
        let (plays, now_unix) =
            (leader.group.read(|it| it.plays().clone()), self.changes.people.now_unix());
        let due = self.changes.compute(move || plays.due(now_unix, Caps::default())).await?;
        self.is_idle = due.is_empty();
        for fold in due {
            leader.group.propose(operation(None, Kind::Fold(fold)), COMMIT_TIMEOUT).await?;
        }
        Ok(())
    }
}

impl Job for FoldOldPlays {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        if self.is_idle { IDLE_INTERVAL } else { BUSY_INTERVAL }
    }

    async fn run(&mut self, leader: &Leader) {
        if let Err(error) = self.fold(leader).await {
            tracing::debug!(%error, "could not fold old plays");
        }
    }
}
