//! Tests that the device reads the audio that the renderer wrote to the banks.

use super::*;

fn block(start: u64, frames: u16, value: f32) -> Block {
    Block { start, frames, audio: [value; BLOCK_FRAMES * CHANNELS] }
}

fn left(reader: &mut RingReader, frames: usize) -> Vec<f32> {
    let mut out = vec![9.0; frames * CHANNELS];
    reader.fill(&mut out);
    out.chunks(CHANNELS).map(|frame| frame[0]).collect()
}

#[test]
fn sound_is_heard_at_its_frames() {
    let (mut writer, mut reader) = ring(48_000, 1.0);
    writer.set_feeding(true);
    writer.push(&block(1, 2, 0.1));
    writer.push(&block(3, 1, 0.2));
    writer.push(&block(5, 1, 0.3));
    assert_eq!(left(&mut reader, 7), [0.0, 0.1, 0.1, 0.2, 0.0, 0.3, 0.0]);
    assert_eq!(writer.missing(), 3);
}

#[test]
fn late_sound_is_dropped_to_the_frame() {
    let (mut writer, mut reader) = ring(48_000, 1.0);
    writer.set_feeding(true);
    assert_eq!(left(&mut reader, 3), [0.0; 3]);
    writer.push(&block(0, 2, 0.1));
    writer.push(&block(2, 3, 0.2));
    assert_eq!(left(&mut reader, 2), [0.2, 0.2]);
    reader.skip_to(7);
    writer.push(&block(5, 4, 0.3));
    assert_eq!(left(&mut reader, 2), [0.3, 0.3]);
    assert_eq!(writer.missing(), 5);
}

#[test]
fn sound_is_replaced_again_and_again() {
    let (mut writer, mut reader) = ring(48_000, 1.0);
    writer.push(&block(0, 8, 0.1));
    // The replacements start at earlier and at later frames, and none leaves old audio after its
    // end.
    assert!(writer.replace([block(4, 2, 0.2), block(6, 1, 0.3)].iter(), false));
    assert!(writer.replace([block(5, 4, 0.4)].iter(), false));
    assert!(writer.replace([block(2, 2, 0.5)].iter(), false));
    writer.push(&block(4, 1, 0.6));
    assert_eq!(left(&mut reader, 6), [0.1, 0.1, 0.5, 0.5, 0.6, 0.0]);
    writer.push(&block(6, 4, 0.7));
    writer.clear();
    assert_eq!(left(&mut reader, 2), [0.0; 2]);
}

#[test]
fn a_late_replacement_fails_unless_it_is_forced() {
    let (mut writer, mut reader) = ring(48_000, 1.0);
    writer.push(&block(0, 8, 0.1));
    assert_eq!(left(&mut reader, 3), [0.1; 3]);
    assert!(!writer.replace([block(2, 6, 0.2)].iter(), false));
    assert_eq!(left(&mut reader, 1), [0.1]);
    assert!(writer.replace([block(2, 6, 0.3)].iter(), true));
    assert_eq!(left(&mut reader, 5), [0.3, 0.3, 0.3, 0.3, 0.0]);
}

#[test]
fn the_banks_wrap_around_at_any_rate() {
    for rate in [8_000, 44_100, 96_000, 768_000] {
        let (mut writer, mut reader) = ring(rate, 1.0);
        let mut written = 0;
        let mut heard = 0;
        for _ in 0..200 {
            while writer.has_room(written) {
                writer.push(&block(written, BLOCK_FRAMES as u16, (written / 128) as f32));
                written += BLOCK_FRAMES as u64;
            }
            let sound = left(&mut reader, 1000);
            let due = |n: usize| ((heard + n) / 128) as f32;
            assert!(sound.iter().enumerate().all(|(n, sound)| *sound == due(n)), "{rate}");
            heard += 1000;
        }
        assert!(written - heard as u64 > u64::from(rate) / 3, "a third of a second is ahead");
    }
}

#[test]
fn a_concurrent_reader_switches_at_the_replaced_frame() {
    let (mut writer, mut reader) = ring(48_000, 1.0);
    writer.push(&block(0, 128, 1.0));
    let device = std::thread::spawn(move || {
        let mut heard = Vec::new();
        for _ in 0..2_000 {
            heard.extend(left(&mut reader, 32));
            std::thread::yield_now();
        }
        heard
    });

    // The first frame and the sample value of each successful replacement.
    let mut replaced = vec![(0, 1.0)];
    while !device.is_finished() {
        let value = replaced.len() as f32 + 1.0;
        let ahead = replaced.len() as u64 * 37 % 96;
        let from = writer.claimed() + ahead;
        if writer.replace([block(from, 128, value), block(from + 128, 128, value)].iter(), false) {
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
    let (mut writer, mut reader) = ring(1000, 1.0);
    writer.push(&block(0, 100, 1.0));
    writer.set_gain(0.0);
    let sound = left(&mut reader, 40);
    assert!(sound.windows(2).all(|pair| pair[0] - pair[1] <= 0.051), "{sound:?}");
    assert_eq!(sound[30], 0.0);
}

#[test]
fn stamps_name_the_frames() {
    let (mut writer, mut reader) = ring(48_000, 1.0);
    reader.stamp(3, 1000);
    left(&mut reader, 3);
    reader.xruns().ran_out();
    reader.xruns().moved();
    reader.stamp(5, 2000);

    let first = writer.stamp().expect("a stamp");
    assert_eq!((first.frame, first.frames, first.at_ns, first.xruns), (0, 3, 1000, 0));
    let second = writer.stamp().expect("a stamp");
    assert_eq!((second.frame, second.xruns, second.moves), (3, 1, 1));
    assert_eq!((first.empty, second.empty), (0, 3), "nothing was there to play");
    assert!(writer.stamp().is_none());
}
