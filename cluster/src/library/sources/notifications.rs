//! The operating system's reports of changes in a folder. They only trigger scans, so a lost one costs nothing but time.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use jam_files::names;
use jam_world::World;
use notify::{ErrorKind, Event, RecommendedWatcher, RecursiveMode, Watcher, WatcherKind};
use tokio::sync::Notify;
use tokio::time::timeout;

/// A scan waits until nothing has changed for this long, since a file that is being written can't be indexed.
const QUIET: Duration = Duration::from_millis(500);
const DELAY_MAX: Duration = Duration::from_secs(15);

pub(super) struct Notifications {
    changed: Arc<Notify>,
    /// Nobody waits for this lock: its holder may hang on a mount.
    watches: Option<Mutex<Watches>>,
}

struct Watches {
    watcher: RecommendedWatcher,
    /// The stamps of the folders that the previous scan watched, and this one.
    previous: BTreeSet<u64>,
    current: BTreeSet<u64>,
    has_warned: bool,
}

impl Notifications {
    pub fn new(world: &World) -> Self {
        let changed = Arc::new(Notify::new());
        let wake = changed.clone();
        let handler = move |event: notify::Result<Event>| {
            if event.is_ok_and(|event| matters(&event)) {
                wake.notify_one();
            }
        };
        let watcher = world.disk.is_native().then(|| notify::recommended_watcher(handler));
        let watches = watcher.and_then(|it| it.inspect_err(warn).ok()).map(|watcher| {
            let (previous, current, has_warned) = Default::default();
            Mutex::new(Watches { watcher, previous, current, has_warned })
        });
        Self { changed, watches }
    }

    /// Returns when something has changed, and the changes have paused.
    pub async fn changed(&self) {
        self.changed.notified().await;
        let pause = async { while timeout(QUIET, self.changed.notified()).await.is_ok() {} };
        let _ = timeout(DELAY_MAX, pause).await;
    }

    /// An unmount ends all watches, so the next scan must add them again.
    pub fn reset(&self) {
        if let Some(Ok(mut watches)) = self.watches.as_ref().map(Mutex::try_lock) {
            watches.current.clear();
        }
    }

    /// Watches a folder that a scan is about to list. The root comes first, without a stamp. Blocks.
    ///
    /// inotify gets one folder at a time: its recursive mode would enter litter, and give up at the first unreadable folder.
    pub fn watch(&self, folder: &Path, stamp: Option<u64>) {
        let Some(Ok(mut watches)) = self.watches.as_ref().map(Mutex::try_lock) else { return };
        let is_inotify = RecommendedWatcher::kind() == WatcherKind::Inotify;
        match stamp {
            None => watches.previous = std::mem::take(&mut watches.current),
            Some(_) if !is_inotify => return,
            Some(_) => {}
        }
        let key = stamp.unwrap_or(0);
        watches.current.insert(key);
        if watches.previous.contains(&key) && (stamp.is_some() || !is_inotify) {
            return;
        }
        let mode = if is_inotify { RecursiveMode::NonRecursive } else { RecursiveMode::Recursive };
        // The scan reports a folder that can't be read.
        if let Err(error) = watches.watcher.watch(folder, mode)
            && matches!(error.kind, ErrorKind::MaxFilesWatch)
            && !std::mem::replace(&mut watches.has_warned, true)
        {
            warn(&error);
        }
    }
}

/// A log file that grows beside the songs must not cause one scan after another.
fn matters(event: &Event) -> bool {
    let is_read = |name| {
        let is_used = names::is_cue_sheet(name) || names::cover_rank(name).is_some();
        !names::is_litter(name) && (is_used || !names::is_companion(name))
    };
    let mut changed = event.paths.iter().filter_map(|path| path.file_name());
    event.need_rescan() || !event.kind.is_access() && changed.any(is_read)
}

fn warn(error: &notify::Error) {
    tracing::warn!(%error, "can't watch all of a music folder, so some changes wait for the next scheduled scan; on Linux, raise the fs.inotify limits");
}
