//! The commands that print shell completions and manual pages.

pub mod completions;
pub mod man;

use jam_listener::error::Failure;

fn print_failure(error: std::io::Error) -> Failure {
    Failure::local("can't print it", error)
}
