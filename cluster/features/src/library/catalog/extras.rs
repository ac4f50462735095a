//! What a search finds besides the catalog. It differs from caller to caller.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::author::Author;
use jam_proto::event::Entry;
use jam_proto::ids::{PersonId, RoomCode, TrackId};
use jam_proto::library::{Item, Viewer};
use jam_proto::playing::{Ability, Kind};
use jam_proto::playlists::User;
use jam_proto::shard::Shard;
use jam_proto::wire::v1::{Row, SearchRequest};

use crate::library::rows;

/// A search ends after so many entries and uploads, so that it takes a bounded time.
const SONGS_SEARCHED_MAX: usize = 50_000;

/// A search without a type finds the first four.
pub(super) const TYPES: [&str; 6] = ["song", "album", "artist", "playlist", "genre", "podcast"];

/// The types that a request asks for, each once.
pub(super) fn types(request: &SearchRequest) -> Vec<&str> {
    let named = [request.r#type.as_str()];
    let first = if request.r#type.is_empty() { &TYPES[..4] } else { &named[..] };
    let all = first.iter().copied().chain(request.also.iter().map(String::as_str));
    Vec::from_iter(all.collect::<BTreeSet<_>>())
}

/// The rows of the requested types, matching or not. They are found by title, artist and album.
pub(super) fn extras(
    state: &Shard,
    viewer: &Viewer,
    room: Option<&RoomCode>,
    request: &SearchRequest,
) -> Vec<Row> {
    let wants = |kind: &str| types(request).contains(&kind);
    let mut extras = Vec::new();
    let person = Author::new(viewer.person(), &request.user);
    if wants("song") {
        let is_listed = |item: &Item| viewer.sees(item) || item.is_episode_of(&person);
        let is_extra = |id: &TrackId| !state.library().items_of(*id).any(|item| is_listed(item));
        let tracks: BTreeSet<_> = known_to(state, viewer.person(), room).filter(is_extra).collect();
        extras.extend(tracks.into_iter().filter_map(|id| Some(rows::track(id, state.track(&id)?))));
    }
    if wants("playlist") {
        let lists = state
            .playlists()
            .playlists_listed_for(state.view(), &User::new(viewer.person(), &request.user));
        extras.extend(lists.iter().map(|list| rows::playlist(state, viewer, list)));
    }
    if wants("podcast") {
        extras.extend(shows(state, &person));
    }
    extras
}

/// A person's own podcasts and audiobooks. Those of music folders are albums.
fn shows(state: &Shard, person: &Author) -> Vec<Row> {
    let mut shows = BTreeMap::new();
    for item in state.library().spoken().filter(|item| item.is_episode_of(person)) {
        let show = shows.entry(item.details().album_key).or_insert_with(|| {
            let Row { album_id: id, album: title, artist, cover, .. } = rows::song(state, item);
            Row { r#type: "podcast".to_owned(), id, title, artist, cover, ..Row::default() }
        });
        show.songs += 1;
    }
    shows.into_values().collect()
}

/// The tracks of a room, a person's uploads, and the tracks of their other rooms. They may hear
/// those of every open room too, but only once they know its code. A room's announcements are no
/// songs, and are left out.
pub fn known_to<'a>(
    shard: &'a Shard,
    person: Option<PersonId>,
    room: Option<&RoomCode>,
) -> impl Iterator<Item = TrackId> + use<'a> {
    let here = room
        .filter(|room| shard.may_enter(person, room).is_ok())
        .and_then(|room| shard.room(room))
        .map(AsRef::as_ref);
    let rooms = here.into_iter().chain(shard.rooms_shown_to(person).map(|(_, room)| room));
    let queued = rooms.flat_map(move |room| {
        let played = room.history().rev();
        let seen = played.filter(move |it| {
            !shard.guest_access().is_before_arrival(shard.core(), person, room.code(), it.id)
        });
        let played = seen.filter_map(song_track);
        let queue = room.queue_at(room.last_effective());
        played.chain(queue.into_iter().filter_map(|entry| song_track(&entry)))
    });
    let uploads =
        person.and_then(|id| shard.people().get(id)).into_iter().flat_map(|it| it.uploads.iter());
    let mut seen = BTreeSet::new();
    uploads.copied().chain(queued).take(SONGS_SEARCHED_MAX).filter(move |track| seen.insert(*track))
}

fn song_track(entry: &Entry) -> Option<TrackId> {
    Kind::of(entry).allows(Ability::List).then_some(entry.track)
}
