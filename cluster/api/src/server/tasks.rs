//! Runs the tasks of a connection, and limits their CPU time.
//!
//! Every other limit bounds a single resource, and dozens of sessions that stay within all of them
//! can still saturate the thread that serves clients. So each step (poll) of a task is timed and
//! charged to the connection's [`ShareOwner`]s, together with work that is done for it elsewhere. A
//! connection that has used up its share is delayed between steps for as long as other clients are
//! active. Only CPU time counts: on a busy machine a step also waits for the scheduler, which is
//! not the client's fault.

mod account;
mod shares;
mod steps;

use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::Body;
use jam_engine::net::prefix::Prefix;
use jam_engine::task::abort::with_abort_handle;
use jam_proto::ids::{DeviceId, TrackId};

use super::visit::Visit;
use account::Account;
pub(crate) use shares::ShareOwner;
pub use shares::Shares;
use steps::{MeteredBody, Task};

impl Shares {
    /// Returns the task runner for a connection from `from`.
    pub fn tasks(self: &Arc<Self>, from: SocketAddr, visit: Arc<Visit>) -> Tasks {
        let address = self.share(ShareOwner::Address(Prefix::of(from.ip())));
        Tasks(Account::new(self.clone(), vec![address], visit))
    }

    /// Returns the task runner for a proxy's connection. Its time is not charged, because each
    /// request has its own tasks, which are [`charged_to`](Tasks::charged_to) its client.
    pub fn tasks_of_proxy(self: &Arc<Self>, visit: Arc<Visit>) -> Tasks {
        Tasks(Account::new(self.clone(), Vec::new(), visit))
    }
}

/// Runs the tasks of one connection. Its clones share the same CPU account. An upgrade request has
/// one in its extensions, to run the protocol that follows.
#[derive(Clone)]
pub struct Tasks(Arc<Account>);

impl Tasks {
    /// Wraps `work` as a task that stays within the CPU share and can be aborted.
    pub fn task(&self, work: impl Future<Output = ()> + Send + 'static) -> Task {
        self.part(with_abort_handle(work))
    }

    /// Wraps `work` so that it stays within this CPU share, whichever task polls it.
    pub fn part<T: 'static>(&self, work: impl Future<Output = T> + Send + 'static) -> Task<T> {
        Task::new(self.0.clone(), work)
    }

    /// Wraps `body` so that its frames are produced within this CPU share, whichever task polls it.
    pub fn body(&self, body: Body) -> Body {
        Body::new(MeteredBody::new(self.0.clone(), body))
    }

    /// From now on these tasks are charged to a device and its `group`, and no longer to their
    /// address.
    pub(crate) fn log_in(&self, device: DeviceId, group: impl FnOnce() -> ShareOwner) {
        self.0.log_in(ShareOwner::Device(device), group);
    }

    /// From now on these tasks are charged to the track whose signed URL was presented, because a
    /// cache serves many clients from one address.
    pub(crate) fn charge_to_track(&self, track: TrackId) {
        self.0.log_in(ShareOwner::Track(track), || ShareOwner::Caches);
    }

    /// Returns a runner for the same connection whose time is charged to another address.
    pub fn charged_to(&self, from: SocketAddr) -> Self {
        self.0.shares.tasks(from, self.0.visit.clone())
    }
}

#[cfg(test)]
mod tests;
