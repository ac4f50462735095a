//! Fades between songs.

use super::command::required_id;
use super::{Malformed, position};
use crate::fade::{Fade, SECS_MAX};
use crate::time::Flicks;
use crate::wire::v1 as wire;

impl Fade {
    pub(crate) fn from_wire(fade: &wire::Fade) -> Result<Self, Malformed> {
        let length = position(fade.length)?;
        if length > Flicks::from_secs(SECS_MAX.into()) {
            return Err(Malformed::Contradiction("a fade is longer than it can be"));
        }

        Ok(Self {
            outgoing: required_id(fade.outgoing)?,
            incoming: required_id(fade.incoming)?,
            handover: position(fade.handover)?,
            start: position(fade.start)?,
            length,
            outgoing_peak: fade.outgoing_peak,
            incoming_peak: fade.incoming_peak,
        })
    }

    /// Converts it to the wire message.
    pub fn to_wire(self) -> wire::Fade {
        wire::Fade {
            outgoing: self.outgoing.0,
            incoming: self.incoming.0,
            handover: self.handover.0,
            start: self.start.0,
            length: self.length.0,
            outgoing_peak: self.outgoing_peak,
            incoming_peak: self.incoming_peak,
        }
    }
}
