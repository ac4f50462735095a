//! The files of one door: what they held when they were last looked at, and until when what counts
//! of them holds.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::Context;
use jam_certs::{Contents, day};
use jam_world::{Clock, World};
use tokio::time::Instant;

/// So long before its end the log begins to say that a certificate ends.
const WARN_DAYS: i64 = 14;
/// A short-lived certificate gets this part of its lifetime instead. ACME clients renew with a
/// third left.
const WARN_LIFETIME_DIVISOR: i64 = 4;
const WARN_EVERY: Duration = Duration::from_secs(12 * 3600);

/// The certificates in use, by their kinds.
pub(super) type Ends = Vec<(&'static str, Contents)>;

/// How long a certificate is valid.
pub(super) struct Validity {
    pub kind: &'static str,
    pub left_secs: i64,
    pub lifetime_secs: i64,
}

impl Validity {
    pub(super) fn ends_soon(&self) -> bool {
        self.left_secs <= (WARN_DAYS * 24 * 3600).min(self.lifetime_secs / WARN_LIFETIME_DIVISOR)
    }
}

/// The files of one door.
pub(super) struct Files {
    /// Who comes in there.
    door: &'static str,
    paths: Vec<PathBuf>,
    clock: Arc<dyn Clock>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// What the files held last, whether it could be used or not.
    texts: Vec<Vec<u8>>,
    ends: Ends,
    /// When the log said last that one ends soon, or (true) that it has ended.
    warned: Option<(Instant, bool)>,
}

impl Files {
    /// Reads them.
    pub(super) fn open<const N: usize>(
        world: &World,
        door: &'static str,
        paths: [&PathBuf; N],
    ) -> anyhow::Result<Self> {
        let paths: Vec<PathBuf> = paths.into_iter().cloned().collect();
        let state = State { texts: read(world, &paths)?, ..State::default() };
        Ok(Self { door, paths, clock: world.clock.clone(), state: Mutex::new(state) })
    }

    /// What they held last.
    pub(super) fn texts(&self) -> Vec<Vec<u8>> {
        self.state().texts.clone()
    }

    /// What was made of them, or which files are wrong.
    pub(super) fn used<T>(&self, made: anyhow::Result<T>) -> anyhow::Result<T> {
        made.with_context(|| format!("can't use {}", self.names()))
    }

    /// These certificates count from now on.
    pub(super) fn count(&self, ends: Ends) {
        let until = ends.iter().map(|(_, it)| it.expires_unix).min().map_or_else(String::new, day);
        tracing::info!(door = self.door, until, "loaded a certificate");
        let state = &mut *self.state();
        (state.ends, state.warned) = (ends, None);
    }

    /// Has `take` use what they hold if that has changed. Says what can't be used, and what ends
    /// soon.
    pub(super) fn look(
        &self,
        world: &World,
        take: impl FnOnce(&[Vec<u8>]) -> anyhow::Result<Ends>,
    ) {
        match read(world, &self.paths) {
            Ok(texts) if texts != self.state().texts => {
                let taken = self.used(take(&texts));
                self.state().texts = texts;
                match taken {
                    Ok(ends) => self.count(ends),
                    Err(error) => self.keep(&error),
                }
            }
            Ok(_) => {}
            Err(error) => {
                // Forgotten, so that this is said once, and what can be read again counts as new.
                if !std::mem::take(&mut self.state().texts).is_empty() {
                    self.keep(&error);
                }
            }
        }
        self.warn();
    }

    fn keep(&self, error: &anyhow::Error) {
        let reason = format!("{error:#}");
        tracing::error!(
            door = self.door,
            reason,
            "a new certificate can't be used; keeping the previous one"
        );
    }

    fn warn(&self) {
        let first =
            self.left().into_iter().filter(Validity::ends_soon).min_by_key(|it| it.left_secs);
        let Some(Validity { kind, left_secs: left, .. }) = first else { return };
        let state = &mut *self.state();
        let has_ended = left <= 0;
        let is_said =
            state.warned.is_some_and(|(at, ended)| ended == has_ended && at.elapsed() < WARN_EVERY);
        if is_said {
            return;
        }
        state.warned = Some((Instant::now(), has_ended));
        let (door, until) = (self.door, day(self.now_unix() + left));
        match has_ended {
            false => tracing::warn!(door, kind, until, "a certificate expires soon; renew it"),
            true => tracing::error!(
                door,
                kind,
                until,
                "a certificate has expired, and others refuse it; renew it"
            ),
        }
    }

    /// How many seconds each certificate still holds.
    pub(super) fn left(&self) -> Vec<Validity> {
        let now = self.now_unix();
        let validity = |(kind, it): &(&'static str, Contents)| Validity {
            kind,
            left_secs: it.expires_unix - now,
            lifetime_secs: it.expires_unix - it.begins_unix,
        };
        self.state().ends.iter().map(validity).collect()
    }

    fn now_unix(&self) -> i64 {
        let since = self.clock.wall().duration_since(UNIX_EPOCH).unwrap_or_default();
        i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
    }

    fn names(&self) -> String {
        let names: Vec<String> = self.paths.iter().map(|path| path.display().to_string()).collect();
        names.join(", ")
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn read(world: &World, paths: &[PathBuf]) -> anyhow::Result<Vec<Vec<u8>>> {
    let read = |path: &Path| {
        world.disk.read(path).with_context(|| format!("can't read {}", path.display()))
    };
    paths.iter().map(|path| read(path)).collect()
}
