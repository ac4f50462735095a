//! The rows that a search finds besides the catalog: uploads, playlists and podcasts. They differ
//! from caller to caller.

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

/// A search looks at no more entries and uploads than this, so that it takes a bounded time.
const SONGS_SEARCHED_MAX: usize = 50_000;

/// The types that a search may ask for.
pub(super) const TYPES: [&str; 6] = ["song", "album", "artist", "playlist", "genre", "podcast"];
/// A search without a type finds this many of the first [`TYPES`].
const DEFAULT_TYPE_COUNT: usize = 4;

/// The types that a request asks for, each once.
pub(super) fn types(request: &SearchRequest) -> Vec<&str> {
    let named = [request.r#type.as_str()];
    let first = if request.r#type.is_empty() { &TYPES[..DEFAULT_TYPE_COUNT] } else { &named[..] };
    let all = first.iter().copied().chain(request.also.iter().map(String::as_str));
    Vec::from_iter(all.collect::<BTreeSet<_>>())
}

/// All extra rows of the requested types, whether or not they match the words. The search finds
/// them by title, artist and album.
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
        let user = User::new(viewer.person(), &request.user);
        let lists = state.playlists().playlists_listed_for(state.view(), &user);
        extras.extend(lists.iter().map(|list| rows::playlist(state, viewer, list)));
    }

    if wants("podcast") {
        extras.extend(shows(state, &person));
    }
    extras
}

/// A person's own podcasts and audiobooks. Those in music folders are listed as albums instead.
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

/// The tracks that a person knows of: their uploads, and the tracks of `room` and of their other
/// rooms. They may also hear the tracks of any open room, but only once they know its code. A
/// room's announcements are not songs, and are left out.
pub fn known_to<'a>(
    shard: &'a Shard,
    person: Option<PersonId>,
    room: Option<&RoomCode>,
) -> impl Iterator<Item = TrackId> + use<'a> {
    let here = room
        .filter(|room| shard.may_enter(person, room).is_ok())
        .and_then(|room| shard.room(room))
        .map(AsRef::as_ref);
    let shown = shard.rooms_shown_to(person).map(|(_, room)| room);
    let rooms = Vec::from_iter(here.into_iter().chain(shown));
    let clips: BTreeSet<_> = rooms.iter().flat_map(|room| clips_of(shard, room.code())).collect();

    let queued = rooms.into_iter().flat_map(move |room| {
        let played = room.history().rev();
        let since_arrival = played.filter(move |entry| {
            !shard.guest_access().is_before_arrival(shard.core(), person, room.code(), entry.id)
        });
        let played = since_arrival.filter_map(song_track);
        let queue = room.queue_at(room.last_effective());
        played.chain(queue.into_iter().filter_map(|entry| song_track(&entry)))
    });

    let account = person.and_then(|id| shard.people().get(id));
    let uploads = account.into_iter().flat_map(|account| account.uploads.iter());
    let uploads = uploads.filter(move |track| !clips.contains(*track));

    let mut seen = BTreeSet::new();
    uploads.copied().chain(queued).take(SONGS_SEARCHED_MAX).filter(move |track| seen.insert(*track))
}

/// The clips that a room keeps, and those that it has lately played at once.
fn clips_of(shard: &Shard, code: &RoomCode) -> Vec<TrackId> {
    let kept = shard.schedules().schedule(code).into_iter().flat_map(|schedule| &schedule.clips);
    let mut tracks = shard.live().announced_tracks(code);
    tracks.extend(kept.filter_map(|clip| TrackId::from_wire(&clip.track).ok()));
    tracks
}

/// The track of a queue entry, unless its kind is left out of lists.
fn song_track(entry: &Entry) -> Option<TrackId> {
    Kind::of(entry).allows(Ability::List).then_some(entry.track)
}
