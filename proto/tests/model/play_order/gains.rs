//! An album has one gain, whenever its songs are measured. [`Jam`] checks that a listener's room
//! has the same.

use jam_proto::command::{Command, RoomCommand};
use jam_proto::ids::SessionId;
use jam_proto::level::{FeatureLevel, needed};
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::command::Kind as CommandKind;
use jam_proto::wire::v1::{Loudness, Track};
use jam_reference::{Control, Repeat, Song, Source};
use log::library_change::Kind;
use log::log_entry::Op;

use super::jam::{ANN, Jam, NODE, code, length_secs, track};

/// By themselves, these play at +12, +4, -10 and -13 dB.
const INTRO: Loudness = Loudness { integrated: -3000, true_peak: -2000 };
const CALM: Loudness = Loudness { integrated: -2200, true_peak: -800 };
const LOUD: Loudness = Loudness { integrated: -800, true_peak: 50 };
const ABOVE_FULL_SCALE: Loudness = Loudness { integrated: -500, true_peak: 900 };

/// Registers the tracks of songs 1 and on. An item knows its track only once it is copied.
fn register(jam: &mut Jam, album: &str, songs: &[Loudness]) {
    for (song, loudness) in (1..).zip(songs) {
        let track = Some(Track {
            id: track(song).to_wire(),
            album: album.to_owned(),
            frames: length_secs(song).into(),
            sample_rate: 1,
            bytes: 10,
            loudness: Some(*loudness),
            ..Track::default()
        });
        jam.apply(Op::RegisterTrack(log::RegisterTrack { track, holders: Vec::new() }));
    }
}

/// One album without tags, so that a listener could not level it.
fn library(songs: &[Loudness]) -> Jam {
    let mut jam = Jam::at_level(FeatureLevel::MASTERED, &[songs.len() as u32]);
    register(&mut jam, "", songs);
    jam
}

fn gain(jam: &Jam) -> i32 {
    jam.room().at(jam.now).entry.expect("a song is heard").gain.0
}

/// The gains of the next songs, with a restart before each.
fn heard_gains(jam: &mut Jam, count: usize) -> Vec<i32> {
    let next = |_| {
        jam.restart();
        jam.catch_up();
        let heard = gain(jam);
        jam.end_song();
        heard
    };
    (0..count).map(next).collect()
}

/// As `jam add` does. `number` counts from 1.
fn enqueue(jam: &mut Jam, number: u64, song: Song, album_gain: Option<i32>) {
    let session = SessionId([7; 16]);
    let open =
        log::OpenSession { session: session.to_wire(), user: ANN.into(), ..Default::default() };
    jam.apply(Op::OpenSession(open));
    let command = Command::Enqueue { track: track(song), next: false, title: String::new() };
    let mut logged = RoomCommand { session, number, room: code(), command }.to_wire();
    if let Some(CommandKind::Enqueue(it)) = logged.command.as_mut().and_then(|it| it.kind.as_mut())
    {
        it.album_gain = album_gain;
    }
    let op = Op::Command(logged);
    assert_eq!(needed(&op) == FeatureLevel::MASTERED, album_gain.is_some());
    jam.apply(op);
}

#[test]
fn a_first_play_has_one_estimated_gain_and_the_next_one_is_exact() {
    for length in [2, 12, 200] {
        let mut songs = vec![CALM; length];
        songs[0] = INTRO;
        songs[length - 1] = LOUD;
        let mut jam = library(&songs);
        jam.play_album(0);
        assert_eq!(heard_gains(&mut jam, length), vec![-600; length]);
        jam.play_album(0);
        assert_eq!(heard_gains(&mut jam, 2), [-1000; 2], "of {length} songs");
    }
}

#[test]
fn a_requested_album_keeps_its_gain_when_a_copy_comes_late() {
    let mut jam = library(&[INTRO, LOUD, CALM]);
    jam.does(ANN, Control::Request(vec![1, 2, 3], false));
    assert_eq!(gain(&jam), -600);
    jam.end_song();
    assert_eq!(jam.heard(), None);
    assert_eq!(heard_gains(&mut jam, 2), [-600; 2]);
}

#[test]
fn a_repeated_album_keeps_its_gain() {
    let mut jam = library(&[INTRO, LOUD]);
    jam.play_album(0);
    jam.does(ANN, Control::Repeat(Repeat::All));
    assert_eq!(heard_gains(&mut jam, 5), [-600; 5]);
}

#[test]
fn an_album_that_previous_reaches_behind_a_later_list_keeps_its_gain() {
    for is_requested in [false, true] {
        let mut jam = Jam::at_level(FeatureLevel::MASTERED, &[2, 3]);
        register(&mut jam, "", &[INTRO, CALM, LOUD, LOUD, LOUD]);
        if is_requested {
            jam.does(ANN, Control::Request(vec![1, 2], false));
        } else {
            jam.play_album(0);
        }
        assert_eq!(heard_gains(&mut jam, 2), [-600; 2]);
        let songs = jam.albums[1].clone();
        let source = Source::Album;
        jam.does(ANN, Control::Start { source, songs, first: 1, seed: 0, now: true });
        for song in [3, 2, 1] {
            jam.does(ANN, Control::Previous);
            jam.catch_up();
            assert_eq!(jam.heard(), Some(song));
            assert!(song == 3 || gain(&jam) == -600, "song {song}, requested: {is_requested}");
        }
        assert_eq!(heard_gains(&mut jam, 2), [-600; 2]);
    }
}

#[test]
fn a_song_that_would_clip_is_lowered() {
    let mut jam = library(&[INTRO, ABOVE_FULL_SCALE]);
    jam.play_album(0);
    assert_eq!(heard_gains(&mut jam, 2), [-600, -1000]);
}

#[test]
fn tags_move_the_estimate_only_so_far() {
    for (tagged, expected) in [(-950, -950), (2000, -300), (-6000, -1200)] {
        let mut jam = library(&[INTRO, LOUD]);
        let item = jam.shard.library().items().last().expect("the second song");
        let replay_gain = Some(log::ReplayGain { album_gain: Some(tagged), ..Default::default() });
        let details = Some(log::ItemDetails { replay_gain, ..item.details() });
        let items = vec![log::RegroupedItem { item: 2, if_hash: item.details_hash(), details }];
        assert_eq!(jam.ask(NODE, Kind::RegroupItems(log::RegroupItems { items })), Ok(()));
        jam.play_album(0);
        assert_eq!(heard_gains(&mut jam, 2), [expected; 2]);
    }
}

#[test]
fn songs_of_different_albums_have_their_own_gains() {
    let mut jam = Jam::at_level(FeatureLevel::MASTERED, &[2, 2]);
    register(&mut jam, "", &[INTRO, CALM, LOUD, LOUD]);
    let songs = vec![1, 3, 2];
    jam.does(ANN, Control::Start { source: Source::Chosen, songs, first: 0, seed: 0, now: true });
    assert_eq!(heard_gains(&mut jam, 3), [1200, -1000, 400]);
}

#[test]
fn below_the_level_the_old_rule_holds() {
    let mut jam = Jam::at_level(FeatureLevel::TRUST, &[2]);
    register(&mut jam, "", &[INTRO, LOUD]);
    jam.play_album(0);
    assert_eq!(heard_gains(&mut jam, 2), [1200, -1000]);
}

#[test]
fn files_play_at_the_stated_gain_with_and_without_an_order() {
    for has_order in [false, true] {
        let mut jam = library(&[INTRO, LOUD, CALM]);
        if has_order {
            assert_eq!(
                jam.change(NODE, log::change_order::Kind::Fill(Default::default()), None),
                Ok(())
            );
        }
        assert_eq!(jam.shard.orders().stored_order(&code()).is_some(), has_order);
        (1..=3).for_each(|song| enqueue(&mut jam, u64::from(song), song, Some(-600)));
        jam.restart();
        let queue = jam.room().queue_at(jam.now);
        assert_eq!(Vec::from_iter(queue.iter().map(|entry| entry.gain.0)), [-600; 3]);
    }
}

#[test]
fn a_louder_song_behind_a_playing_album_does_not_lower_its_rest() {
    let mut jam = Jam::at_level(FeatureLevel::MASTERED, &[]);
    register(&mut jam, "Night Live", &[INTRO, LOUD]);
    enqueue(&mut jam, 1, 1, Some(-600));
    enqueue(&mut jam, 2, 2, Some(-600));
    enqueue(&mut jam, 3, 2, None);
    let queue = jam.room().queue_at(jam.now);
    assert_eq!(Vec::from_iter(queue.iter().map(|entry| entry.gain.0)), [-600; 3]);
}
