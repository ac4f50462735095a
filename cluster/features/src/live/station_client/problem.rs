//! Why a station has no connection.

use std::fmt::Display;

/// Why a station has no connection. Every member sees the text, so it has at most the host of an
/// address.
pub(crate) enum Problem {
    /// Another attempt may succeed.
    Temporary(String),
    Permanent(String),
}

impl Problem {
    pub(crate) fn unplayable(why: impl Display) -> Self {
        Self::Permanent(why.to_string())
    }
}

impl From<jam_fetch::Error> for Problem {
    fn from(error: jam_fetch::Error) -> Self {
        // A host that is full or limits its rate may answer with any status.
        if error.is_temporary() || matches!(error, jam_fetch::Error::Status { .. }) {
            Self::Temporary(error.to_string())
        } else {
            Self::Permanent(error.to_string())
        }
    }
}
