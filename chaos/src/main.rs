//! The `jam-chaos` command.

use std::process::ExitCode;

use jam_chaos::sim::entropy;

fn main() -> ExitCode {
    // This must run before anything else draws a random number.
    entropy::begin_from_env();
    jam_chaos::cli::run(option_env!("JAM_COMMIT"))
}
