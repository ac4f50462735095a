//! The description of one fade between two entries, which events and snapshots carry.

use crate::ids::EntryId;
use crate::time::Flicks;

/// The highest value of a room's `crossfade` setting.
pub const SECS_MAX: u8 = 12;

/// A change from one entry to the next, during which both sound.
///
/// A fade of zero length is a gapless change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fade {
    /// The entry that fades out.
    pub outgoing: EntryId,
    /// The entry that fades in. It is current from the start of the fade.
    pub incoming: EntryId,
    /// The position in the outgoing song at the start of the fade.
    pub handover: Flicks,
    /// The position in the incoming song at the start of the fade.
    pub start: Flicks,
    /// How long both songs sound.
    pub length: Flicks,
    /// The true peak of the outgoing song before its gain, in hundredths of a dBTP.
    pub outgoing_peak: i32,
    /// The same for the incoming song.
    pub incoming_peak: i32,
}
