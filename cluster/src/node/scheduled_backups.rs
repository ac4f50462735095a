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
use jam_engine::metrics::last_backup;
use jam_engine::task::on_runtime;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_people::hosted::Attempts;
use jam_proto::wire::v1::BackupKind;
use jam_world::Apart;
use tokio::runtime::Handle;
use tokio::time::{Instant, sleep};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a failure doubles from [`POLL_INTERVAL`] up to this.
const PAUSE_MAX: Duration = Duration::from_secs(300);
/// How often a wait looks at the date. Timers stand still while the machine sleeps.
const DATE_CHECK_INTERVAL: Duration = Duration::from_secs(600);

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
        self.source.reporter.backups.forget(BackupKind::Scheduled);
        let mut attempts = Attempts { last_unix: self.last_own_unix().await, problem: None };

        let mut pause = POLL_INTERVAL;
        loop {
            self.note(&attempts);
            match self.back_up_if_due(&mut attempts).await {
                Ok(until_next) => {
                    attempts.problem = None;
                    self.note(&attempts);
                    pause = POLL_INTERVAL;
                    self.wait(until_next).await;
                }
                Err(error) => {
                    attempts.problem = Some(error.to_string());
                    self.note(&attempts);
                    self.failed("the scheduled backup failed; it will be retried", &error);
                    sleep(pause).await;
                    pause = PAUSE_MAX.min(pause * 2);
                }
            }
        }
    }

    /// The time of the last backup from this node, which stands in until the store has answered.
    async fn last_own_unix(&self) -> Option<i64> {
        let reporter = &self.source.reporter;
        let disk = reporter.world.disk.clone();
        let data = reporter.data.clone();
        reporter.world.blocking(move || last_backup::read(disk.as_ref(), &data)).await.ok()?
    }

    /// Passes the attempts on to the node's report.
    fn note(&self, attempts: &Attempts) {
        let watch = &self.source.reporter.backups;
        watch.note(BackupKind::Scheduled, self.schedule.every, attempts.clone(), self.now_unix());
    }

    /// Returns once this time has passed, by the timer or by the date.
    async fn wait(&self, time: Duration) {
        let began = Instant::now();
        let began_unix = self.now_unix();
        loop {
            sleep(time.saturating_sub(began.elapsed()).min(DATE_CHECK_INTERVAL)).await;
            let by_date = Duration::from_secs(self.now_unix().abs_diff(began_unix));
            if began.elapsed().max(by_date) >= time {
                return;
            }
        }
    }

    fn now_unix(&self) -> i64 {
        self.source.reporter.world.clock.unix_secs()
    }

    /// Makes a backup if one is due, and keeps the time of the last one in `attempts`. Returns the
    /// time until the next one.
    async fn back_up_if_due(&self, attempts: &mut Attempts) -> anyhow::Result<Duration> {
        let BackupSchedule { store, every, keep } = &self.schedule;
        let store = BackupStore::open(store)?;
        let cluster = &self.source.cluster_id;

        let names = store.names().await?;
        let last = names.into_iter().rfind(|name| name.is_scheduled_by(cluster));
        let last_unix = last.map(|last| last.taken_unix);
        attempts.last_unix = last_unix;
        self.note(attempts);

        // A time in the future comes from a wrong clock, and must not postpone backups for ever.
        let age = last_unix.map(|unix| Duration::from_secs(self.now_unix().abs_diff(unix)));
        if let Some(age) = age.filter(|age| age < every) {
            return Ok(*every - age);
        }

        self.back_up(&store).await?;
        attempts.last_unix = Some(self.now_unix());
        self.note(attempts);

        match store.prune(cluster, *keep, self.now_unix()).await {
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
