//! Serves gRPC and plain HTTP on one port, over HTTP/1 and HTTP/2. An HTTP/1 request may upgrade
//! its connection, as a WebSocket does. Its handler runs the new protocol through the [`Tasks`] in
//! the request's extensions, so that the limits below still apply.
//!
//! This layer lies below all services and limits what one client may use: connections, streams per
//! connection, header size, frames, requests, and the time that it may take to authenticate.

mod answer;
mod connection;
mod descriptors;
mod frames;
mod limiter;
mod pings;
mod proxies;
mod proxy_header;
mod slots;
mod streams;
mod tasks;
mod visit;

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use futures_util::future::BoxFuture;
use http::{Method, Request};
use hyper::body::Incoming;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use jam_engine::net::credential::LogLimit;
use jam_engine::net::send_budget::{SendBudget, SendBudgets};
use jam_link::tls::Acceptor;
use jam_world::{Clock, Listener};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use connection::Connection;
use limiter::Limiter;
use pings::{PING_EVERY, PING_TIMEOUT, PingTimer};
use streams::{Driver, Executor};
use tasks::Shares;
use visit::{CloseReason, Visit};

pub use answer::Answer;
pub use connection::Caller;
pub use descriptors::reserve_descriptors;
pub use descriptors::{check_descriptors, reserve_for_clients};
pub use jam_engine::net::prefix::RemoteAddress;
pub use proxies::Proxies;
pub use slots::CLIENTS_MAX;
pub use slots::{Full, UNAUTHENTICATED_MAX, UNAUTHENTICATED_PER_ADDRESS, Who};
pub(crate) use tasks::ShareOwner;
pub use tasks::Tasks;

/// The maximum number of concurrent streams on one connection.
const STREAMS_MAX: u32 = 512;
/// Subsonic apps send whole playlists in the URL, which the `http` crate limits to 64 KiB.
const HEADER_BYTES_MAX: u32 = 80 << 10;
/// The pause after a failed accept, which usually means that the process has run out of file
/// descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Handles a request, given its sender.
pub type Handler = Arc<dyn Fn(Request<Body>, Caller) -> BoxFuture<'static, Response> + Send + Sync>;

/// The rules for the connections of one port.
#[derive(Clone, Debug)]
pub struct Rules {
    /// The limit on client connections.
    pub clients_max: usize,
    /// The maximum number of unauthenticated connections that one address may have open. `None`
    /// selects the default.
    pub strangers_per_address: Option<usize>,
    /// The proxies that are trusted to report a client's address.
    pub proxies: Proxies,
    /// The TLS acceptor, if the port is encrypted.
    pub tls: Option<Arc<Acceptor>>,
}

impl Default for Rules {
    fn default() -> Self {
        Self {
            clients_max: CLIENTS_MAX,
            strangers_per_address: None,
            proxies: Proxies::default(),
            tls: None,
        }
    }
}

/// Serves connections until `stop` is set, and then lets the requests in progress finish. `budgets`
/// limits the memory that responses may take, and `clock` measures the CPU time of connections.
pub async fn serve(
    listener: Box<dyn Listener>,
    handler: Handler,
    budgets: Arc<SendBudgets>,
    rules: Rules,
    clock: Arc<dyn Clock>,
    mut stop: watch::Receiver<bool>,
) {
    let limiter = Arc::new(Limiter::new(rules.strangers_per_address, rules.proxies.clone()));
    limiter.limit_clients(rules.clients_max);
    let shares = Arc::new(Shares::new(clock));
    let server =
        Arc::new(Server { handler, budgets, rules, shares, refusals: LogLimit::default() });

    let mut connections = JoinSet::new();
    loop {
        let (connection, visit) = tokio::select! {
            accepted = accept(listener.as_ref(), &limiter) => accepted,
            Some(_) = connections.join_next() => continue,
            // An error means that the node is gone, which also stops the server.
            _ = stop.wait_for(|stop| *stop) => break,
        };
        connections.spawn(server.clone().serve_connection(connection, visit, stop.clone()));
    }

    drop(listener);
    while connections.join_next().await.is_some() {}
}

/// The state that all connections of a port share.
struct Server {
    handler: Handler,
    budgets: Arc<SendBudgets>,
    rules: Rules,
    shares: Arc<Shares>,
    /// Rate-limits the log lines about refused connections.
    refusals: LogLimit,
}

impl Server {
    /// Serves a connection until it is closed.
    async fn serve_connection(
        self: Arc<Self>,
        mut connection: Connection,
        visit: Arc<Visit>,
        stop: watch::Receiver<bool>,
    ) {
        let is_proxy = |connection: &Connection| self.rules.proxies.trusts(connection.from.ip());
        if is_proxy(&connection) {
            // Learn the client's address first, so that the work is charged to the right address.
            let from = connection.from;
            let reading = Box::pin(connection.read_proxy_header());
            let Some(proxied) = self.handshake(from, reading, &visit, stop.clone()).await else {
                return;
            };
            connection = proxied;
        }

        let tasks = if is_proxy(&connection) {
            self.shares.tasks_of_proxy(visit.clone())
        } else {
            self.shares.tasks(connection.from, visit.clone())
        };

        let server = self.clone();
        let connection_tasks = tasks.clone();
        let outer_visit = visit.clone();
        let work = async move {
            if let Some(tls) = &server.rules.tls {
                let from = connection.from;
                let accepting = Box::pin(connection.accept_tls(tls));
                let Some(secured) = server.handshake(from, accepting, &visit, stop.clone()).await
                else {
                    return;
                };
                connection = secured;
            }
            server.serve_until_closed(connection_tasks, connection, visit, stop).await;
        };

        // `work` runs only within the address's CPU share, even to close. So an evicted connection
        // is aborted from outside it, or a flood would pile up descriptors that hold no slot.
        tokio::select! {
            biased;
            () = tasks.task(work) => {}
            () = outer_visit.eviction_timeout() => outer_visit.abort(),
        }
    }

    /// Awaits a step that precedes HTTP: the PROXY header or the TLS handshake. Returns `None` if
    /// the step fails, the connection has to close, or the node stops.
    async fn handshake(
        &self,
        from: SocketAddr,
        step: impl Future<Output = io::Result<Connection>>,
        visit: &Visit,
        mut stop: watch::Receiver<bool>,
    ) -> Option<Connection> {
        let result = tokio::select! {
            result = step => result,
            // The connection ends whatever the reason, and also if the node is gone.
            _ = visit.close_requested() => return None,
            _ = stop.wait_for(|stop| *stop) => return None,
        };

        let log_refusal = |reason: &io::Error| {
            if reason.kind() == io::ErrorKind::InvalidData && self.refusals.allows(Instant::now()) {
                tracing::warn!(%from, %reason, "refused a connection");
            }
        };
        result.inspect_err(log_refusal).ok()
    }

    /// Serves HTTP. If the connection is upgraded, keeps enforcing its limits until it closes.
    async fn serve_until_closed(
        &self,
        tasks: Tasks,
        connection: Connection,
        visit: Arc<Visit>,
        stop: watch::Receiver<bool>,
    ) {
        let budget = self.budgets.open(connection.from);
        // Boxed, so that an upgraded connection does not keep the memory for HTTP's state.
        Box::pin(self.serve_http(tasks, connection, &visit, &budget, stop)).await;

        // The connection is closed by now unless it was upgraded, and for a closed one the wait
        // below ends at once. The task that owns an upgraded connection learns of a shutdown in the
        // same way as a response stream does.
        visit.upgrade();
        let closing = budget.closing();
        tokio::select! {
            // An upgraded connection gets no grace period, so the reason does not matter.
            _ = visit.close_requested() => {}
            () = closing.notified() => {}
        }
        visit.abort();
    }

    /// Serves HTTP until the connection ends, is upgraded or has to close, or the node stops. A
    /// graceful shutdown precedes the abort, so that the client knows which of its requests were
    /// not accepted.
    async fn serve_http(
        &self,
        tasks: Tasks,
        connection: Connection,
        visit: &Visit,
        budget: &SendBudget,
        mut stop: watch::Receiver<bool>,
    ) {
        let closing = budget.closing();
        let pings = PingTimer::default();
        let service = self.service(connection.caller(tasks.clone()), pings.clone());
        let mut driver = Driver::new(tasks);
        let protocols = protocols(driver.executor(), pings);
        let serving = protocols.serve_connection_with_upgrades(TokioIo::new(connection), service);
        tokio::pin!(serving);

        let shutdown = async {
            tokio::select! {
                reason = visit.close_requested() => match reason {
                    CloseReason::Gone => Shutdown::Graceful,
                    reason => Shutdown::WithinGrace(reason),
                },
                () = closing.notified() => Shutdown::Abort,
                // An error means that the node is gone, which also stops the server.
                _ = stop.wait_for(|stop| *stop) => Shutdown::Graceful,
            }
        };

        let Some(shutdown) = driver.drive_until(serving.as_mut(), shutdown).await else { return };
        match shutdown {
            Shutdown::Graceful => {
                serving.as_mut().graceful_shutdown();
                driver.drive(serving).await;
            }
            Shutdown::WithinGrace(reason) => {
                tracing::debug!(end = ?reason, "evicting a connection");
                serving.as_mut().graceful_shutdown();
                // The connection is aborted whether or not its requests finish in time.
                let _ = timeout(reason.grace(), driver.drive(serving)).await;
                visit.abort();
            }
            Shutdown::Abort => visit.abort(),
        }
    }

    /// Returns the service that handles the requests of one connection.
    fn service(
        &self,
        caller: Caller,
        pings: PingTimer,
    ) -> impl Service<
        Request<Incoming>,
        Response = Response,
        Error = Infallible,
        Future: Send + 'static,
    > + use<> {
        let handler = self.handler.clone();
        let proxies = self.rules.proxies.clone();
        let is_proxy = proxies.trusts(caller.from.ip());

        service_fn(move |request: Request<Incoming>| {
            pings.note_request(request.headers());

            // A proxy's connection carries the requests of many clients, so each request is charged
            // to its own sender.
            let client = is_proxy.then(|| caller.of_request(&proxies, request.headers()));
            let tasks = client.as_ref().map(|client| client.tasks.clone());
            // Hyper drops the body of a HEAD response only for HTTP/1.
            let is_head = request.method() == Method::HEAD;
            let response =
                handler(request.map(Body::new), client.unwrap_or_else(|| caller.clone()));

            async move {
                let response = match tasks {
                    Some(tasks) => tasks.part(response).await.map(|body| tasks.body(body)),
                    None => response.await,
                };
                Ok(if is_head { response.map(|_| Body::empty()) } else { response })
            }
        })
    }
}

/// How a connection is shut down.
enum Shutdown {
    /// Requests in progress may take as long as they need.
    Graceful,
    /// Requests in progress get the grace period of this reason.
    WithinGrace(CloseReason),
    /// The peer does not read, so it would not even receive a GOAWAY.
    Abort,
}

/// Configures HTTP/1 and HTTP/2. Extended CONNECT (RFC 8441) is not offered, because browsers would
/// then open WebSockets as HTTP/2 streams.
fn protocols(executor: Executor, pings: PingTimer) -> Builder<Executor> {
    let mut protocols = Builder::new(executor);
    // Given a timer, HTTP/1 waits at most 30 s for the headers.
    protocols.http1().timer(TokioTimer::new());
    protocols
        .http2()
        .timer(pings)
        .keep_alive_interval(Some(PING_EVERY))
        .keep_alive_timeout(PING_TIMEOUT)
        .max_header_list_size(HEADER_BYTES_MAX)
        .max_concurrent_streams(STREAMS_MAX);
    protocols
}

/// Waits for the next connection that gets a slot.
async fn accept(listener: &dyn Listener, limiter: &Arc<Limiter>) -> (Connection, Arc<Visit>) {
    loop {
        limiter.wait_for_capacity().await;
        match listener.accept().await {
            Ok((stream, from)) => match limiter.register(from) {
                Ok(visit) => return (Connection::new(stream, from, visit.clone()), visit),
                Err(Full) => tracing::debug!("one address has too many connections"),
            },
            Err(error) => {
                tracing::warn!(%error, "could not accept a connection");
                sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

#[cfg(test)]
mod tests;
