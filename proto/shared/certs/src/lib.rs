//! Creates, parses and validates the certificates of a private cluster.
//!
//! - [`NodeName`]: the node that a certificate is for, `jam://NAME/node/ID`, and the one rule that
//!   decides whether a peer is accepted
//! - [`Contents`]: the fields of a certificate
//! - [`Pair`]: a certificate and its key, checked against each other
//! - [`Fingerprint`]: identifies a certificate without its file
//! - [`Authority`]: makes the certificates of a cluster
//!
//! Nothing here reads a file or a clock: bytes and the current time come from the caller.

mod authority;
mod contents;
mod fingerprint;
mod names;
mod pair;

use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use rustls::crypto::{CryptoProvider, ring};

pub use authority::{Authority, Issued, NotMade, PemPair};
pub use contents::{Contents, day};
pub use fingerprint::Fingerprint;
pub use names::{ClusterName, NodeName, WrongName};
pub use pair::{Pair, Unusable, certificates};

/// The crypto provider for all of Jam's TLS. It is always passed explicitly, because a process's
/// default depends on the features that other crates enable.
#[expect(deprecated, reason = "rustls' other provider builds a C library for minutes")]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

/// Seconds since 1970, or 0 for an earlier time.
fn unix_secs(time: SystemTime) -> i64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}
