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

/// The entries of playlists keep their songs in the library. These operations are all that
/// playlists need outside of the changes that people ask for.
pub(in crate::shard) trait Holds: Deref<Target = Core> {
    /// Counts one more entry of `holder` that names an item.
    fn hold_item(&mut self, item: ItemId, holder: Option<PersonId>);

    /// Undoes one [`Self::hold_item`].
    fn release_item(&mut self, item: ItemId, holder: Option<PersonId>);
}

/// The context of the changes that people ask for. A playlist can give access to a song, so an
/// operation that may check access takes the playlists as an argument.
pub(in crate::shard) trait Context: Holds {
    fn view<'a>(&'a self, playlists: &'a Playlists) -> View<'a>;

    /// The item of a track. An upload that has none yet gets one.
    fn item_for_track(&mut self, track: TrackId, now_unix: i64) -> Result<ItemId, Rejection>;

    /// Postpones a room's expiry.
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
