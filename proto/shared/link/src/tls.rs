//! TLS for the incoming and outgoing connections of a [`World`](jam_world::World).
//!
//! - [`Acceptor`] and [`Connector`]: the two ends. A new configuration applies from the next
//!   connection on
//! - [`NodeIdentity`]: mutual TLS between nodes
//! - [`server_config`] and [`Trust`]: both ends between a client and a node

mod acceptor;
mod connector;
mod explain;
mod nodes;
mod trust;
mod verifier;

use std::sync::Arc;
use std::time::UNIX_EPOCH;

use jam_certs::Pair;
use jam_world::Clock;
use rustls::ServerConfig;
use rustls::pki_types::UnixTime;
use rustls::sign::SingleCertAndKey;
use rustls::time_provider::TimeProvider;

pub use acceptor::{Accepted, Acceptor};
pub use connector::Connector;
pub use nodes::{NodeConfigs, NodeIdentity};
pub use trust::{NoTrust, Trust};

const HTTP_2: &[u8] = b"h2";
const HTTP_1: &[u8] = b"http/1.1";

/// The TLS configuration of a node's client port. Clients present no certificate.
///
/// # Errors
/// If rustls refuses the configuration.
pub fn server_config(pair: &Pair, clock: Arc<dyn Clock>) -> Result<ServerConfig, rustls::Error> {
    let time = Arc::new(TimeOfDay(clock));
    let versions = ServerConfig::builder_with_details(jam_certs::provider(), time)
        .with_safe_default_protocol_versions()?;
    let certificate = Arc::new(SingleCertAndKey::from(pair.certified.clone()));
    let mut config = versions.with_no_client_auth().with_cert_resolver(certificate);
    config.alpn_protocols = vec![HTTP_2.to_vec(), HTTP_1.to_vec()];
    Ok(config)
}

/// The machine's wall clock, against which the validity of certificates is checked.
#[derive(Debug)]
struct TimeOfDay(Arc<dyn Clock>);

impl TimeProvider for TimeOfDay {
    fn current_time(&self) -> Option<UnixTime> {
        self.0.wall().duration_since(UNIX_EPOCH).ok().map(UnixTime::since_unix_epoch)
    }
}
