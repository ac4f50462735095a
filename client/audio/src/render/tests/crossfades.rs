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
    sim
}

/// The worst difference from the mix of `fade`, in the seconds of `compared`.
fn worst_in_fade(sim: &Sim, fade: &Expected, compared: std::ops::Range<f64>) -> f64 {
    let first = sim.room.entry(EntryId(1)).expect("the room has it");
    let second = sim.room.entry(EntryId(2)).expect("the room has it");
    let mix = |seconds: f64| {
        let elapsed = seconds - fade.from;
        let angle = (elapsed / fade.length).clamp(0.0, 1.0) * FRAC_PI_2;
        let outgoing = angle.cos() * song_at(&first, seconds - 1.0);
        let incoming = angle.sin() * song_at(&second, fade.start + elapsed);
        (outgoing + incoming) / (PEAK * (angle.cos() + angle.sin())).max(1.0)
    };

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
fn a_skip_fades_briefly_even_if_its_time_was_rendered_already() {
    let mut sim = fading_room();
    sim.run_until(2.9);
    sim.event(3.0, EventKind::Skipped { entry: EntryId(1) });
    sim.publish();
    sim.run_until(4.0);

    let worst = worst_in_fade(&sim, &Expected { from: 3.0, length: 0.4, start: 0.0 }, 2.5..4.0);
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
