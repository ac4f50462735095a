//! The measured window of a load, and the figures of its requests.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

/// How many clients run, and for how long.
#[derive(clap::Args)]
pub(crate) struct Size {
    /// Each has a connection of its own
    #[arg(long, default_value_t = 1)]
    pub clients: usize,
    /// Seconds before the measurement
    #[arg(long, default_value = "1", value_parser = seconds)]
    warmup: Duration,
    /// Seconds that are measured
    #[arg(long, default_value = "5", value_parser = seconds)]
    pub secs: Duration,
}

impl Size {
    pub fn start(&self) -> Window {
        let from = Instant::now() + self.warmup;
        Window { from, to: from + self.secs }
    }
}

pub(crate) fn seconds(text: &str) -> anyhow::Result<Duration> {
    Ok(Duration::try_from_secs_f64(text.parse()?)?)
}

#[derive(Clone, Copy)]
pub(crate) struct Window {
    from: Instant,
    to: Instant,
}

impl Window {
    pub fn is_open(self) -> bool {
        Instant::now() < self.to
    }
}

/// The requests of one client, or of all.
#[derive(Default)]
pub(crate) struct Tally {
    took: Vec<Duration>,
    bytes: usize,
    errors: usize,
    last_error: Option<String>,
}

impl Tally {
    /// Records a request that has just ended, if it began and ended within the window.
    pub fn succeed(&mut self, window: Window, began: Instant, bytes: usize) {
        let ended = Instant::now();
        if window.from <= began && ended <= window.to {
            self.took.push(ended - began);
            self.bytes += bytes;
        }
    }

    /// Counts an error, and pauses so that a failing client does not spin.
    pub async fn fail(&mut self, error: &str) {
        self.errors += 1;
        self.last_error = Some(error.to_owned());
        tokio::time::sleep(Duration::from_millis(5)).await;
    }

    /// The figures of all clients, with the request times under `times_key`.
    pub fn report(clients: Vec<Self>, span: Duration, times_key: &str) -> Value {
        let mut all = Self::default();
        for client in clients {
            all.took.extend(client.took);
            all.bytes += client.bytes;
            all.errors += client.errors;
            all.last_error = client.last_error.or(all.last_error);
        }

        json!({
            "ops_s": all.took.len() as f64 / span.as_secs_f64(),
            "MB_s": all.bytes as f64 / 1e6 / span.as_secs_f64(),
            "errors": all.errors,
            "last_error": all.last_error,
            times_key: quantiles_ms(all.took),
        })
    }
}

/// The median, the 99th percentile and the maximum, by nearest rank.
pub(crate) fn quantiles_ms(mut times: Vec<Duration>) -> Value {
    times.sort_unstable();
    let at = |percent: usize| {
        let rank = (times.len() * percent).div_ceil(100);
        Some(times[rank.checked_sub(1)?].as_micros() as f64 / 1e3)
    };
    json!({"n": times.len(), "p50": at(50), "p99": at(99), "max": at(100)})
}

/// The same clock as Python's `time.monotonic_ns`.
pub(crate) fn monotonic_ns() -> u64 {
    let now = rustix::time::clock_gettime(rustix::time::ClockId::Monotonic);
    now.tv_sec as u64 * 1_000_000_000 + now.tv_nsec as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_by_nearest_rank() {
        let times = (1..=150).rev().map(Duration::from_millis).collect();
        assert_eq!(quantiles_ms(times), json!({"n": 150, "p50": 75.0, "p99": 149.0, "max": 150.0}));
        assert_eq!(quantiles_ms(Vec::new())["p50"], Value::Null);
    }

    #[test]
    fn a_request_that_begins_during_the_warm_up_is_not_counted() {
        let mut tally = Tally::default();
        let from = Instant::now();
        let window = Window { from, to: from + Duration::from_secs(3600) };
        tally.succeed(window, from - Duration::from_millis(1), 5_000_000);
        tally.succeed(window, from, 3_000_000);
        let report = Tally::report(vec![tally], Duration::from_secs(2), "ms");
        assert_eq!((&report["ops_s"], &report["MB_s"]), (&json!(0.5), &json!(1.5)));
    }
}
