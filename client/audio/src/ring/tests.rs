//! What the renderer puts onto the banks, and what the device finds there.

use super::*;

fn block(start: u64, frames: u16, value: f32) -> Block {
    Block { start, frames, audio: [value; BLOCK_FRAMES * CHANNELS] }
}

fn left(feed: &mut RingReader, frames: usize) -> Vec<f32> {
    let mut out = vec![9.0; frames * CHANNELS];
    feed.fill(&mut out);
    out.chunks(CHANNELS).map(|frame| frame[0]).collect()
}

#[test]
fn sound_is_heard_at_its_frames() {
    let (mut line, mut feed) = ring(48_000, 1.0);
    line.set_feeding(true);
    line.push(&block(1, 2, 0.1));
    line.push(&block(3, 1, 0.2));
    line.push(&block(5, 1, 0.3));
    assert_eq!(left(&mut feed, 7), [0.0, 0.1, 0.1, 0.2, 0.0, 0.3, 0.0]);
    assert_eq!(line.missing(), 3);
}

#[test]
fn late_sound_is_dropped_to_the_frame() {
    let (mut line, mut feed) = ring(48_000, 1.0);
    line.set_feeding(true);
    assert_eq!(left(&mut feed, 3), [0.0; 3]);
    line.push(&block(0, 2, 0.1));
    line.push(&block(2, 3, 0.2));
    assert_eq!(left(&mut feed, 2), [0.2, 0.2]);
    feed.skip_to(7);
    line.push(&block(5, 4, 0.3));
    assert_eq!(left(&mut feed, 2), [0.3, 0.3]);
    assert_eq!(line.missing(), 5);
}

#[test]
fn sound_is_replaced_again_and_again() {
    let (mut line, mut feed) = ring(48_000, 1.0);
    line.push(&block(0, 8, 0.1));
    // The replacements start at earlier and at later frames, and none leaves old audio after its end.
    assert!(line.replace([block(4, 2, 0.2), block(6, 1, 0.3)].iter(), false));
    assert!(line.replace([block(5, 4, 0.4)].iter(), false));
    assert!(line.replace([block(2, 2, 0.5)].iter(), false));
    line.push(&block(4, 1, 0.6));
    assert_eq!(left(&mut feed, 6), [0.1, 0.1, 0.5, 0.5, 0.6, 0.0]);
    line.push(&block(6, 4, 0.7));
    line.clear();
    assert_eq!(left(&mut feed, 2), [0.0; 2]);
}

#[test]
fn what_comes_too_late_replaces_nothing_unless_it_has_to() {
    let (mut line, mut feed) = ring(48_000, 1.0);
    line.push(&block(0, 8, 0.1));
    assert_eq!(left(&mut feed, 3), [0.1; 3]);
    assert!(!line.replace([block(2, 6, 0.2)].iter(), false));
    assert_eq!(left(&mut feed, 1), [0.1]);
    assert!(line.replace([block(2, 6, 0.3)].iter(), true));
    assert_eq!(left(&mut feed, 5), [0.3, 0.3, 0.3, 0.3, 0.0]);
}

#[test]
fn the_banks_go_round_for_any_rate() {
    for rate in [8_000, 44_100, 96_000, 768_000] {
        let (mut line, mut feed) = ring(rate, 1.0);
        let mut written = 0;
        let mut heard = 0;
        for _ in 0..200 {
            while line.has_room(written) {
                line.push(&block(written, BLOCK_FRAMES as u16, (written / 128) as f32));
                written += BLOCK_FRAMES as u64;
            }
            let sound = left(&mut feed, 1000);
            let due = |n: usize| ((heard + n) / 128) as f32;
            assert!(sound.iter().enumerate().all(|(n, sound)| *sound == due(n)), "{rate}");
            heard += 1000;
        }
        assert!(written - heard as u64 > u64::from(rate) / 3, "a third of a second is ahead");
    }
}

#[test]
fn a_device_that_takes_its_frames_meanwhile_changes_at_the_replaced_one() {
    let (mut line, mut feed) = ring(48_000, 1.0);
    line.push(&block(0, 128, 1.0));
    let device = std::thread::spawn(move || {
        let mut heard = Vec::new();
        for _ in 0..2_000 {
            heard.extend(left(&mut feed, 32));
            std::thread::yield_now();
        }
        heard
    });
    // The first frame and the sample value of each successful replacement.
    let mut replaced = vec![(0, 1.0)];
    while !device.is_finished() {
        let value = replaced.len() as f32 + 1.0;
        let ahead = replaced.len() as u64 * 37 % 96;
        let from = line.claimed() + ahead;
        if line.replace([block(from, 128, value), block(from + 128, 128, value)].iter(), false) {
            replaced.push((from, value));
        }
        std::thread::yield_now();
    }
    let heard = device.join().expect("it did not panic");
    let mut due = vec![0.0; heard.len()];
    let mut until = heard.len();
    for (from, value) in replaced.into_iter().rev() {
        let from = until.min(from as usize);
        due[from..until].fill(value);
        until = from;
    }
    let wrong = heard.iter().zip(&due).position(|(heard, due)| *heard != 0.0 && heard != due);
    assert_eq!(wrong, None, "each frame is of the latest sound that was in time for it");
}

#[test]
fn the_volume_moves_without_a_step() {
    let (mut line, mut feed) = ring(1000, 1.0);
    line.push(&block(0, 100, 1.0));
    line.set_gain(0.0);
    let sound = left(&mut feed, 40);
    assert!(sound.windows(2).all(|pair| pair[0] - pair[1] <= 0.051), "{sound:?}");
    assert_eq!(sound[30], 0.0);
}

#[test]
fn stamps_name_the_frames() {
    let (mut line, mut feed) = ring(48_000, 1.0);
    feed.stamp(3, 1000);
    left(&mut feed, 3);
    feed.xruns().ran_out();
    feed.xruns().moved();
    feed.stamp(5, 2000);
    let first = line.stamp().expect("a stamp");
    assert_eq!((first.frame, first.frames, first.at_ns, first.xruns), (0, 3, 1000, 0));
    let second = line.stamp().expect("a stamp");
    assert_eq!((second.frame, second.xruns, second.moves), (3, 1, 1));
    assert_eq!((first.empty, second.empty), (0, 3), "nothing was there to play");
    assert!(line.stamp().is_none());
}
