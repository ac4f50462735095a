//! A listener's estimate of shared time.
//!
//! Two nodes are probed: the source often, and a spare now and then. Each has a connection that
//! carries nothing else, so a probe never queues behind a song. The source is the home node if that
//! is an edge, and otherwise the leader. The result is published as a map from this machine's raw
//! clock to shared time. While audio is playing, the map slews and never steps
//! (`jam_proto::sync::slew`).
//!
//! All of it runs on a thread of its own: decoding or drawing must not delay a time stamp.

mod commits;
mod link;
mod played_on;
mod task;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use arc_swap::ArcSwapOption;
use futures_util::FutureExt;
use jam_audio::ClockView;
use jam_proto::wire::v1::ListenerReport;
use tokio::sync::{oneshot, watch};

use crate::error::Failure;
use crate::net::connection::nodes::NodeDirectory;
use crate::net::news::Reporter;

pub use commits::{BEHIND_MAX, Commits};

/// The inputs and outputs of the clock.
pub struct ClockConfig {
    /// The nodes that can be probed.
    pub nodes: Arc<NodeDirectory>,
    /// The cluster's id. Nodes of other clusters are ignored.
    pub cluster: Vec<u8>,
    /// Where shared time is published.
    pub view: Arc<ArcSwapOption<ClockView>>,
    /// Whether audio is playing. The published time does not step while it is.
    pub sounding: Arc<AtomicBool>,
    /// The listener's report, which is sent to the source about once a second.
    pub report: watch::Receiver<Option<ListenerReport>>,
    /// Receives the commit indexes that leaders report.
    pub commits: Arc<Commits>,
    /// Receives news of leader changes.
    pub reporter: Reporter,
}

/// Keeps time until it is stopped or dropped.
pub struct Clock {
    stop: oneshot::Sender<()>,
    stopped: oneshot::Receiver<()>,
}

impl Clock {
    /// Starts the thread.
    pub fn start(config: ClockConfig) -> Result<Self, Failure> {
        let world = config.nodes.dialer().world().clone();
        let (stop, until) = oneshot::channel();
        let (done, stopped) = oneshot::channel();

        let task = async move {
            task::run(config, until).await;
            // The receiver is gone if the clock was only dropped.
            let _ = done.send(());
        };
        world
            .worker("jam-clock", task.boxed())
            .map_err(|error| Failure::local("can't start the clock's thread", error))?;
        Ok(Self { stop, stopped })
    }

    /// Closes all probe streams, from which the leader learns that this listener has left, and
    /// waits for that. Dropping the clock does the same without waiting.
    pub async fn stop(self) {
        drop(self.stop);
        // An error means that the task panicked, so it has ended too.
        let _ = self.stopped.await;
    }
}
