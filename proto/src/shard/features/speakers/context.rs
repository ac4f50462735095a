//! What speakers may ask of the rest of the shard.

use crate::author::Author;
use crate::command::Rejection;
use crate::event::Event;
use crate::ids::RoomCode;
use crate::rules::Setting;
use crate::shard::Times;
use crate::shard::features::Rooms;

/// Speakers start and pause their owner's personal room, and create it.
pub(in crate::shard) trait Context: Rooms {
    /// Creates a room with these settings.
    fn create(
        &mut self,
        code: &RoomCode,
        name: &str,
        settings: &[Setting],
        by: &Author,
        times: Times,
    ) -> Result<Vec<Event>, Rejection>;
}
