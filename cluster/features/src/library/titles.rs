//! The titles of lists and radios, and the names of rooms, with their phrases. What people have
//! named has none.

use jam_proto::ids::RoomCode;
use jam_proto::library::Selection;
use jam_proto::library::radio::Station;
use jam_proto::phrase;
use jam_proto::phrase::{Phrase, Phrased, titles};
use jam_proto::playlists::LIKES;
use jam_proto::rules::Switch;
use jam_proto::shard::Shard;
use jam_proto::wire::v1::WeeklyTime;

pub(crate) fn daily_mix() -> Phrased {
    phrase!(daily_mix, "Daily mix")
}

/// The title of a selection that always has the same one.
pub(crate) fn fixed(state: &Shard, selection: &str) -> Option<Phrased> {
    match Selection::parse(selection) {
        Some(Selection::Library) => Some(titles::all_songs()),
        Some(Selection::Playlist(id)) => state.playlists().is_likes(id).then(titles::liked_songs),
        None if selection == LIKES => Some(titles::liked_songs()),
        None if selection == WeeklyTime::DAILY_MIX => Some(daily_mix()),
        _ => None,
    }
}

/// The title of what a radio is based on.
pub(crate) fn seed_of(state: &Shard, station: &Station) -> Phrased {
    let stored = || Phrased::from_wire(&station.title, &station.title_phrase);
    fixed(state, &station.seed).unwrap_or_else(stored)
}

pub fn of_radio(state: &Shard, station: &Station) -> Phrased {
    let title = seed_of(state, station);
    around(phrase!(radio, "{title} radio", title), title)
}

/// Lets the page word a title within a longer one. The value `inner` is the id of its phrase.
pub(crate) fn around(mut outer: Phrased, inner: Phrased) -> Phrased {
    outer.phrase.values.extend(inner.phrase.values);
    outer.phrase = outer.phrase.with("inner", &inner.phrase.id);
    outer
}

/// The phrase of a room's name, if that is the first name of a personal room or of the room of
/// `jam host`.
pub fn of_room(state: &Shard, code: &RoomCode, name: &str) -> Option<Phrase> {
    let room = state.room(code);
    let first = if room.is_some_and(|room| room.settings().is_on(Switch::Personal)) {
        titles::my_music()
    } else {
        // A recap outlasts its room.
        let owner = room.and_then(|room| room.owner());
        let host = owner.or_else(|| Some(&state.party_host()?.author))?;
        if state.hosted_room(host.id()?)? != code {
            return None;
        }
        titles::party_of(host.name())
    };
    (first.english == name).then_some(first.phrase)
}
