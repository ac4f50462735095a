//! The operating system's reports of changes in a folder. They tell a scan where to look, and a
//! lost one waits for the next scan of everything.
//!
//! Linux does not go through `notify`, which subscribes to every `open`. A scan would wake its
//! thread for each file, and could overflow the queue and so trigger the next scan.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use jam_files::{names, own};
use jam_proto::phrase;
use jam_proto::phrase::Phrased;
use jam_world::World;
use jam_world::system::{self, FolderWatches};
use notify::{Event, RecommendedWatcher, RecursiveMode, Watcher};
use tokio::time::{Instant, sleep};

use super::lock;

/// A scan waits until nothing has changed for this long, since a file that is being written can't
/// be indexed.
const QUIET: Duration = Duration::from_millis(500);
const DELAY_MAX: Duration = Duration::from_secs(15);
/// After more changes than this, a scan lists everything.
const PATHS_MAX: usize = 10_000;
/// The error of Linux for a user who has too many instances of inotify.
const EMFILE: i32 = 24;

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

/// Why some changes in a source are not reported.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Gap {
    WatchLimit,
    InstanceLimit,
    /// A share reports only what this machine has changed.
    Share,
    Failure(String),
}

impl Gap {
    /// The cause, and after a semicolon the remedy.
    pub fn phrased(&self) -> Phrased {
        match self {
            Self::WatchLimit => phrase!(
                watch_limit,
                "the system's limit on watched folders is reached, so changes may wait for the next scheduled scan; \
                 run `{command}` on its machine, and then `jam library scan`",
                command = "sudo sysctl fs.inotify.max_user_watches=1048576"
            ),
            Self::InstanceLimit => phrase!(
                watch_limit,
                "too many programs watch folders, so changes wait for the next scheduled scan; \
                 run `{command}` on its machine, and then `jam library scan`",
                command = "sudo sysctl fs.inotify.max_user_instances=1024"
            ),
            Self::Share => phrase!(
                not_watched,
                "a network share can't be watched, so changes from other machines wait for the next scheduled scan; \
                 run `jam library scan` after a change, or lower --scan-every"
            ),
            Self::Failure(why) => phrase!(
                not_watched,
                "it can't be watched ({why}), so changes may wait for the next scheduled scan; \
                 run `jam library scan` after a change, or lower --scan-every"
            ),
        }
    }
}

pub(super) struct Notifications {
    /// Only the system's own disk reports changes.
    is_native: bool,
    watches: Mutex<Watches>,
}

/// What is watched since the last scan of everything began.
#[derive(Default)]
struct Watches {
    backend: Backend,
    /// By the number of their watch. A folder that was renamed, or is mounted twice, has several
    /// paths.
    folders: BTreeMap<i32, Vec<PathBuf>>,
    /// The folders in which Jam keeps its state, which changes all the time.
    data_folders: BTreeSet<PathBuf>,
    gap: Option<Gap>,
}

#[derive(Clone, Default)]
enum Backend {
    #[default]
    None,
    EachFolder(Arc<FolderWatches>),
    WholeTree(Arc<Tree>),
}

#[derive(Default)]
struct Tree {
    watcher: Mutex<Option<RecommendedWatcher>>,
    has_changed: Arc<AtomicBool>,
}

impl Notifications {
    /// Watches nothing before the first scan.
    pub fn new(world: &World) -> Self {
        Self { is_native: world.disk.is_native(), watches: Mutex::default() }
    }

    /// Returns when something has changed, and the changes have paused.
    pub async fn changed(&self) -> Scope {
        if !self.is_native {
            return std::future::pending().await;
        }

        let mut first: Option<Instant> = None;
        let mut scope = Scope::default();
        loop {
            sleep(QUIET).await;
            let reported = lock(&self.watches).take_reports();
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

    /// Ends all watches, before a scan that lists and watches every folder again. Those of folders
    /// that have left the source would otherwise count towards the system's limit. Blocks.
    pub fn start_over(&self) {
        if !self.is_native {
            return;
        }
        // The old watches end outside the lock, since that may take a while.
        let old = std::mem::take(&mut *lock(&self.watches));
        drop(old);

        let backend = match FolderWatches::new() {
            Ok(watches) => Backend::EachFolder(Arc::new(watches)),
            Err(error) if error.kind() == ErrorKind::Unsupported => {
                Backend::WholeTree(Arc::default())
            }
            Err(error) if error.raw_os_error() == Some(EMFILE) => {
                return self.note(Gap::InstanceLimit);
            }
            Err(error) => return self.note(Gap::Failure(error.to_string())),
        };
        lock(&self.watches).backend = backend;
    }

    /// Watches a folder that a scan is about to list. Every scan does this again, since an unmount
    /// ends the watches. Returns whether changes in it will be reported by their paths. Blocks.
    pub fn watch(&self, root: &Path, folder: &Path) -> bool {
        let path = root.join(folder);
        if self.is_native && self.gap().is_none() && system::network_file_system(&path).is_some() {
            self.note(Gap::Share);
        }
        if self.is_native && self.gap().is_none() && folder.as_os_str().is_empty() {
            // The scan reports a root that can't be resolved.
            let real = system::real_path(root).ok();
            if let Some(kind) = real.and_then(|real| system::relaying_file_system(&real)) {
                self.note(Gap::Failure(format!("{kind} reports only changes made through it")));
            }
        }

        let backend = lock(&self.watches).backend.clone();
        match backend {
            Backend::EachFolder(watches) => match watches.watch(&path) {
                Ok(watch) => {
                    lock(&self.watches).add(watch, folder);
                    return true;
                }
                Err(error) => match error.kind() {
                    ErrorKind::StorageFull => self.note(Gap::WatchLimit),
                    ErrorKind::OutOfMemory => self.note(Gap::Failure(error.to_string())),
                    // The scan reports a folder that can't be read.
                    _ => {}
                },
            },
            Backend::WholeTree(tree) if folder.as_os_str().is_empty() => {
                match watch_tree(root, tree.has_changed.clone()) {
                    Ok(new) => *lock(&tree.watcher) = Some(new),
                    Err(error) => self.note(Gap::Failure(error.to_string())),
                }
            }
            _ => {}
        }
        false
    }

    /// Makes the changes of Jam's own state in a data folder cause no scan.
    pub fn ignore_state_in(&self, folder: &Path) {
        lock(&self.watches).data_folders.insert(folder.to_owned());
    }

    /// What the scans since the last [`Self::start_over`] could not watch.
    pub fn gap(&self) -> Option<Gap> {
        lock(&self.watches).gap.clone()
    }

    fn note(&self, gap: Gap) {
        lock(&self.watches).gap = Some(gap);
    }
}

impl Watches {
    fn add(&mut self, watch: i32, folder: &Path) {
        let paths = self.folders.entry(watch).or_insert_with(|| vec![folder.to_owned()]);
        if paths.iter().all(|path| path != folder) {
            paths.push(folder.to_owned());
        }
    }

    fn take_reports(&self) -> Option<Scope> {
        let watches = match &self.backend {
            Backend::None => return None,
            Backend::EachFolder(watches) => watches,
            Backend::WholeTree(tree) => {
                return tree
                    .has_changed
                    .swap(false, Ordering::Relaxed)
                    .then_some(Scope::Everything);
            }
        };

        let mut paths = BTreeSet::new();
        let is_complete = watches.take_events(|watch, name, is_folder| {
            // A watch has no path until the scan that has added it lists its folder.
            for folder in self.folders.get(&watch).into_iter().flatten() {
                if name.is_none_or(|name| self.is_scanned(folder, name, is_folder)) {
                    paths.insert(name.map_or_else(|| folder.clone(), |name| folder.join(name)));
                }
            }
        });

        if !is_complete {
            return Some(Scope::Everything);
        }
        (!paths.is_empty()).then_some(Scope::Paths(paths))
    }

    fn is_scanned(&self, folder: &Path, name: &OsStr, is_folder: bool) -> bool {
        if self.data_folders.contains(folder) && own::is_state(name, is_folder) {
            return false;
        }

        // A scan enters a folder even if it is named like a companion, as `Album.FLAC.24bit` is.
        if is_folder {
            !names::is_litter(name)
        } else {
            matters(name) && !own::is_own_name(folder, name)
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
