//! Receipts, which prove that a listener has fetched audio from some node of the cluster.
//!
//! How far ahead commands are announced depends on who listens, and the leader learns that from the
//! listeners themselves. A node that has sent a whole segment adds a receipt, the listener's
//! reports carry it, and the leader can verify that a node of its cluster issued it. A receipt is a
//! keyed hash of the hour, so no node has to store or send anything. It does not identify the
//! listener, but passing it on only saves another listener the fetch of one segment. The key comes
//! from secrets that only nodes know: the peer tokens or, without them, the ids of the data
//! folders.

use std::sync::Arc;

use jam_engine::net::credential::PeerTokens;
use jam_proto::time::{FLICKS_PER_SECOND, SharedTime};

/// The context of the key derivation, which separates these hashes from all others.
const CONTEXT: &str = "jam 2026-11-30 a listener has fetched sound";
/// A song that was fetched a day ago may be played from a listener's disk.
const HOURS_KEPT: i64 = 24;
/// A receipt consists of the hour, in this many bytes, and then the hash.
const HOUR_BYTES: usize = 8;

/// Issues and verifies receipts.
#[derive(Clone)]
pub struct Receipts {
    /// Returns the keys that are accepted now. The first one issues receipts.
    keys: Arc<dyn Fn() -> Vec<[u8; 32]> + Send + Sync>,
    /// The first key, which never changes.
    own_key: [u8; 32],
}

impl Receipts {
    /// Creates the receipts of a cluster. `folders` returns the current ids of its nodes' data
    /// folders, starting with this node's.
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

    /// Issues a receipt for a listener that has received a whole segment.
    pub fn issue(&self, now: SharedTime) -> Vec<u8> {
        let hour = hour(now).to_le_bytes();
        [hour.as_slice(), blake3::keyed_hash(&self.own_key, &hour).as_bytes()].concat()
    }

    /// Whether a node of this cluster issued the receipt within the last day.
    pub fn is_good(&self, receipt: &[u8], now: SharedTime) -> bool {
        let Some((hour_bytes, hash)) = receipt.split_first_chunk::<HOUR_BYTES>() else {
            return false;
        };
        let Ok(hash) = <[u8; blake3::OUT_LEN]>::try_from(hash) else { return false };

        let issued = i64::from_le_bytes(*hour_bytes);
        // Another node's time may be a little ahead.
        let is_recent = (hour(now) - HOURS_KEPT..=hour(now) + 1).contains(&issued);
        let is_ours = |key: &[u8; 32]| blake3::keyed_hash(key, hour_bytes) == hash;
        is_recent && (self.keys)().iter().any(is_ours)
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
    fn every_node_of_the_cluster_accepts_a_receipt_for_a_day() {
        let old = "an-old-token-of-nodes";
        let new = "a-new-token-of-nodes";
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
    fn without_tokens_the_ids_of_the_data_folders_are_the_secret() {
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
    fn forged_receipts_are_refused() {
        let receipts = receipts(&["a-token-of-the-nodes"]);
        let now = SharedTime(50 * HOUR);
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
