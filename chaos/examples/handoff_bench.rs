//! `scripts/bench handoff`: measures the `jam` and `jamd` in this program's folder.

use clap::Parser;
use jam_chaos::history::output::Output;

#[derive(Parser)]
struct Args {
    /// Hand-offs of each kind
    #[arg(long, default_value_t = 8)]
    runs: u64,
}

fn main() -> anyhow::Result<()> {
    jam_chaos::bench::handoff::run(Args::parse().runs, Output::new(false))
}
