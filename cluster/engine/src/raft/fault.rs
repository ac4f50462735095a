//! The health of a store, and the channel on which its workers report results.
//!
//! A disk error *stalls* a store: nothing is acknowledged, and operations that need the disk wait
//! until the store has been reopened ([`super::reopen`]). Damaged or lost data *fails* it
//! permanently.

use std::io;

use tokio::sync::{oneshot, watch};

/// Reports that an operation is durable, or that its durability will never be confirmed.
pub type Done = oneshot::Sender<io::Result<()>>;

/// The health of a store.
#[derive(Clone, Debug, Default)]
pub struct Health {
    /// The disk error that has stalled the store.
    pub stall: Option<String>,
    /// Why the store has failed permanently.
    pub failure: Option<String>,
    /// How often it has stalled.
    pub stalls: u64,
    /// Set once operations should no longer wait for the disk.
    is_closing: bool,
}

impl Health {
    /// Returns whether the store is stalled and may still recover, so that it is worth waiting for.
    pub fn may_resume(&self) -> bool {
        self.stall.is_some() && self.failure.is_none() && !self.is_closing
    }
}

/// The health of a store, shared by all its parts.
#[derive(Debug, Default)]
pub struct StoreFault(watch::Sender<Health>);

impl StoreFault {
    /// Subscribes to changes of the health.
    pub fn subscribe(&self) -> watch::Receiver<Health> {
        self.0.subscribe()
    }

    /// Returns the current health. The reference holds a lock, so drop it soon.
    pub fn health(&self) -> watch::Ref<'_, Health> {
        self.0.borrow()
    }

    /// Returns an error if the store is stalled or has failed.
    pub fn check(&self) -> io::Result<()> {
        let health = self.health();
        let fault = health.failure.as_ref().or(health.stall.as_ref());
        fault.map_or(Ok(()), |fault| Err(io::Error::other(fault.clone())))
    }

    /// Records the first error, and keeps it until the store resumes.
    pub fn latch(&self, result: &io::Result<()>) {
        match result {
            Ok(()) => {}
            Err(error) if is_damage(error) && self.check().is_ok() => {
                self.fail(format!("writing the Raft store failed: {error}"));
            }
            Err(error) => self.stall(error, None),
        }
    }

    /// Stalls the store, unless it is already stalled or failed, or its count of stalls has moved
    /// past `stalls`.
    fn stall(&self, error: &io::Error, stalls: Option<u64>) {
        self.0.send_if_modified(|health| {
            let works = health.stall.is_none() && health.failure.is_none();
            let is_new = works && stalls.is_none_or(|stalls| stalls == health.stalls);
            if is_new {
                tracing::error!(
                    %error,
                    "the log has stalled: this node acknowledges nothing until its disk works again, and serves what it can read"
                );
                health.stall = Some(error.to_string());
                health.stalls += 1;
            }
            is_new
        });
    }

    /// Ends the stall. The store has been reopened, and holds everything that was acknowledged.
    pub fn resume(&self) {
        tracing::info!("the disk works again, and log writes have resumed");
        self.0.send_modify(|health| health.stall = None);
    }

    /// Fails the store permanently. The first reason is kept.
    pub fn fail(&self, reason: String) {
        tracing::error!(reason, "nothing is acknowledged from here on");
        self.0.send_modify(|health| health.failure = health.failure.take().or(Some(reason)));
    }

    /// Makes all current and future waits for the disk return an error.
    pub fn stop_waiting(&self) {
        self.0.send_modify(|health| health.is_closing = true);
    }

    /// Returns once the store works, or never will.
    pub async fn settled(&self) {
        // This cannot fail, because `self` owns the sender.
        drop(self.subscribe().wait_for(|health| !health.may_resume()).await);
    }

    /// Retries `attempt` until it succeeds. A disk error stalls the store, and the next attempt
    /// runs once it has resumed.
    pub async fn persevere<T, Attempt>(&self, attempt: impl Fn() -> Attempt) -> io::Result<T>
    where
        Attempt: Future<Output = io::Result<T>>,
    {
        loop {
            // If this is `None`, the attempt may use the files that have already failed, and its
            // error is then nothing new.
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

/// Returns whether an error means that the stored data is invalid, which waiting does not repair.
fn is_damage(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::Unsupported)
}
