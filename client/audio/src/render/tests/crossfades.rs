//! Two songs that sound at once.

use std::f64::consts::FRAC_PI_2;

use jam_proto::crossfade::{self, Audible, Step};
use jam_proto::rules::Setting;

use super::*;

/// The peak of the test signal, as an amplitude and in hundredths of a dB.
const PEAK: f64 = 0.8;
const PEAK_LEVEL: i32 = -194;

/// A fade from the first song to the second, in seconds.
struct Expected {
    from: f64,
    length: f64,
    /// The position in the second song at `from`.
    start: f64,
}

/// The first song starts at second 1, and its last 2 audible seconds begin at its position 4.
const PLANNED: Expected = Expected { from: 5.0, length: 2.0, start: 0.25 };

/// A room whose first song counts as silent in its last second, and the second one in its first
/// quarter second.
fn fading_room() -> Sim {
    let mut sim = Sim::new(0.0, &[(44_100, 7.0), (48_000, 9.0)]);
    plan_fade(&mut sim);
    sim
}

fn plan_fade(sim: &mut Sim) {
    sim.event(1.0, EventKind::Configured(Setting::Crossfade(Some(2))));

    let library = jam_proto::library::Library::default();
    let Step::Plan(songs) = crossfade::next_step(&sim.room, &library, SharedTime(0), false) else {
        panic!("the songs can fade");
    };
    let gapless = songs.gapless(|_| PEAK_LEVEL);
    let outgoing = Audible { from: Flicks::ZERO, until: Flicks::from_secs(6) };
    let incoming = Audible { from: Flicks::from_millis(250), until: Flicks::from_secs(9) };

    let fade = Some(songs.overlap(gapless, outgoing, incoming));
    sim.event(1.0, EventKind::FadePlanned { fade });
    sim.publish();
}

/// The songs of a fade that a player has.
#[derive(Clone, Copy, Debug)]
enum Held {
    Both,
    Outgoing,
    Incoming,
}

/// The sample of the mix of `fade` at a time in seconds.
fn mix_of(sim: &Sim, fade: &Expected, held: Held) -> impl Fn(f64) -> f64 + use<> {
    let Expected { from, length, start } = *fade;
    let first = sim.room.entry(EntryId(1)).expect("the room has it");
    let second = sim.room.entry(EntryId(2)).expect("the room has it");

    move |seconds: f64| {
        let elapsed = seconds - from;
        let angle = (elapsed / length).clamp(0.0, 1.0) * FRAC_PI_2;
        let outgoing = angle.cos() * song_at(&first, seconds - 1.0);
        let incoming = angle.sin() * song_at(&second, start + elapsed);
        let sum = match held {
            Held::Both => outgoing + incoming,
            Held::Outgoing => outgoing,
            Held::Incoming => incoming,
        };
        sum / (PEAK * (angle.cos() + angle.sin())).max(1.0)
    }
}

/// The worst difference from the mix of `fade`, in the seconds of `compared`.
fn worst_in_fade(sim: &Sim, fade: &Expected, compared: std::ops::Range<f64>) -> f64 {
    worst_with(sim, fade, Held::Both, compared)
}

/// The same for a player that has only the `held` songs.
fn worst_with(sim: &Sim, fade: &Expected, held: Held, compared: std::ops::Range<f64>) -> f64 {
    let mix = mix_of(sim, fade, held);
    let heard = sim.heard.iter().filter(|(at, _)| compared.contains(at));
    heard.map(|(at, heard)| (f64::from(*heard) - mix(*at)).abs()).fold(0.0, f64::max)
}

#[test]
fn a_fade_has_equal_power_and_stays_below_full_scale() {
    let mut sim = fading_room();
    sim.run_until(7.5);

    let worst = worst_in_fade(&sim, &PLANNED, 4.0..7.5);
    assert!(worst < 2.0 * CLOSE, "{worst}");
    assert!(sim.heard.iter().all(|(_, heard)| heard.abs() < 1.001));
    assert_eq!((sim.renderer.underruns, sim.renderer.jumps), (0, 0));
}

#[test]
fn a_player_that_joins_during_a_fade_sounds_the_same_mix() {
    let mut sim = fading_room();
    sim.began = 5.2;
    sim.run_until(7.5);

    let worst = worst_in_fade(&sim, &PLANNED, 5.8..7.5);
    assert!(worst < 2.0 * CLOSE, "{worst}");
}

#[test]
fn an_outgoing_song_that_arrives_during_its_fade_is_mixed_in_without_a_click() {
    let mut sim = Sim::empty(0.0);
    let first = sim.add(7 * 44_100, 44_100);
    let second = sim.add(9 * 48_000, 48_000);
    sim.bring(&second);
    sim.event(1.0, EventKind::Played);
    plan_fade(&mut sim);

    sim.began = 5.2;
    sim.run_until(5.7);
    sim.bring(&first);
    sim.run_until(7.5);

    let worst = worst_in_fade(&sim, &PLANNED, 6.3..7.5);
    assert!(worst < 2.0 * CLOSE, "{worst}");
    assert!(sim.steepest(5.6, 7.5) < 0.1, "{}", sim.steepest(5.6, 7.5));
}

/// A fading room whose second song has not reached the player. Returns that song too.
fn room_without_incoming() -> (Sim, Entry) {
    let sim = fading_room();
    let second = sim.room.entry(EntryId(2)).expect("the room has it");
    sim.songs.remove(&second.track).expect("it was there");
    (sim, second)
}

#[test]
fn a_song_fades_out_to_its_end_although_the_next_one_is_missing() {
    let (mut sim, _) = room_without_incoming();
    sim.run_until(6.9);
    assert_eq!(sim.renderer.silence().times, 0);
    sim.run_until(7.5);

    let worst = worst_with(&sim, &PLANNED, Held::Outgoing, 4.0..7.5);
    assert!(worst < 2.0 * CLOSE, "{worst}");
    assert_eq!(sim.renderer.silence().times, 1);
    assert_eq!((sim.renderer.underruns, sim.renderer.jumps), (0, 0));
}

#[test]
fn a_player_that_joins_a_fade_with_only_the_outgoing_song_plays_that() {
    let (mut sim, _) = room_without_incoming();
    sim.began = 5.2;
    sim.run_until(7.5);

    let worst = worst_with(&sim, &PLANNED, Held::Outgoing, 5.8..7.5);
    assert!(worst < 2.0 * CLOSE, "{worst}");
}

#[test]
fn an_incoming_song_that_arrives_during_its_fade_is_mixed_in_without_a_click() {
    let (mut sim, second) = room_without_incoming();
    sim.run_until(5.7);
    sim.bring(&second);
    sim.run_until(7.5);

    let before = worst_with(&sim, &PLANNED, Held::Outgoing, 4.0..5.7);
    let after = worst_in_fade(&sim, &PLANNED, 5.8..7.5);
    assert!(before.max(after) < 2.0 * CLOSE, "{before} {after}");
    assert!(sim.steepest(4.0, 7.5) < 0.1, "{}", sim.steepest(4.0, 7.5));
    assert_eq!(sim.renderer.silence().times, 0);
}

#[test]
fn if_one_song_runs_out_during_a_fade_the_other_plays_on() {
    for (lost, held) in [(EntryId(1), Held::Incoming), (EntryId(2), Held::Outgoing)] {
        let mut sim = fading_room();
        let entry = sim.room.entry(lost).expect("the room has it");
        sim.run_until(5.5);
        sim.songs.remove(&entry.track).expect("it was there");
        sim.run_until(7.5);

        // What was rendered already still has both songs.
        let worst = worst_with(&sim, &PLANNED, held, 5.9..7.5);
        let steepest = sim.steepest(4.0, 7.5);
        assert!(worst < 2.0 * CLOSE, "{held:?}: {worst}");
        assert!(steepest < 0.1, "{held:?}: {steepest}");
    }
}

#[test]
fn a_pause_ends_an_outgoing_song_that_plays_alone_without_a_click() {
    let (mut sim, _) = room_without_incoming();
    sim.event(5.5, EventKind::Paused { nobody_listening: false });
    sim.publish();
    sim.run_until(6.0);

    let worst = worst_with(&sim, &PLANNED, Held::Outgoing, 5.0..5.49);
    assert!(worst < 2.0 * CLOSE, "{worst}");
    assert!(sim.steepest(5.0, 6.0) < 0.1, "{}", sim.steepest(5.0, 6.0));
    assert!(sim.heard.iter().filter(|(at, _)| *at > 5.51).all(|(_, heard)| *heard == 0.0));
}

/// The worst difference from a fade-out of `sound` that ends at second `until`.
fn worst_in_fade_out(sim: &Sim, until: f64, sound: impl Fn(f64) -> f64) -> f64 {
    let gain = |seconds: f64| (((until - seconds) / 0.4).min(1.0) * FRAC_PI_2).sin();
    let heard = sim.heard.iter().filter(|(at, _)| (until - 0.6..until).contains(at));
    heard.map(|(at, heard)| (f64::from(*heard) - gain(*at) * sound(*at)).abs()).fold(0.0, f64::max)
}

#[test]
fn a_skip_fades_out_even_if_its_time_was_rendered_already() {
    let mut sim = fading_room();
    let first = sim.room.entry(EntryId(1)).expect("the room has it");
    sim.run_until(2.5);
    sim.event(3.0, EventKind::Skipped { entry: EntryId(1) });
    sim.publish();
    sim.run_until(3.5);

    let worst = worst_in_fade_out(&sim, 3.0, |seconds| song_at(&first, seconds - 1.0));
    assert!(worst < 2.0 * CLOSE, "{worst}");
    assert!(sim.steepest(2.4, 3.4) < 0.1, "{}", sim.steepest(2.4, 3.4));
}

#[test]
fn a_skip_of_the_last_song_during_its_fade_in_fades_both_songs_out() {
    let mut sim = fading_room();
    let mix = mix_of(&sim, &PLANNED, Held::Both);
    sim.run_until(5.5);
    sim.event(6.0, EventKind::Skipped { entry: EntryId(2) });
    sim.publish();
    sim.run_until(6.5);

    let worst = worst_in_fade_out(&sim, 6.0, mix);
    assert!(worst < 2.0 * CLOSE, "{worst}");
    assert!(sim.heard.iter().filter(|(at, _)| *at > 6.0).all(|(_, heard)| heard.abs() < 0.001));
}

#[test]
fn an_edit_of_the_queue_does_not_disturb_a_fade() {
    let mut sim = fading_room();
    sim.run_until(5.4);
    sim.event(5.5, EventKind::Cleared);
    sim.publish();
    sim.run_until(7.5);

    let worst = worst_in_fade(&sim, &PLANNED, 4.0..7.5);
    assert!(worst < 2.0 * CLOSE, "{worst}");
}

#[test]
fn a_player_that_does_not_normalize_does_not_clip() {
    let mut sim = Sim::empty(0.0);
    let normalizes = false;
    sim.renderer.mixer.library = Library::new(sim.songs.clone(), true, normalizes);
    for seconds in [7, 9] {
        let entry = sim.add_with(Gain(-1000), seconds * 48_000, 48_000);
        sim.bring(&entry);
    }
    sim.event(1.0, EventKind::Played);
    plan_fade(&mut sim);
    sim.run_until(7.5);

    let worst = worst_in_fade(&sim, &PLANNED, 4.0..7.5);
    assert!(worst < 2.0 * CLOSE, "{worst}");
}

#[test]
fn a_pause_during_a_fade_ends_both_songs_without_a_click() {
    let mut sim = fading_room();
    sim.event(5.5, EventKind::Paused { nobody_listening: false });
    sim.publish();
    sim.run_until(6.0);

    assert!(sim.steepest(5.0, 6.0) < 0.1, "{}", sim.steepest(5.0, 6.0));
    assert!(sim.heard.iter().filter(|(at, _)| *at > 5.51).all(|(_, heard)| *heard == 0.0));
}

/// A bridge runs ahead of the room by its buffer, so it gets every event that much later.
#[test]
fn a_player_that_learns_of_a_skip_late_does_not_click_and_is_in_step() {
    // The fade-out lasts from second 2.6 to second 3.
    for learns_at in [2.8, 3.1] {
        let mut sim = fading_room();
        sim.run_until(learns_at);
        sim.event(3.0, EventKind::Skipped { entry: EntryId(1) });
        sim.publish();
        sim.run_until(4.0);

        let steepest = sim.steepest(2.4, 4.0);
        let worst = sim.worst(3.3, 4.0, &[]);
        assert!(steepest < 0.1, "{learns_at}: {steepest}");
        assert!(worst < 2.0 * CLOSE, "{learns_at}: {worst}");
    }
}

#[test]
fn a_player_that_learns_of_a_fade_after_its_handover_joins_it_without_a_click() {
    let mut sim = Sim::new(0.0, &[(44_100, 7.0), (48_000, 9.0)]);
    sim.run_until(5.4);
    plan_fade(&mut sim);
    sim.run_until(7.5);

    let worst = worst_in_fade(&sim, &PLANNED, 5.8..7.5);
    assert!(worst < 2.0 * CLOSE, "{worst}");
    assert!(sim.steepest(5.0, 7.5) < 0.1, "{}", sim.steepest(5.0, 7.5));
}
