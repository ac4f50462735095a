//! What radios and autoplay may ask of the rest of the shard.

use crate::author::Author;
use crate::command::Rejection;
use crate::event::Event;
use crate::ids::{EntryId, RoomCode};
use crate::library::radio::Radio;
use crate::plays::Plays;
use crate::shard::answers::Sender;
use crate::shard::features::{Act, Queues};
use crate::shard::{Applied, Times};
use crate::wire::log::v1 as log;

/// A radio takes the place of whatever else fills the queue of its room.
pub(in crate::shard) trait Context: Queues {
    /// Their own state, which lies in the library.
    fn radio_mut(&mut self) -> &mut Radio;

    fn plays(&self) -> &Plays;

    fn end_background(&mut self, code: &RoomCode, by: &Author, times: Times) -> Vec<Event>;

    fn end_list(&mut self, act: Act<'_>) -> Vec<Event>;

    fn drop_picks(&mut self, code: &RoomCode, kept: Option<EntryId>, times: Times) -> Vec<Event>;

    fn change_room_library(
        &mut self,
        change: &log::ChangeRoomLibrary,
        sender: &Sender,
        times: Times,
        applied: &mut Applied,
    ) -> Result<(), Rejection>;
}
