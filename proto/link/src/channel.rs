//! Connections to a node: how they are opened, and when a silent one is given up.

use std::error::Error;
use std::io;
use std::time::Duration;

use jam_world::World;
use tonic::transport::{Channel, Endpoint};

use crate::Address;
use crate::dial::connector;

/// How a connection behaves. By default it waits for a node as long as the system does, and notices
/// nothing while it is idle.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// How long a node may take to accept it.
    pub connect_timeout: Option<Duration>,
    /// How a node that is gone without a word (power, cable) is noticed.
    pub keep_alive: Option<KeepAlive>,
    /// Bytes of one answer that may be on their way; twice as many for the whole connection.
    pub window_bytes: Option<u32>,
}

/// A node that froze or was cut off is given up, and connected to anew, within the sum of these.
/// TCP alone would go on sending into the void for minutes, with ever longer pauses.
#[derive(Clone, Copy, Debug)]
pub struct KeepAlive {
    /// Between two pings. They are also sent while nothing else is.
    pub interval: Duration,
    /// For the answer to one.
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
    /// Where it was tried.
    pub address: Address,
    /// What happened, such as "no answer" or "nothing listens there".
    pub why: String,
    /// Nothing listens there, or there is no such name: trying again won't help before somebody
    /// does something about it.
    pub is_definite: bool,
}

impl NoAnswer {
    /// Nothing came back.
    pub fn silent(address: Address) -> Self {
        Self { address, why: "no answer".to_owned(), is_definite: false }
    }

    /// From the last cause: "Connection refused" rather than "transport error".
    pub(crate) fn of(address: Address, error: &(dyn Error + 'static)) -> Self {
        let mut cause = error;
        while let Some(source) = cause.source() {
            cause = source;
        }
        let kind = cause.downcast_ref::<io::Error>().map(io::Error::kind);
        let (why, is_definite) = match kind {
            Some(io::ErrorKind::ConnectionRefused) => ("nothing listens there".to_owned(), true),
            Some(io::ErrorKind::TimedOut) => ("no answer".to_owned(), false),
            // No such name, or a certificate that somebody has to see to.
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
/// What happened instead, within [`Options::connect_timeout`].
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
