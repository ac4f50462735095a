//! Access to one music folder, which may be on a mount that never answers.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_files::convert::{Convertible, Ffmpeg};
use jam_files::names;
use jam_media::Refusal;
use jam_proto::phrase;
use jam_proto::phrase::Phrased;
use jam_songs::blobs::SongError;
use jam_world::{Cursor, File, FileKind, Stat, World, system};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::lock;

/// A disk that spins up answers well within this.
pub(super) const HUNG_AFTER: Duration = Duration::from_secs(30);
const SCAN_THREADS: usize = 8;
const SERVE_THREADS: usize = 8;

/// What a thread is for. Scans have a limit of their own, so they delay no song.
#[derive(Clone, Copy)]
pub(super) enum Lane {
    Scan,
    /// The long part of a scan, which runs at a low priority.
    BulkScan,
    Serve,
}

/// What a folder's path leads to.
#[derive(PartialEq)]
pub(super) struct Target {
    folder: PathBuf,
    identity: u128,
    /// `None` on a system that does not list them.
    mounts: Option<Vec<u8>>,
}

/// The top of a music folder. Methods that are not `async` block, and run inside [`Root::run`].
pub(super) struct Root {
    pub world: World,
    pub path: PathBuf,
    /// The node's data folder, which may be inside this one.
    pub data: PathBuf,
    scan_threads: Arc<Semaphore>,
    serve_threads: Arc<Semaphore>,
    /// What scans are reading, and since when by the raw clock.
    reading: Mutex<BTreeMap<PathBuf, i64>>,
}

impl Root {
    pub fn new(world: &World, path: &Path, data: &Path) -> Self {
        Self {
            world: world.clone(),
            path: path.to_owned(),
            data: data.to_owned(),
            scan_threads: Arc::new(Semaphore::new(SCAN_THREADS)),
            serve_threads: Arc::new(Semaphore::new(SERVE_THREADS)),
            reading: Mutex::default(),
        }
    }

    /// Runs `work` on a thread, which counts against the limit until it returns, also if the caller
    /// gives up.
    pub async fn run<T: Send + 'static>(
        self: Arc<Self>,
        lane: Lane,
        work: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        let threads = match lane {
            Lane::Scan | Lane::BulkScan => &self.scan_threads,
            Lane::Serve => &self.serve_threads,
        };
        let permit = timeout(HUNG_AFTER, threads.clone().acquire_owned());
        let Ok(Ok(permit)) = permit.await else { return Err(not_responding()) };

        let world = self.world.clone();
        let work = move || {
            let _permit = permit;
            work(&self)
        };
        let done = match lane {
            Lane::BulkScan => world.heavy(work).await,
            Lane::Scan | Lane::Serve => world.blocking(work).await,
        };
        done.map_err(|error| ApiError::Unavailable(error.to_string()))
    }

    /// Checks that the folder is mounted, and returns the name of something in it. With that
    /// `witness`, the next probe lists nothing.
    pub fn probe(&self, witness: Option<OsString>) -> Result<OsString, Phrased> {
        let disk = &self.world.disk;
        if let Some(name) = witness.filter(|name| disk.look(&self.path.join(name)).is_ok()) {
            return Ok(name);
        }

        let entries = disk.entries(&self.path).map_err(|error| {
            phrase!(
                folder_unreadable,
                "the folder can't be read: {error}; check its path, permissions and mount"
            )
            .because(Phrased::other(error))
        })?;
        let mut contents = entries.into_iter().filter(|(name, stat)| {
            let is_content =
                |stat: &Stat| stat.kind == FileKind::Folder || !names::is_companion(name);
            !names::is_litter(name) && stat.as_ref().is_ok_and(is_content)
        });
        let empty =
            || phrase!(folder_empty, "the folder is empty; mount its disk, or put music into it");
        contents.next().map(|(name, _)| name).ok_or_else(empty)
    }

    /// Changes when another folder takes this one's place, by a rename or a link, or when something
    /// is mounted or unmounted in or above it. `None`: that is unknown.
    pub fn target(&self) -> Option<Target> {
        let identity = self.world.folder_identity(&self.path).ok()?;
        let folder = self.world.disk.resolve(&self.path).ok()?;
        Some(Target { identity, mounts: system::mounts_around(&folder).ok(), folder })
    }

    /// Reads something for a scan, unless an earlier scan still hangs on it.
    pub fn guarded<T>(&self, path: &Path, read: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
        let since =
            *lock(&self.reading).entry(path.to_owned()).or_insert(self.world.clock.raw_ns());
        if self.is_overdue(since) {
            return Err(io::Error::new(io::ErrorKind::TimedOut, "it does not respond"));
        }

        let read = read();
        lock(&self.reading).remove(path);
        read
    }

    /// The paths on which scans hang. Does not block.
    pub fn hung(&self) -> Vec<PathBuf> {
        let reading = lock(&self.reading);
        let hung = reading.iter().filter(|(_, since)| self.is_overdue(**since));
        hung.map(|(path, _)| path.clone()).collect()
    }

    fn is_overdue(&self, since_ns: i64) -> bool {
        self.world.clock.raw_ns() - since_ns > HUNG_AFTER.as_nanos() as i64
    }

    pub fn open(&self, path: &Path) -> io::Result<(Arc<dyn File>, Stat)> {
        if self.path.as_os_str().is_empty() {
            return Err(io::ErrorKind::NotFound.into());
        }
        self.world.disk.open_within(&self.path, path)
    }

    pub fn media(&self, path: &Path) -> io::Result<jam_media::Source> {
        self.open(path).map(|(file, stat)| jam_media::source(Cursor::new(file), stat.len))
    }

    /// Runs `work` with ffmpeg on a file that Jam refused, if ffmpeg is installed and knows the
    /// format.
    pub fn with_ffmpeg<T>(
        &self,
        path: &Path,
        refusal: Refusal,
        work: impl FnOnce(&Ffmpeg, &Path, Convertible) -> Result<T, Refusal>,
    ) -> Result<T, Refusal> {
        let format = if self.world.disk.is_native() { Convertible::of(&refusal) } else { None };
        let scratch = self.data.join("uploads");
        let found = format.and_then(|format| Some((format, Ffmpeg::find(&scratch)?)));
        let (format, ffmpeg) = found.ok_or(refusal)?;
        self.world.disk.make_folder(&scratch).map_err(unreadable)?;

        // ffmpeg opens the path itself and follows links, so the path is validated before and
        // after.
        let stat = || self.open(path).map(|(_, stat)| stat).map_err(unreadable);
        let before = stat()?;
        let done = work(&ffmpeg, &self.path.join(path), format);
        if let Err(Refusal::Damaged(_)) = done {
            // ffmpeg reports a disk that fails and a damaged file alike.
            let (file, _) = self.open(path).map_err(unreadable)?;
            io::copy(&mut Cursor::new(file), &mut io::sink()).map_err(unreadable)?;
        }

        if stat()? != before {
            return Err(Refusal::Unreadable("it changed while it was converted".to_owned()));
        }
        done
    }
}

pub(super) fn unreadable(error: io::Error) -> Refusal {
    Refusal::Unreadable(error.to_string())
}

pub(super) fn unreadable_file(error: &io::Error) -> Phrased {
    phrase!(unreadable_file, "it can't be read: {error}").because(Phrased::other(error))
}

/// Gives the English for a refusal its phrase.
pub(super) fn phrased(english: String, refusal: Refusal) -> Phrased {
    Phrased::or_other(english, SongError::from(refusal).phrase())
}

pub(super) fn not_responding() -> ApiError {
    refuse!(
        Unavailable::folder_silent,
        "the music folder does not respond; check its disk or mount"
    )
}
