//! The certificates of a private cluster: whom they name, how long they last, and making them.
//!
//! - [`NodeName`]: the node that a certificate is for, `jam://NAME/node/PLACE`, and the one rule
//!   that says whether another node may be spoken with
//! - [`Contents`]: what stands in a certificate
//! - [`Pair`]: a certificate and its key, checked against each other
//! - [`Fingerprint`]: how a certificate is known without its file
//! - [`Authority`]: makes the certificates of a cluster
//!
//! Nothing here reads a file or a clock: bytes and the time of day come from the caller.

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

/// The cryptography of all of Jam's TLS. It is always named: the one that a process has by default
/// depends on which features other packages switch on.
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

/// Seconds since 1970.
fn unix_secs(time: SystemTime) -> i64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}
