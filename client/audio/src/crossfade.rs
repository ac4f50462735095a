//! The second voice: the previous song, which fades out under the start of the current one.

use jam_proto::event::Entry;
use jam_proto::ids::EntryId;
use jam_proto::room::{FadeGains, Room, Tail};
use jam_proto::time::{Flicks, SharedTime};

use super::PlayerState;
use super::due::{Due, Playhead, Song};
use super::library::Library;
use super::ring::CHANNELS;
use super::spliced_source::SplicedSource;

/// An outgoing song that becomes available during its fade rises to its gain in this time.
const LATE_RAMP: Flicks = Flicks::from_millis(20);

/// A fade that is being rendered. Its gains are a function of shared time, so every player mixes
/// the same, whenever it joins.
pub struct Crossfade {
    /// Plays the outgoing song. Without it, the current song still fades in.
    pub source: Option<SplicedSource>,
    tail: Tail,
    /// When the source was added, if the fade began without it.
    added_at: Option<SharedTime>,
    /// The gains at the end of the last block.
    gains: FadeGains,
    /// The samples of the outgoing song, kept so that a block needs no allocation.
    samples: Vec<f32>,
}

/// A tail's song as if it were still current.
pub fn due_of(tail: &Tail) -> Due {
    let song = Some(Song::of(&tail.entry));
    Due { state: PlayerState::Playing, song, origin: tail.from - tail.position }
}

/// Gives a tail the peaks that its songs have on this player, which may not normalize them.
pub fn as_played(mut tail: Tail, room: &Room, library: &Library) -> Tail {
    let played = |peak: f64, entry: &Entry| {
        let ratio = f64::from(library.gain(entry) / entry.gain.factor());
        // A peak at full scale may stand for a higher one.
        if peak < 1.0 { (peak * ratio).min(1.0) } else { peak }
    };

    tail.outgoing_peak = played(tail.outgoing_peak, &tail.entry);
    if let Some(incoming) = room.at(tail.from).entry {
        tail.incoming_peak = played(tail.incoming_peak, &incoming);
    }
    tail
}

impl Crossfade {
    /// Starts to render `tail` at `time`.
    pub fn new(tail: Tail, source: Option<SplicedSource>, time: SharedTime) -> Self {
        Self { source, gains: tail.gains_at(time), tail, added_at: None, samples: Vec::new() }
    }

    /// Adds the outgoing song to a fade that began without it.
    pub fn add_source(&mut self, source: SplicedSource, time: SharedTime) {
        self.source = Some(source);
        self.added_at = Some(time);
    }

    /// The outgoing song.
    pub fn entry(&self) -> EntryId {
        self.tail.entry.id
    }

    /// Whether this is the fade of `tail`.
    pub fn renders(&self, tail: &Tail) -> bool {
        self.tail.from == tail.from && self.entry() == tail.entry.id
    }

    /// Whether the outgoing song is silent by `time`.
    pub fn is_over(&self, time: SharedTime) -> bool {
        self.tail.from + self.tail.length <= time
    }

    /// Mixes the outgoing song into `out`, which holds the current song from the playhead on, at
    /// `step` flicks for each device frame.
    pub fn mix(&mut self, out: &mut [f32], playhead: Playhead, step: f64) {
        self.clear_samples(out.len());
        if let Some(source) = &mut self.source {
            let at = due_of(&self.tail).frame_at(playhead);
            let song_step = step * Song::of(&self.tail.entry).frames_per_flick();
            source.render(&mut self.samples, at, song_step);
        }

        let frames = (out.len() / CHANNELS) as f64;
        let first = self.gains_at(playhead.time());
        self.gains = self.gains_at(playhead.after(frames * step).time());
        self.add_samples(out, first);
    }

    fn gains_at(&self, time: SharedTime) -> FadeGains {
        let mut gains = self.tail.gains_at(time);
        if let Some(added_at) = self.added_at {
            let progress = time.since(added_at).0 as f64 / LATE_RAMP.0 as f64;
            gains.outgoing *= progress.clamp(0.0, 1.0);
        }
        gains
    }

    /// Like [`Self::mix`], but continues from the last block at its gains, for a fade-out. `rate`
    /// is the device's.
    pub fn mix_on(&mut self, out: &mut [f32], rate: u32) {
        self.clear_samples(out.len());
        if let Some(source) = &mut self.source {
            let step = f64::from(source.rate()) / f64::from(rate);
            source.render_on(&mut self.samples, step);
        }
        self.add_samples(out, self.gains);
    }

    fn clear_samples(&mut self, count: usize) {
        self.samples.clear();
        self.samples.resize(count, 0.0);
    }

    /// Mixes with gains that move from `first` to `self.gains`. A block is so short that a straight
    /// line matches the curves.
    fn add_samples(&self, out: &mut [f32], first: FadeGains) {
        let frames = (out.len() / CHANNELS) as f64;
        let pairs = out
            .as_chunks_mut::<CHANNELS>()
            .0
            .iter_mut()
            .zip(self.samples.as_chunks::<CHANNELS>().0);

        for (index, (current, previous)) in pairs.enumerate() {
            let between = |from: f64, to: f64| (from + (to - from) * index as f64 / frames) as f32;
            let incoming = between(first.incoming, self.gains.incoming);
            let outgoing = between(first.outgoing, self.gains.outgoing);
            for (sample, previous) in current.iter_mut().zip(previous) {
                *sample = *sample * incoming + previous * outgoing;
            }
        }
    }
}
