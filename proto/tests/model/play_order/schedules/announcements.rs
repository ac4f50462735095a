//! Clips that play between songs.

use jam_proto::author::User;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Repeat;
use jam_proto::level::FeatureLevel;
use jam_proto::rules::{Setting, Switch};
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::{HeardSpan, Track};
use jam_reference::{Control, Song};
use log::change_order::Kind as Change;
use log::change_schedule::Kind;
use log::log_entry::Op;

use crate::play_order::jam::{ANN, Answer, CAT, DAN, Jam, NODE, code, track};

const CLIP: Song = 900;
const REFUSED: Answer = Err(ErrorCode::NotAllowed);

/// Songs 1 to 5 are an album, and so are 6 to 8.
fn quiet_room() -> Jam {
    let mut jam = Jam::at_level(FeatureLevel::SCHEDULED, &[5, 3]);
    let id = track(CLIP).to_wire();
    let track = Some(Track { id, frames: 10, sample_rate: 1, bytes: 10, ..Track::default() });
    jam.apply(Op::RegisterTrack(log::RegisterTrack { track, holders: Vec::new() }));
    jam
}

fn party() -> Jam {
    let mut jam = quiet_room();
    jam.play_album(0);
    jam.catch_up();
    jam
}

fn clip(song: Song, every_minutes: Option<u32>) -> Kind {
    let track = track(song).to_wire();
    let next = every_minutes.is_none();
    Kind::SaveClip(log::SaveClip { track, title: "Last orders".into(), every_minutes, next })
}

fn is_kept(jam: &mut Jam) -> bool {
    let forget = log::ForgetTrack { track: track(CLIP).to_wire(), unused_before: jam.now.0 };
    jam.apply(Op::ForgetTrack(forget));
    jam.shard.track(&track(CLIP)).is_some()
}

#[test]
fn an_announcement_plays_once_and_takes_no_turn() {
    for repeat in [Repeat::Off, Repeat::All] {
        let mut jam = party();
        jam.does(ANN, Control::FairTurns(true));
        assert_eq!(jam.send(ANN, Command::Repeat { repeat }), Ok(()));
        for (by, song) in [(CAT, 6), (CAT, 7), (DAN, 8)] {
            jam.does(by, Control::Request(vec![song], false));
        }
        assert_eq!(jam.schedule(CAT, clip(CLIP, None), 0), REFUSED);
        assert_eq!(jam.schedule(ANN, clip(CLIP, None), 0), Ok(()));
        assert_eq!(jam.schedule(ANN, clip(CLIP, None), 0), Ok(()));

        assert_eq!(jam.listen(6), [1, CLIP, 6, 8, 7, 2]);
        assert!(!jam.listen(12).contains(&CLIP));
        assert!(jam.shard.orders().removed_requests(&code()).is_empty());
        jam.restart();
    }
}

#[test]
fn guests_can_neither_skip_nor_delay_an_announcement() {
    let mut jam = party();
    let edits = [Switch::GuestsAddNext, Switch::GuestsMove, Switch::GuestsRemove];
    for switch in edits.into_iter().chain([Switch::GuestsSkip, Switch::GuestsSeek]) {
        assert_eq!(jam.send(ANN, Command::Configure(Setting::Switch(switch, true))), Ok(()));
    }
    assert_eq!(jam.schedule(ANN, clip(CLIP, None), 0), Ok(()));
    let entry = jam.entry_of(0).expect("its entry");
    let row = jam.rows()[0].id.to_string();
    assert_eq!(jam.send(CAT, Command::Remove { entry }), REFUSED);
    assert_eq!(jam.send(CAT, Command::Move { entry, before: None }), REFUSED);
    assert_eq!(jam.change(CAT, Change::Remove(row), None), REFUSED);
    jam.does(CAT, Control::Request(vec![6], true));
    assert_eq!(jam.queued(2), [CLIP, 6]);

    jam.end_song();
    for command in [
        Command::Skip { entry },
        Command::Vote { entry, present: 1 },
        Command::Remove { entry },
        Command::Seek { entry, position: Flicks::from_secs(9) },
    ] {
        assert_eq!(jam.send(CAT, command), REFUSED);
    }
    jam.does(ANN, Control::Skip);
    assert_eq!(jam.heard(), Some(6));
    jam.does(ANN, Control::Previous);
    assert_eq!(jam.heard(), Some(1));
}

#[test]
fn a_room_that_repeats_does_not_repeat_an_announcement() {
    let mut jam = quiet_room();
    assert_eq!(jam.send(ANN, Command::Repeat { repeat: Repeat::All }), Ok(()));
    assert_eq!(jam.schedule(ANN, clip(CLIP, None), 0), Ok(()));
    assert_eq!(jam.listen(3), [CLIP]);

    let mut jam = party();
    assert_eq!(jam.schedule(ANN, clip(CLIP, None), 0), Ok(()));
    jam.end_song();
    assert_eq!(jam.send(ANN, Command::Repeat { repeat: Repeat::One }), Ok(()));
    assert_eq!(jam.listen(2), [2, 2]);
    assert_eq!(jam.schedule(ANN, clip(CLIP, None), 0), Err(ErrorCode::Invalid));
}

#[test]
fn a_repeating_clip_is_queued_once_in_each_interval_and_kept_until_it_is_removed() {
    let mut jam = party();
    assert_eq!(jam.schedule(ANN, clip(1, Some(5)), 0), Err(ErrorCode::Invalid), "too long");
    assert_eq!(jam.schedule(ANN, clip(CLIP, Some(5)), 0), Ok(()));
    assert!(is_kept(&mut jam));
    assert!(
        jam.shard.schedules().due_clips(jam.shard.core(), jam.shard.evenings(), jam.now).is_empty()
    );

    jam.now = jam.now + Flicks::from_secs(5 * 60);
    assert_eq!(
        jam.shard.schedules().due_clips(jam.shard.core(), jam.shard.evenings(), jam.now),
        [(code(), 1)]
    );
    for _ in 0..2 {
        assert_eq!(jam.schedule(NODE, Kind::PlayDueClip(1), 0), Ok(()));
    }
    assert_eq!(jam.queued(2), [CLIP, 3]);
    assert!(
        jam.shard.schedules().due_clips(jam.shard.core(), jam.shard.evenings(), jam.now).is_empty()
    );

    assert_eq!(jam.schedule(ANN, Kind::Remove(1), 0), Ok(()));
    assert_eq!(jam.queued(1), [3]);
    assert!(!is_kept(&mut jam));
}

#[test]
fn an_announcement_interrupts_a_station_and_waits_for_a_pipe() {
    for kind in ["station", "pipe"] {
        let mut jam = party();
        assert_eq!(jam.schedule(ANN, clip(CLIP, None), 0), Ok(()));
        assert_eq!(jam.schedule(ANN, clip(CLIP, Some(5)), 0), Ok(()));
        jam.go_live(ANN, kind);
        if kind == "station" {
            assert_eq!(jam.hear_request(), Some(CLIP), "it waited before the station began");
        }

        jam.now = jam.now + Flicks::from_secs(5 * 60);
        assert_eq!(
            jam.shard
                .schedules()
                .due_clips(jam.shard.core(), jam.shard.evenings(), jam.now)
                .is_empty(),
            kind == "pipe"
        );
        assert_eq!(jam.schedule(NODE, Kind::PlayDueClip(1), 0), Ok(()));
        if kind == "station" {
            assert_eq!(jam.hear_request(), Some(CLIP));
        }
        assert_eq!(jam.live_hold(), None);
        assert_eq!(jam.waiting_at().0, Some(1));
    }
}

#[test]
fn an_announcement_is_no_play_and_is_not_in_the_recap() {
    let mut jam = party();
    assert_eq!(jam.schedule(ANN, clip(CLIP, None), 0), Ok(()));
    let entries = [jam.entry(), jam.entry_of(0)].map(|entry| entry.expect("an entry").0);
    jam.end_song();
    jam.now = jam.now + Flicks::from_secs(5);
    let until_ms = jam.now.as_millis();
    let spans = entries.map(|entry| HeardSpan { entry, until_ms, ..Default::default() }).to_vec();
    let record = log::RecordPlays { room: code().to_string(), spans, now_unix: 1000 };
    jam.apply(Op::Plays(Box::new(log::PlaysChange {
        caller: Some(log::Caller { user: ANN.into(), ..Default::default() }),
        kind: Some(log::plays_change::Kind::Record(record)),
    })));
    let plays =
        jam.shard.guest_access().plays_seen_by(jam.shard.core(), jam.shard.plays(), None, &code());
    assert_eq!(Vec::from_iter(plays.iter().map(|play| play.entry)), [entries[0]]);

    jam.call_last_song(1000);
    assert_eq!(jam.listen(9), [CLIP, 2]);
    let recap = jam
        .shard
        .evenings()
        .recap_seen_by(jam.shard.view(), &User::new(None, ANN), &code())
        .expect("her room");
    let (_, songs) = recap.expect("a recap");
    assert_eq!(Vec::from_iter(songs.iter().map(|song| song.item)), [1, 2]);
}

#[test]
fn the_song_after_an_announcement_is_the_last_and_a_cancellation_does_not_repeat_it() {
    for (requests, expected) in [(vec![], [2, 3, 4]), (vec![6, 7], [6, 7, 2])] {
        let mut jam = party();
        for song in requests {
            jam.does(CAT, Control::Request(vec![song], false));
        }
        assert_eq!(jam.schedule(ANN, clip(CLIP, None), 0), Ok(()));
        jam.end_song();
        jam.call_last_song(1000);
        jam.restart();
        assert_eq!(jam.queued(9), [expected[0]]);

        jam.end_song();
        jam.set_requests_closed(false, 1010);
        assert_eq!(jam.listen(3), expected);
    }
}

#[test]
fn the_song_that_waits_for_a_station_is_the_last_also_during_an_announcement() {
    let mut jam = party();
    jam.go_live(ANN, "station");
    assert_eq!(jam.schedule(ANN, clip(CLIP, None), 0), Ok(()));
    assert_eq!(jam.waiting_at().0, Some(CLIP));
    jam.call_last_song(1000);
    assert_eq!(jam.room().live(), None);
    assert_eq!(jam.listen(9), [CLIP, 1]);
}
