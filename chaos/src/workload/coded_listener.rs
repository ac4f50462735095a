//! Decodes the output of a listener's device, frame by frame, into stretches of song, silence and
//! other sound.

use crate::history::{Hex, Sound, Stretch};
use crate::sound::coded_pcm::{Decoded, read};

/// Two frames belong to one stretch if the position in the song has advanced with time, within this
/// tolerance. It is less than one frame.
const JUMP_NS_MAX: f64 = 12_000.0;
/// A shorter run of song frames is not a song, but part of a song boundary or a fade.
const SONG_NS_MIN: i64 = 2_000_000;
/// The longest stretch. It is short enough that the playback rate within it is constant.
const STRETCH_NS_MAX: i64 = 100_000_000;

/// A song that the decoder can recognize.
#[derive(Clone, Copy, Debug)]
pub struct Known {
    /// The BLAKE3 hash of its bytes.
    pub track: [u8; 32],
    /// Its length, in ns.
    pub length_ns: f64,
}

/// The decoder for one device, for as long as that device runs.
pub struct CodedListener {
    listener: String,
    life: u32,
    songs: Vec<Known>,
    run: Option<Run>,
    heard: Vec<Stretch>,
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Silence,
    Song(usize),
    Other,
}

/// Consecutive frames of one kind that have not been emitted as a stretch yet.
struct Run {
    kind: Kind,
    from_ns: f64,
    until_ns: f64,
    position_from_ns: f64,
    /// The expected position of the next frame, if the song continues without a jump.
    position_ns: f64,
    /// Whether this run continues a stretch that was already emitted.
    continues: bool,
}

impl CodedListener {
    /// Creates a decoder. `songs` is indexed by the number that each song's frames encode.
    pub fn new(listener: &str, life: u32, songs: Vec<Known>) -> Self {
        Self { listener: listener.to_owned(), life, songs, run: None, heard: Vec::new() }
    }

    /// Decodes interleaved stereo. The first frame begins at the true time `at_ns`, and each frame
    /// lasts `frame_ns`.
    pub fn hear(&mut self, at_ns: f64, frame_ns: f64, sound: &[f32]) {
        for (number, frame) in sound.as_chunks::<2>().0.iter().enumerate() {
            let at_ns = at_ns + number as f64 * frame_ns;
            let (kind, position_ns) = match read(frame[0], frame[1]) {
                Decoded::Silence => (Kind::Silence, 0.0),
                Decoded::Other => (Kind::Other, 0.0),
                Decoded::Song(number, share) => match self.songs.get(number) {
                    Some(song) => (Kind::Song(number), share * song.length_ns),
                    None => (Kind::Other, 0.0),
                },
            };
            self.push_frame(kind, position_ns, at_ns, frame_ns);
        }
    }

    /// Takes the stretches that were completed since the last call.
    pub fn heard(&mut self) -> Vec<Stretch> {
        std::mem::take(&mut self.heard)
    }

    /// Ends the input, and emits the current run as a stretch.
    pub fn end(&mut self) {
        self.emit_run();
    }

    /// Extends the current run by one frame, or emits it and starts a new one.
    fn push_frame(&mut self, kind: Kind, position_ns: f64, at_ns: f64, frame_ns: f64) {
        if let Some(run) = &mut self.run {
            let is_continuous = !matches!(kind, Kind::Song(_))
                || (position_ns - run.position_ns).abs() < JUMP_NS_MAX;
            if run.kind == kind && is_continuous {
                run.until_ns = at_ns + frame_ns;
                run.position_ns = position_ns + frame_ns;
                if run.until_ns - run.from_ns >= STRETCH_NS_MAX as f64 {
                    self.split_run();
                }
                return;
            }
        }

        self.emit_run();
        self.run = Some(Run {
            kind,
            from_ns: at_ns,
            until_ns: at_ns + frame_ns,
            position_from_ns: position_ns,
            position_ns: position_ns + frame_ns,
            continues: false,
        });
    }

    /// Emits the current run as a stretch, and starts another that continues it.
    fn split_run(&mut self) {
        let Some(run) = &self.run else { return };
        let rest = Run {
            from_ns: run.until_ns,
            position_from_ns: run.position_ns,
            continues: true,
            ..*run
        };
        self.emit_run();
        self.run = Some(rest);
    }

    /// Ends the current run, and emits it as a stretch unless it is empty.
    fn emit_run(&mut self) {
        let Some(run) = self.run.take() else { return };
        let from_ns = run.from_ns.round() as i64;
        let until_ns = run.until_ns.round() as i64;
        if from_ns == until_ns {
            return;
        }

        let is_song = run.continues || until_ns - from_ns >= SONG_NS_MIN;
        let sound = match run.kind {
            Kind::Silence => Sound::Silence,
            Kind::Song(number) if is_song => Sound::Song {
                track: Hex(self.songs[number].track.to_vec()),
                from_ns: run.position_from_ns.round() as i64,
                until_ns: run.position_ns.round() as i64,
            },
            Kind::Song(_) | Kind::Other => Sound::Other,
        };

        // Adjacent stretches of unrecognized sound are merged.
        if sound == Sound::Other
            && let Some(last) = self.heard.last_mut()
            && last.sound == Sound::Other
            && last.until_ns == from_ns
        {
            last.until_ns = until_ns;
            return;
        }

        self.heard.push(Stretch {
            listener: self.listener.clone(),
            life: self.life,
            from_ns,
            until_ns,
            sound,
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sound::coded_pcm::song;

    const FRAME_NS: f64 = 1e9 / 48_000.0;

    fn decoder() -> CodedListener {
        let known = |number| Known { track: [number; 32], length_ns: 1e9 };
        CodedListener::new("l1", 1, vec![known(0), known(1)])
    }

    fn kinds(heard: &[Stretch]) -> Vec<&'static str> {
        let kind = |stretch: &Stretch| match stretch.sound {
            Sound::Silence => "silence",
            Sound::Song { .. } => "song",
            Sound::Other => "other",
        };
        let mut kinds: Vec<_> = heard.iter().map(kind).collect();
        kinds.dedup();
        kinds
    }

    #[test]
    fn a_song_is_decoded_with_its_positions() {
        let mut decoder = decoder();
        let sound = song(1, 48_000);
        decoder.hear(7e9, FRAME_NS, &sound);
        decoder.end();
        let heard = decoder.heard();
        assert!(heard.len() >= 10);
        assert!(heard.windows(2).all(|pair| pair[0].until_ns == pair[1].from_ns));

        for stretch in &heard {
            let Sound::Song { track, from_ns, until_ns } = &stretch.sound else {
                panic!("{stretch:?}")
            };
            assert_eq!(track.0, [1; 32]);
            assert!((stretch.from_ns - 7_000_000_000 - from_ns).abs() < 2_000);
            assert!((stretch.until_ns - 7_000_000_000 - until_ns).abs() < 2_000);
        }
    }

    #[test]
    fn a_repeated_missing_or_silent_frame_is_detected() {
        let sound = song(0, 48_000);
        for (from, to, again) in [(0, 48_000, 24_000), (24_001, 48_000, 24_000)] {
            let mut decoder = decoder();
            decoder.hear(0.0, FRAME_NS, &sound[..2 * again]);
            decoder.hear(
                again as f64 * FRAME_NS,
                FRAME_NS,
                &sound[2 * from.max(again - 1)..2 * to],
            );
            decoder.end();
            let heard = decoder.heard();
            let broken = heard.windows(2).filter(|pair| match (&pair[0].sound, &pair[1].sound) {
                (Sound::Song { until_ns, .. }, Sound::Song { from_ns, .. }) => {
                    (until_ns - from_ns).abs() > 15_000
                }
                _ => true,
            });
            assert_eq!(broken.count(), 1, "{heard:?}");
        }

        let mut decoder = decoder();
        let mut silent = sound.clone();
        silent[40_000..40_002].fill(0.0);
        decoder.hear(0.0, FRAME_NS, &silent);
        decoder.end();
        assert_eq!(kinds(&decoder.heard()), ["song", "silence", "song"]);
    }
}
