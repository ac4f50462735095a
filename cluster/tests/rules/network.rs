//! A network in memory, with a delay and with faults. Each node is at a port of its own.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, ready};
use jam_world::{Listener, Net, Stream};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream, duplex, split};
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;

/// The test's own machine.
pub const CLIENT: usize = 0;
const BASE_PORT: u16 = 7700;
/// One way. Without a delay, nodes that answer each other at once could keep time from passing.
const DELAY: Duration = Duration::from_millis(1);
const BUFFER_BYTES: usize = 64 << 10;

pub fn address(node: usize) -> SocketAddr {
    ([127, 0, 0, 1], BASE_PORT + node as u16).into()
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fault {
    /// Traffic with other nodes waits. Clients still reach the node.
    Isolated,
    /// All its connections are closed, and new ones are refused.
    Unplugged,
}

type Faults = BTreeMap<usize, Fault>;

#[derive(Debug, Default)]
pub struct Network {
    listeners: Mutex<BTreeMap<usize, mpsc::UnboundedSender<Stream>>>,
    faults: watch::Sender<Faults>,
}

impl Network {
    pub fn set_fault(&self, node: usize, fault: Option<Fault>) {
        self.faults.send_modify(|faults| match fault {
            Some(fault) => _ = faults.insert(node, fault),
            None => _ = faults.remove(&node),
        });
    }

    /// The network as one machine sees it.
    pub fn interface(self: &Arc<Self>, machine: usize) -> Interface {
        Interface { network: self.clone(), machine }
    }

    fn connect(&self, from: usize, to: usize) -> Option<Stream> {
        let link = Link { ends: [from, to], faults: self.faults.subscribe() };
        if link.has(&link.faults.borrow(), Fault::Unplugged) {
            return None;
        }
        let (caller, near) = duplex(BUFFER_BYTES);
        let (callee, far) = duplex(BUFFER_BYTES);
        self.listeners.lock().expect("no panic").get(&to)?.send(Box::new(callee)).ok()?;
        tokio::spawn(link.run(near, far));
        Some(Box::new(caller))
    }
}

#[derive(Clone)]
struct Link {
    ends: [usize; 2],
    faults: watch::Receiver<Faults>,
}

impl Link {
    fn has(&self, faults: &Faults, fault: Fault) -> bool {
        self.ends.iter().any(|end| faults.get(end) == Some(&fault))
    }

    async fn run(self, near: DuplexStream, far: DuplexStream) {
        let (from_near, to_near) = split(near);
        let (from_far, to_far) = split(far);
        let both_ways =
            async { tokio::join!(self.carry(from_near, to_far), self.carry(from_far, to_near)) };
        let mut faults = self.faults.clone();
        tokio::select! {
            _ = both_ways => {}
            _ = faults.wait_for(|faults| self.has(faults, Fault::Unplugged)) => {}
        }
    }

    async fn carry(
        &self,
        mut from: impl AsyncRead + Unpin,
        mut to: impl AsyncWrite + Unpin,
    ) -> io::Result<()> {
        let mut faults = self.faults.clone();
        let is_open =
            |faults: &Faults| self.ends.contains(&CLIENT) || !self.has(faults, Fault::Isolated);
        let mut buffer = vec![0; BUFFER_BYTES];
        loop {
            let count = from.read(&mut buffer).await?;
            sleep(DELAY).await;
            faults.wait_for(is_open).await.map(drop).map_err(io::Error::other)?;
            if count == 0 {
                return to.shutdown().await;
            }
            to.write_all(&buffer[..count]).await?;
        }
    }
}

#[derive(Debug)]
pub struct Interface {
    network: Arc<Network>,
    machine: usize,
}

impl Net for Interface {
    fn dial(&self, address: String) -> BoxFuture<'static, io::Result<Stream>> {
        let port = address.parse::<SocketAddr>().ok().map(|address| address.port());
        let node = port.and_then(|port| port.checked_sub(BASE_PORT));
        let stream = node.and_then(|node| self.network.connect(self.machine, node.into()));
        sleep(DELAY).map(|()| stream.ok_or(io::ErrorKind::ConnectionRefused.into())).boxed()
    }

    fn listen(&self, at: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        assert_eq!(at, address(self.machine), "a node in a test has one port");
        let (sender, receiver) = mpsc::unbounded_channel();
        self.network.listeners.lock().expect("no panic").insert(self.machine, sender);
        let listener: Box<dyn Listener> = Box::new(Incoming(receiver.into()));
        ready(Ok(listener)).boxed()
    }
}

#[derive(Debug)]
struct Incoming(tokio::sync::Mutex<mpsc::UnboundedReceiver<Stream>>);

impl Listener for Incoming {
    fn accept(&self) -> BoxFuture<'_, io::Result<(Stream, SocketAddr)>> {
        async move {
            let stream = self.0.lock().await.recv().await.ok_or(io::ErrorKind::BrokenPipe)?;
            Ok((stream, address(CLIENT)))
        }
        .boxed()
    }
}
