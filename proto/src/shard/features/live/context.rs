//! What live sound may ask of the rest of the shard.

use std::sync::Arc;

use crate::command::Rejection;
use crate::event::{Event, Song};
use crate::shard::features::{Act, Rooms};
use crate::wire::log::v1::DeferredSong;

/// Requests interrupt a station, so live sound needs some operations of its room's order. In each
/// of them, `first` is the lowest number of a request that counts as new.
pub(in crate::shard) trait Context: Rooms {
    /// Gives the room an order, if it has none.
    fn ensure_order(&mut self, act: Act<'_>) -> Vec<Event>;

    /// Makes the first new request current, if one is ready. Returns the events, and the song that
    /// has made way for it.
    fn defer_for_request(
        &mut self,
        first: u64,
        act: Act<'_>,
    ) -> Option<(Vec<Event>, Option<DeferredSong>)>;

    /// Makes a clip current, and turns off a repeat mode that it does not suit. Returns the events,
    /// and the song that has made way for it.
    fn defer_for_clip(
        &mut self,
        clip: &Arc<Song>,
        act: Act<'_>,
    ) -> Result<(Vec<Event>, Option<DeferredSong>), Rejection>;

    /// Takes a clip's row out of the order, if it is waiting.
    fn withdraw_clip(&mut self, row: &str, act: Act<'_>) -> Vec<Event>;

    /// Lets a list that has finished while repeat was off for a clip go on.
    fn reopen_list(&mut self, act: Act<'_>) -> Vec<Event>;

    /// Moves the new requests ahead of all older ones.
    fn bring_requests_forward(&mut self, first: u64, act: Act<'_>) -> Vec<Event>;

    /// Seeks to the position of a deferred song once it is current again, and then clears
    /// `deferred`.
    fn return_to_deferred(
        &mut self,
        deferred: &mut Option<DeferredSong>,
        act: Act<'_>,
    ) -> Option<Event>;
}
