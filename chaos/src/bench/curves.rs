//! Measures how cost grows with rooms, queues, watchers and time. Each benchmark starts its own
//! clusters.
//!
//! Clients call the public API directly. Each opens one connection and one session before anything
//! is timed, so that the figures reflect the nodes and not the load generator's start. Nothing is
//! asserted: every figure is printed, as a Markdown table and as one line of JSON, and the curves
//! are drawn.

mod audience;
pub(super) mod edges;
mod growth;
mod load;
mod long;
mod paced;
mod people;
mod plot;
mod screen;
pub(super) mod snapshot;
pub mod spread;
mod stage;
mod steady;
pub(super) mod summaries;
mod tls;
pub mod usage;

use crate::history::output::Output;

/// What to measure.
#[derive(clap::Subcommand)]
pub enum Curve {
    /// Measure commands per second, memory and latency with many rooms, long queues and many
    /// watchers; draw the curves
    #[command(after_help = "Example:\n  jam-chaos bench growth --rooms 1 100 --trials 1")]
    Growth(growth::Growth),
    /// Measure memory, disk and pauses over many commands, while snapshots are built, sent and
    /// installed; draw the curves
    #[command(after_help = "Example:\n  jam-chaos bench long --commands 100000")]
    Long(long::Long),
    /// Measure what TLS costs: commands, watchers, songs, failovers, idle nodes, and a flood of
    /// connections
    #[command(after_help = "Example:\n  jam-chaos bench tls --trials 1")]
    Tls(tls::Tls),
    /// Measure what logins cost: commands, watchers, and a writer beside a flood of wrong passwords
    #[command(after_help = "Example:\n  jam-chaos bench people --trials 10")]
    People(people::People),
    /// Measure the processor time of three idle nodes
    #[command(after_help = "Example:\n  jam-chaos bench idle --secs 20")]
    Idle(steady::Idle),
    /// Count changes of the leader while other processes keep the cores busy
    #[command(after_help = "Example:\n  jam-chaos bench busy --loops 2 --secs 20")]
    Busy(steady::Busy),
    /// Measure what the full screen of `jam join` costs, and whether scrolling it can be heard
    #[command(after_help = "Example:\n  jam-chaos bench screen --secs 20")]
    Screen(screen::Screen),
}

/// Runs a benchmark and prints its results.
pub fn run(curve: &Curve, output: Output) -> anyhow::Result<()> {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
    runtime.block_on(async {
        match curve {
            Curve::Growth(args) => growth::run(args, output).await,
            Curve::Long(args) => long::run(args, output).await,
            Curve::Tls(args) => tls::run(args, output).await,
            Curve::People(args) => people::run(args, output).await,
            Curve::Idle(args) => steady::idle(args, output).await,
            Curve::Busy(args) => steady::busy(args, output).await,
            Curve::Screen(args) => screen::run(args, output).await,
        }
    })
}
