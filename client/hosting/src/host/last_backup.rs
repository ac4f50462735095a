//! The backup at the exit. If it can't be finished, the user gets a warning.
//!
//! The state is fetched while the node runs. The copy to the second folder may take much longer,
//! so it is awaited after the votes have moved and the node has stopped.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::LocalBoxFuture;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_screen::signals::EndSignals;
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use super::second_folder::{Copied, Copier};
use super::{backups, banner};

/// A copy that ends within this time is awaited without a message, even if the user is in a hurry.
const SILENT_WAIT: Duration = Duration::from_secs(1);
/// A disk that accepts no data for this long counts as hung. This is less than systemd waits for a
/// service.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);
const TICK: Duration = Duration::from_millis(200);
const TEMPLATE: &str = "Copying the backup [{bar:24}] {decimal_bytes}/{decimal_total_bytes}";

pub(super) struct LastBackup {
    pub copier: Arc<Copier>,
    /// The backup of the latest state, from the moment of quitting until its outcome is known.
    writing: Option<LocalBoxFuture<'static, Result<(), Failure>>>,
    copying: Option<LocalBoxFuture<'static, Copied>>,
    is_hurried: bool,
}

impl LastBackup {
    pub fn new(data: &Path) -> Self {
        Self { copier: Copier::new(data), writing: None, copying: None, is_hurried: false }
    }

    /// From now on, an exit without a backup of the latest state gets a warning.
    pub fn prepare(&mut self, admin: &Options) {
        let writing = backups::write_latest(admin.clone(), Arc::clone(&self.copier));
        self.writing = Some(writing.boxed_local());
    }

    /// Writes the backup, and starts its copy. If that takes longer than `limit`, the next call
    /// continues it.
    pub async fn write(&mut self, options: &Options, limit: Duration) {
        let Some(writing) = &mut self.writing else { return };
        let Ok(outcome) = timeout(limit, writing).await else { return };

        self.writing = None;
        self.copying = Some(self.copier.start());
        if let Err(failure) = outcome {
            warn_of_no_backup(options, &failure.to_string()).await;
        }
    }

    /// Gives up the backup of the latest state. Earlier ones are still copied.
    pub async fn give_up(&mut self, options: &Options, why: &str) {
        if self.writing.take().is_some() {
            warn_of_no_backup(options, why).await;
        }
    }

    /// Makes the exit skip a copy that takes more than a moment.
    pub fn hurry(&mut self) {
        self.is_hurried = true;
    }

    /// Waits for the copy, until a signal comes or the disk hangs. It needs no node.
    pub async fn finish(mut self, options: &Options, end: &mut EndSignals) {
        self.give_up(options, "it was not finished when the node stopped").await;
        if !self.copier.has_work() {
            return;
        }

        let mut copying = self.copying.take().unwrap_or_else(|| self.copier.start());
        let outcome = match timeout(SILENT_WAIT, &mut copying).await {
            Ok(copied) => copied.map(drop).map_err(|failure| failure.to_string()),
            Err(_) if self.is_hurried => Err(interrupted()),
            Err(_) => show_copy(options, copying, &self.copier.progress, end).await,
        };

        self.copier.warn_of_password(options).await;
        if let Err(why) = outcome {
            let text = format!(
                "The second folder may lack the newest backup: {why}. The next `{}` tries again.",
                options.host_command(&self.copier.data)
            );
            banner::notice(options, "no_backup", &text).await;
        }
    }
}

async fn warn_of_no_backup(options: &Options, why: &str) {
    let text = format!("Can't back up: {why}. The backups may lack the latest changes.");
    banner::notice(options, "no_backup", &text).await;
}

/// Tells the user what the exit waits for. An error says why the copy is unfinished.
async fn show_copy(
    options: &Options,
    copying: LocalBoxFuture<'static, Copied>,
    progress: &ProgressBar,
    end: &mut EndSignals,
) -> Result<(), String> {
    let text = "Finishing the copy of the backup to the second folder. Ctrl-C quits without it.";
    banner::notice(options, "waiting", text).await;
    if !options.json && !options.quiet {
        let style = ProgressStyle::with_template(TEMPLATE).expect("the template is a constant");
        progress.set_style(style.progress_chars("━╸ "));
        progress.set_draw_target(ProgressDrawTarget::stderr());
    }

    let outcome = await_copy(copying, progress, end.recv()).await;
    progress.finish_and_clear();
    progress.set_draw_target(ProgressDrawTarget::hidden());

    let copied = outcome?;
    if let Some(folder) = copied.map_err(|failure| failure.to_string())? {
        let folder = text::path(&folder);
        let text = format!("The backups are copied to {folder}");
        banner::event(options, "backup_copied", &text, json!({"folder": folder})).await;
    }
    Ok(())
}

/// Waits for as long as the copy advances. An error says why it stopped waiting.
async fn await_copy<T>(
    copying: impl Future<Output = T>,
    progress: &ProgressBar,
    interrupt: impl Future<Output = ()>,
) -> Result<T, String> {
    tokio::select! {
        biased;
        copied = copying => Ok(copied),
        () = interrupt => Err(interrupted()),
        () = stall(progress) => Err(format!(
            "the copy has not advanced for {} s, so check its disk",
            STALL_TIMEOUT.as_secs()
        )),
    }
}

/// Redraws the bar, and returns once it has not advanced for too long.
async fn stall(progress: &ProgressBar) {
    let mut position = progress.position();
    let mut moved_at = Instant::now();
    while moved_at.elapsed() < STALL_TIMEOUT {
        progress.tick();
        sleep(TICK).await;
        if progress.position() != position {
            position = progress.position();
            moved_at = Instant::now();
        }
    }
}

fn interrupted() -> String {
    "the copy was interrupted".to_owned()
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    /// Takes five minutes, and never stands still for long.
    async fn slow_copy(progress: &ProgressBar) {
        for _ in 0..20 {
            sleep(STALL_TIMEOUT / 2).await;
            progress.inc(1);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_exit_waits_for_a_slow_copy_until_a_signal_comes_or_the_disk_hangs() {
        let bar = ProgressBar::hidden();
        assert_eq!(await_copy(slow_copy(&bar), &bar, pending()).await, Ok(()));

        let signalled = await_copy(slow_copy(&bar), &bar, sleep(STALL_TIMEOUT * 2)).await;
        assert_eq!(signalled, Err(interrupted()));

        let hung = await_copy(pending::<()>(), &bar, pending()).await;
        assert!(hung.is_err_and(|why| why.contains("has not advanced")));
    }

    #[test]
    fn the_template_of_the_bar_is_valid() {
        assert!(ProgressStyle::with_template(TEMPLATE).is_ok());
    }
}
