//! A split: after a recovery or a restore, the old machines run the same party as another cluster.
//!
//! The two clusters have different CAs, so nothing that they tell each other is authenticated. It
//! leads only to a [`Warning`], and no text of the other side appears in that.

use jam_proto::wire::peer::v1::LineageClaim;
use tokio::time::Instant;

use super::shard::Group;
pub use crate::net::sightings::Warning;

const FAMILY_CONTEXT: &str = "jam 2026-12-31 cluster family";

/// What this node tells another cluster about its own.
pub fn own_claim(group: &Group) -> LineageClaim {
    let cluster_id = group.cluster_id();
    let lineage = group.read(|shard| shard.lineage(&cluster_id.0));
    let family = blake3::derive_key(FAMILY_CONTEXT, &lineage.origin);
    LineageClaim { family: hex::encode(&family[..16]), founded_unix: lineage.founded_unix }
}

/// Takes note of what the machine at `host` has claimed. Returns whether that means a split.
pub fn note(group: &Group, claim: &LineageClaim, host: &str, name: Option<String>) -> bool {
    let own = own_claim(group);
    group.address_hints().lock().sightings.add(&own, claim, host, name, Instant::now())
}

/// Ends the warning about a machine that has just joined this cluster.
pub fn forget(group: &Group, host: &str) {
    group.address_hints().lock().sightings.forget_older(host);
}

/// By what this node itself has met.
pub fn warning(group: &Group) -> Warning {
    let node = group.status().id;
    let is_service = group.read(|shard| shard.machine(node).is_some_and(|it| !it.is_personal));
    group.address_hints().lock().sightings.warning(is_service, Instant::now())
}
