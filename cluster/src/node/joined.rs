//! The parts that only exist once this node belongs to a cluster.

use std::sync::Arc;

use tokio::sync::watch;

use crate::group::drain::Intake;
use crate::group::forward::Forwarder;
use crate::group::shard::Group;
use crate::people::Directory;
use crate::songs::blobs::Blobs;
use crate::songs::segments::Segments;

/// What the services are made from.
pub(super) struct Joined<'a> {
    pub(super) group: &'a Group,
    pub(super) forwarder: Forwarder,
    pub(super) blobs: Arc<Blobs>,
    pub(super) segments: Arc<Segments>,
    pub(super) people: Arc<Directory>,
    pub(super) cluster_id: Vec<u8>,
    pub(super) intake: watch::Sender<Intake>,
}
