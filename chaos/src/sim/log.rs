//! Logging for a simulation, with simulated timestamps.

use std::fmt;
use std::sync::Arc;

use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;

use super::time::Time;

/// Formats a timestamp as the seconds since the simulation began.
struct SimulatedTimer(Arc<Time>);

impl FormatTime for SimulatedTimer {
    fn format_time(&self, out: &mut Writer<'_>) -> fmt::Result {
        write!(out, "{:>9.3}", self.0.now_ns() as f64 * 1e-9)
    }
}

/// Starts logging to standard error, with the tracing filter in `JAM_LOG`. Without a valid filter,
/// nothing is logged.
pub fn start(time: Arc<Time>) {
    let directives = std::env::var("JAM_LOG").unwrap_or_else(|_| "off".to_owned());
    let filter = EnvFilter::try_new(directives).unwrap_or_else(|error| {
        eprintln!("nothing is logged, because JAM_LOG is invalid: {error}");
        EnvFilter::new("off")
    });

    let subscriber = tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr);
    subscriber.with_timer(SimulatedTimer(time)).with_ansi(false).init();
}
