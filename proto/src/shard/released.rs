//! The released names of queries that are now methods of their features. Jam's own code does not
//! use them.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::Shard;
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::denial::Denial;
use crate::event::Entry;
use crate::ids::{EntryId, PersonId, Revision, RoomCode, TrackId};
use crate::library::{Item, PlaylistId, Source, SourceId, Viewer};
use crate::order::{List, Order, Row, Slot};
use crate::playlists::{Playlist, Ratings};
use crate::plays::Play;
use crate::room::Room;
use crate::time::SharedTime;
use crate::wire::log::v1::{self as log, SetListSong, StoredInvitation, StoredRecap};
use crate::wire::v1 as wire;
use crate::wire::v1::SavedPlayQueue;

impl Shard {
    /// An account's speakers, as its clients see them.
    pub fn speaker_list(&self, person: PersonId) -> wire::SpeakerList {
        self.features.speakers.speaker_list(&self.core, person)
    }

    /// A person's last position in an item. For a spoken one, other items with the same sound count
    /// too.
    pub fn position_in(&self, person: &Author, item: &Item) -> Option<&log::StoredPosition> {
        self.core.library.positions.position_in(&self.core, person, item)
    }

    /// Returns the change that settles each entry that was to start at a saved position, and that
    /// is about to start or no longer waiting at `now`.
    pub fn due_resumes(&self, now: SharedTime) -> Vec<log::ResumeEntry> {
        self.core.library.positions.due_resumes(&self.core, now)
    }

    /// A host's wish list, oldest first.
    pub fn wish_list(&self, host: &User) -> &[log::StoredWish] {
        self.features.wishes.wish_list(host)
    }

    /// A person's wishes. This visits all lists.
    pub fn wishes_by(&self, user: &User) -> Vec<&log::StoredWish> {
        self.features.wishes.wishes_by(user)
    }

    /// Whether the last song was called in a room. That holds until a DJ cancels it.
    pub fn are_requests_closed(&self, code: &RoomCode) -> bool {
        self.features.evenings.are_requests_closed(code)
    }

    /// Whether the last song is so long ago that cancelling it brings nothing back.
    pub fn is_new_evening(&self, code: &RoomCode, now_unix: i64) -> bool {
        self.features.evenings.is_new_evening(code, now_unix)
    }

    /// Whether a room's last clear can be undone.
    pub fn can_undo_clear(&self, code: &RoomCode) -> bool {
        self.features.evenings.can_undo_clear(&self.features.orders, code)
    }

    /// The song that an invite may reveal: the one that plays, unless it is from a source that is
    /// not meant for guests.
    pub fn song_for_invite(&self, code: &RoomCode, now: SharedTime) -> Option<Entry> {
        self.features.guest_access.song_for_invite(&self.core, code, now)
    }

    /// Whether a track has to be confirmed on a majority before it can be queued.
    pub fn is_deferred(&self, track: &TrackId) -> bool {
        self.features.deferred.is_deferred(&self.core, track)
    }

    /// The deferred tracks, by id.
    pub fn deferred(&self) -> impl Iterator<Item = TrackId> {
        self.features.deferred.iter(&self.core)
    }

    /// Whether a node needs a track before it may vote: all but lost tracks, and deferred ones
    /// whose files still exist.
    pub fn is_essential(&self, track: TrackId) -> bool {
        self.features.deferred.is_essential(&self.core, track)
    }

    /// Whether the log would defer a track at `now`.
    pub fn may_defer(&self, track: TrackId, now: SharedTime) -> bool {
        self.features.deferred.may_defer(&self.core, track, now)
    }

    /// The order that a room plays from `time` on, or from its last event if that is later. For a
    /// room without an order, the queue's entries are the requests.
    pub fn order_at(&self, code: &RoomCode, time: SharedTime) -> Option<Order> {
        self.features.orders.order_at(self.view(), code, time)
    }

    /// A room's order as of its last event, if it has one.
    pub fn stored_order(&self, code: &RoomCode) -> Option<&Order> {
        self.features.orders.stored_order(code)
    }

    /// The rooms that have an order, or cursors from which the next change makes one.
    pub fn ordered_rooms(&self) -> BTreeSet<&RoomCode> {
        self.features.orders.ordered_rooms(&self.core)
    }

    /// Whether somebody may have the report of a room, which may be closed.
    pub fn may_report(&self, user: &Author, operates: bool, code: &RoomCode) -> Result<(), Denial> {
        self.features.plays.may_report(&self.core, user, operates, code)
    }

    /// Whether a room plays, or is going to play, a song of a dropped folder.
    pub fn has_dropped_songs(&self, code: &RoomCode, time: SharedTime) -> bool {
        self.features.orders.has_dropped_songs(self.view(), code, time)
    }

    /// The viewer from whose songs a list is chosen.
    pub fn list_viewer(&self, code: &RoomCode, list: &List) -> Viewer {
        self.features.orders.list_viewer(self.view(), code, list)
    }

    /// All songs of a list. With `is_ordered` they are in the order of their selection, which takes
    /// longer. The node has to apply a plan's `sort`, which needs Unicode tables, and its
    /// `arrangement`, of which the state has only an excerpt.
    pub fn list_members(&self, viewer: &Viewer, list: &List, is_ordered: bool) -> Vec<Slot> {
        self.features.orders.list_members(self.view(), viewer, list, is_ordered)
    }

    /// A list with all of its `members` that can be played now. `only_copied` is for a source that
    /// does not answer.
    pub fn whole_list(&self, list: &List, members: &[Slot], only_copied: bool) -> List {
        self.features.orders.whole_list(self.view(), list, members, only_copied)
    }

    /// Whether a room's order has a song that can be played and has no queue entry yet. Autoplay
    /// waits for those.
    pub fn has_unqueued_songs(&self, code: &RoomCode, time: SharedTime) -> bool {
        self.features.orders.has_unqueued_songs(self.view(), code, time)
    }

    /// A room's removed requests, oldest first.
    pub fn removed_requests(&self, code: &RoomCode) -> &[Row] {
        self.features.orders.removed_requests(code)
    }

    /// When the last song of a room's recap was called, in Unix seconds, or `None` if the room has
    /// no recap.
    pub fn recap_unix(&self, code: &RoomCode) -> Option<i64> {
        self.features.evenings.recap_unix(code)
    }

    /// A room's recap, and the songs of it that a person may see, or `None` if it has no recap for
    /// them.
    ///
    /// # Errors
    /// Fails if they may not enter the room, or were not a member when it was closed.
    pub fn recap_seen_by(
        &self,
        user: &User,
        code: &RoomCode,
    ) -> Result<Option<(&StoredRecap, &[SetListSong])>, Denial> {
        self.features.evenings.recap_seen_by(self.view(), user, code)
    }

    /// For an export: each room whose set list or recap names a person, with their requests there.
    /// Looks at all rooms.
    pub fn evenings_of(&self, user: &User) -> Vec<(&RoomCode, Vec<&SetListSong>)> {
        self.features.evenings.evenings_of(user)
    }

    /// A person's ratings and imported counts, by current ids. This visits each album and artist
    /// among them.
    pub fn ratings_of(&self, user: &User) -> Ratings {
        self.features.playlists.ratings_of(&self.core, user)
    }

    /// A person's saved queue. It gives no access to its songs, and does not keep them.
    pub fn play_queue_of(&self, user: &User) -> Option<&SavedPlayQueue> {
        self.features.playlists.play_queue_of(user)
    }

    /// A playlist that a person may read. The refusal does not tell whether it exists.
    pub fn playlist_for(&self, user: &User, id: PlaylistId) -> Result<&Arc<Playlist>, Rejection> {
        self.features.playlists.playlist_for(self.view(), user, id)
    }

    /// A playlist that a viewer of the library may read.
    pub fn playlist_seen_by(&self, viewer: &Viewer, id: PlaylistId) -> Option<&Arc<Playlist>> {
        self.features.playlists.playlist_seen_by(self.view(), viewer, id)
    }

    /// The playlists that a person finds without having their ids: those that they own, edit or
    /// follow, and the public ones.
    pub fn playlists_listed_for(&self, user: &User) -> Vec<&Arc<Playlist>> {
        self.features.playlists.playlists_listed_for(self.view(), user)
    }

    /// The playlists that a person owns, edits or follows, and the mirrors of the sources that they
    /// see.
    pub fn playlists_shown_to(&self, user: &User) -> Vec<&Arc<Playlist>> {
        self.features.playlists.playlists_shown_to(self.view(), user)
    }

    /// Whether its recipient can still accept an invitation.
    pub fn is_invitation_open(
        &self,
        to: &User,
        invitation: &StoredInvitation,
        now_unix: i64,
    ) -> bool {
        self.features.playlists.is_invitation_open(self.view(), to, invitation, now_unix)
    }

    /// Whether an entry of a room had ended when this person arrived as a guest.
    pub fn is_before_arrival(
        &self,
        person: Option<PersonId>,
        code: &RoomCode,
        entry: EntryId,
    ) -> bool {
        self.features.guest_access.is_before_arrival(&self.core, person, code, entry)
    }

    /// The revision at which a guest arrived, or `None` if the person is not a guest of the room. A
    /// guest is sent only the later events.
    pub fn arrival_revision(&self, person: Option<PersonId>, code: &RoomCode) -> Option<Revision> {
        self.features.guest_access.arrival_revision(&self.core, person, code)
    }

    /// A room as it is shown to somebody who may enter it. A guest's copy follows all later events,
    /// except one that returns to an entry from before their arrival.
    pub fn room_seen_by(&self, person: Option<PersonId>, code: &RoomCode) -> Option<Arc<Room>> {
        self.features.guest_access.room_seen_by(&self.core, person, code)
    }

    /// The plays of a room that a person is shown, summed over its listeners.
    pub fn plays_seen_by(&self, person: Option<PersonId>, code: &RoomCode) -> Vec<Play> {
        self.features.guest_access.plays_seen_by(&self.core, &self.features.plays, person, code)
    }

    /// The viewer from whose songs a radio, autoplay, a mix or the list of all songs chooses on a
    /// person's behalf.
    pub fn automatic_viewer(&self, person: Option<PersonId>, code: &RoomCode) -> Viewer {
        self.features.guest_access.automatic_viewer(self.view(), person, code)
    }

    /// The restricted sources that a person may use, and whether each is open to a room.
    pub fn restricted_sources(
        &self,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Vec<(SourceId, &Source, bool)> {
        self.features.guest_access.restricted_sources(self.view(), person, code)
    }

    /// The viewer from whose songs a room's automatic songs are chosen: the person who started its
    /// radio, or else its owner.
    pub fn radio_viewer(&self, code: &RoomCode) -> Option<Viewer> {
        self.core.library.radio.radio_viewer(self.view(), code)
    }
}
