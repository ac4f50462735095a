//! `jam add`: songs to the cluster, and into a room's queue.

mod dry_run;
pub(crate) mod files;
pub(crate) mod items;
mod wildcards;
pub(crate) mod words;
