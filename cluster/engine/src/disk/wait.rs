//! Waits for a full or failing disk to recover.

use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use jam_world::{World, system};
use tokio::time::sleep;

use crate::disk::space::{START_BYTES, advice_if_full};

/// The interval between checks of the free space, and the delay before the first attempt.
const PAUSE_MIN: Duration = Duration::from_millis(250);
/// The longest delay between attempts. An attempt may rewrite the whole store.
const PAUSE_MAX: Duration = Duration::from_secs(4);

/// The backoff between attempts to open the files in a folder.
pub struct Backoff {
    world: World,
    folder: PathBuf,
    next: Duration,
    /// The last message that was logged, so that it is not repeated.
    last_logged: String,
}

impl Backoff {
    /// Creates a backoff for the disk that holds `folder`.
    pub fn new(world: &World, folder: &Path) -> Self {
        Self {
            world: world.clone(),
            folder: folder.into(),
            next: PAUSE_MIN,
            last_logged: String::new(),
        }
    }

    /// Sleeps for the current delay, and then for as long as the disk is known to be full.
    pub async fn wait_for_space(&mut self) {
        sleep(self.next).await;
        loop {
            let world = self.world.clone();
            let folder = self.folder.clone();
            let advice = self.world.blocking(move || advice_if_full(&world, &folder)).await;
            let Ok(Some(advice)) = advice else { return };
            self.log_once(format!(
                "{advice}; this node resumes once {} MiB are free",
                START_BYTES >> 20
            ));
            sleep(PAUSE_MIN).await;
        }
    }

    /// Records a failed attempt, which lengthens the next delay.
    pub fn failed(&mut self, error: &dyn Error) {
        self.next = PAUSE_MAX.min(self.next * 2);
        self.log_once(format!("{error}; retrying"));
    }

    fn log_once(&mut self, sentence: String) {
        if self.last_logged != sentence {
            tracing::error!("{sentence}");
            self.last_logged = sentence;
        }
    }
}

/// Tracks whether a starting node is waiting for its disk. Clones share the state.
#[derive(Clone, Debug, Default)]
pub struct DiskWait(Arc<AtomicBool>);

impl DiskWait {
    /// Returns whether the node is waiting now.
    pub fn is_waiting(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Retries `attempt` for as long as it fails because the disk of `folder` is full or failing.
    /// Its argument says whether an earlier attempt has failed.
    pub async fn retry_on_disk_fault<T, E, Attempt>(
        &self,
        world: &World,
        folder: &Path,
        attempt: impl Fn(bool) -> Attempt,
    ) -> Result<T, E>
    where
        E: Error + 'static,
        Attempt: Future<Output = Result<T, E>>,
    {
        let mut backoff = Backoff::new(world, folder);
        loop {
            match attempt(self.is_waiting()).await {
                Err(error) if is_transient(&error) => backoff.failed(&error),
                done => {
                    self.0.store(false, Ordering::Relaxed);
                    return done;
                }
            }
            self.0.store(true, Ordering::Relaxed);
            backoff.wait_for_space().await;
        }
    }
}

/// Returns whether an error comes from a full or failing disk. Wrong permissions or a wrong path
/// need an operator at once.
fn is_transient(error: &(dyn Error + 'static)) -> bool {
    let causes = std::iter::successors(Some(error), |&error| error.source());
    causes.filter_map(|cause| cause.downcast_ref::<io::Error>()).any(system::is_disk_fault)
}
