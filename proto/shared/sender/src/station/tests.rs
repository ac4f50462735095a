//! Streams that ffmpeg has encoded, cut and joined as servers do.

use std::process::Command;
use std::sync::Arc;

use jam_proto::live::Kind;
use jam_proto::time::Flicks;
use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestRunner};

use super::*;
use crate::feed::Queue;
use crate::icy::tests::interleave;
use crate::pacing::Pacing;

const MP3: &str = "-c:a libmp3lame -b:a 128k -write_xing 0 -id3v2_version 0 -f mp3";
const AAC: &str = "-c:a aac -f adts";

/// Two seconds of 440 Hz.
fn encoded(options: &str) -> Vec<u8> {
    let mut command = Command::new("ffmpeg");
    command.args(["-nostdin", "-v", "error", "-f", "lavfi", "-i", "sine=f=440:d=2"]);
    let done = command.args(options.split(' ')).arg("-").output();
    let done = done.expect("ffmpeg is needed for this test; scripts/test installs it");
    assert!(done.status.success(), "{options}: {}", String::from_utf8_lossy(&done.stderr));
    done.stdout
}

struct Heard {
    ended: Result<(), SourceError>,
    left: Vec<f32>,
    title: String,
}

impl Heard {
    fn of(bytes: Vec<u8>, title_interval: usize, ffmpeg: Option<Ffmpeg>) -> Self {
        let queue = Arc::new(Queue::new(Pacing::new(Kind::Station, Flicks::from_secs(8))));
        let feed = Feed::new(queue.clone(), 0);
        let interval = NonZeroUsize::new(title_interval);
        let decoding = thread::spawn(move || {
            decode(Box::new(Cursor::new(bytes)), interval, feed, ffmpeg.as_ref())
        });

        let mut left: Vec<f32> = Vec::new();
        let mut is_finished = false;
        while !is_finished {
            is_finished = decoding.is_finished();
            left.extend(queue.lock().samples.drain(..).step_by(2));
            queue.changed.notify_all();
            thread::yield_now();
        }

        let title = queue.lock().title.clone();
        Self { ended: decoding.join().expect("no panic"), left, title }
    }

    /// Checks the length, and the pitch in half a second near the end.
    #[track_caller]
    fn assert_tone(&self, secs: f64, name: &str) {
        assert!(self.ended.is_ok(), "{name}: {:?}", self.ended);
        let heard_secs = self.left.len() as f64 / 48_000.0;
        assert!((heard_secs - secs).abs() < 0.3, "{name}: {heard_secs} s");
        let part = &self.left[self.left.len() - 36_000..][..24_000];
        let periods = part.windows(2).filter(|pair| pair[0] < 0.0 && pair[1] >= 0.0).count();
        assert!((219..=221).contains(&periods), "{name}: {periods} periods");
    }
}

#[test]
fn a_stream_may_start_within_a_frame_and_change_its_format() {
    for options in [MP3, AAC, "-c:a mp2 -b:a 128k -f mp2"] {
        let first = encoded(&format!("-ar 44100 -ac 2 {options}"));
        let second = encoded(&format!("-ar 32000 -ac 1 {options}"));
        let bytes = [&first[201..], &second[..]].concat();
        Heard::of(bytes, 0, None).assert_tone(4.0, options);
    }
}

#[test]
fn titles_are_taken_out_of_the_sound_and_stay_text() {
    let texts: [&[u8]; 2] = [b"StreamTitle='';", b"StreamTitle='<b>Bj\xf6rk</b>\x1b[2J\n';"];
    let heard = Heard::of(interleave(&encoded(MP3), 8000, &texts), 8000, None);
    heard.assert_tone(2.0, "MP3");
    assert_eq!(heard.title, "<b>Björk</b> [2J");

    let long = format!("StreamTitle='{}';", "é".repeat(1000));
    let heard = Heard::of(interleave(&encoded(MP3), 8000, &[long.as_bytes()]), 8000, None);
    assert!(!heard.title.is_empty() && jam_proto::live::chunk::check_text(&heard.title).is_ok());
}

#[test]
fn a_chain_of_ogg_streams_plays_on_with_the_title_of_each() {
    for codec in ["libvorbis", "libopus", "flac"] {
        let first = encoded(&format!("-c:a {codec} -metadata title=One -f ogg"));
        let tags = "-metadata artist=Ann -metadata title=Two";
        let second = encoded(&format!("-ar 48000 -ac 2 -c:a {codec} {tags} -f ogg"));
        assert_eq!(Heard::of(first.clone(), 0, None).title, "One", "{codec}");
        let heard = Heard::of([first, second].concat(), 0, None);
        heard.assert_tone(4.0, codec);
        assert_eq!(heard.title, "Ann - Two", "{codec}");
    }
}

#[test]
fn a_chain_of_ogg_streams_without_sound_is_undecodable() {
    let link = encoded("-t 0.05 -c:a libvorbis -f ogg");
    let ended = Heard::of(link.repeat(40), 0, None).ended;
    assert!(matches!(ended, Err(SourceError::Stream(StreamError::Undecodable))), "{ended:?}");
}

#[test]
fn ffmpeg_decodes_what_jam_cannot() {
    for options in ["-profile:a aac_main -c:a aac -f adts", "-ac 6 -c:a libopus -f ogg"] {
        let bytes = encoded(options);
        let ended = Heard::of(bytes.clone(), 0, None).ended;
        assert!(matches!(ended, Err(SourceError::NeedsFfmpeg)), "{options}: {ended:?}");
        Heard::of(bytes, 0, Ffmpeg::find(&std::env::temp_dir())).assert_tone(2.0, options);
    }
}

#[test]
fn he_aac_is_recognised_by_its_packets() {
    // AAC-LC at 22.05 kHz. After five bytes come a fill element with two bytes of SBR data, and the
    // end mark.
    let frame = [0xff, 0xf1, 0x5c, 0x80, 0x02, 0x1f, 0xfc, 0, 0, 0, 0, 0, 0xc5, 0xa0, 0x01, 0xc0];
    let ended = Heard::of(frame.repeat(20), 0, None).ended;
    assert!(matches!(ended, Err(SourceError::NeedsFfmpeg)), "{ended:?}");
}

#[test]
fn responses_that_are_not_audio_never_reach_ffmpeg() {
    let playlist = b"#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\nsong.aac\n".to_vec();
    for bytes in [Vec::new(), b"<html>Offline</html>".to_vec(), playlist, vec![0; 2 << 20]] {
        let ended = Heard::of(bytes, 0, Ffmpeg::find(&std::env::temp_dir())).ended;
        assert!(matches!(ended, Err(SourceError::Stream(StreamError::NotAudio))), "{ended:?}");
    }
}

#[test]
fn decoding_continues_after_damage_anywhere() {
    let streams = [encoded(MP3), encoded(AAC)];
    let config = ProptestConfig {
        cases: 32,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    };

    let damage = (0..2usize, 0..4000usize, 0..600usize, prop::collection::vec(any::<u8>(), 0..600));
    let checked = TestRunner::new(config).run(&damage, |(stream, at, lost, junk)| {
        let whole = &streams[stream];
        let bytes = [&whole[..at], &junk[..], &whole[at + lost..]].concat();
        let heard = Heard::of(bytes, 0, None);
        prop_assert!(heard.ended.is_ok(), "{:?}", heard.ended);
        prop_assert!((24_000..110_000).contains(&heard.left.len()), "{}", heard.left.len());
        Ok(())
    });
    assert!(checked.is_ok(), "{checked:?}");
}
