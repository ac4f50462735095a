//! Connections to a node: how they are opened, and when a silent one is given up.

use std::error::Error;
use std::io;
use std::time::Duration;

use jam_world::World;
use tonic::transport::{Channel, Endpoint};

use crate::Address;
use crate::dial::connector;

/// The settings of a connection. By default it uses the system's connect timeout, and sends no
/// pings.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// How long a node may take to accept it.
    pub connect_timeout: Option<Duration>,
    /// Detects a node that has vanished without closing the connection, as after a power cut.
    pub keep_alive: Option<KeepAlive>,
    /// The flow-control window of one response. That of the connection is twice as large.
    pub window_bytes: Option<u32>,
}

/// The connection to a frozen or unreachable node is replaced within the sum of these times. TCP
/// alone would retransmit for minutes, with ever longer pauses.
#[derive(Clone, Copy, Debug)]
pub struct KeepAlive {
    /// The time between two pings. They are also sent on an idle connection.
    pub interval: Duration,
    /// How long to wait for the answer to a ping.
    pub timeout: Duration,
}

impl KeepAlive {
    /// From milliseconds.
    pub const fn millis(interval: u64, timeout: u64) -> Self {
        Self { interval: Duration::from_millis(interval), timeout: Duration::from_millis(timeout) }
    }
}

/// Why a node could not be reached.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{address}: {why}")]
pub struct NoAnswer {
    /// The address that was tried.
    pub address: Address,
    /// The reason, such as "no answer" or "nothing listens there".
    pub why: String,
    /// Whether retrying is useless until somebody intervenes, as when nothing listens there or the
    /// name does not exist.
    pub is_definite: bool,
}

impl NoAnswer {
    /// The error for a node that did not answer.
    pub fn silent(address: Address) -> Self {
        Self { address, why: "no answer".to_owned(), is_definite: false }
    }

    /// Describes the root cause of `error`: "Connection refused" rather than "transport error".
    pub(crate) fn of(address: Address, error: &(dyn Error + 'static)) -> Self {
        let mut cause = error;
        while let Some(source) = cause.source() {
            cause = source;
        }

        let kind = cause.downcast_ref::<io::Error>().map(io::Error::kind);
        let (why, is_definite) = match kind {
            Some(io::ErrorKind::ConnectionRefused) => ("nothing listens there".to_owned(), true),
            Some(io::ErrorKind::TimedOut) => ("no answer".to_owned(), false),
            // The name does not exist, or a certificate is invalid.
            Some(io::ErrorKind::NotFound | io::ErrorKind::InvalidData) => (cause.to_string(), true),
            _ => (cause.to_string(), false),
        };
        Self { address, why, is_definite }
    }
}

/// A channel to a node. It connects when it is first used, and again whenever it has to.
pub fn channel(world: &World, address: &Address, options: Options) -> Channel {
    let connector = connector(world.net.clone(), options.connect_timeout);
    endpoint(address, options).connect_with_connector_lazy(connector)
}

/// A channel to a node, connected. It connects again whenever it has to.
///
/// # Errors
/// If no connection was made within [`Options::connect_timeout`].
pub async fn connect(
    world: &World,
    address: &Address,
    options: Options,
) -> Result<Channel, NoAnswer> {
    let connector = connector(world.net.clone(), options.connect_timeout);
    let connected = endpoint(address, options).connect_with_connector(connector).await;
    connected.map_err(|error| NoAnswer::of(address.clone(), &error))
}

fn endpoint(address: &Address, options: Options) -> Endpoint {
    let Options { connect_timeout: _, keep_alive, window_bytes } = options;
    let mut endpoint =
        Endpoint::from_shared(format!("http://{address}")).expect("an address fits into a URI");
    if let Some(KeepAlive { interval, timeout }) = keep_alive {
        endpoint = endpoint
            .http2_keep_alive_interval(interval)
            .keep_alive_timeout(timeout)
            .keep_alive_while_idle(true);
    }

    endpoint
        .initial_stream_window_size(window_bytes)
        .initial_connection_window_size(window_bytes.map(|bytes| bytes.saturating_mul(2)))
}
