//! What playlists may ask of the rest of the shard.

use std::ops::Deref;

use crate::author::Author;
use crate::command::Rejection;
use crate::event::Event;
use crate::ids::{PersonId, RoomCode, TrackId};
use crate::library::ItemId;
use crate::playlists::Playlists;
use crate::rules::Role;
use crate::shard::features::View;
use crate::shard::{Core, Times};

/// Entries keep their songs in the library. This is all that the upkeep of playlists needs.
pub(in crate::shard) trait Holds: Deref<Target = Core> {
    fn hold_item(&mut self, item: ItemId, holder: Option<PersonId>);

    fn release_item(&mut self, item: ItemId, holder: Option<PersonId>);
}

/// For the changes that people ask for. A playlist can give access to a song, so an operation that
/// may check access takes the playlists back as an argument.
pub(in crate::shard) trait Context: Holds {
    fn view<'a>(&'a self, playlists: &'a Playlists) -> View<'a>;

    fn item_for_track(&mut self, track: TrackId, now_unix: i64) -> Result<ItemId, Rejection>;

    fn mark_used(&mut self, code: &RoomCode, times: Times);

    /// Makes a person a member of a room, by their own choice.
    fn give_role(
        &mut self,
        playlists: &Playlists,
        code: &RoomCode,
        person: &Author,
        role: Role,
        times: Times,
    ) -> Event;
}
