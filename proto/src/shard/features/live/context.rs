//! What live sound may ask of the rest of the shard.

use crate::event::Event;
use crate::shard::features::{Act, Rooms};
use crate::wire::log::v1::DeferredSong;

/// A station works with the order of its room, whose requests interrupt it.
pub(in crate::shard) trait Context: Rooms {
    fn ensure_order(&mut self, act: Act<'_>) -> Vec<Event>;

    fn defer_for_request(
        &mut self,
        first: u64,
        act: Act<'_>,
    ) -> Option<(Vec<Event>, Option<DeferredSong>)>;

    fn bring_requests_forward(&mut self, first: u64, act: Act<'_>) -> Vec<Event>;

    fn return_to_deferred(
        &mut self,
        deferred: &mut Option<DeferredSong>,
        act: Act<'_>,
    ) -> Option<Event>;
}
