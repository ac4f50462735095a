//! Tells neighbours on an album from songs that only share it, as when it is shuffled.

use crate::event::Entry;
use crate::library::Library;
use crate::wire::log::v1::ItemDetails;

/// Where a song stands on its album. Both numbers count from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TrackNumber {
    disc: u32,
    number: u32,
}

impl TrackNumber {
    /// Returns `None` if the song's tags give no number.
    pub fn from_details(details: &ItemDetails) -> Option<Self> {
        let disc = details.disc.max(1);
        (details.number != 0).then_some(Self { disc, number: details.number })
    }

    pub(super) fn of(entry: &Entry, library: &Library) -> Option<Self> {
        library.items_of(entry.track).find_map(|item| Self::from_details(&item.details()))
    }
}

/// Whether two songs of one album may follow each other on it. Missing or equal numbers say nothing
/// about the order.
pub(super) fn may_be_consecutive(first: Option<TrackNumber>, next: Option<TrackNumber>) -> bool {
    let Some((first, next)) = first.zip(next) else { return true };
    let counts_on = next.number - 1 == first.number;

    match next.disc.checked_sub(first.disc) {
        Some(0) => counts_on || next.number == first.number,
        Some(1) => counts_on || next.number == 1,
        _ => false,
    }
}
