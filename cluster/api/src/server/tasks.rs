//! The tasks of a connection, and how much of the processor's time they may take.
//!
//! Each other limit bounds one thing, and dozens of sessions within all of them can still take all the time that the thread has
//! which serves clients. So each step of a task is timed, and charged to the connection's [`Holder`]s, with what
//! others do for it elsewhere. Who has used up its share rests between two steps, as long as anybody else has something to do
//! here. What counts is for how long a step had the processor: on a busy machine it also waits, which is no fault of its own.

mod account;
mod shares;
mod steps;

use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::Body;
use jam_engine::net::prefix::Prefix;
use jam_engine::task::abort::endable;
use jam_proto::ids::{DeviceId, TrackId};

use super::visit::Visit;
use account::Account;
pub(crate) use shares::Holder;
pub use shares::Shares;
use steps::{Pieces, Task};

impl Shares {
    /// For the tasks of a connection.
    pub fn tasks(self: &Arc<Self>, from: SocketAddr, visit: Arc<Visit>) -> Tasks {
        let address = self.share(Holder::Address(Prefix::of(from.ip())));
        Tasks(Account::new(self.clone(), vec![address], visit))
    }

    /// For those of a proxy's connection. What they take counts for nobody: each request has tasks of its own,
    /// [`charged_to`](Tasks::charged_to) its client.
    pub fn tasks_of_proxy(self: &Arc<Self>, visit: Arc<Visit>) -> Tasks {
        Tasks(Account::new(self.clone(), Vec::new(), visit))
    }
}

/// Runs the tasks of one connection. Clones run those of the same one. Also an extension of each request that asks for an upgrade, for what
/// follows on its connection.
#[derive(Clone)]
pub struct Tasks(Arc<Account>);

impl Tasks {
    /// A task that keeps to its share, and can be ended.
    pub fn task(&self, work: impl Future<Output = ()> + Send + 'static) -> Task {
        self.part(endable(work))
    }

    /// A part of a task that keeps to its own share.
    pub fn part<T: 'static>(&self, work: impl Future<Output = T> + Send + 'static) -> Task<T> {
        Task::new(self.0.clone(), work)
    }

    /// This body, whose pieces are made within this share, whichever task takes them.
    pub fn body(&self, body: Body) -> Body {
        Body::new(Pieces::new(self.0.clone(), body))
    }

    /// From now on these tasks are charged to a device and its `group`, and no longer to their address.
    pub(crate) fn log_in(&self, device: DeviceId, group: impl FnOnce() -> Holder) {
        self.0.log_in(Holder::Device(device), group);
    }

    /// From now on these tasks are charged to a track whose signed URL was shown: a cache speaks for many from one address.
    pub(crate) fn charge_to_track(&self, track: TrackId) {
        self.0.log_in(Holder::Track(track), || Holder::Caches);
    }

    /// Runs tasks of the same connection that count for another address.
    pub fn charged_to(&self, from: SocketAddr) -> Self {
        self.0.shares.tasks(from, self.0.visit.clone())
    }
}

#[cfg(test)]
mod tests;
