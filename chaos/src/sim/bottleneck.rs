//! A link of limited speed between one machine and the network.
//!
//! As on Wi-Fi, both directions share the speed. Connections take turns packet by packet, and no
//! byte is lost. What a sender has written waits in its connection, as in a socket's buffer.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, split};
use tokio::sync::{Mutex, Notify};
use tokio::time::{Instant, sleep};

use super::time::STEP;

const PACKET_BYTES: usize = 1400;

/// A shared link, which is down until it is given a speed.
#[derive(Debug, Default)]
pub(super) struct Bottleneck {
    bytes_per_s: AtomicU64,
    /// The bytes that may pass without waiting. The packet whose turn it is holds the lock.
    credit: Mutex<f64>,
    resets: Notify,
}

impl Bottleneck {
    pub fn bytes_per_s(&self) -> u64 {
        self.bytes_per_s.load(Ordering::Relaxed)
    }

    /// Changes the speed. At 0 the link is down, and its connections stall.
    pub fn set_bytes_per_s(&self, bytes_per_s: u64) {
        self.bytes_per_s.store(bytes_per_s, Ordering::Relaxed);
    }

    /// Closes all connections, as a change of network does.
    pub fn reset(&self) {
        self.resets.notify_waiters();
    }

    /// Copies bytes in both directions until both have ended, one fails, or the link is reset.
    pub async fn relay(
        &self,
        one: impl AsyncRead + AsyncWrite,
        other: impl AsyncRead + AsyncWrite,
    ) {
        let (from_one, to_one) = split(one);
        let (from_other, to_other) = split(other);
        let there = self.copy(from_one, to_other);
        let back = self.copy(from_other, to_one);

        // Whatever the result, both ends are then closed.
        tokio::select! {
            biased;
            () = self.resets.notified() => {}
            _ended = futures_util::future::try_join(there, back) => {}
        }
    }

    async fn copy(
        &self,
        mut from: impl AsyncRead + Unpin,
        mut to: impl AsyncWrite + Unpin,
    ) -> io::Result<()> {
        let mut packet = vec![0; PACKET_BYTES];
        loop {
            let bytes = from.read(&mut packet).await?;
            if bytes == 0 {
                return to.shutdown().await;
            }
            self.carry(bytes).await;
            to.write_all(&packet[..bytes]).await?;
        }
    }

    /// Waits for a packet's turn, and then for as long as it takes to send.
    async fn carry(&self, bytes: usize) {
        let mut credit = self.credit.lock().await;
        while *credit < bytes as f64 {
            let began = Instant::now();
            sleep(STEP).await;
            *credit += self.bytes_per_s() as f64 * began.elapsed().as_secs_f64();
        }
        *credit -= bytes as f64;
    }
}
