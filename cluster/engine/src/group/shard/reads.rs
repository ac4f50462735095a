//! Linearizable reads. A majority confirms that this node still leads, and concurrent readers share
//! one confirmation.

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use openraft::errors::{LinearizableReadError, RaftError};
use openraft::raft::linearizable_read::LinearizerOption;
use tokio::runtime::Handle;
use tokio::time::{Instant, timeout_at};

use super::propose::Leading;
use super::{Group, ProposeError, not_leader};
use crate::task::single_flight::SingleFlight;

/// A read waits this many leases for a majority to confirm the leader.
const LEASES_PER_READ: u32 = 4;
/// The upper bound on that wait and the wait for this node to apply the read index, taken together.
const TIMEOUT_MAX: Duration = Duration::from_secs(3);

/// The read barriers that wait for a confirmation.
pub struct Reads {
    leading: Arc<Leading>,
    /// Raft's runtime, where client work can't delay the confirmation.
    runtime: Handle,
    confirmations: SingleFlight<(), Result<(), ProposeError>>,
}

impl Reads {
    /// Must be called on Raft's runtime.
    pub fn new(leading: Arc<Leading>) -> Self {
        Self { leading, runtime: Handle::current(), confirmations: SingleFlight::default() }
    }
}

impl Group {
    /// Waits until this node's state includes everything that any node acknowledged before the call
    /// (ReadIndex). Leader only.
    pub async fn read_barrier(&self, timeout: Duration) -> Result<(), ProposeError> {
        let Reads { leading, runtime, confirmations } = &self.inner.reads;
        let deadline = Instant::now() + timeout;
        let leading = leading.clone();
        let confirmed =
            confirmations.ask((), runtime.clone(), move || async move { leading.confirm().await });
        timeout_at(deadline, confirmed).await.unwrap_or(Err(ProposeError::NoQuorum))
    }
}

impl Leading {
    /// Has a majority confirm that this node leads, and then waits until it has applied all that
    /// was committed at that moment.
    async fn confirm(&self) -> Result<(), ProposeError> {
        let deadline = Instant::now() + TIMEOUT_MAX;
        let raft = &self.handle.raft;
        self.check_running(&raft.metrics().borrow_watched())?;
        // Openraft stretches this as it does the lease.
        let wait = self.handle.timing.lease() * LEASES_PER_READ;
        let option = LinearizerOption::new(Some(Duration::ZERO), true)
            .with_wait_timeout(wait.min(TIMEOUT_MAX));
        let confirmed = timeout_at(deadline, raft.get_read_linearizer(option)).await;
        let linearizer = match confirmed.map_err(|_| ProposeError::NoQuorum)? {
            Ok(linearizer) => linearizer,
            Err(RaftError::Fatal(fatal)) => return Err(self.stopped(&fatal)),
            Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(forward))) => {
                return Err(not_leader(forward));
            }
            Err(RaftError::APIError(LinearizableReadError::QuorumNotEnough(_))) => {
                return Err(ProposeError::NoQuorum);
            }
        };
        let remaining = deadline.saturating_duration_since(Instant::now());
        match linearizer.try_await_ready(raft, Some(remaining)).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) => Err(ProposeError::NoQuorum),
            Err(fatal) => Err(self.stopped(&fatal)),
        }
    }
}
