//! The `jam` command.

use std::process::ExitCode;

fn main() -> ExitCode {
    jam_world::system::run_main(|| jam_client::run(option_env!("JAM_COMMIT")))
}
