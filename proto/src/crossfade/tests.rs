use std::sync::Arc;

use prost::Message;

use super::*;
use crate::author::Author;
use crate::event::{Event, EventKind, Repeat, Song};
use crate::ids::{EntryId, Revision, TrackId};
use crate::library::{Item, ItemId};
use crate::live::{self, Change, Live};
use crate::loudness::Gain;
use crate::rules::Setting;
use crate::wire::v1::{AlbumPlace, Track};

const NOT_HELD: bool = false;
/// The keys of two artists.
const ANN: u32 = 7;
const BO: u32 = 8;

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

/// A song of a minute, whose track id repeats its entry id.
fn song(id: u8, album: &str) -> Entry {
    let track =
        Track { album: album.into(), frames: 2_880_000, sample_rate: 48_000, ..Track::default() };
    let song = Arc::new(Song::of(TrackId([id; 32]), &track));
    Entry { id: EntryId(id.into()), song, added_by: "ann".into(), gain: Gain::default() }
}

fn announcement(id: u8) -> Entry {
    Entry { added_by: Author::announcer(), ..song(id, "") }
}

fn library_with_episode(id: u8) -> Library {
    let details = log::ItemDetails { spoken: Some(Default::default()), ..Default::default() };
    let mut item = Item::new(ItemId(1), details.encode_to_vec().into(), 0);
    item.track = Some(TrackId([id; 32]));

    let mut library = Library::default();
    library.put(item.id, Some(item));
    library
}

/// A library in which the songs from 1 on are an album, and have these discs and numbers.
fn library_with_numbers(numbers: &[(u32, u32)]) -> Library {
    let mut library = Library::default();
    for ((disc, number), id) in numbers.iter().copied().zip(1_u8..) {
        put_song(
            &mut library,
            id,
            log::ItemDetails { album_key: 1, disc, number, ..Default::default() },
        );
    }
    library
}

fn put_song(library: &mut Library, id: u8, details: log::ItemDetails) {
    let mut item = Item::new(ItemId(id.into()), details.encode_to_vec().into(), 0);
    item.track = Some(TrackId([id; 32]));
    library.put(item.id, Some(item));
}

/// The places of the tracks from 1 on, and a library that need not have them.
struct Uploads {
    places: Vec<AlbumPlace>,
    library: Library,
}

impl Uploads {
    /// The tracks are an album, and have these discs and numbers.
    fn with_numbers(numbers: &[(u32, u32)]) -> Self {
        let place = |&(disc, number): &(u32, u32)| AlbumPlace {
            title_key: 1,
            disc,
            number,
            ..AlbumPlace::default()
        };
        Self { places: numbers.iter().map(place).collect(), library: Library::default() }
    }
}

impl Metadata for Uploads {
    fn library(&self) -> &Library {
        &self.library
    }

    fn album_place(&self, track: TrackId) -> Option<&AlbumPlace> {
        self.places.get(usize::from(track.0[0]) - 1)
    }
}

/// Whether two songs stay gapless. The plan and the waiting times must agree on that.
fn is_gapless(metadata: &impl Metadata, first: Entry, second: Entry) -> bool {
    let is_planned = continues_album(&first, &second, metadata);
    let outline = |entry: &Entry| Outline::of(entry, metadata);

    let mut room = room_of(vec![song(100, ""), song(101, "")]);
    plan(&mut room, 1);
    let mut starts = Starts::new(&room, metadata.library(), at(1));
    starts.add(outline(&first));
    let first_end = starts.end();

    assert_eq!(starts.add(outline(&second)) == first_end, is_planned);
    is_planned
}

/// All pairs among the first `count` songs that stay gapless. Each spells its album differently.
fn gapless_pairs(metadata: &impl Metadata, count: u8) -> Vec<[u8; 2]> {
    let entry = |id: u8| song(id, &id.to_string());
    let pairs = (1..=count).flat_map(|first| (1..=count).map(move |second| [first, second]));
    pairs.filter(|[first, second]| is_gapless(metadata, entry(*first), entry(*second))).collect()
}

/// A room that plays from second 0 on, with a crossfade of 4 s.
fn room_of(entries: Vec<Entry>) -> Room {
    let created = EventKind::Created { code: RoomCode::from_random(7), name: "Attic".into() };
    let mut room = Room::begin(&event(1, 0, created)).expect("it begins a room");
    apply(&mut room, 0, EventKind::Configured(Setting::Crossfade(Some(4))));

    for entry in entries {
        apply(&mut room, 0, EventKind::Enqueued { entry, before: None });
    }
    apply(&mut room, 0, EventKind::Played);
    room
}

/// The fade between songs that have 2 s of silence at either end.
fn fade_of(songs: &Neighbours) -> Fade {
    let audible = Audible { from: Flicks::from_secs(2), until: Flicks::from_secs(58) };
    songs.overlap(songs.gapless(|_| 0), audible, audible)
}

fn plan(room: &mut Room, secs: i64) -> Fade {
    let songs = Neighbours::at(room, &Library::default(), at(secs)).expect("there are two songs");
    let fade = fade_of(&songs);
    apply(room, secs, EventKind::FadePlanned { fade: Some(fade) });
    assert_eq!(room.planned_fade(), Some(fade));
    fade
}

fn start_secs(room: &Room, library: &Library) -> Vec<f64> {
    let mut starts = Starts::new(room, library, at(1));
    let waiting = room.queue_at(at(1)).into_iter().skip(1);
    waiting.map(|entry| starts.add(Outline::of(&entry, library)).as_secs_f64()).collect()
}

#[test]
fn no_song_fades_into_or_out_of_an_episode_or_an_announcement() {
    let library = library_with_episode(2);
    let songs = [1, 2, 3].map(|id| song(id, ""));
    let room = room_of([&songs[..], &[announcement(4), song(5, ""), song(6, "")]].concat());

    let plans = |secs| matches!(next_step(&room, &library, at(secs), NOT_HELD), Step::Plan(_));
    assert_eq!([1, 61, 121, 181, 241, 301].map(plans), [false, false, false, false, true, false]);
}

#[test]
fn a_song_fades_out_when_it_is_skipped_for_an_announcement() {
    let mut room = room_of(vec![song(1, ""), announcement(2)]);
    apply(&mut room, 10, EventKind::Skipped { entry: EntryId(1) });

    let almost_over = at(10) - Flicks::from_millis(1);
    assert!(room.fade_out_at(almost_over).expect("a fade-out").gain_at(almost_over) < 0.01);
    assert_eq!((room.fade_out_at(at(10)), room.tail_at(at(10))), (None, None));
}

#[test]
fn live_sound_ends_a_fade_and_is_not_faded_itself() {
    let mut room = room_of(vec![song(1, ""), song(2, "")]);
    plan(&mut room, 1);
    let pipe = Live {
        stream: EntryId(50),
        kind: live::Kind::Pipe,
        name: "Decks".into(),
        by: "bob".into(),
        delay_ms: 2_000,
        from: at(56),
        until: None,
        hold: None,
        resumes_queue: true,
    };
    apply(&mut room, 56, EventKind::of_live(Change::Started, pipe.clone()));
    assert!(room.tail_at(at(55)).is_some());
    assert_eq!(room.tail_at(at(56)), None);

    let skipped = EventKind::of_live(Change::Skipped, pipe);
    assert_eq!(room.effective_for(&skipped, at(57)), at(57));
    apply(&mut room, 57, skipped);
    assert_eq!((room.fade_out_at(at(57) - Flicks(1)), room.tail_at(at(57))), (None, None));
}

#[test]
fn a_late_plan_is_a_shorter_fade() {
    let mut room = room_of(vec![song(1, ""), song(2, "")]);
    let fade = plan(&mut room, 55);
    assert_eq!((fade.handover, fade.length), (Flicks::from_secs(57), Flicks::from_secs(1)));

    assert_eq!(plan(&mut room, 56).length, LENGTH_MIN);
}

#[test]
fn waiting_times_leave_out_the_fades_that_will_happen() {
    let library = library_with_episode(6);
    let albums = ["", "", "Live", "Live", "", "", ""];
    let songs = albums.into_iter().zip(1..).map(|(album, id)| song(id, album));
    let mut room = room_of(songs.collect());
    assert_eq!(start_secs(&room, &library), [0.0, 60.0, 120.0, 180.0, 240.0, 300.0]);

    plan(&mut room, 1);
    assert_eq!(room.end_of(&song(1, "")), Flicks::from_secs(54));
    assert_eq!(start_secs(&room, &library), [0.0, 54.0, 114.0, 170.0, 230.0, 290.0]);
}

#[test]
fn a_waiting_time_leaves_out_a_fade_that_is_about_to_be_planned() {
    let next_in = |room: &Room, secs, listeners: &[Listener]| {
        starts_in(room, listeners, at(secs), Flicks::ZERO)
    };
    let mut room = room_of(vec![song(1, "")]);
    assert_eq!(next_in(&room, 1, &[]), Flicks::from_secs(59));

    apply(&mut room, 4, EventKind::Enqueued { entry: song(2, ""), before: None });
    let old_player = Listener::default();
    assert_eq!(next_in(&room, 4, &[]), Flicks::from_secs(52));
    assert_eq!(next_in(&room, 4, &[old_player]), Flicks::from_secs(56));
    assert_eq!(next_in(&room, 20, &[]), Flicks::from_secs(40), "no plan has come");

    plan(&mut room, 20);
    assert_eq!(next_in(&room, 20, &[]), Flicks::from_secs(34));

    let album = room_of(vec![song(1, "Live"), song(2, "Live")]);
    assert_eq!(next_in(&album, 1, &[]), Flicks::from_secs(59));
}

#[test]
fn a_row_starts_after_the_rest_of_the_current_song_and_the_songs_between() {
    let mut room = room_of(vec![song(1, ""), song(2, ""), song(3, "")]);
    plan(&mut room, 1);
    let after = Flicks::from_secs(54);
    assert_eq!(start_secs(&room, &Library::default()), [0.0, after.as_secs_f64()]);

    // The first song hands over at second 54.
    assert_eq!(starts_in(&room, &[], at(10), after), Flicks::from_secs(44 + 54));
    assert_eq!(starts_in(&room_of(Vec::new()), &[], at(10), after), after);
}

#[test]
fn library_songs_and_uploads_have_the_same_neighbours() {
    let check = |numbers: &[(u32, u32)], expected: &[[u8; 2]]| {
        let count = numbers.len() as u8;
        assert_eq!(gapless_pairs(&library_with_numbers(numbers), count), expected, "{numbers:?}");
        assert_eq!(gapless_pairs(&Uploads::with_numbers(numbers), count), expected, "{numbers:?}");
    };

    check(&[(1, 4), (1, 9), (0, 3), (1, 2)], &[[3, 1], [4, 3]]);
    check(&[(1, 11), (1, 12), (2, 1), (2, 2)], &[[1, 2], [2, 3], [3, 4]]);
    check(&[(1, 12), (2, 13), (3, 7)], &[[1, 2]]);
    // Missing and equal numbers leave the order of the files.
    check(&[(0, 0); 4], &[[1, 2], [2, 3], [3, 4]]);
    check(&[(1, 2); 4], &[[1, 2], [2, 3], [3, 4]]);
    check(&[(1, 0), (1, 0), (2, 0), (2, 0)], &[[1, 2], [2, 3], [3, 4]]);
}

#[test]
fn albums_that_the_library_keeps_apart_fade_although_they_share_a_title() {
    let mut library = library_with_numbers(&[(1, 1)]);
    put_song(&mut library, 2, log::ItemDetails { album_key: 2, number: 2, ..Default::default() });
    assert!(!is_gapless(&library, song(1, "Hits"), song(2, "Hits")));
}

#[test]
fn other_albums_and_other_encodings_do_not_separate_neighbours() {
    let mut library = library_with_numbers(&[(0, 0); 4]);
    let encoding = Some(log::Encoding { song: 1, quality: 1 });
    put_song(&mut library, 2, log::ItemDetails { album_key: 1, encoding, ..Default::default() });
    put_song(&mut library, 3, log::ItemDetails { album_key: 2, ..Default::default() });
    assert_eq!(gapless_pairs(&library, 4), [[1, 4], [2, 4]]);
}

#[test]
fn an_upload_can_follow_a_library_song_unless_their_album_artists_differ() {
    let mut uploads = Uploads::with_numbers(&[(1, 1), (1, 2)]);
    uploads.library = library_with_numbers(&[(1, 1)]);
    uploads.places[0].artist_key = 7;
    assert_eq!(gapless_pairs(&uploads, 2), [[1, 2]]);

    uploads.places[1].artist_key = 8;
    assert!(gapless_pairs(&uploads, 2).is_empty());
}

/// Whether two uploads of one album title, by Ann and then by Bo, stay gapless.
fn are_two_artists_gapless(numbers: [u32; 2], years: [u32; 2], album_artists: [u32; 2]) -> bool {
    let mut uploads = Uploads::with_numbers(&numbers.map(|number| (1, number)));
    for (at, place) in uploads.places.iter_mut().enumerate() {
        place.lead_artist_key = [ANN, BO][at];
        place.year = years[at];
        place.artist_key = album_artists[at];
    }
    is_gapless(&uploads, song(1, "Hits"), song(2, "Hits"))
}

#[test]
fn uploads_of_different_artists_without_distinct_numbers_are_singles() {
    for numbers in [[0, 0], [1, 1], [0, 2]] {
        assert!(!are_two_artists_gapless(numbers, [0, 0], [0, 0]), "{numbers:?}");
        assert!(are_two_artists_gapless(numbers, [0, 0], [ANN, ANN]), "{numbers:?}");
    }
}

#[test]
fn uploads_of_different_artists_and_years_need_an_album_artist_to_be_an_album() {
    assert!(are_two_artists_gapless([1, 2], [1980, 1980], [0, 0]));
    assert!(!are_two_artists_gapless([1, 2], [1980, 1999], [0, 0]));
    assert!(!are_two_artists_gapless([1, 2], [1980, 1999], [ANN, 0]));
    assert!(are_two_artists_gapless([1, 2], [1980, 1999], [0, ANN]));
}

#[test]
fn songs_without_a_place_go_by_their_titles_and_the_order_of_adding() {
    let library = Library::default();
    assert!(is_gapless(&library, song(1, "Live In Lisbon"), song(2, "Live in Lisbon")));
    assert!(!is_gapless(&library, song(2, "Live in Lisbon"), song(1, "Live in Lisbon")));
    assert!(!is_gapless(&library, song(1, ""), song(2, "")));
}

#[test]
fn waiting_times_leave_out_the_fades_of_a_shuffled_album() {
    let mut room = room_of(vec![song(3, ""), song(1, "Hits"), song(2, "Hits")]);
    plan(&mut room, 1);
    assert_eq!(start_secs(&room, &library_with_numbers(&[(1, 8), (1, 2)])), [0.0, 54.0]);
}

#[test]
fn a_repeated_song_fades_into_itself() {
    for repeat in [Repeat::One, Repeat::All] {
        let mut room = room_of(vec![song(1, "Live")]);
        apply(&mut room, 0, EventKind::RepeatChanged { repeat });

        // The first round hands over at second 54, and the second one at second 106.
        for (planned_secs, fading_secs, outgoing) in [(1, 55, 1), (60, 107, 2)] {
            plan(&mut room, planned_secs);
            let tail = room.tail_at(at(fading_secs)).expect("the song fades");
            assert_eq!(tail.entry.id, EntryId(outgoing));
            assert_eq!(room.at(at(fading_secs)).position, Flicks::from_secs(3));
        }
    }
}
