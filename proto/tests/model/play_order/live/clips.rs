//! A clip that plays at once, and what the room returns to.

use jam_proto::author::User;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Repeat;
use jam_proto::level::FeatureLevel;
use jam_proto::live::Hold;
use jam_proto::room::Action;
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::{HeardSpan, Track, WeeklyTime};
use jam_reference::{Control, Person, Song};
use log::change_live::Kind as Change;
use log::change_schedule::Kind as ScheduleChange;
use log::log_entry::Op;

use super::MINUTE;
use crate::play_order::jam::{ANN, Answer, CAT, Jam, code, track};
use crate::play_order::schedules::{DUE, weekly};

pub(super) const BELL: Song = 900;
pub(super) const SPEECH: Song = 901;
pub(super) const CHIME: Song = 902;
const PAUSE: Command = Command::Pause { entry: None };

/// Songs 1 to 5 are an album, and so are 6 to 8.
fn quiet_room() -> Jam {
    let mut jam = Jam::at_level(FeatureLevel::DOORBELL, &[5, 3]);
    upload_clips(&mut jam);
    jam
}

/// The chime lasts half a second, and the other clips ten seconds.
pub(super) fn upload_clips(jam: &mut Jam) {
    for (clip, sample_rate) in [(BELL, 1), (SPEECH, 1), (CHIME, 20)] {
        let id = track(clip).to_wire();
        let track = Some(Track { id, frames: 10, sample_rate, bytes: 10, ..Track::default() });
        jam.apply(Op::RegisterTrack(log::RegisterTrack { track, holders: Vec::new() }));
    }
}

/// The first album is a minute into its first song.
fn party() -> Jam {
    let mut jam = quiet_room();
    jam.play_album(0);
    jam.catch_up();
    jam.now = jam.now + MINUTE;
    jam
}

pub(super) fn ring(jam: &mut Jam, by: Person, clip: Song) -> Answer {
    let clip = log::PlayClip { track: track(clip).to_wire(), title: "Door".into() };
    jam.change_live(by, Change::PlayClip(clip))
}

/// Checks that song 1 is current, where it was at `before` or a few log entries later.
#[track_caller]
fn expect_back(jam: &mut Jam, before: Flicks) {
    let (song, position) = jam.waiting_at();
    assert_eq!(song, Some(1));
    assert!((before..before + Flicks::from_secs(1)).contains(&position), "{position:?}");
}

#[test]
fn a_song_goes_on_after_a_clip_in_each_repeat_mode() {
    for (repeat, next) in [(Repeat::Off, 2), (Repeat::All, 2), (Repeat::One, 1)] {
        let mut jam = party();
        assert_eq!(jam.send(ANN, Command::Repeat { repeat }), Ok(()));
        let (_, before) = jam.waiting_at();
        let action = jam.room().last_action().cloned();

        assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));
        assert_eq!(jam.waiting_at(), (Some(BELL), Flicks::ZERO));
        assert_eq!(jam.hear_request(), Some(BELL));

        expect_back(&mut jam, before);
        assert!(jam.room().is_playing());
        assert_eq!(jam.room().repeat(), repeat);
        assert_eq!(jam.room().last_action(), action.as_ref());
        assert_eq!(jam.listen(2), [1, next]);
    }
}

#[test]
fn a_paused_room_whose_listeners_leave_during_a_clip_does_not_wait_for_the_next() {
    let mut jam = party();
    assert_eq!(jam.send(ANN, PAUSE), Ok(()));
    let (_, before) = jam.waiting_at();
    assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));

    let revision = jam.room().revision().0;
    jam.apply(Op::PauseUnheard(log::PauseUnheard { room: code().to_string(), revision }));

    expect_back(&mut jam, before);
    assert_eq!(jam.room().stopped().map(|stopped| stopped.what), Some(Action::Paused));
}

#[test]
fn a_chime_that_is_too_short_to_repeat_plays_in_each_repeat_mode() {
    for (repeat, next) in [(Repeat::Off, 2), (Repeat::All, 2), (Repeat::One, 1)] {
        let mut jam = party();
        assert_eq!(jam.send(ANN, Command::Repeat { repeat }), Ok(()));
        let (_, before) = jam.waiting_at();

        assert_eq!(ring(&mut jam, ANN, CHIME), Ok(()));
        assert_eq!(jam.waiting_at(), (Some(CHIME), Flicks::ZERO));
        jam.end_interruptions();

        expect_back(&mut jam, before);
        assert_eq!(jam.room().repeat(), repeat);
        assert_eq!(jam.listen(2), [1, next]);
    }
}

#[test]
fn a_chime_does_not_end_a_list_that_is_about_to_repeat() {
    let mut jam = party();
    assert_eq!(jam.send(ANN, Command::Repeat { repeat: Repeat::All }), Ok(()));
    assert_eq!(jam.listen(4), [1, 2, 3, 4]);
    jam.does(CAT, Control::Request(vec![6], false));

    assert_eq!(ring(&mut jam, ANN, CHIME), Ok(()));
    assert_eq!(jam.waiting_at(), (Some(CHIME), Flicks::ZERO));
    jam.end_interruptions();
    jam.waiting_at();
    assert_eq!(jam.listen(4), [5, 6, 1, 2]);
}

#[test]
fn the_interrupted_song_returns_ahead_of_the_requests() {
    let mut jam = party();
    jam.does(CAT, Control::Request(vec![6], false));
    assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));
    assert_eq!(jam.hear_request(), Some(BELL));
    assert_eq!(jam.listen(3), [1, 6, 2]);
}

#[test]
fn two_interrupted_songs_that_requests_have_passed_both_go_on() {
    let mut jam = party();
    let mut positions = Vec::new();
    for request in [6, 7] {
        positions.push(jam.waiting_at());
        assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));
        jam.copy(request);
        let next = Command::Enqueue { track: track(request), title: String::new(), next: true };
        assert_eq!(jam.send(ANN, next), Ok(()));

        assert_eq!(jam.hear_request(), Some(BELL));
        assert_eq!(jam.heard(), Some(request));
        jam.now = jam.now + MINUTE;
    }

    for (song, before) in positions.into_iter().rev() {
        jam.hear_request();
        let (resumed, position) = jam.waiting_at();
        assert_eq!(resumed, song);
        assert!((before..before + Flicks::from_secs(1)).contains(&position), "{position:?}");
    }
}

#[test]
fn a_song_of_a_list_that_was_shuffled_meanwhile_goes_on_after_a_clip() {
    for seed in 1..=5 {
        let mut jam = party();
        assert_eq!(jam.listen(2), [1, 2]);
        jam.does(ANN, Control::Shuffle(seed));
        let expected = jam.clone().listen(6);

        assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));
        assert_eq!(jam.hear_request(), Some(BELL));
        assert_eq!(jam.listen(6), expected, "seed {seed}");
    }
}

#[test]
fn a_paused_or_empty_room_plays_only_the_clip() {
    let mut paused = party();
    assert_eq!(paused.send(ANN, PAUSE), Ok(()));

    for mut jam in [paused, quiet_room()] {
        let before = jam.waiting_at();
        assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));
        assert!(jam.room().is_playing());
        assert_eq!(jam.hear_request(), Some(BELL));

        assert!(!jam.room().is_playing());
        assert_eq!(jam.waiting_at(), before);
    }
}

#[test]
fn a_station_plays_or_stays_paused_after_a_clip() {
    for hold in [None, Some(Hold::Paused)] {
        let mut jam = party();
        jam.go_live(ANN, "station");
        if hold.is_some() {
            assert_eq!(jam.send(ANN, PAUSE), Ok(()));
        }
        let before = jam.waiting_at();

        assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));
        assert_eq!(jam.live_hold(), Some(Hold::Interrupted));
        assert_eq!(jam.hear_request(), Some(BELL));

        assert_eq!(jam.live_hold(), hold);
        assert_eq!(jam.waiting_at(), before);
    }
}

#[test]
fn a_leader_that_comes_after_the_clip_has_ended_restores_the_pause() {
    let mut jam = party();
    assert_eq!(jam.send(ANN, PAUSE), Ok(()));
    let before = jam.waiting_at();
    assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));

    jam.now = jam.now + Flicks::from_secs(13);
    jam.end_interruptions();
    assert!(!jam.room().is_playing());
    assert_eq!(jam.waiting_at(), before);
}

#[test]
fn a_clip_replaces_the_one_that_plays() {
    let mut jam = party();
    let (_, before) = jam.waiting_at();
    for clip in [BELL, BELL, SPEECH] {
        assert_eq!(ring(&mut jam, ANN, clip), Ok(()));
        assert_eq!(jam.waiting_at(), (Some(clip), Flicks::ZERO));
    }
    assert_eq!(jam.hear_request(), Some(SPEECH));
    expect_back(&mut jam, before);
}

#[test]
fn a_skip_or_a_pause_ends_a_clip() {
    for plays_on in [true, false] {
        let mut jam = party();
        let (_, before) = jam.waiting_at();
        assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));

        let entry = jam.entry().expect("the clip");
        let command = if plays_on { Command::Skip { entry } } else { PAUSE };
        assert_eq!(jam.send(ANN, command), Ok(()));
        expect_back(&mut jam, before);
        assert_eq!(jam.room().is_playing(), plays_on);
    }
}

#[test]
fn a_clip_does_not_return_after_the_previous_song() {
    let mut jam = party();
    assert_eq!(jam.listen(1), [1]);
    assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));

    let entry = jam.entry();
    assert_eq!(jam.send(ANN, Command::Back { entry }), Ok(()));
    assert_eq!(jam.listen(3), [1, 2, 3]);
}

#[test]
fn a_clip_does_not_return_after_a_scheduled_list() {
    let mut jam = party();
    let time = WeeklyTime { list: "library".into(), list_title: "All".into(), ..weekly("start") };
    assert_eq!(jam.schedule(ANN, ScheduleChange::SaveTime(time), DUE - 60), Ok(()));
    jam.copy(3);
    assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));

    assert_eq!(jam.fire_library(3), Ok(()));
    assert_eq!(jam.listen(2), [3, 4]);
}

#[test]
fn a_song_that_is_chosen_during_a_clip_ends_the_pause() {
    let mut jam = party();
    assert_eq!(jam.send(ANN, PAUSE), Ok(()));
    assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));
    jam.catch_up();

    let entry = jam.entry_of(1).expect("the entry of song 2");
    assert_eq!(jam.send(ANN, Command::Jump { entry }), Ok(()));
    assert_eq!(jam.heard(), Some(2));
    assert!(jam.room().is_playing());
}

#[test]
fn a_play_or_a_scheduled_start_during_a_clip_ends_the_pause() {
    let starts: [fn(&mut Jam) -> Answer; 2] =
        [|jam| jam.send(ANN, Command::Play { entry: jam.entry() }), |jam| jam.fire(0)];

    for start in starts {
        let mut jam = party();
        assert_eq!(jam.schedule(ANN, ScheduleChange::SaveTime(weekly("start")), DUE - 60), Ok(()));
        assert_eq!(jam.send(ANN, PAUSE), Ok(()));
        let (_, before) = jam.waiting_at();

        assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));
        assert_eq!(start(&mut jam), Ok(()));
        assert_eq!(jam.hear_request(), Some(BELL));

        expect_back(&mut jam, before);
        assert!(jam.room().is_playing());
    }
}

#[test]
fn repeat_that_is_turned_off_during_a_clip_stays_off() {
    let mut jam = party();
    assert_eq!(jam.send(ANN, Command::Repeat { repeat: Repeat::One }), Ok(()));
    assert_eq!(ring(&mut jam, ANN, BELL), Ok(()));
    assert_eq!(jam.send(ANN, Command::Repeat { repeat: Repeat::Off }), Ok(()));

    assert_eq!(jam.hear_request(), Some(BELL));
    assert_eq!(jam.room().repeat(), Repeat::Off);
}

/// Lets 20 s of the current song pass, and has Ann report them.
pub(super) fn hear_a_part(jam: &mut Jam) {
    let entry = jam.entry().expect("a song").0;
    let from_ms = jam.now.as_millis();
    jam.now = jam.now + Flicks::from_secs(20);

    let span = HeardSpan { entry, from_ms, until_ms: jam.now.as_millis(), ..Default::default() };
    let record = log::RecordPlays { room: code().to_string(), spans: vec![span], now_unix: 1000 };
    jam.apply(Op::Plays(Box::new(log::PlaysChange {
        caller: Some(log::Caller { user: ANN.into(), ..Default::default() }),
        kind: Some(log::plays_change::Kind::Record(record)),
    })));
}

#[test]
fn a_song_that_clips_interrupt_is_one_play_and_once_in_the_recap() {
    let mut jam = party();
    hear_a_part(&mut jam);
    for clip in [BELL, SPEECH] {
        assert_eq!(ring(&mut jam, ANN, clip), Ok(()));
        assert_eq!(jam.hear_request(), Some(clip));
        hear_a_part(&mut jam);
    }

    let plays =
        jam.shard.guest_access().plays_seen_by(jam.shard.core(), jam.shard.plays(), None, &code());
    assert_eq!(Vec::from_iter(plays.iter().map(|play| play.heard_ms)), [60_000]);

    jam.call_last_song(1000);
    let recap = jam
        .shard
        .evenings()
        .recap_seen_by(jam.shard.view(), &User::new(None, ANN), &code())
        .expect("her room");
    let (_, songs) = recap.expect("a recap");
    assert_eq!(Vec::from_iter(songs.iter().map(|song| song.item)), [1]);
}

#[test]
fn a_clip_needs_a_dj_and_is_short_and_interrupts_no_pipe() {
    let mut jam = party();
    assert_eq!(ring(&mut jam, CAT, BELL), Err(ErrorCode::NotAllowed));
    assert_eq!(ring(&mut jam, ANN, 1), Err(ErrorCode::Invalid));

    jam.go_live(ANN, "pipe");
    assert_eq!(ring(&mut jam, ANN, BELL), Err(ErrorCode::Invalid));
}
