//! Whether a store works, and how its workers tell that their work succeeded.
//!
//! An error of the disk *stalls* a store: nothing is acknowledged, and whoever needs the disk waits until the store was opened again
//! ([`super::reopen`]). Data that is damaged or lost *fails* it for good.

use std::io;

use tokio::sync::{oneshot, watch};

/// Told when an operation is durable, or that it never will be known to be.
pub type Done = oneshot::Sender<io::Result<()>>;

/// How a store stands.
#[derive(Clone, Debug, Default)]
pub struct Health {
    /// The error of the disk that it waits to pass.
    pub stall: Option<String>,
    /// Why it will never work again.
    pub failure: Option<String>,
    /// How often it has stalled.
    pub stalls: u64,
    /// Nobody waits for the disk any more.
    is_closing: bool,
}

impl Health {
    /// Whether it is worth waiting for the store.
    pub fn may_resume(&self) -> bool {
        self.stall.is_some() && self.failure.is_none() && !self.is_closing
    }
}

/// The health of a store, for all its parts.
#[derive(Debug, Default)]
pub struct StoreFault(watch::Sender<Health>);

impl StoreFault {
    /// Hears of each change.
    pub fn subscribe(&self) -> watch::Receiver<Health> {
        self.0.subscribe()
    }

    /// How it stands now. Keep it short.
    pub fn health(&self) -> watch::Ref<'_, Health> {
        self.0.borrow()
    }

    /// An error while the store has stalled or failed.
    pub fn check(&self) -> io::Result<()> {
        let health = self.health();
        let fault = health.failure.as_ref().or(health.stall.as_ref());
        fault.map_or(Ok(()), |fault| Err(io::Error::other(fault.clone())))
    }

    /// Keeps the first error, until the store resumes.
    pub fn latch(&self, result: &io::Result<()>) {
        match result {
            Ok(()) => {}
            Err(error) if is_damage(error) && self.check().is_ok() => {
                self.fail(format!("writing the Raft store failed: {error}"));
            }
            Err(error) => self.stall(error, None),
        }
    }

    /// Stalls the store, unless it has, or has done so more often than `stalls`.
    fn stall(&self, error: &io::Error, stalls: Option<u64>) {
        self.0.send_if_modified(|health| {
            let works = health.stall.is_none() && health.failure.is_none();
            let is_new = works && stalls.is_none_or(|stalls| stalls == health.stalls);
            if is_new {
                tracing::error!(
                    %error,
                    "the log has stalled: this node acknowledges nothing until its disk works again, and serves what it can read"
                );
                (health.stall, health.stalls) = (Some(error.to_string()), health.stalls + 1);
            }
            is_new
        });
    }

    /// The store was opened again, and has all that was acknowledged.
    pub fn resume(&self) {
        tracing::info!("the disk works again, and log writes have resumed");
        self.0.send_modify(|health| health.stall = None);
    }

    /// The store will never work again. The first reason stays.
    pub fn fail(&self, reason: String) {
        tracing::error!(reason, "nothing is acknowledged from here on");
        self.0.send_modify(|health| health.failure = health.failure.take().or(Some(reason)));
    }

    /// Whoever waits for the disk gets an error, now and later.
    pub fn stop_waiting(&self) {
        self.0.send_modify(|health| health.is_closing = true);
    }

    /// Returns once the store works, or never will.
    pub async fn settled(&self) {
        // The sender is this, so it has not gone.
        drop(self.subscribe().wait_for(|health| !health.may_resume()).await);
    }

    /// Makes attempts until one succeeds. An error of the disk stalls the store, and the next attempt follows when it has resumed.
    pub async fn persevere<T, Attempt>(&self, attempt: impl Fn() -> Attempt) -> io::Result<T>
    where
        Attempt: Future<Output = io::Result<T>>,
    {
        loop {
            // `None`: it may meet the files that have failed, and then its error says nothing new.
            let stalls = self.stalls_if_working();
            let error = match attempt().await {
                Ok(done) => return Ok(done),
                Err(error) => error,
            };
            let is_own = stalls.is_some() && stalls == self.stalls_if_working();
            if self.health().is_closing || (is_own && is_damage(&error)) {
                return Err(error);
            }
            if is_own {
                self.stall(&error, stalls);
            }
            self.settled().await;
            if !self.health().may_resume() {
                self.check()?;
            }
        }
    }

    fn stalls_if_working(&self) -> Option<u64> {
        let health = self.health();
        (health.stall.is_none() && health.failure.is_none()).then_some(health.stalls)
    }
}

/// What was read makes no sense. Waiting does not mend that.
fn is_damage(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::Unsupported)
}
