//! What `jam` tells the shell around it.

pub(crate) mod completions;
pub(crate) mod man;

use crate::error::Failure;

fn unwritten(error: std::io::Error) -> Failure {
    Failure::local("can't print it", error)
}
