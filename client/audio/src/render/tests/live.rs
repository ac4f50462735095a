//! Live sound. The test signal is a function of shared time, so each frame that comes out shows
//! when it was due.

use std::ops::Range;

use jam_proto::live::{Change, Live, chunk};
use jam_proto::wire::v1::{LiveChunk, LiveSound};
use opusic_c::{Application, Bitrate, Channels, Encoder, SampleRate};

use super::*;

const STREAM: EntryId = EntryId(9);
/// What an error of 0.1 ms causes. Two players that stay below it are within 0.2 ms of each other.
const IN_STEP: f64 = 0.18;

/// No whole number of either period fits into a packet or a chunk.
fn signal(seconds: f64) -> f64 {
    let turn = std::f64::consts::TAU * seconds;
    0.4 * (turn * 311.3).sin() + 0.3 * (turn * 523.7).sin()
}

/// Encodes as a sender does, ahead by the encoder's look-ahead.
fn encode(numbers: Range<i64>, epoch: u64) -> Vec<LiveChunk> {
    let mut encoder = Encoder::new(Channels::Stereo, SampleRate::Hz48000, Application::Audio)
        .expect("an encoder");
    encoder.set_bitrate(Bitrate::Value(160_000)).expect("a bitrate");
    let look_ahead = encoder.get_look_ahead().expect("its look-ahead");

    let mut chunks = Vec::new();
    for number in numbers {
        let first = number * chunk::FRAMES as i64 + i64::from(look_ahead);
        let sample = |index: usize| signal((first + index as i64 / 2) as f64 / 48_000.0) as f32;
        let sound: Vec<f32> = (0..chunk::FRAMES * CHANNELS).map(sample).collect();
        let mut packets = Vec::new();
        for samples in sound.chunks(chunk::PACKET_FRAMES * CHANNELS) {
            let mut packet = [0; 1275];
            let length = encoder.encode_float_to_slice(samples, &mut packet).expect("a packet");
            packets.push(packet[..length].to_vec());
        }
        chunks.push(LiveChunk { epoch, number, packets, title: String::new() });
    }
    chunks
}

impl Sim {
    /// `until` is when a pause took effect.
    fn change_live(&mut self, seconds: f64, change: Change, from: f64, until: Option<f64>) {
        let flicks = |seconds: f64| Flicks::from_nanos((seconds * 1e9) as i64).0;
        let live = LiveSound {
            stream: STREAM.0,
            kind: "pipe".into(),
            by: "ann".into(),
            delay_ms: 2_500,
            from: flicks(from),
            until: until.map(flicks),
            hold: until.map_or("", |_| "paused").into(),
            resumes_queue: true,
            ..LiveSound::default()
        };
        let live = Arc::new(Live::from_wire(&live).expect("valid live sound"));
        self.event(seconds, EventKind::LiveChanged { change, live, problem: String::new() });
        self.publish();
    }

    fn receive(&self, chunks: impl IntoIterator<Item = LiveChunk>) {
        for chunk in chunks {
            self.renderer.mixer.library.live.insert(STREAM, chunk);
        }
    }

    fn worst_against(&self, during: Range<f64>, due: impl Fn(f64) -> f64) -> f64 {
        let compared = self.heard.iter().filter(|(at, _)| during.contains(at));
        compared.map(|(at, heard)| (f64::from(*heard) - due(*at)).abs()).fold(0.0, f64::max)
    }

    #[track_caller]
    fn assert_live(&self, during: Range<f64>) {
        let worst = self.worst_against(during, signal);
        assert!(worst < IN_STEP, "{worst}");
    }

    #[track_caller]
    fn assert_silent(&self, during: Range<f64>) {
        assert_eq!(self.worst_against(during, |_| 0.0), 0.0);
    }
}

#[test]
fn live_sound_is_in_step_on_any_card_and_from_any_instant() {
    for (ppm, from) in [(0.0, 1.0), (80.0, 1.2345), (-60.0, 2.4999)] {
        let mut sim = Sim::empty(ppm);
        sim.receive(encode(0..14, 1));
        sim.change_live(from, Change::Started, from, None);
        sim.run_until(6.0);
        sim.assert_silent(0.0..from - 0.001);
        sim.assert_live(from + 0.01..6.0);
        assert_eq!((sim.renderer.underruns, sim.renderer.jumps), (0, 0));
        assert_eq!(sim.renderer.silence().times, 0);
    }
}

#[test]
fn a_missing_chunk_is_silence_and_shifts_nothing() {
    let mut sim = Sim::empty(30.0);
    sim.receive(encode(0..14, 1).into_iter().filter(|chunk| chunk.number != 6));
    sim.change_live(1.0, Change::Started, 1.0, None);
    sim.run_until(6.0);

    sim.assert_live(1.01..2.94);
    sim.assert_silent(3.0..3.499);
    // Without the chunk before, the decoder needs a moment to converge.
    sim.assert_live(3.7..6.0);
    assert!(sim.steepest(1.0, 3.4) < 0.1, "{}", sim.steepest(1.0, 3.4));
    assert_eq!((sim.renderer.silence().times, sim.renderer.jumps), (1, 0));
}

#[test]
fn a_chunk_that_comes_after_its_silence_was_rendered_is_still_played() {
    let mut sim = Sim::empty(0.0);
    let mut chunks = encode(0..10, 1);
    let late = chunks.split_off(6);
    sim.receive(chunks);
    sim.change_live(1.0, Change::Started, 1.0, None);
    sim.run_until(2.85);
    sim.receive(late);
    sim.run_until(4.0);

    // The new audio is cross-faded in where the old had begun to fade out.
    sim.assert_live(1.01..2.945);
    sim.assert_live(2.965..4.0);
    assert_eq!(sim.renderer.silence().times, 0);
}

#[test]
fn a_song_waits_for_live_sound_and_the_delay_is_not_a_dropout() {
    let mut sim = Sim::new(0.0, &[(44_100, 9.0)]);
    sim.run_until(1.5);
    sim.change_live(2.0, Change::Started, 2.0, None);
    sim.receive(encode(6..14, 1));
    sim.run_until(4.5);
    sim.change_live(4.6, Change::Ended, 2.0, None);
    sim.run_until(6.0);

    assert!(sim.worst(1.1, 1.999, &[]) < CLOSE);
    sim.assert_silent(2.01..2.999);
    sim.assert_live(3.2..4.5);
    assert!(sim.room.is_playing());
    assert!(sim.worst(4.61, 6.0, &[]) < CLOSE, "{}", sim.worst(4.61, 6.0, &[]));
    assert_eq!(sim.renderer.silence().times, 0);
}

#[test]
fn a_pause_frees_the_device_and_play_returns_to_the_present() {
    let mut sim = Sim::empty(0.0);
    sim.receive(encode(0..14, 1));
    sim.change_live(1.0, Change::Started, 1.0, None);
    sim.run_until(2.0);
    assert!(sim.renderer.is_needed(2_000_000_000));
    assert!(sim.renderer.is_needed(100_000_000_000), "also while the sender is silent");

    sim.change_live(2.2, Change::Held, 1.0, Some(2.2));
    sim.run_until(3.5);
    assert!(!sim.renderer.is_needed(3_500_000_000));
    sim.change_live(3.7, Change::Resumed, 3.7, None);
    sim.run_until(5.0);

    sim.assert_live(1.01..2.199);
    sim.assert_silent(2.21..3.699);
    sim.assert_live(3.71..5.0);
}

#[test]
fn chunks_of_another_epoch_are_not_played() {
    let mut sim = Sim::empty(0.0);
    sim.receive(encode(0..8, 2));
    sim.change_live(1.0, Change::Started, 1.0, None);
    sim.run_until(2.0);
    sim.assert_silent(0.0..2.0);
    sim.view.epoch = 2;
    sim.run_until(3.0);
    sim.assert_live(2.1..3.0);
}

#[test]
fn a_packet_of_the_wrong_length_shifts_nothing() {
    let mut sim = Sim::empty(0.0);
    let mut chunks = encode(0..10, 1);
    chunks[4].packets[0] = vec![0xf4, 0xff, 0xfe];
    chunks[4].packets[1] = Vec::new();
    chunks[4].packets.pop();

    sim.receive(chunks);
    sim.change_live(1.0, Change::Started, 1.0, None);
    sim.run_until(4.0);
    sim.assert_silent(2.005..2.035);
    sim.assert_live(2.8..4.0);
}
