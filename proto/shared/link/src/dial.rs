//! Connecting to a machine that may have several addresses (RFC 8305, "Happy Eyeballs").

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, TryFutureExt};
use http::Uri;
use hyper_util::rt::TokioIo;
use jam_world::{Net, Stream};
use tokio::time::timeout;
use tower::util::{ServiceFn, service_fn};

use crate::stagger::first_success;

type Dialled = BoxFuture<'static, io::Result<TokioIo<Stream>>>;

/// The connector for tonic. It applies the timeout itself, because tonic's own timeout error does
/// not show that the call was never sent.
pub(crate) fn connector(
    net: Arc<dyn Net>,
    connect_timeout: Option<Duration>,
) -> ServiceFn<impl Fn(Uri) -> Dialled + Clone> {
    service_fn(move |uri: Uri| {
        let address = uri.authority().map_or(String::new(), ToString::to_string);
        open_within(net.clone(), address, connect_timeout).map_ok(TokioIo::new).boxed()
    })
}

pub(crate) async fn open_within(
    net: Arc<dyn Net>,
    address: String,
    connect_timeout: Option<Duration>,
) -> io::Result<Stream> {
    match connect_timeout {
        Some(longest) => timeout(longest, open(net, address)).await?,
        None => open(net, address).await,
    }
}

/// Connects to `HOST:PORT`, and encrypts the connection if this network does that. This is for
/// protocols other than gRPC.
///
/// # Errors
/// Any error of the network or of TLS.
pub async fn open(net: Arc<dyn Net>, address: String) -> io::Result<Stream> {
    let stream = dial(net.clone(), address.clone()).await?;
    match net.secure(address.clone(), stream).await? {
        Some(stream) => Ok(stream),
        None => dial(net, address).await,
    }
}

/// Connects to `HOST:PORT`. If the name has several addresses, one that drops packets does not hold
/// up the others.
async fn dial(net: Arc<dyn Net>, address: String) -> io::Result<Stream> {
    let found = net.lookup(address).await?;
    let attempts = alternate(found).into_iter().map(|address| net.dial(address));
    let no_address = || io::Error::new(io::ErrorKind::NotFound, "the name has no address");
    first_success(attempts).await.map_err(|mut errors| errors.pop().unwrap_or_else(no_address))
}

/// The addresses of a name in the order in which they are tried: the system's, but IPv6 and IPv4 in
/// turn (RFC 8305, section 4).
fn alternate(found: Vec<String>) -> Vec<String> {
    let is_v6 = |address: &String| address.starts_with('[');
    let first_is_v6 = found.first().is_some_and(is_v6);
    let (first, second): (Vec<_>, Vec<_>) =
        found.into_iter().partition(|address| is_v6(address) == first_is_v6);

    let mut first = first.into_iter();
    let mut second = second.into_iter();
    let mut order = Vec::new();
    loop {
        let pair = [first.next(), second.next()];
        if pair == [None, None] {
            return order;
        }
        order.extend(pair.into_iter().flatten());
    }
}
