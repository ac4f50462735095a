//! How a node proves to a device that a list of addresses is that of the device's cluster.
//!
//! The key is the hash of the device's refresh token, which only the device and its cluster know.
//! The proof covers the addresses, so a machine that relays it can't put in its own.

use crate::ids::TokenHash;

/// A keyed BLAKE3 hash of the challenge and the addresses.
pub fn prove(token: TokenHash, challenge: &[u8], nodes: &[String]) -> Vec<u8> {
    let key = blake3::derive_key("jam 2027-01-04 address proof", &token.0);
    let mut hasher = blake3::Hasher::new_keyed(&key);
    for part in std::iter::once(challenge).chain(nodes.iter().map(String::as_bytes)) {
        hasher.update(&(part.len() as u64).to_le_bytes()).update(part);
    }
    hasher.finalize().as_bytes().to_vec()
}
