//! The signals that end a listener.

use std::io;
use std::task::Poll;

use jam_world::system::{Signal, end_signals};

/// Interrupt, termination and hang-up. Signals that the process was started to ignore, by `nohup`
/// or by a shell that starts it in the background, are left out.
pub struct EndSignals(Vec<Signal>);

impl EndSignals {
    /// Starts listening. Call it only once, because afterwards the process no longer ignores any of
    /// them.
    ///
    /// # Errors
    /// Fails if the system refuses to install a handler.
    pub fn listen() -> io::Result<Self> {
        end_signals().map(Self)
    }

    /// Waits for one of the signals. Cancel safe.
    pub async fn recv(&mut self) {
        std::future::poll_fn(|context| {
            let has_arrived = self.0.iter_mut().any(|signal| signal.poll_recv(context).is_ready());
            if has_arrived { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}
