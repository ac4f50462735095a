//! Why a station has no connection.

use std::fmt::Display;

use jam_proto::phrase;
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

    pub(super) fn no_answer() -> Self {
        Self::Temporary(phrase!(station_silent, "the station does not answer"))
    }

    pub(super) fn silence() -> Self {
        Self::Temporary(phrase!(station_no_sound, "the station sends no sound"))
    }

    pub(super) fn no_decoder(error: impl Display) -> Self {
        Self::Temporary(Phrased::other(format!("the node can't start a decoder: {error}")))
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
