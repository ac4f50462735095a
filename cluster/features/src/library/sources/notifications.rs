//! The operating system's reports of changes in a folder. They tell a scan where to look, and a
//! lost one waits for the next scan of everything.
//!
//! Linux does not go through `notify`, which subscribes to every `open`. A scan would wake its
//! thread for each file, and could overflow the queue and so trigger the next scan.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fmt::Display;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use jam_files::names;
use jam_world::World;
use jam_world::system::FolderWatches;
use notify::{Event, RecommendedWatcher, RecursiveMode, Watcher};
use tokio::time::{Instant, sleep};

use super::lock;

/// A scan waits until nothing has changed for this long, since a file that is being written can't
/// be indexed.
const QUIET: Duration = Duration::from_millis(500);
const DELAY_MAX: Duration = Duration::from_secs(15);
/// After more changes than this, a scan lists everything.
const PATHS_MAX: usize = 10_000;

/// What may have changed, and so has to be scanned.
pub(super) enum Scope {
    /// Files and folders, relative to the root.
    Paths(BTreeSet<PathBuf>),
    Everything,
}

impl Default for Scope {
    fn default() -> Self {
        Self::Paths(BTreeSet::new())
    }
}

impl Scope {
    pub fn add(&mut self, other: Self) {
        match (&mut *self, other) {
            (Self::Paths(paths), Self::Paths(more)) if paths.len() + more.len() <= PATHS_MAX => {
                paths.extend(more);
            }
            _ => *self = Self::Everything,
        }
    }
}

pub(super) struct Notifications {
    backend: Backend,
    /// By the number of their watch. A folder that was renamed, or is mounted twice, has several
    /// paths.
    folders: Mutex<BTreeMap<i32, Vec<PathBuf>>>,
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
        Self { backend, folders: Mutex::default(), has_warned: AtomicBool::new(false) }
    }

    /// Returns when something has changed, and the changes have paused.
    pub async fn changed(&self) -> Scope {
        let mut first: Option<Instant> = None;
        let mut scope = Scope::default();
        loop {
            sleep(QUIET).await;
            let reported: Option<Scope> = match &self.backend {
                // Without a backend, no change is ever reported.
                Backend::None => std::future::pending().await,
                Backend::EachFolder(watches) => self.take_reports(watches),
                Backend::WholeTree { has_changed, .. } => {
                    has_changed.swap(false, Ordering::Relaxed).then_some(Scope::Everything)
                }
            };
            let has_changed = reported.is_some();
            scope.add(reported.unwrap_or_default());

            if has_changed && first.is_none() {
                first = Some(Instant::now());
            }
            if first.is_some_and(|first| !has_changed || first.elapsed() >= DELAY_MAX) {
                return scope;
            }
        }
    }

    /// A watch without a path is of a folder that has left the source, or that the running scan has
    /// yet to list.
    fn take_reports(&self, watches: &FolderWatches) -> Option<Scope> {
        let folders = lock(&self.folders);
        let mut paths = BTreeSet::new();
        let is_complete = watches.take_events(|watch, name, is_folder| {
            // A scan enters a folder even if it is named like a companion, as `Album.FLAC.24bit`
            // is.
            let is_scanned = |name| if is_folder { !names::is_litter(name) } else { matters(name) };
            if !name.is_none_or(is_scanned) {
                return;
            }
            for folder in folders.get(&watch).into_iter().flatten() {
                paths.insert(name.map_or_else(|| folder.clone(), |name| folder.join(name)));
            }
        });

        if !is_complete {
            return Some(Scope::Everything);
        }
        (!paths.is_empty()).then_some(Scope::Paths(paths))
    }

    /// Forgets the paths of all watches, before a scan that lists and watches every folder again.
    pub fn forget_folders(&self) {
        lock(&self.folders).clear();
    }

    /// Watches a folder that a scan is about to list. Every scan does this again, since an unmount
    /// ends the watches. Returns whether changes in it will be reported by their paths. Blocks.
    pub fn watch(&self, root: &Path, folder: &Path) -> bool {
        match &self.backend {
            Backend::EachFolder(watches) => match watches.watch(&root.join(folder)) {
                Ok(watch) => {
                    let mut folders = lock(&self.folders);
                    let paths = folders.entry(watch).or_insert_with(|| vec![folder.to_owned()]);
                    if paths.iter().all(|path| path != folder) {
                        paths.push(folder.to_owned());
                    }
                    return true;
                }
                Err(error) if error.kind() == ErrorKind::StorageFull => {
                    self.warn_once(&"too many subfolders; raise fs.inotify.max_user_watches");
                }
                // The scan reports a folder that can't be read.
                Err(_) => {}
            },
            Backend::WholeTree { watcher, has_changed } if folder.as_os_str().is_empty() => {
                match watch_tree(root, has_changed.clone()) {
                    Ok(new) => *lock(watcher) = Some(new),
                    Err(error) => self.warn_once(&error),
                }
            }
            _ => {}
        }
        false
    }

    fn warn_once(&self, reason: &dyn Display) {
        if !self.has_warned.swap(true, Ordering::Relaxed) {
            warn(reason);
        }
    }
}

fn watch_tree(root: &Path, has_changed: Arc<AtomicBool>) -> notify::Result<RecommendedWatcher> {
    let mut watcher = notify::recommended_watcher(move |event: notify::Result<Event>| {
        // A lost report waits for the next scan of everything.
        let Ok(event) = event else { return };
        let mut changed = event.paths.iter().filter_map(|path| path.file_name());
        if event.need_rescan() || !event.kind.is_access() && changed.any(matters) {
            has_changed.store(true, Ordering::Relaxed);
        }
    })?;
    watcher.watch(root, RecursiveMode::Recursive)?;
    Ok(watcher)
}

/// Whether a change of this file calls for a scan. A log file that grows beside the songs must not
/// cause one scan after another.
fn matters(name: &OsStr) -> bool {
    let is_used = names::is_cue_sheet(name) || names::is_picture(name);
    !names::is_litter(name) && (is_used || !names::is_companion(name))
}

fn warn(reason: &dyn Display) {
    tracing::warn!(%reason, "can't watch all of a music folder, so some changes wait for the next scheduled scan");
}
