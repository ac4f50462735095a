//! In otherwise exact sound, even very quiet and very short faults are found.

use jam_ear::Heard;

use crate::hear;
use crate::stage::{RATE, Stage, song};

/// Analyses a song in which `plant` makes a fault from a given frame on.
fn with(ppm: f64, plant: impl Fn(&mut [f32])) -> (Heard, usize) {
    let one = song(1, 44_100, 9.0);
    let mut stage = Stage::new(ppm);
    stage.play(&one, 1.0, 6.0);
    let at = 3 * RATE as usize + 1234;
    plant(&mut stage.samples[at..]);
    (hear(&[&one], &stage), at)
}

/// Asserts that there is exactly one span of wrong sound, at the planted position.
fn assert_found(plant: impl Fn(&mut [f32]), what: &str) {
    for ppm in [0.0, 80.0] {
        let (heard, at) = with(ppm, &plant);
        assert_eq!((heard.gaps.len(), heard.jumps.len()), (0, 0), "{what}");
        assert!(!heard.damage.is_empty(), "{what} is missed");
        let (first, last) = (&heard.damage[0], &heard.damage[heard.damage.len() - 1]);
        assert!(first.frame.abs_diff(at) < 96, "{what}: {:?}", heard.damage);
        assert!(last.frame + last.frames < at + 4900, "{what}: {:?}", heard.damage);
    }
}

#[test]
fn nothing_is_found_without_a_fault() {
    let (heard, _) = with(80.0, |_| {});
    assert_eq!((heard.gaps.len(), heard.jumps.len(), heard.damage.len()), (0, 0, 0));
}

#[test]
fn a_song_may_fade_in_where_all_sound_begins() {
    let one = song(1, 44_100, 9.0);
    for silence in [0.0, 1.0, 2.51, 2.53] {
        let mut stage = Stage::new(80.0);
        stage.silence(silence);
        let begin = stage.samples.len();
        stage.play(&one, 0.0, 6.0);
        stage.samples[begin..][..24].iter_mut().for_each(|sample| *sample *= 0.5);
        let heard = hear(&[&one], &stage);
        assert!(heard.damage.is_empty(), "after {silence} s: {:?}", heard.damage);
    }
}

#[test]
fn a_click_of_one_frame_is_found() {
    for height in [1000.0, -3000.0, 20_000.0] {
        assert_found(|sound| sound[0] += height, &format!("a click of {height}"));
    }
}

#[test]
fn a_wrong_level_is_found() {
    for (ms, level) in [(2, 0.5), (10, 0.7), (10, 1.5), (80, 0.7), (80, 0.0)] {
        let change = |sound: &mut [f32]| {
            sound[..ms * 48]
                .iter_mut()
                .for_each(|sample| *sample = (*sample * level).round() + 2.0);
        };
        assert_found(change, &format!("{ms} ms at {level}"));
    }
}

#[test]
fn quiet_foreign_sound_is_found() {
    let foreign = song(2, RATE, 1.0);
    let add = |sound: &mut [f32]| {
        let foreign = foreign.samples.iter().take(240);
        sound.iter_mut().zip(foreign).for_each(|(sample, other)| *sample += 0.25 * other);
    };
    assert_found(add, "5 ms of another song at a quarter of the level");
}

#[test]
fn a_duplicated_or_dropped_frame_is_found() {
    // This is too short for a jump. A gradual step of less than 0.1 ms would be a rate correction.
    for frames in [1, 3] {
        let left_out = |sound: &mut [f32]| sound.copy_within(frames.., 0);
        let doubled = |sound: &mut [f32]| sound.copy_within(..sound.len() - frames, frames);
        for heard in [with(80.0, left_out).0, with(80.0, doubled).0] {
            assert_eq!(heard.damage.len(), 1, "{frames}: {:?}", heard.damage);
        }
    }
}
