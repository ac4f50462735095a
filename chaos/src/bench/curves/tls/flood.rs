//! Unauthenticated clients that connect, complete the TLS handshake if there is one, and
//! disconnect.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::Context;
use jam_world::World;
use tokio::net::TcpSocket;
use tokio::task::JoinSet;

/// Connections at a time.
const AT_ONCE: usize = 16;

/// A flood of connections, which runs until it is dropped.
pub(super) struct Flood {
    opened: Arc<AtomicU64>,
    _tasks: JoinSet<()>,
}

impl Flood {
    /// Starts the flood.
    pub(super) fn begin(world: &World, target: &str) -> anyhow::Result<Self> {
        let at: SocketAddr = target.parse().context("a node's address")?;
        let opened = Arc::new(AtomicU64::new(0));

        let mut tasks = JoinSet::new();
        for _ in 0..AT_ONCE {
            let world = world.clone();
            let opened = opened.clone();
            tasks.spawn(async move {
                loop {
                    if open(&world, at).await.is_ok() {
                        opened.fetch_add(1, Ordering::Relaxed);
                    }
                }
            });
        }
        Ok(Self { opened, _tasks: tasks })
    }

    /// Stops the flood, and returns the number of connections that it opened.
    pub(super) fn end(self) -> u64 {
        self.opened.load(Ordering::Relaxed)
    }
}

async fn open(world: &World, at: SocketAddr) -> std::io::Result<()> {
    let socket = TcpSocket::new_v4()?;
    // All of 127.0.0.0/8 is loopback. A separate address keeps other clients from being throttled
    // for the flood.
    socket.bind(([127, 0, 0, 2], 0).into())?;
    let stream = socket.connect(at).await?;
    world.net.secure(at.to_string(), Box::new(stream)).await.map(drop)
}
