//! The signals that end a listener.

use std::io;
use std::task::Poll;

use jam_world::system::{Signal, end_signals};

/// Interrupt, termination and hang-up, save those that this process was started to ignore: by
/// `nohup`, or by a shell that starts it in the background.
pub struct EndSignals(Vec<Signal>);

impl EndSignals {
    /// Listens for them from now on. To be called once: afterwards none is ignored by the process
    /// any more.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn listen() -> io::Result<Self> {
        end_signals().map(Self)
    }

    /// Waits for one. May be called off at any time.
    pub async fn recv(&mut self) {
        std::future::poll_fn(|context| {
            let came = self.0.iter_mut().any(|signal| signal.poll_recv(context).is_ready());
            if came { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}
