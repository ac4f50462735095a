//! The parts that only exist once this node belongs to a cluster.

use std::sync::Arc;

use jam_engine::group::drain::Intake;
use jam_engine::group::forward::Forwarder;
use jam_engine::group::shard::Group;
use jam_people::Directory;
use jam_songs::blobs::Blobs;
use jam_songs::segments::Segments;
use tokio::sync::watch;

/// The parts from which the services are built.
pub(super) struct Joined<'a> {
    pub(super) group: &'a Group,
    pub(super) forwarder: Forwarder,
    pub(super) blobs: Arc<Blobs>,
    pub(super) segments: Arc<Segments>,
    pub(super) people: Arc<Directory>,
    pub(super) cluster_id: Vec<u8>,
    pub(super) intake: watch::Sender<Intake>,
}
