//! Normal behaviour of music and players is not a fault: loops, song boundaries, fades, volume
//! changes and lossy encoding.

use jam_ear::Song;

use crate::stage::{RATE, Stage, song};
use crate::{assert_clean, assert_position, hear};

const BAR_SECS: f64 = 0.1234;

/// A song that begins with one repeated bar, from quiet to loud. `own` is the level of what is
/// unique to each repetition.
fn looped(seed: u64, own: f32) -> Song {
    let mut one = song(seed, 44_100, 10.0);
    let bar = (BAR_SECS * 44_100.0) as usize;
    let pattern = one.samples[..bar].to_vec();
    for (n, sample) in one.samples[..16 * bar].iter_mut().enumerate() {
        let level = (0.002 * 2f32.powi((n / bar) as i32)).min(1.0);
        *sample = level * (pattern[n % bar] + own * *sample);
    }
    one
}

#[test]
fn repetitive_music_is_not_reported_as_a_repeat() {
    for (seed, own) in [(1, 0.02), (2, 0.02), (3, 0.0), (4, 0.0)] {
        for position in [0.0, 0.3, 1.5] {
            let one = looped(seed, own);
            let mut stage = Stage::new(40.0);
            stage.silence(0.1);
            let begin = stage.now();
            stage.play(&one, position, 5.0);
            let heard = hear(&[&one], &stage);
            assert_clean(&heard, &format!("seed {seed} from {position} s"));
            assert_position(&heard, 3.0, 0, 3.0 - begin + position);
        }
    }
}

#[test]
fn a_repeat_of_music_that_repeats_itself_is_found() {
    for size in [-BAR_SECS, BAR_SECS, -2.0 * BAR_SECS] {
        let one = looped(5, 0.02);
        let mut stage = Stage::new(-40.0);
        let at = stage.play(&one, 0.0, 1.5);
        stage.play(&one, at + size, 3.0);
        let heard = hear(&[&one], &stage);
        assert_eq!(heard.jumps.len(), 1, "{size}: {:?}", heard.jumps);
        let found = heard.jumps[0].size_ns.expect("in one song") as f64 * 1e-9;
        assert!((found - size).abs() < 2e-5, "{size}: {found}");
    }
}

#[test]
fn songs_that_begin_alike_are_told_apart() {
    let (one, mut other) = (song(1, 44_100, 6.0), song(2, 44_100, 6.0));
    other.samples[..44_100].copy_from_slice(&one.samples[..44_100]);
    for songs in [[&one, &other], [&other, &one]] {
        let mut stage = Stage::new(-30.0);
        stage.play_on(&one, 1.0, &other, 9.0);
        assert_clean(&hear(&songs, &stage), "one after the other");
    }
}

/// A song whose last or first half second is nearly silent.
fn quiet(seed: u64, sample_rate: u32, at_its_end: bool) -> Song {
    let mut one = song(seed, sample_rate, 4.0);
    let half = sample_rate as usize / 2;
    let from = if at_its_end { one.samples.len() - half } else { 0 };
    one.samples[from..from + half].iter_mut().for_each(|sample| *sample *= 1e-3);
    one
}

#[test]
fn a_loud_start_after_a_quiet_end_is_not_damage() {
    for (first_rate, next_rate) in
        [(44_100, 44_100), (44_100, 48_000), (48_000, 44_100), (22_050, 44_100), (44_100, 32_000)]
    {
        let (first, next) = (quiet(1, first_rate, true), song(2, next_rate, 5.0));
        for position in [0.5, 0.507, 0.52, 0.531] {
            let mut stage = Stage::new(20.0);
            stage.play_on(&first, position, &next, 6.0);
            assert_clean(&hear(&[&first, &next], &stage), &format!("{first_rate}, {next_rate}"));
        }
    }
}

#[test]
fn the_song_is_identified_in_silent_passages() {
    for silence in [0.0, 15.0] {
        let (mut first, next) = (quiet(1, 44_100, true), quiet(2, 48_000, false));
        first.samples.resize(first.samples.len() + (silence * 44_100.0) as usize, 0.0);
        let mut stage = Stage::new(70.0);
        stage.volume = 0.05;
        stage.play_on(&first, 0.0, &next, 7.0 + silence);
        let heard = hear(&[&first, &next], &stage);
        assert_clean(&heard, "a quiet end, and a quiet begin");
        assert_position(&heard, 3.9 + silence, 0, 3.9 + silence);
        assert_position(&heard, 4.1 + silence, 1, 0.1);
    }
}

#[test]
fn a_player_that_begins_within_a_song_may_fade_it_in() {
    let one = song(3, 44_100, 9.0);
    let mut stage = Stage::new(-60.0);
    stage.silence(0.2);
    let from = stage.samples.len();
    stage.play(&one, 2.5, 5.0);
    for (n, sample) in stage.samples[from..from + 240].iter_mut().enumerate() {
        *sample = (*sample * n as f32 / 240.0).round();
    }
    assert_clean(&hear(&[&one], &stage), "5 ms");
}

#[test]
fn a_volume_may_change() {
    let one = song(4, 44_100, 9.0);
    for (before, after) in [(1.0, 0.1), (0.1, 1.0), (0.8, 0.75)] {
        let mut stage = Stage::new(50.0);
        stage.volume = 1.0;
        stage.play(&one, 1.0, 6.0);
        // The player ramps over the full scale in 20 ms.
        let mut volume: f32 = before;
        for sample in &mut stage.samples[3 * RATE as usize + 777..] {
            volume += (after - volume).clamp(-1.0 / 960.0, 1.0 / 960.0);
            *sample *= volume / before;
        }
        stage.samples.iter_mut().for_each(|sample| *sample = (*sample * before).round());
        assert_clean(&hear(&[&one], &stage), &format!("{before} to {after}"));
    }
}

#[test]
fn lossy_encoding_is_not_damage() {
    let (one, noise) = (song(5, 48_000, 9.0), song(6, 48_000, 9.0));
    let mut encoded = one.clone();
    for (n, sample) in encoded.samples.iter_mut().enumerate() {
        *sample += 0.15 * noise.samples[n];
    }
    let mut stage = Stage::new(0.0);
    let at = stage.play(&one, 0.0, 3.0);
    let mixed = stage.samples.len();
    let at = stage.play(&encoded, at, 3.0);
    stage.play(&one, at, 2.0);
    // From one quality to the other in a cross-fade of 10 ms.
    let mut exact = Stage::new(0.0);
    exact.play(&one, 3.0, 0.01);
    for (n, exact) in exact.samples.iter().enumerate() {
        let sample = &mut stage.samples[mixed + n];
        *sample = (exact + (*sample - exact) * n as f32 / 480.0).round();
    }
    assert_clean(&hear(&[&one], &stage), "a lower quality");
}
