//! The record of the calls with which a node changes or syncs its disk.

use std::path::Path;
use std::sync::{Arc, Mutex};

use tokio::time::Instant;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallKind {
    Write,
    Sync,
}

#[derive(Debug, PartialEq, Eq)]
pub struct DiskCall {
    pub kind: CallKind,
    pub path: Arc<Path>,
    pub at: Instant,
}

/// Clones share the record.
#[derive(Clone, Debug, Default)]
pub struct DiskCalls(Arc<Mutex<Vec<DiskCall>>>);

impl DiskCalls {
    pub fn record(&self, kind: CallKind, path: impl Into<Arc<Path>>) {
        let call = DiskCall { kind, path: path.into(), at: Instant::now() };
        self.0.lock().expect("no panic").push(call);
    }

    /// Returns the calls since the last time, in order.
    pub fn take(&self) -> Vec<DiskCall> {
        std::mem::take(&mut self.0.lock().expect("no panic"))
    }
}
