//! The network interface of a simulated process.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_world::Stream;
use tokio::sync::{Mutex, mpsc};

use super::disk::{Disk, Incarnation};
use super::network_card::{Accepted, NetworkCard};

/// Network access for one incarnation of a process. It dials machine names and IP addresses.
#[derive(Debug)]
pub(super) struct Net {
    pub(super) card: Arc<NetworkCard>,
    /// The disk knows whether the incarnation has ended.
    pub(super) disk: Arc<Disk>,
    pub(super) incarnation: Incarnation,
}

impl jam_world::Net for Net {
    fn dial(&self, address: String) -> BoxFuture<'static, io::Result<Stream>> {
        let card = self.card.clone();
        let alive = self.disk.check_alive(self.incarnation);
        async move {
            alive?;
            let connection = card.dial(address).await?;
            let stream: Stream = Box::new(connection);
            Ok(stream)
        }
        .boxed()
    }

    fn listen(&self, at: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn jam_world::Listener>>> {
        async move {
            self.disk.check_alive(self.incarnation)?;
            let incoming = Mutex::new(self.card.listen(at).await?);
            let listener: Box<dyn jam_world::Listener> = Box::new(Listener { incoming });
            Ok(listener)
        }
        .boxed()
    }
}

#[derive(Debug)]
struct Listener {
    incoming: Mutex<mpsc::Receiver<Accepted>>,
}

impl jam_world::Listener for Listener {
    fn accept(&self) -> BoxFuture<'_, io::Result<(Stream, SocketAddr)>> {
        async move {
            let accepted = self.incoming.lock().await.recv().await;
            let Accepted { stream, peer } = accepted.ok_or(io::ErrorKind::NetworkDown)?;
            let stream: Stream = Box::new(stream);
            Ok((stream, peer))
        }
        .boxed()
    }
}
