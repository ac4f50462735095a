//! Tests of the sound checker: it must find every planted fault, and report no false one.

mod listeners;
mod music;
mod one_listener;
mod real;
mod small_faults;
mod stage;

use jam_ear::{Heard, Reference, Song, listen};
use stage::{BEGIN_NS, RATE, Stage};

fn hear(songs: &[&Song], stage: &Stage) -> Heard {
    let reference = Reference::new(songs.iter().map(|song| (*song).clone()).collect(), RATE);
    listen(&reference, stage.recording())
}

fn assert_clean(heard: &Heard, what: &str) {
    assert_eq!(heard.gaps, [], "{what}");
    assert_eq!(heard.jumps, [], "{what}");
    assert_eq!(heard.damage, [], "{what}");
}

/// Asserts that the position found at a real time is the one that was played, in seconds.
fn assert_position(heard: &Heard, secs: f64, song: usize, position: f64) {
    let (found, at) = heard.position_at(BEGIN_NS + (secs * 1e9) as i64).expect("something sounds");
    assert_eq!(found, song, "at {secs} s");
    assert!((at - position).abs() < 2e-6, "at {secs} s: {at}, not {position}");
}
