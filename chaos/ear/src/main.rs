//! The `jam-ear` command.

use std::process::ExitCode;

use jam_cli::{Program, is_json_asked_for};
use jam_ear::command::Cli;

/// Exit codes, as in Jepsen.
const USAGE: u8 = 254;
const HARNESS: u8 = 255;

const JAM_EAR: Program = Program {
    name: "jam-ear",
    version: env!("CARGO_PKG_VERSION"),
    commit: option_env!("JAM_COMMIT"),
    usage_code: USAGE,
    synonyms: &[],
};

fn main() -> ExitCode {
    let cli: Cli = match JAM_EAR.read() {
        Ok(cli) => cli,
        Err(code) => return code,
    };
    match cli.sound.run() {
        Ok(code) => ExitCode::from(code),
        Err(error) => JAM_EAR.fail(is_json_asked_for(), "internal", &format!("{error:#}"), HARNESS),
    }
}
