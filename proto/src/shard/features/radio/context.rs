//! What radios and autoplay may ask of the rest of the shard.

use crate::author::Author;
use crate::command::Rejection;
use crate::event::Event;
use crate::ids::{EntryId, RoomCode};
use crate::library::radio::Radio;
use crate::plays::Plays;
use crate::shard::answers::Sender;
use crate::shard::features::orders::RadioStart;
use crate::shard::features::{Act, Queues};
use crate::shard::{Applied, Times};
use crate::wire::log::v1 as log;

/// A radio replaces whatever else fills the queue of its room.
pub(in crate::shard) trait Context: Queues {
    /// The radios' own state, which is stored in the library.
    fn radio_mut(&mut self) -> &mut Radio;

    fn plays(&self) -> &Plays;

    /// Removes the room's background cursor and its waiting entries.
    fn end_background(&mut self, code: &RoomCode, by: &Author, times: Times) -> Vec<Event>;

    /// Ends the list of the room's order, and removes its songs from the queue. What the radio
    /// replaces is kept for an undo.
    fn yield_to_radio(&mut self, start: RadioStart, act: Act<'_>) -> Vec<Event>;

    /// Drops all waiting picks of the room's order except `kept`.
    fn drop_picks(&mut self, code: &RoomCode, kept: Option<EntryId>, times: Times) -> Vec<Event>;

    /// Applies the parts of a change that do not concern automatic songs.
    fn change_room_library(
        &mut self,
        change: &log::ChangeRoomLibrary,
        sender: &Sender,
        times: Times,
        applied: &mut Applied,
    ) -> Result<(), Rejection>;
}
