//! Warns while the node reports an overdue backup.

use std::convert::Infallible;
use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_screen::pinned::{self, Topic};
use serde_json::json;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use super::banner;
use crate::cluster::overdue::Overdue;

/// The first backups of a run have been tried by then. The pause doubles after each poll.
const FIRST_PAUSE: Duration = Duration::from_secs(15);
/// Polls are rare, because each node looks through all its songs for its report.
const PAUSE_MAX: Duration = Duration::from_secs(30 * 60);
const REPEAT_INTERVAL: Duration = Duration::from_secs(24 * 3600);
const PINNED_TEXT: &str = "A backup is overdue. See `jam cluster check`.";

/// Asks the node now and then, and whenever a backup has begun or ceased to fail, which `changed`
/// signals.
pub(super) async fn run(admin: &Options, changed: &Notify) -> Infallible {
    let mut pause = FIRST_PAUSE;
    let mut shown_kinds = Vec::new();
    let mut shown_at = Instant::now();
    loop {
        // After a signal or a timeout alike, it is time to ask.
        let _ = timeout(pause, changed.notified()).await;
        pause = PAUSE_MAX.min(pause * 2);

        // A node that does not answer has its own notice.
        let Ok(overdue) = Box::pin(fetch(admin)).await else { continue };
        let kinds: Vec<_> = overdue.iter().map(|backup| backup.kind).collect();
        let is_reminder_due = !kinds.is_empty() && shown_at.elapsed() >= REPEAT_INTERVAL;
        if kinds != shown_kinds || is_reminder_due {
            show(admin, &overdue).await;
            shown_kinds = kinds;
            shown_at = Instant::now();
        }
    }
}

async fn fetch(admin: &Options) -> Result<Vec<Overdue>, Failure> {
    let mut cluster = admin.find_for_operator().await?;
    Overdue::fetch(&mut cluster).await
}

async fn show(options: &Options, overdue: &[Overdue]) {
    if overdue.is_empty() {
        pinned::set_warning(Topic::Backups, None);
        let text = "No backup is overdue any more.";
        return banner::event(options, "backups_current", text, json!({})).await;
    }

    pinned::set_warning(Topic::Backups, Some(PINNED_TEXT.to_owned()));
    for backup in overdue {
        banner::event(options, "backup_overdue", &backup.message(), backup.json()).await;
    }
}
