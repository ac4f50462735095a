//! The operating system's reports of changes in a folder. They only trigger scans, so a lost one costs nothing but time.
//!
//! Linux does not go through `notify`, which subscribes to every `open`. A scan would wake its thread for each file, and could overflow
//! the queue and so trigger the next scan.

use std::ffi::OsStr;
use std::fmt::Display;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use jam_files::names;
use jam_world::World;
use jam_world::system::FolderWatches;
use notify::{Event, RecommendedWatcher, RecursiveMode, Watcher};
use tokio::time::{Instant, sleep};

use super::lock;

/// A scan waits until nothing has changed for this long, since a file that is being written can't be indexed.
const QUIET: Duration = Duration::from_millis(500);
const DELAY_MAX: Duration = Duration::from_secs(15);

pub(super) struct Notifications {
    backend: Backend,
    has_warned: AtomicBool,
}

enum Backend {
    None,
    EachFolder(FolderWatches),
    WholeTree { watcher: Mutex<Option<RecommendedWatcher>>, has_changed: Arc<AtomicBool> },
}

impl Notifications {
    pub fn new(world: &World) -> Self {
        let backend = match world.disk.is_native().then(FolderWatches::new) {
            None => Backend::None,
            Some(Ok(watches)) => Backend::EachFolder(watches),
            Some(Err(error)) if error.kind() == ErrorKind::Unsupported => {
                Backend::WholeTree { watcher: Mutex::default(), has_changed: Arc::default() }
            }
            Some(Err(error)) => {
                warn(&error);
                Backend::None
            }
        };
        Self { backend, has_warned: AtomicBool::new(false) }
    }

    /// Returns when something has changed, and the changes have paused.
    pub async fn changed(&self) {
        let mut first: Option<Instant> = None;
        loop {
            sleep(QUIET).await;
            let has_changed: bool = match &self.backend {
                Backend::None => std::future::pending().await,
                Backend::EachFolder(watches) => watches.take_changes(matters),
                Backend::WholeTree { has_changed, .. } => {
                    has_changed.swap(false, Ordering::Relaxed)
                }
            };
            first = first.or(has_changed.then(Instant::now));
            if first.is_some_and(|first| !has_changed || first.elapsed() >= DELAY_MAX) {
                return;
            }
        }
    }

    /// Watches a folder that a scan is about to list. Every scan does this again, since an unmount ends the watches. Blocks.
    pub fn watch(&self, folder: &Path, is_root: bool) {
        match &self.backend {
            Backend::EachFolder(watches) => {
                let added = watches.add(folder);
                // The scan reports a folder that can't be read.
                if added.is_err_and(|error| error.kind() == ErrorKind::StorageFull) {
                    self.warn_once(&"too many subfolders; raise fs.inotify.max_user_watches");
                }
            }
            Backend::WholeTree { watcher, has_changed } if is_root => {
                match watch_tree(folder, has_changed.clone()) {
                    Ok(new) => *lock(watcher) = Some(new),
                    Err(error) => self.warn_once(&error),
                }
            }
            _ => {}
        }
    }

    fn warn_once(&self, reason: &dyn Display) {
        if !self.has_warned.swap(true, Ordering::Relaxed) {
            warn(reason);
        }
    }
}

fn watch_tree(root: &Path, has_changed: Arc<AtomicBool>) -> notify::Result<RecommendedWatcher> {
    let mut watcher = notify::recommended_watcher(move |event: notify::Result<Event>| {
        let Ok(event) = event else { return };
        let mut changed = event.paths.iter().filter_map(|path| path.file_name());
        if event.need_rescan() || !event.kind.is_access() && changed.any(matters) {
            has_changed.store(true, Ordering::Relaxed);
        }
    })?;
    watcher.watch(root, RecursiveMode::Recursive)?;
    Ok(watcher)
}

/// A log file that grows beside the songs must not cause one scan after another.
fn matters(name: &OsStr) -> bool {
    let is_used = names::is_cue_sheet(name) || names::is_picture(name);
    !names::is_litter(name) && (is_used || !names::is_companion(name))
}

fn warn(reason: &dyn Display) {
    tracing::warn!(%reason, "can't watch all of a music folder, so some changes wait for the next scheduled scan");
}
