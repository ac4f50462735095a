//! Encodes a source into chunks, paced by shared time.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use jam_audio::ClockView;
use jam_listener::error::Failure;
use jam_listener::listener::clock::{Clock, ClockConfig};
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::net::news::Reporter;
use jam_listener::options::target::Target;
use jam_proto::error_code::ErrorCode;
use jam_proto::live::chunk::due;
use jam_proto::time::SharedTime;
use jam_sender::{EncodeError, Encoder, POLL_INTERVAL, Sender};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::push::Pusher;

/// A running estimate of shared time. It keeps running while there is no leader.
pub(super) struct SharedClock {
    machine: Arc<dyn jam_world::Clock>,
    view: Arc<ArcSwapOption<ClockView>>,
    _clock: Clock,
}

impl SharedClock {
    /// Waits until the time is known.
    pub(super) async fn start(
        target: &Target,
        nodes: Arc<NodeDirectory>,
        deadline: Duration,
    ) -> Result<Self, Failure> {
        let machine = nodes.dialer().world().clock.clone();
        let view: Arc<ArcSwapOption<ClockView>> = Arc::default();
        let sounding = Arc::new(AtomicBool::new(false));
        let clock = Clock::start(ClockConfig {
            nodes,
            cluster: target.cluster.id().to_vec(),
            view: view.clone(),
            sounding: sounding.clone(),
            // A sender is not a listener, so it has no status to report.
            report: watch::channel(None).1,
            commits: Arc::default(),
            reporter: Reporter::new().0,
        })?;
        let shared = Self { machine, view, _clock: clock };

        let time_is_known = async {
            while shared.now().is_none() {
                sleep(POLL_INTERVAL).await;
            }
        };
        let unreachable = Failure::Unreachable { tried: "none tells the time".to_owned() };
        timeout(deadline, time_is_known).await.map_err(|_| unreachable)?;

        sounding.store(true, Ordering::Relaxed);
        Ok(shared)
    }

    /// Encodes the source and hands its chunks to `pusher`. Returns when the source has ended and
    /// its last chunk has been heard.
    pub(super) async fn send(&self, sender: &Sender, pusher: &Pusher) -> Result<(), Failure> {
        let failed = |error: EncodeError| Failure::refused(ErrorCode::Audio, error.to_string());
        let mut encoder = Encoder::new().map_err(failed)?;

        // The clock epoch of the last chunk, and the time at which that chunk ends.
        let mut last_end: Option<(u64, SharedTime)> = None;
        loop {
            if let Some((epoch, now)) = self.now() {
                if let Some(sound) = sender.poll(epoch, now) {
                    let chunk = encoder.encode(&sound).map_err(failed)?;
                    last_end = Some((epoch, due(chunk.number + 1)));
                    pusher.add(chunk, now);
                }

                let is_heard =
                    last_end.is_none_or(|(last_epoch, end)| last_epoch != epoch || end <= now);
                if is_heard && sender.is_finished() {
                    return Ok(());
                }
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// The clock epoch and the time. They are unknown for a moment after a suspend.
    fn now(&self) -> Option<(u64, SharedTime)> {
        let view = self.view.load_full().filter(|view| view.holds(self.machine.as_ref()))?;
        Some((view.epoch, view.map.at(self.machine.raw_ns())))
    }
}
