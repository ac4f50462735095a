use std::sync::Arc;

use prost::Message;

use super::*;
use crate::command::Command;
use crate::event::{Event, EventKind, Song};
use crate::ids::{Revision, RoomCode, TrackId};
use crate::library::{Item, ItemId};
use crate::live::{self, Change, Hold};
use crate::loudness::Gain;
use crate::room::may;
use crate::rules::{Role, Setting, Settings, Switch};
use crate::wire::log::v1::ItemDetails;
use crate::wire::v1::Track;

const TRACK: TrackId = TrackId([1; 32]);
const FIRST: EntryId = EntryId(1);
const STREAM: EntryId = EntryId(50);

fn at(secs: i64) -> SharedTime {
    SharedTime(Flicks::from_secs(secs).0)
}

fn event(revision: u64, secs: i64, kind: EventKind) -> Event {
    let revision = Revision(revision);
    Event { revision, stamp: at(secs), effective_at: at(secs), by: "ann".into(), kind }
}

fn apply(room: &mut Room, secs: i64, kind: EventKind) {
    room.apply(&event(room.revision().0 + 1, secs, kind)).expect("it is the next event");
}

/// A room that plays from second 0 on, with one entry of a minute for each author.
fn room_of(authors: &[Author]) -> Room {
    let created = EventKind::Created { code: RoomCode::from_random(7), name: "Attic".into() };
    let mut room = Room::begin(&event(1, 0, created)).expect("it begins a room");

    let track =
        Track { title: "Tune".into(), frames: 2_880_000, sample_rate: 48_000, ..Track::default() };
    let song = Arc::new(Song::of(TRACK, &track));

    for (author, id) in authors.iter().zip(1..) {
        let added_by = author.clone();
        let entry = Entry { id: EntryId(id), song: song.clone(), added_by, gain: Gain::default() };
        apply(&mut room, 0, EventKind::Enqueued { entry, before: None });
    }
    apply(&mut room, 0, EventKind::Played);
    room
}

/// Bob starts a station at second 10. It is held at once if there is a `hold`.
fn with_station(mut room: Room, hold: Option<Hold>) -> Room {
    let station = Live {
        stream: STREAM,
        kind: live::Kind::Station,
        name: "Radio One".into(),
        by: "bob".into(),
        delay_ms: 8_000,
        from: at(10),
        until: None,
        hold: None,
        resumes_queue: true,
    };

    apply(&mut room, 10, EventKind::of_live(Change::Started, station.clone()));
    if let Some(hold) = hold {
        apply(&mut room, 10, EventKind::of_live(Change::Held, station.held(hold, at(10))));
    }
    room
}

fn library_with_episode() -> Library {
    let details = ItemDetails { spoken: Some(Default::default()), ..ItemDetails::default() };
    let mut item = Item::new(ItemId(1), details.encode_to_vec().into(), 0);
    item.track = Some(TRACK);

    let mut library = Library::default();
    library.put(item.id, Some(item));
    library
}

#[test]
fn a_song_has_a_title_a_position_and_an_author() {
    let room = room_of(&["ann".into()]);
    let playing = Playing::at(&room, at(20));

    assert_eq!(playing.kind(), Some(Kind::Song));
    assert_eq!(playing.sound.id(), Some(FIRST));
    assert_eq!(playing.sound.title(), Some("Tune"));
    assert_eq!(playing.sound.chosen_by().map(Author::name), Some("ann"));
    assert_eq!(playing.position(), Some(Flicks::from_secs(20)));
    assert!(playing.is_playing && playing.has_sound() && !playing.holds_queue());
    assert!(playing.entry_for(Ability::Scrobble).is_some());
}

#[test]
fn a_room_keeps_playing_without_a_sound_after_its_last_song() {
    let room = room_of(&["ann".into()]);
    let playing = Playing::at(&room, at(60));

    assert_eq!(playing.sound, Sound::Nothing);
    assert_eq!(playing.kind(), None);
    assert!(playing.is_playing && !playing.has_sound());
    assert!(!playing.forbids(Ability::GoBack));
    assert_eq!(playing.entry_for(Ability::Like), None);
}

#[test]
fn live_sound_replaces_the_current_song_and_holds_the_queue() {
    for hold in [None, Some(Hold::Paused), Some(Hold::Idle)] {
        let room = with_station(room_of(&["ann".into()]), hold);
        let playing = Playing::at(&room, at(20));

        assert_eq!(playing.kind(), Some(Kind::Live));
        assert_eq!(playing.sound.id(), Some(STREAM));
        assert_eq!(playing.sound.title(), Some("Radio One"));
        assert_eq!(playing.sound.chosen_by().map(Author::name), Some("bob"));
        assert_eq!(playing.is_playing, hold.is_none());
        assert_eq!(playing.position(), None);
        assert_eq!(playing.entry_for(Ability::Like), None);

        assert!(playing.holds_queue() && !playing.queue.playing);
        assert_eq!(playing.queue.position, Flicks::from_secs(10));
    }
}

#[test]
fn an_interrupted_station_is_not_the_sound_but_keeps_its_id() {
    let room = with_station(room_of(&["ann".into()]), Some(Hold::Interrupted));
    let playing = Playing::at(&room, at(20));
    assert_eq!(playing.sound.id(), Some(FIRST));
    assert_eq!(playing.interrupted_station, room.live());
    assert!(playing.is_playing && !playing.holds_queue());

    let after_requests = Playing::at(&room, at(60));
    assert_eq!(after_requests.sound, Sound::Nothing);
    assert!(after_requests.has_sound());

    assert_eq!(Sound::with_id(&room, STREAM).title(), Some("Radio One"));
    assert_eq!(Sound::with_id(&room, FIRST).title(), Some("Tune"));
    assert_eq!(Sound::with_id(&room, EntryId(7)), Sound::Nothing);
}

#[test]
fn only_the_library_distinguishes_an_episode_from_a_song() {
    let room = room_of(&["ann".into(), Author::announcer()]);
    let song = Playing::at(&room, at(0)).with_library(&Library::default());
    assert_eq!(song.kind(), Some(Kind::Song));

    let library = library_with_episode();
    let episode = song.with_library(&library);
    assert_eq!(episode.kind(), Some(Kind::Episode));
    assert_eq!(episode.entry_for(Ability::Scrobble), None);

    let announcement = Playing::at(&room, at(60)).with_library(&library);
    assert_eq!(announcement.kind(), Some(Kind::Announcement));
}

#[test]
fn announcements_are_neither_listed_nor_scrobbled() {
    let room = room_of(&["ann".into(), Author::announcer(), "bob".into()]);
    assert!(Playing::at(&room, at(60)).forbids(Ability::Scrobble));

    let ids: Vec<u64> = listed(room.history_at(at(180))).map(|entry| entry.id.0).collect();
    assert_eq!(ids, [1, 3]);
}

#[test]
fn a_pending_skip_shows_at_once_except_in_what_is_heard() {
    let mut room = room_of(&["ann".into(), "bob".into()]);
    apply(&mut room, 5, EventKind::Skipped { entry: FIRST });

    assert_eq!(Playing::at(&room, at(4)).sound.id(), Some(FIRST));
    assert_eq!(Playing::current(&room, at(4)).sound.id(), Some(EntryId(2)));
    assert_eq!(Playing::settled(&room, at(4)).sound.id(), Some(EntryId(2)));
}

#[test]
fn abilities_agree_with_what_a_room_accepts() {
    let rooms = [
        room_of(&["ann".into()]),
        room_of(&[Author::announcer()]),
        with_station(room_of(&["ann".into()]), None),
    ];
    let guest = Author::from("cy");
    let settings = Settings::default().with(Setting::Switch(Switch::GuestsSkip, true));

    for room in &rooms {
        let playing = Playing::at(room, at(20));
        let entry = playing.sound.id().expect("there is a sound");
        let is_valid = |command| room.validate(&command, &guest, None, at(20)).is_ok();
        let skip = Command::Skip { entry };
        let guest_skips = may(&guest, Role::Guest, &settings, &skip, room, at(20)).is_ok();

        assert!(is_valid(skip), "{playing:?}");
        let seeks = is_valid(Command::Seek { entry, position: Flicks::ZERO });
        assert_eq!(seeks, !playing.forbids(Ability::Seek), "{playing:?}");
        assert_eq!(guest_skips, !playing.forbids(Ability::GuestControl), "{playing:?}");
    }
}
