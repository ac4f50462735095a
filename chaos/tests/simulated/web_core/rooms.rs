//! The page's timeline and scheduler, against `Room::at`.

use std::f64::consts::TAU;
use std::sync::Arc;

use jam_chaos::history::seed::Stream;
use jam_proto::event::{Entry, Event, EventKind, Song};
use jam_proto::ids::{EntryId, Revision, RoomCode, TrackId};
use jam_proto::loudness::Gain;
use jam_proto::room::Room;
use jam_proto::shard::Shard;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1::Track;
use jam_web::Spans;
use serde_json::{Value, json};

use super::{call, numbers};

/// The cluster is a month old.
const BEGIN: SharedTime = SharedTime(Flicks::from_secs(30 * 86_400).0);
const HALF: Gain = Gain(-602);
const LEAD_MS: i64 = 120;
/// Low, since every sample is passed as JSON.
const CARD_RATE: f64 = 8_000.0;
/// Whole waves fit into each song, so two songs that follow each other are one sine.
const HZ: f64 = 200.0;

fn at(ms: i64) -> SharedTime {
    BEGIN + Flicks::from_millis(ms)
}

/// A room, as it was after each event.
struct Story(Vec<(i64, Room)>);

impl Story {
    /// Songs with these lengths in milliseconds and these rates, which play from 120 ms on.
    fn of(songs: &[(u64, u32)]) -> Self {
        let created = EventKind::Created { code: RoomCode::from_random(1), name: String::new() };
        let mut story = Self(vec![(0, Room::begin(&event(1, 0, created)).expect("a room"))]);
        for (id, &(ms, sample_rate)) in (1..).zip(songs) {
            let track = Track {
                frames: ms * u64::from(sample_rate) / 1000,
                sample_rate,
                ..Track::default()
            };
            let song = Arc::new(Song {
                own_gain: Some(HALF),
                ..Song::of(TrackId([id as u8; 32]), &track)
            });
            let entry = Entry { id: EntryId(id), song, added_by: "".into(), gain: HALF };
            story.then(0, EventKind::Enqueued { entry, before: None });
        }
        story.then(0, EventKind::Played);
        story
    }

    fn then(&mut self, ms: i64, kind: EventKind) {
        let mut room = self.last().clone();
        room.apply(&event(room.revision().0 + 1, ms, kind)).expect("it follows");
        self.0.push((ms, room));
    }

    fn last(&self) -> &Room {
        &self.0.last().expect("a room").1
    }

    /// What a node sends for the last event from `from_ms` to before `to_ms`, if there is one.
    fn sent(&self, from_ms: i64, to_ms: i64) -> Option<Spans> {
        let (ms, room) = self.0.iter().rfind(|(ms, _)| (from_ms..to_ms).contains(ms))?;
        Some(Spans::of(&Shard::default(), room, at(*ms)))
    }

    /// What the card should get at an instant.
    fn due(&self, ms: f64) -> f64 {
        let sounding = self.last().at(BEGIN + Flicks::from_nanos((ms * 1e6).round() as i64));
        let wave = 0.5 * (TAU * HZ * sounding.position.as_secs_f64()).cos();
        if sounding.playing && sounding.entry.is_some() { wave } else { 0.0 }
    }

    /// Has the page play for `secs` on a card that is 80 ppm fast, with a turn each 50 ms. `has`:
    /// which version of the songs is there at an instant. `late_ms`: by how much the card has
    /// fallen behind by then. Returns when each sample sounded, and the sample.
    fn play(
        &self,
        secs: i64,
        has: fn(i64) -> Option<&'static str>,
        late_ms: fn(i64) -> f64,
    ) -> Vec<(f64, f64)> {
        self.play_ahead(0.75, secs, has, late_ms)
    }

    /// The same, with this much sound scheduled ahead.
    fn play_ahead(
        &self,
        ahead_secs: f64,
        secs: i64,
        has: fn(i64) -> Option<&'static str>,
        late_ms: fn(i64) -> f64,
    ) -> Vec<(f64, f64)> {
        let step_ms = 1e3 / CARD_RATE / (1.0 + 80e-6);
        let turns = (0..secs * 20).map(|turn| {
            let (ms, late_ms) = (turn * 50, late_ms(turn * 50));
            let origin_ns = BEGIN.as_nanos() as f64 + late_ms * 1e6;
            let line = json!({"originNs": origin_ns, "stepNs": step_ms * 1e6, "steps": late_ms});
            let earliest = ((ms + 40) as f64 / step_ms).ceil();
            json!({"earliest": earliest, "line": line, "spans": self.sent(ms - 49, ms + 1), "version": has(ms)})
        });
        let length = secs as f64 * CARD_RATE;
        let stage = json!({"rate": CARD_RATE, "length": length, "hz": HZ, "aheadSecs": ahead_secs, "turns": Value::from_iter(turns)});
        let sound = numbers(&call("play", &stage)).into_iter().enumerate();
        sound
            .map(|(frame, sample)| (frame as f64 * step_ms, sample))
            .map(|(ms, it)| (ms + late_ms(ms as i64), it))
            .collect()
    }

    /// The stretches, in whole milliseconds, in which the sound is not what is due. It must have no
    /// click anywhere.
    fn wrong(&self, sound: &[(f64, f64)]) -> Vec<(i64, i64)> {
        let mut wrong: Vec<(i64, i64)> = Vec::new();
        for (ms, _) in sound.iter().filter(|(ms, sample)| (sample - self.due(*ms)).abs() > 0.002) {
            match wrong.last_mut() {
                Some((_, to)) if *ms as i64 - *to < 10 => *to = *ms as i64,
                _ => wrong.push((*ms as i64, *ms as i64)),
            }
        }
        wrong
    }
}

fn event(revision: u64, ms: i64, kind: EventKind) -> Event {
    Event {
        revision: Revision(revision),
        stamp: at(ms),
        effective_at: at(ms + LEAD_MS),
        by: "".into(),
        kind,
    }
}

/// The instants at which the step between two samples is larger than the sine and a fade can
/// explain.
fn clicks(sound: &[(f64, f64)]) -> Vec<i64> {
    let steepest = 0.5 * TAU * HZ / CARD_RATE + 0.03;
    let mut clicks: Vec<i64> = sound
        .windows(2)
        .filter(|two| (two[1].1 - two[0].1).abs() > steepest)
        .map(|two| two[1].0.round() as i64)
        .collect();
    // The filter rings for a moment.
    clicks.dedup_by(|next, first| *next - *first <= 3);
    clicks
}

#[track_caller]
fn assert_within(found: &[(i64, i64)], allowed: &[(i64, i64)]) {
    let fits =
        |(found, allowed): (&(i64, i64), &(i64, i64))| allowed.0 <= found.0 && found.1 <= allowed.1;
    assert!(
        found.len() == allowed.len() && found.iter().zip(allowed).all(fits),
        "{found:?} is not within {allowed:?}"
    );
}

#[test]
fn the_same_room_gives_the_same_frame() {
    let mut story = Story::of(&[
        (9_000, 44_100),
        (700, 48_000),
        (1_500, 22_050),
        (60_000, 96_000),
        (800, 44_056),
    ]);
    story
        .then(1_000, EventKind::Sought { entry: EntryId(1), position: Flicks::from_millis(8_500) });
    story.then(1_050, EventKind::Paused { nobody_listening: false });
    story.then(1_100, EventKind::Played);
    let mut draws = Stream::new(1, "instants");
    let instants: Vec<_> =
        (0..3_000).map(|n| at(900) + Flicks(draws.within(0..=n * 16_000_000))).collect();
    let asked = json!({"spans": story.sent(0, 2_000), "instants": Value::from_iter(instants.iter().map(|it| it.as_nanos()))});
    let page = call("frames", &asked);
    for (n, instant) in instants.iter().enumerate() {
        let sounding = story.last().at(*instant);
        let native = sounding
            .entry
            .map(|entry| (entry.id.0, sounding.position.as_frames(entry.sample_rate)));
        assert_eq!(page[n], json!(native), "{instant:?}");
    }
}

#[test]
fn songs_and_qualities_follow_each_other_without_a_seam() {
    let story = Story::of(&[(1_000, 11_025), (400, 11_025), (9_000, 11_025)]);
    let sound = story.play(3, |ms| Some(if ms < 1_200 { "pcm" } else { "opus" }), |_| 0.0);
    // A song begins at once, and the filter rings there.
    assert_within(&story.wrong(&sound), &[(116, 123)]);
}

#[test]
fn commands_are_heard_at_their_instant_in_a_fade_of_5_ms() {
    let mut story = Story::of(&[(9_000, 11_025), (9_000, 8_000)]);
    story.then(502, EventKind::Sought { entry: EntryId(1), position: Flicks::from_millis(4_001) });
    story.then(1_000, EventKind::Paused { nobody_listening: false });
    story.then(1_400, EventKind::Played);
    story
        .then(1_421, EventKind::Sought { entry: EntryId(1), position: Flicks::from_millis(1_003) });
    story.then(2_002, EventKind::Skipped { entry: EntryId(1) });
    let sound = story.play(3, |_| Some("pcm"), |_| 0.0);
    let fades =
        [(116, 123), (622, 627), (1_120, 1_125), (1_520, 1_525), (1_541, 1_546), (2_118, 2_127)];
    assert_within(&story.wrong(&sound), &fades);
    assert_eq!(clicks(&sound), [120, 2_122], "only where a song itself begins so");
}

#[test]
fn the_long_buffers_of_a_hidden_page_stay_in_step() {
    let mut story = Story::of(&[(5_000, 11_025), (9_000, 11_025)]);
    story.then(6_000, EventKind::Paused { nobody_listening: false });
    let sound = story.play_ahead(4.0, 7, |_| Some("pcm"), |_| 0.0);
    assert_within(&story.wrong(&sound), &[(116, 123), (6_120, 6_125)]);
}

#[test]
fn each_filter_resamples_the_audible_band_to_within_60_db() {
    for (song_rate, rate, is_opus, top_hz) in [
        (48_000, 48_000, true, 20_000),
        (48_000, 44_100, true, 20_000),
        (44_100, 48_000, false, 18_000),
        (48_000, 44_100, false, 18_000),
    ] {
        for hz in [100, 1_000, 10_000, top_hz] {
            let sine = json!({"hz": hz, "sampleRate": song_rate, "rate": rate, "isOpus": is_opus});
            let error = call("resampled", &sine).as_f64().expect("a number");
            assert!(error < 1e-3, "{sine}: {error}");
        }
    }
}

#[test]
fn opus_packets_of_one_kind_are_joined_as_rfc_6716_says() {
    let alike = [251, 252, 1275, 3, 3, 3, 3].map(|length| (0xfc, length));
    let others = [(0xf8, 3), (0xfd, 4), (0xfd, 4)];
    let wanted = json!([
        [[0xff, 0x86, 251, 252, 0, 255, 255, 3, 3], 9 + 251 + 252 + 1275 + 9, 5760],
        [[0xfc], 4, 6720],
        [[0xf8], 4, 7680],
        [[0xfd], 5, 8640],
        [[0xfd], 5, 9600],
    ]);
    assert_eq!(call("packets", &json!([&alike[..], &others].concat())), wanted);
}

#[test]
fn the_head_of_the_next_song_outlasts_a_pause() {
    let mut story = Story::of(&[(10_000, 8_000), (10_000, 8_000)]);
    story.then(1_000, EventKind::Paused { nobody_listening: false });
    story.then(2_000, EventKind::Played);
    let changes = [0, 1_000, 2_000]
        .map(|ms| json!({"spans": story.sent(ms, ms + 1), "nowNs": at(ms + 500).as_nanos()}));
    let all = ["1/manifest.json", "1/0", "1/1", "2/manifest.json", "2/0", "2/1"];
    assert_eq!(call("fetches", &json!(changes)), json!([all, [], ["2/1"]]));
}

#[test]
fn sound_that_starves_fades_out_and_comes_back_in_phase() {
    let story = Story::of(&[(9_000, 11_025)]);
    let sound = story.play(3, |ms| (!(300..1_500).contains(&ms)).then_some("pcm"), |_| 0.0);
    assert_within(&story.wrong(&sound), &[(116, 123), (1_000, 1_546)]);
    assert_eq!(clicks(&sound), [120]);
}

#[test]
fn a_step_of_the_output_is_corrected_at_the_next_turn() {
    let story = Story::of(&[(9_000, 11_025)]);
    let sound = story.play(2, |_| Some("pcm"), |ms| if ms < 1_000 { 0.0 } else { 0.7 });
    assert_within(&story.wrong(&sound), &[(116, 123), (1_000, 1_046)]);
}
