//! What shows that a listener has fetched sound, on whichever node.
//!
//! How far ahead commands are announced depends on who listens, and the leader hears of that from
//! the listeners themselves. A node that has given a whole segment adds a receipt, the listener's
//! reports carry it, and the leader can tell that a node of its cluster made it. It is a keyed hash
//! of the hour, so no node keeps or tells anything. It does not say who fetched: who passes it on
//! saves another one the fetch of one segment, and no more. The key comes from what only nodes
//! know: the peer tokens or, without them, the names of their data folders.

use std::sync::Arc;

use jam_engine::net::credential::PeerTokens;
use jam_proto::time::{FLICKS_PER_SECOND, SharedTime};

/// Keeps these hashes apart from all others.
const CONTEXT: &str = "jam 2026-11-30 a listener has fetched sound";
/// A song that was fetched a day ago may be played from a listener's disk.
const HOURS_KEPT: i64 = 24;
/// The hour, then the hash.
const HOUR_BYTES: usize = 8;

/// Makes receipts and knows them.
#[derive(Clone)]
pub struct Receipts {
    /// The first one makes them, and each is accepted.
    keys: Arc<dyn Fn() -> Vec<[u8; 32]> + Send + Sync>,
    /// The first one never changes.
    own_key: [u8; 32],
}

impl Receipts {
    /// Those of a cluster. `folders`: what names the data folders of its nodes now, this node's
    /// first.
    pub fn new(
        tokens: Option<&PeerTokens>,
        folders: impl Fn() -> Vec<[u8; 16]> + Send + Sync + 'static,
    ) -> Self {
        let key = |secret: &[u8]| blake3::derive_key(CONTEXT, secret);
        let Some(tokens) = tokens else {
            return Self::with_keys(move || folders().iter().map(|id| key(id)).collect());
        };
        let keys: Vec<_> = tokens.all().iter().map(|token| key(token.as_bytes())).collect();
        Self::with_keys(move || keys.clone())
    }

    fn with_keys(keys: impl Fn() -> Vec<[u8; 32]> + Send + Sync + 'static) -> Self {
        Self { own_key: keys().first().copied().unwrap_or_default(), keys: Arc::new(keys) }
    }

    /// For a listener that has a whole segment.
    pub fn issue(&self, now: SharedTime) -> Vec<u8> {
        let hour = hour(now).to_le_bytes();
        [hour.as_slice(), blake3::keyed_hash(&self.own_key, &hour).as_bytes()].concat()
    }

    /// Whether a node of this cluster issued it within the last day.
    pub fn is_good(&self, receipt: &[u8], now: SharedTime) -> bool {
        let Some((hour_bytes, hash)) = receipt.split_first_chunk::<HOUR_BYTES>() else {
            return false;
        };
        let Ok(hash) = <[u8; blake3::OUT_LEN]>::try_from(hash) else { return false };
        let issued = i64::from_le_bytes(*hour_bytes);
        // Another node's time may be a little ahead.
        let is_of_late = (hour(now) - HOURS_KEPT..=hour(now) + 1).contains(&issued);
        let is_ours = |key: &[u8; 32]| blake3::keyed_hash(key, hour_bytes) == hash;
        is_of_late && (self.keys)().iter().any(is_ours)
    }
}

fn hour(time: SharedTime) -> i64 {
    time.0.div_euclid(3600 * FLICKS_PER_SECOND)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3600 * FLICKS_PER_SECOND;

    fn receipts(tokens: &[&str]) -> Receipts {
        let tokens: PeerTokens = tokens.join("\n").parse().expect("tokens");
        Receipts::new(Some(&tokens), Vec::new)
    }

    #[test]
    fn every_node_of_the_cluster_knows_them_for_a_day() {
        let [old, new] = ["an-old-token-of-nodes", "a-new-token-of-nodes"];
        let issued = receipts(&[old]).issue(SharedTime(50 * HOUR));
        for (tokens, hours, is_good) in [
            (&[old][..], 50, true),
            (&[old], 49, true),
            (&[old], 74, true),
            (&[old], 75, false),
            (&[old], 48, false),
            (&[new, old], 50, true),
            (&[new], 50, false),
        ] {
            let now = SharedTime(hours * HOUR);
            assert_eq!(receipts(tokens).is_good(&issued, now), is_good, "{tokens:?} {hours}");
        }
    }

    #[test]
    fn without_tokens_the_folders_of_the_nodes_are_what_nobody_else_knows() {
        let now = SharedTime(50 * HOUR);
        let node = |folders: &[u8]| {
            let folders: Vec<_> = folders.iter().map(|folder| [*folder; 16]).collect();
            Receipts::new(None, move || folders.clone())
        };
        let issued = node(&[2, 1, 3]).issue(now);
        assert!(node(&[1, 2, 3]).is_good(&issued, now));
        assert!(!node(&[1, 3, 4]).is_good(&issued, now));
        assert!(!receipts(&["a-token-of-the-nodes"]).is_good(&issued, now));
    }

    #[test]
    fn what_is_made_up_is_worth_nothing() {
        let (receipts, now) = (receipts(&["a-token-of-the-nodes"]), SharedTime(50 * HOUR));
        let issued = receipts.issue(now);
        assert!(receipts.is_good(&issued, now));
        assert!(!receipts.is_good(&[], now));
        assert!(!receipts.is_good(&issued[1..], now));
        for at in 0..issued.len() {
            let mut forged = issued.clone();
            forged[at] ^= 1;
            assert!(!receipts.is_good(&forged, now), "{at}");
        }
    }
}
