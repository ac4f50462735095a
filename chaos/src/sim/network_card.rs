//! A machine's network card, which keeps working while the machine's process is stopped.
//!
//! The card is a turmoil host. Processes have their own runtimes ([`super::process`]), so they
//! reach their connections through in-memory pipes. To its peers, a stopped process looks like a
//! real one: connections are accepted, bytes are received and acknowledged until the buffers are
//! full, and nothing is answered.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use tokio::io::{DuplexStream, copy_bidirectional, duplex};
use tokio::sync::{mpsc, oneshot};
use turmoil::net::{TcpListener, TcpStream};

use super::bottleneck::Bottleneck;

/// The buffer of a connection in each direction, which is like a small socket buffer.
const BUFFER_BYTES: usize = 64 << 10;
/// How many connections can wait for a process to accept them.
const BACKLOG: usize = 128;

/// An incoming connection.
pub(super) struct Accepted {
    pub stream: DuplexStream,
    pub peer: SocketAddr,
}

/// A request from a process to its network card.
enum Request {
    Dial { address: String, reply: oneshot::Sender<io::Result<DuplexStream>> },
    Listen { address: SocketAddr, reply: oneshot::Sender<io::Result<mpsc::Receiver<Accepted>>> },
}

#[derive(Debug, Default)]
pub(super) struct NetworkCard {
    /// The channel to the latest [`NetworkCard::run`], or `None` before the first one.
    requests: Mutex<Option<mpsc::UnboundedSender<Request>>>,
    bottleneck: OnceLock<Arc<Bottleneck>>,
}

impl NetworkCard {
    /// The link that limits all connections which the machine opens after the first call.
    pub(super) fn bottleneck(&self) -> Arc<Bottleneck> {
        self.bottleneck.get_or_init(Arc::default).clone()
    }

    /// The main function of the turmoil host. It serves requests until the host is crashed.
    pub(super) async fn run(&self) {
        let (sender, mut requests) = mpsc::unbounded_channel();
        *self.requests() = Some(sender);

        while let Some(request) = requests.recv().await {
            match request {
                Request::Dial { address, reply } => {
                    tokio::spawn(serve_dial(address, reply, self.bottleneck.get().cloned()));
                }
                Request::Listen { address, reply } => {
                    tokio::spawn(serve_listen(address, reply));
                }
            }
        }
    }

    /// Connects to `HOST:PORT`.
    pub(super) async fn dial(&self, address: String) -> io::Result<DuplexStream> {
        let (reply, response) = oneshot::channel();
        self.send(Request::Dial { address, reply })?;
        response.await.unwrap_or_else(|_| Err(network_down()))
    }

    /// Binds a port, and returns the channel of its incoming connections.
    pub(super) async fn listen(&self, address: SocketAddr) -> io::Result<mpsc::Receiver<Accepted>> {
        let (reply, response) = oneshot::channel();
        self.send(Request::Listen { address, reply })?;
        response.await.unwrap_or_else(|_| Err(network_down()))
    }

    fn send(&self, request: Request) -> io::Result<()> {
        let requests = self.requests();
        let sender = requests.as_ref().ok_or_else(network_down)?;
        sender.send(request).map_err(|_| network_down())
    }

    fn requests(&self) -> MutexGuard<'_, Option<mpsc::UnboundedSender<Request>>> {
        self.requests.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn network_down() -> io::Error {
    io::ErrorKind::NetworkDown.into()
}

/// Opens a connection, and relays its bytes until it ends.
async fn serve_dial(
    address: String,
    mut reply: oneshot::Sender<io::Result<DuplexStream>>,
    bottleneck: Option<Arc<Bottleneck>>,
) {
    let connected = tokio::select! {
        connected = TcpStream::connect(address.as_str()) => connected,
        // The process has given up waiting.
        () = reply.closed() => return,
    };

    match connected {
        Ok(socket) => {
            let (process_end, card_end) = duplex(BUFFER_BYTES);
            if reply.send(Ok(process_end)).is_ok() {
                match bottleneck {
                    Some(bottleneck) => bottleneck.relay(socket, card_end).await,
                    None => relay(socket, card_end).await,
                }
            }
        }
        Err(error) => {
            // The process may have given up waiting.
            let _ = reply.send(Err(error));
        }
    }
}

/// Binds a port, and accepts connections until the process drops its listener.
async fn serve_listen(
    address: SocketAddr,
    reply: oneshot::Sender<io::Result<mpsc::Receiver<Accepted>>>,
) {
    // turmoil binds only to loopback or to all addresses. A machine has just one other address.
    let ip = if address.ip().is_loopback() { Ipv4Addr::LOCALHOST } else { Ipv4Addr::UNSPECIFIED };
    let mut bound = TcpListener::bind((ip, address.port())).await;
    if bound.is_err() {
        // A listener that the process has just dropped closes within this step.
        tokio::time::sleep(super::time::STEP).await;
        bound = TcpListener::bind((ip, address.port())).await;
    }
    let listener = match bound {
        Ok(listener) => listener,
        Err(error) => {
            // The process may have given up waiting.
            let _ = reply.send(Err(error));
            return;
        }
    };

    let (sender, receiver) = mpsc::channel(BACKLOG);
    if reply.send(Ok(receiver)).is_err() {
        return;
    }

    loop {
        tokio::select! {
            () = sender.closed() => return,
            accepted = listener.accept() => {
                let Ok((socket, peer)) = accepted else { continue };
                let (process_end, card_end) = duplex(BUFFER_BYTES);
                // If the backlog is full, the connection is dropped, and the peer finds it closed.
                if sender.try_send(Accepted { stream: process_end, peer }).is_ok() {
                    tokio::spawn(relay(socket, card_end));
                }
            }
        }
    }
}

/// Copies bytes in both directions until one side is gone.
async fn relay(mut socket: TcpStream, mut pipe: DuplexStream) {
    // Whatever the result, both ends are then closed. That is all that either side would learn from
    // a real connection.
    let _ = copy_bidirectional(&mut socket, &mut pipe).await;
}
