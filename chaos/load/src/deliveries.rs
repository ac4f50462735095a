//! Records when each event was sent, and when its last subscriber received it. All times are taken
//! in this process.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::template::marked_events;
use crate::timing::{monotonic_ns, quantiles_ms};

/// An event that takes longer than this after the last send is lost.
const PATIENCE: Duration = Duration::from_secs(5);

#[derive(Default)]
struct Event {
    sent_ns: AtomicU64,
    last_ns: AtomicU64,
    received: AtomicUsize,
}

pub(crate) struct Deliveries {
    events: Vec<Event>,
    subscribers: usize,
}

impl Deliveries {
    pub fn new(subscribers: usize, events: usize) -> Self {
        Self { events: (0..events).map(|_| Event::default()).collect(), subscribers }
    }

    pub fn sending(&self, event: usize) {
        self.events[event].sent_ns.store(monotonic_ns(), Ordering::Relaxed);
    }

    pub fn received(&self, message: &[u8]) {
        let now_ns = monotonic_ns();
        for event in marked_events(message).filter_map(|event| self.events.get(event)) {
            event.last_ns.fetch_max(now_ns, Ordering::Relaxed);
            event.received.fetch_add(1, Ordering::Release);
        }
    }

    /// Waits for late deliveries. The first `skip` events are the warm-up.
    pub async fn report(&self, skip: usize) -> Value {
        let events = &self.events[skip..];
        let missing =
            |event: &Event| self.subscribers.saturating_sub(event.received.load(Ordering::Acquire));
        let lost = || events.iter().map(missing).sum::<usize>();

        let began = Instant::now();
        while lost() > 0 && began.elapsed() < PATIENCE {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }

        let took = |event: &Event| {
            let last_ns = event.last_ns.load(Ordering::Relaxed);
            last_ns.checked_sub(event.sent_ns.load(Ordering::Relaxed))
        };
        let times = events.iter().filter_map(took).map(Duration::from_nanos).collect();
        json!({"lost": lost(), "send_to_last_ms": quantiles_ms(times)})
    }
}
