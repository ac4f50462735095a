//! Decodes a whole song in runs of packets, several at one time, while its sound is measured in
//! order beside it.
//!
//! Each run starts with a reset decoder, which first hears the packets before it that it needs
//! ([`Preroll`]). How long a run is depends on the song alone, so what is found is the same on any
//! number of cores. The one who reads the packets, the decoders and the one who measures are
//! threads, and none is ahead of the next by more than some runs: each has a megabyte of sound.

use std::collections::VecDeque;
use std::io;
use std::num::NonZero;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, Scope};

use symphonia::core::codecs::audio::AudioCodecParameters;
use symphonia::core::codecs::audio::well_known::CODEC_ID_VORBIS;

use crate::Refusal;
use crate::demux::PositionedPacket;
use crate::loudness::{Loudness, Meter};
use crate::packet_decoder::{Outcome, PacketDecoder, Spec};
use crate::preroll::Preroll;
use crate::sampling::Sample;
use crate::waveform::Waveform;

/// Frames of a run: three seconds. What a decoder needs before it is at most a tenth of that.
const RUN_FRAMES: u64 = 1 << 17;
/// Bytes of its packets, and of those before it: some packets have no frames at all, and a file may
/// have any number of them.
const RUN_BYTES: usize = 1 << 20;
/// What a packet takes besides its bytes.
const PACKET_BYTES: usize = 256;
/// Decoders at one time. Measuring keeps up with about so many.
const DECODERS_MAX: usize = 4;
/// A file cut out of a longer one starts with frames that need what is not there.
const FIRST_PACKETS: u64 = 2;

/// What was found in a song's sound.
pub(crate) struct Heard {
    /// Frames per second and channels, once a packet has been decoded.
    pub(crate) spec: Option<(u32, usize)>,
    /// None: it is silent, or very short.
    pub(crate) loudness: Option<Loudness>,
    pub(crate) waveform: Waveform,
    /// Packets that were given to a decoder.
    pub(crate) packets: u64,
    /// Packets that don't decode.
    pub(crate) failed: u64,
    /// Packets of another rate or number of channels than the song's, and how the first one
    /// differs.
    pub(crate) changed: u64,
    pub(crate) change: Option<String>,
}

/// Takes a song's packets, in order.
pub(crate) struct Runs<'a> {
    params: &'a AudioCodecParameters,
    /// Decodes the first packets, to know what all of them sound like.
    first: PacketDecoder,
    preroll: Preroll,
    /// None: every packet is decoded.
    sample: Option<Sample>,
    recent: VecDeque<Arc<PositionedPacket>>,
    run: Run,
    /// Of the run.
    frames: u64,
    bytes: usize,
    /// Packets so far.
    packets: u64,
    jobs: SyncSender<Job>,
    ordered: SyncSender<Receiver<Decoded>>,
    /// Buffers whose sound was measured. A new one costs a page fault for every 512 frames.
    spare: Receiver<Vec<f32>>,
    /// Nobody measures any more: a thread panicked, and so will whoever waits for it.
    is_over: bool,
}

#[derive(Default)]
struct Run {
    /// What its decoder must hear first.
    before: Vec<Arc<PositionedPacket>>,
    packets: Vec<Arc<PositionedPacket>>,
    /// Packets of the song before these.
    passed: u64,
    spec: Option<Spec>,
    /// Empty, with room for its sound.
    buffer: Vec<f32>,
}

struct Job {
    run: Run,
    give: SyncSender<Decoded>,
}

/// What a run came out as.
#[derive(Default)]
struct Decoded {
    /// Stereo samples without a hole, each with the frame of the raw line that they begin at.
    sound: Vec<(u64, Vec<f32>)>,
    spec: Option<(u32, usize)>,
    packets: u64,
    failed: u64,
    changed: u64,
    change: Option<String>,
}

/// Decodes and measures the packets that `read` gives, or a `sample` of them. `delay`: frames that
/// are not the song's, at its beginning.
///
/// # Errors
/// [`Refusal::Unreadable`] if there are no threads for it.
pub(crate) fn hear<T>(
    params: &AudioCodecParameters,
    rate: u32,
    delay: u64,
    sample: Option<Sample>,
    read: impl FnOnce(&mut Runs<'_>) -> T,
) -> Result<(T, Heard), Refusal> {
    let first = PacketDecoder::new(params)?;
    let decoders = thread::available_parallelism().map_or(1, NonZero::get).min(DECODERS_MAX);
    let (jobs, taken) = sync_channel(decoders);
    let (ordered, waiting) = sync_channel(decoders);
    let taken = Mutex::new(taken);
    thread::scope(|scope| {
        // Owned here, so that the others end if this thread panics.
        let (jobs, ordered, taken) = (jobs, ordered, &taken);
        let no_thread = |error: io::Error| {
            Refusal::Unreadable(format!("there is no thread left to decode it: {error}"))
        };
        let (give_back, spare) = sync_channel(decoders + 1);
        let measured =
            spawn(scope, "jam-measure", move || measure(waiting, give_back, rate, delay));
        let measured = measured.map_err(no_thread)?;
        for _ in 0..decoders {
            spawn(scope, "jam-decode", move || decode(params, taken)).map_err(no_thread)?;
        }
        let mut runs = Runs {
            params,
            first,
            preroll: Preroll::of(params.codec),
            sample,
            recent: VecDeque::new(),
            run: Run::default(),
            frames: 0,
            bytes: 0,
            packets: 0,
            jobs,
            ordered,
            spare,
            is_over: false,
        };
        let done = read(&mut runs);
        runs.hand_over();
        drop(runs);
        Ok((done, measured.join().unwrap_or_else(|panic| resume_unwind(panic))))
    })
}

fn spawn<'scope, T: Send + 'scope>(
    scope: &'scope Scope<'scope, '_>,
    name: &str,
    work: impl FnOnce() -> T + Send + 'scope,
) -> io::Result<thread::ScopedJoinHandle<'scope, T>> {
    thread::Builder::new().name(name.to_owned()).spawn_scoped(scope, work)
}

impl Runs<'_> {
    /// Takes the next packet.
    pub(crate) fn push(&mut self, placed: PositionedPacket) {
        if self.run.passed == 0 && self.first.spec().is_none() {
            self.first.decode(&placed, &mut Vec::new());
        }
        let placed = Arc::new(placed);
        if self.sample.is_none_or(|sample| sample.includes(placed.start, placed.frames)) {
            if self.run.packets.is_empty() {
                self.run.before = self.recent.iter().cloned().collect();
            }
            self.frames += placed.frames;
            self.bytes += weight(&placed);
            self.run.packets.push(placed.clone());
        } else if !self.run.packets.is_empty() {
            self.hand_over();
        }
        self.packets += 1;
        if self.preroll != Preroll::None {
            self.preroll.trim(&mut self.recent);
            self.recent.push_back(placed);
            while self.recent.iter().map(|placed| weight(placed)).sum::<usize>() > RUN_BYTES {
                self.recent.pop_front();
            }
        }
        if self.frames >= RUN_FRAMES || self.bytes >= RUN_BYTES {
            self.hand_over();
        }
    }

    fn hand_over(&mut self) {
        let next = Run { passed: self.packets, ..Run::default() };
        let run = std::mem::replace(&mut self.run, next);
        let is_large = self.bytes > 2 * RUN_BYTES;
        let mut buffer = self.spare.try_recv().unwrap_or_default();
        buffer.reserve_exact(2 * self.frames as usize);
        (self.frames, self.bytes) = (0, 0);
        let (give, decoded) = sync_channel(1);
        let run = Run { spec: self.first.whole_spec(), buffer, ..run };
        if self.is_over || self.ordered.send(decoded).is_err() {
            self.is_over = true;
        } else if is_large {
            // A packet may have 64 MiB: of these there is one at a time.
            let _ = give.send(run.decode(self.params, &mut None));
        } else {
            self.is_over = self.jobs.send(Job { run, give }).is_err();
        }
    }
}

fn weight(placed: &PositionedPacket) -> usize {
    placed.packet.data.len() + PACKET_BYTES
}

fn decode(params: &AudioCodecParameters, jobs: &Mutex<Receiver<Job>>) {
    let mut reusable = None;
    loop {
        // The lock is held while the next one is waited for, and never while one is decoded.
        let job = jobs.lock().unwrap_or_else(PoisonError::into_inner).recv();
        let Ok(Job { run, give }) = job else { return };
        // The parsers read what strangers send. A panic in one of them is for the one who measures
        // to pass on; the others go on until then.
        if let Ok(decoded) = catch_unwind(AssertUnwindSafe(|| run.decode(params, &mut reusable))) {
            let _ = give.send(decoded);
        }
    }
}

impl Run {
    /// `reusable` holds the decoder of an earlier run, if that is as good as a new one.
    fn decode(
        mut self,
        params: &AudioCodecParameters,
        reusable: &mut Option<PacketDecoder>,
    ) -> Decoded {
        let new_decoder = || PacketDecoder::new(params).expect("one was made before");
        let mut packet_decoder = reusable.take().unwrap_or_else(new_decoder).like(self.spec);
        let mut passed_over = Vec::new();
        for placed in &self.before {
            passed_over.clear();
            packet_decoder.decode(placed, &mut passed_over);
        }
        let mut out = Decoded::default();
        let mut end = None;
        for (placed, number) in self.packets.iter().zip(self.passed + 1..) {
            if end != Some(placed.start) {
                out.sound.push((placed.start, std::mem::take(&mut self.buffer)));
            }
            let (_, samples) = out.sound.last_mut().expect("there is one for it");
            match packet_decoder.decode(placed, samples) {
                Outcome::Whole => {}
                Outcome::Failed => out.failed += u64::from(number > FIRST_PACKETS),
                Outcome::Changed(how) => {
                    out.changed += 1;
                    out.change.get_or_insert(how);
                }
            }
            end = Some(placed.start + placed.frames);
        }
        out.spec = packet_decoder.spec();
        out.packets = self.packets.len() as u64;

        // A Vorbis decoder is slow to make, because of its codebooks, and a reset clears all of its
        // state. Others are cheap, and a reset may keep some state, such as a noise generator's.
        if params.codec == CODEC_ID_VORBIS {
            packet_decoder.reset();
            *reusable = Some(packet_decoder);
        }
        out
    }
}

fn measure(
    runs: Receiver<Receiver<Decoded>>,
    spare: SyncSender<Vec<f32>>,
    rate: u32,
    delay: u64,
) -> Heard {
    let mut meter = Meter::new(rate, delay);
    let mut heard = Heard {
        spec: None,
        loudness: None,
        waveform: Waveform::new(delay),
        packets: 0,
        failed: 0,
        changed: 0,
        change: None,
    };
    for run in runs {
        let run = run.recv().expect("a decoder gives back what it took");
        for (start, samples) in &run.sound {
            meter.hear(samples);
            heard.waveform.hear(*start, samples);
        }
        heard.spec = heard.spec.or(run.spec);
        heard.packets += run.packets;
        heard.failed += run.failed;
        heard.changed += run.changed;
        heard.change = heard.change.or(run.change);
        if let Some((_, mut buffer)) = run.sound.into_iter().next() {
            buffer.clear();
            // If there are enough, it is freed.
            let _ = spare.try_send(buffer);
        }
    }
    Heard { loudness: meter.loudness(), ..heard }
}

#[cfg(test)]
mod tests {
    use symphonia::core::audio::layouts;
    use symphonia::core::codecs::audio::well_known::CODEC_ID_OPUS;
    use symphonia::core::packet::Packet;
    use symphonia::core::units::{Duration, Timestamp};

    use super::*;

    /// A file of 2 GiB may have nothing else.
    #[test]
    fn packets_without_frames_do_not_pile_up() {
        let mut params = AudioCodecParameters::new();
        params.for_codec(CODEC_ID_OPUS).with_sample_rate(48_000);
        params.with_channels(layouts::CHANNEL_LAYOUT_STEREO);
        let (most, heard) = hear(&params, 48_000, 0, None, |runs| {
            let held = (0..100_000).map(|_| {
                let packet = Packet::new(0, Timestamp::ZERO, Duration::ZERO, vec![0xff; 100]);
                runs.push(PositionedPacket { packet, start: 0, frames: 0, skip: 0, decoded: 0 });
                runs.recent.len().max(runs.run.packets.len())
            });
            held.max()
        })
        .expect("there are threads");
        assert!(most <= Some(RUN_BYTES / PACKET_BYTES), "{most:?}");
        assert_eq!(heard.loudness, None);
    }
}
