//! The certificate files of one port: detects changes in them, and warns before a certificate
//! expires.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::Context;
use jam_certs::{Contents, day};
use jam_engine::task::lock;
use jam_world::{Clock, World};
use tokio::time::Instant;

/// The log warns this long before a certificate expires.
const WARN_BEFORE_SECS: i64 = 14 * 24 * 3600;
/// For a short-lived certificate, the warning period is this fraction of its lifetime instead. ACME
/// clients renew with a third left.
const WARN_LIFETIME_DIVISOR: i64 = 4;
const WARN_EVERY: Duration = Duration::from_secs(12 * 3600);

/// A certificate that is in use.
pub(super) struct LoadedCertificate {
    /// Its label in the log and in the metrics.
    pub kind: &'static str,
    pub contents: Contents,
}

/// How long a certificate is valid.
pub(super) struct Validity {
    pub kind: &'static str,
    /// Negative once the certificate has expired.
    pub left_secs: i64,
    pub lifetime_secs: i64,
}

impl Validity {
    pub(super) fn expires_soon(&self) -> bool {
        self.left_secs <= WARN_BEFORE_SECS.min(self.lifetime_secs / WARN_LIFETIME_DIVISOR)
    }
}

/// The certificate files of one port.
pub(super) struct Files {
    /// The port's name in the log.
    port: &'static str,
    paths: Vec<PathBuf>,
    clock: Arc<dyn Clock>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The contents of the files when they were last read, whether usable or not.
    texts: Vec<Vec<u8>>,
    loaded: Vec<LoadedCertificate>,
    last_warning: Option<ExpiryWarning>,
}

#[derive(Clone, Copy)]
struct ExpiryWarning {
    logged_at: Instant,
    /// Whether the certificate had expired already, and not only was about to.
    has_expired: bool,
}

impl Files {
    /// Reads the files for the first time.
    pub(super) fn open<const N: usize>(
        world: &World,
        port: &'static str,
        paths: [&PathBuf; N],
    ) -> anyhow::Result<Self> {
        let paths: Vec<PathBuf> = paths.into_iter().cloned().collect();
        let state = State { texts: read(world, &paths)?, ..State::default() };
        Ok(Self { port, paths, clock: world.clock.clone(), state: Mutex::new(state) })
    }

    /// The contents of the files when they were last read, in the order of their paths.
    pub(super) fn texts(&self) -> Vec<Vec<u8>> {
        lock(&self.state).texts.clone()
    }

    /// Adds the names of the files to an error from parsing them.
    pub(super) fn name_in_error<T>(&self, parsed: anyhow::Result<T>) -> anyhow::Result<T> {
        parsed.with_context(|| format!("can't use {}", self.names()))
    }

    /// Records the certificates that are in use from now on.
    pub(super) fn set_loaded(&self, loaded: Vec<LoadedCertificate>) {
        let first_expiry = loaded.iter().map(|certificate| certificate.contents.expires_unix).min();
        let until = first_expiry.map_or_else(String::new, day);
        tracing::info!(port = self.port, until, "loaded a certificate");

        let state = &mut *lock(&self.state);
        state.loaded = loaded;
        state.last_warning = None;
    }

    /// Reads the files, and passes their contents to `install` if they have changed. Logs files
    /// that can't be used, and certificates that expire soon.
    pub(super) fn reload(
        &self,
        world: &World,
        install: impl FnOnce(&[Vec<u8>]) -> anyhow::Result<Vec<LoadedCertificate>>,
    ) {
        match read(world, &self.paths) {
            Ok(texts) if texts != lock(&self.state).texts => {
                let installed = self.name_in_error(install(&texts));
                lock(&self.state).texts = texts;
                match installed {
                    Ok(loaded) => self.set_loaded(loaded),
                    Err(error) => self.log_unusable(&error),
                }
            }
            Ok(_) => {}
            Err(error) => {
                // Clear the contents, so that the error is logged only once, and the files count as
                // changed when they can be read again.
                let previous_texts = std::mem::take(&mut lock(&self.state).texts);
                if !previous_texts.is_empty() {
                    self.log_unusable(&error);
                }
            }
        }

        self.warn_of_expiry();
    }

    fn log_unusable(&self, error: &anyhow::Error) {
        let reason = format!("{error:#}");
        tracing::error!(
            port = self.port,
            reason,
            "a new certificate can't be used; keeping the previous one"
        );
    }

    /// Logs the certificate that expires first if it does so soon. The warning is repeated every
    /// [`WARN_EVERY`], and at once when the certificate has expired.
    fn warn_of_expiry(&self) {
        let expiring = self.validities().into_iter().filter(Validity::expires_soon);
        let first = expiring.min_by_key(|validity| validity.left_secs);
        let Some(Validity { kind, left_secs, .. }) = first else { return };

        let state = &mut *lock(&self.state);
        let has_expired = left_secs <= 0;
        if let Some(last) = state.last_warning
            && last.has_expired == has_expired
            && last.logged_at.elapsed() < WARN_EVERY
        {
            return;
        }
        state.last_warning = Some(ExpiryWarning { logged_at: Instant::now(), has_expired });

        let until = day(self.now_unix() + left_secs);
        if has_expired {
            tracing::error!(
                port = self.port,
                kind,
                until,
                "a certificate has expired, and others refuse it; renew it"
            );
        } else {
            tracing::warn!(port = self.port, kind, until, "a certificate expires soon; renew it");
        }
    }

    /// How long each certificate in use is valid.
    pub(super) fn validities(&self) -> Vec<Validity> {
        let now = self.now_unix();
        let validity = |certificate: &LoadedCertificate| Validity {
            kind: certificate.kind,
            left_secs: certificate.contents.expires_unix - now,
            lifetime_secs: certificate.contents.expires_unix - certificate.contents.begins_unix,
        };
        lock(&self.state).loaded.iter().map(validity).collect()
    }

    fn now_unix(&self) -> i64 {
        // A clock that is set before 1970 counts as 1970.
        let since = self.clock.wall().duration_since(UNIX_EPOCH).unwrap_or_default();
        i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
    }

    fn names(&self) -> String {
        let names: Vec<String> = self.paths.iter().map(|path| path.display().to_string()).collect();
        names.join(", ")
    }
}

fn read(world: &World, paths: &[PathBuf]) -> anyhow::Result<Vec<Vec<u8>>> {
    let read = |path: &Path| {
        world.disk.read(path).with_context(|| format!("can't read {}", path.display()))
    };
    paths.iter().map(|path| read(path)).collect()
}
