//! What `jam` tells the shell around it.

pub mod completions;
pub mod man;

use jam_listener::error::Failure;

fn unwritten(error: std::io::Error) -> Failure {
    Failure::local("can't print it", error)
}
