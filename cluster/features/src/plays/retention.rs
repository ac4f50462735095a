//! The leader turns old plays into monthly counts.
//!
//! Folding can't be undone, and the date may be wrong. So plays must be old by the calendar
//! throughout [`CONFIRMATION`], which is measured in shared time. The start of the wait is kept in
//! a file, since a node at home may never run that long at a stretch.

use std::io;
use std::path::Path;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::plays::{Caps, Month, Plays};
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::FoldPlays;
use jam_proto::wire::log::v1::plays_change::Kind;
use jam_world::{Disk, Open};
use serde::{Deserialize, Serialize};

use super::operation;
use crate::changes::{Changes, NO_CALLER};

const IDLE_INTERVAL: Duration = Duration::from_secs(30);
const BUSY_INTERVAL: Duration = Duration::from_secs(1);
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
const CONFIRMATION: Flicks = Flicks::from_secs(30 * 24 * 3600);
const FILE: &str = "old-plays.json";

/// When this node first found plays too old.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct Noticed {
    unix: i64,
    /// Shared time, in flicks.
    aged: i64,
}

pub struct FoldOldPlays {
    changes: Changes,
    is_idle: bool,
}

impl FoldOldPlays {
    pub fn new(changes: Changes) -> Self {
        Self { changes, is_idle: false }
    }

    /// Commits the monthly counts of the plays that are due, and saves the start of the wait when
    /// it changes.
    async fn fold(&mut self, leader: &Leader) -> Result<(), ApiError> {
        let people = &self.changes.people;
        let (plays, aged) = leader.group.read(|state| (state.plays().clone(), people.now(state)));
        let now = Noticed { unix: people.now_unix(), aged: aged.0 };

        // Without the file, the wait begins again.
        let before = people.in_folder(load).await.ok();
        let (due, noticed) = self.changes.compute(move || plan(&plays, before, now)).await?;
        if noticed != before
            && let Err(error) = people.in_folder(move |disk, data| save(disk, data, noticed)).await
        {
            tracing::warn!(%error, "could not write {FILE}; old plays stay for now");
        }

        self.is_idle = due.is_empty();
        for fold in due {
            leader.group.propose(operation(NO_CALLER, Kind::Fold(fold)), COMMIT_TIMEOUT).await?;
        }
        Ok(())
    }
}

/// Returns the folds to propose, and the start of the wait if one goes on.
fn plan(plays: &Plays, before: Option<Noticed>, now: Noticed) -> (Vec<FoldPlays>, Option<Noticed>) {
    // The wait starts again if the date has gone back to an earlier month.
    let before = before.filter(|before| Month::of(before.unix) <= Month::of(now.unix));
    let noticed = before.into_iter().chain([now]).find(|time| plays.has_old(time.unix));
    let confirmed =
        noticed.filter(|noticed| SharedTime(noticed.aged) + CONFIRMATION <= SharedTime(now.aged));

    // In 1970 no play is old, so without a confirmed date only the caps apply.
    let date_unix = confirmed.map_or(0, |confirmed| confirmed.unix);
    (plays.due(date_unix, Caps::default()), noticed)
}

fn load(disk: &dyn Disk, data: &Path) -> io::Result<Noticed> {
    Ok(serde_json::from_slice(&disk.read(&data.join(FILE))?)?)
}

fn save(disk: &dyn Disk, data: &Path, noticed: Option<Noticed>) -> io::Result<()> {
    let file = disk.open(&data.join(FILE), Open::Anew)?;
    file.write_at(&serde_json::to_vec(&noticed)?, 0)?;
    file.sync_all()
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
