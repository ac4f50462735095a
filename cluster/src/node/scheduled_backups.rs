//! `--backup-store`: the leader makes backups, and removes old ones.
//!
//! The names in the store show when the last backup was made. So a new leader keeps the schedule
//! without any state in the log.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{anyhow, ensure};
use futures_util::StreamExt;
use jam_api::config::BackupSchedule;
use jam_api::services::cluster::ClusterService;
use jam_backup::{BackupStore, Maker, State, Upload};
use jam_engine::task::on_runtime;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_world::Apart;
use tokio::runtime::Handle;
use tokio::time::sleep;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a failure doubles from [`POLL_INTERVAL`] up to this.
const PAUSE_MAX: Duration = Duration::from_secs(300);

/// The backups of one node.
pub struct ScheduledBackups {
    /// The store, the interval, and how many backups to keep.
    pub schedule: BackupSchedule,
    /// Provides the state and the songs, as it does to an operator.
    pub source: ClusterService,
    /// The runtime on which `source` runs.
    pub main: Handle,
}

/// The leader's job. Encoding, hashing and signing run on `apart`, where they delay no request.
pub(crate) struct MakeBackups {
    pub backups: Arc<ScheduledBackups>,
    pub apart: Apart,
}

impl Job for MakeBackups {
    const NEEDS: Needs = Needs::Lease;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    /// One round lasts for as long as this node leads.
    async fn run(&mut self, leader: &Leader) {
        let id = leader.group.status().id;
        let mut statuses = leader.group.status_changes();
        tokio::select! {
            () = on_runtime::run(self.apart.handle(), self.backups.clone().lead()) => {}
            _ = statuses.wait_for(|now| now.leader != Some(id)) => {}
        }
    }
}

impl ScheduledBackups {
    /// Makes each backup when it is due. After a failure it retries with a pause that doubles.
    async fn lead(self: Arc<Self>) {
        let mut pause = POLL_INTERVAL;
        loop {
            match self.back_up_if_due().await {
                Ok(until_next) => {
                    pause = POLL_INTERVAL;
                    sleep(until_next).await;
                }
                Err(error) => {
                    self.failed("the scheduled backup failed; it will be retried", &error);
                    sleep(pause).await;
                    pause = PAUSE_MAX.min(pause * 2);
                }
            }
        }
    }

    /// Makes a backup if one is due. Returns the time until the next one.
    async fn back_up_if_due(&self) -> anyhow::Result<Duration> {
        let BackupSchedule { store, every, keep } = &self.schedule;
        let store = BackupStore::open(store)?;
        let cluster = &self.source.cluster_id;

        let names = store.names().await?;
        let last = names.into_iter().rfind(|name| name.is_scheduled_by(cluster));
        let now_unix = || self.source.reporter.world.clock.unix_secs();
        // A time in the future comes from a wrong clock, and must not postpone backups for ever.
        let age = last.map(|last| Duration::from_secs(now_unix().abs_diff(last.taken_unix)));
        if let Some(age) = age.filter(|age| age < every) {
            return Ok(*every - age);
        }

        self.back_up(&store).await?;
        match store.prune(cluster, *keep, now_unix()).await {
            Ok(pruned) => tracing::debug!(pruned.backups, pruned.files, "removed old backups"),
            Err(error) => self.failed("old backups could not be removed", &error.into()),
        }
        Ok(*every)
    }

    async fn back_up(&self, store: &BackupStore) -> anyhow::Result<()> {
        let source = self.source.clone();
        let (head, shard) =
            on_runtime::run(&self.main, async move { source.current().await }).await?;

        let with_songs = true;
        let mut upload = store.begin(State::of(head, shard), with_songs, Maker::Scheduled).await?;
        let sent = self.send_songs(&mut upload).await;
        let (name, contents) = upload.finish(sent).await?;

        let backup = store.url_of(&name);
        let library_not_contained = contents.state.shard.uncopied_count();
        tracing::info!(backup = %backup.display(), files = contents.files, library_not_contained, "made a backup");
        Ok(self.source.note_success().await?)
    }

    /// Adds the songs that the backup store lacks to the upload. Songs that no node provides fail
    /// the backup, but only after all others were sent.
    async fn send_songs(&self, upload: &mut Upload) -> anyhow::Result<()> {
        let mut missing = 0;
        for (id, _) in upload.lacking().await? {
            // A connection to a peer runs where it was opened, and others use it too.
            let mut pieces = on_runtime::run(&self.main, self.source.song(id)).await;
            let mut is_provided = false;
            while let Some(piece) = pieces.next().await {
                let piece = piece.map_err(|status| anyhow!("song {id}: {}", status.message()))?;
                upload.add(&piece).await?;
                is_provided = true;
            }
            if !is_provided {
                missing += 1;
            }
        }

        ensure!(missing == 0, "no node provided {missing} files of songs; see `jam cluster check`");
        Ok(())
    }

    fn failed(&self, what: &str, error: &anyhow::Error) {
        self.source.reporter.metrics.backup_failed();
        tracing::error!(%error, "{what}");
    }
}
