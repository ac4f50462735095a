//! Songs on disk: ingest, replication, segments, transcoding and retention.

pub mod blobs;
pub(crate) mod context;
pub(crate) mod demand;
pub(crate) mod ingest;
pub(crate) mod lost;
pub mod packs;
pub(crate) mod queued;
pub(crate) mod receipts;
pub(crate) mod retention;
pub mod segments;
pub(crate) mod transcode;
