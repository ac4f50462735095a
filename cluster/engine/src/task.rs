//! Building blocks for asynchronous work: CPU accounting, batching, fairness and request ids.

pub mod abort;
pub mod batches;
pub mod bucket;
pub mod cpu_share;
pub mod fair;
pub mod on_runtime;
pub mod opaque;
pub mod poll;
pub mod request;
pub mod single_flight;

use std::sync::{Mutex, MutexGuard, PoisonError};

/// Locks a mutex and ignores poisoning. Use it only where no code that holds the lock can panic
/// halfway through an important change.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
