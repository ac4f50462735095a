//! Why a station has no connection.

use std::fmt::Display;

use jam_proto::phrase::Phrased;

use crate::fetching;

/// Why a station has no connection. Every member sees the text, so it has at most the host of an
/// address.
pub(crate) enum Problem {
    /// Another attempt may succeed.
    Temporary(Phrased),
    Permanent(Phrased),
}

impl Problem {
    pub(crate) fn unplayable(why: impl Display) -> Self {
        Self::Permanent(Phrased::other(why))
    }
}

impl From<jam_fetch::Error> for Problem {
    fn from(error: jam_fetch::Error) -> Self {
        // A host that is full or limits its rate may answer with any status.
        if error.is_temporary() || matches!(error, jam_fetch::Error::Status { .. }) {
            Self::Temporary(fetching::phrased(&error))
        } else {
            Self::Permanent(fetching::phrased(&error))
        }
    }
}
