//! Decodes a whole song in parallel, and measures its loudness and waveform.
//!
//! The packets are split into *runs* of consecutive packets. Each run starts with a reset decoder,
//! which is first given the run's [`Preroll`]. The runs depend only on the song, so the result is
//! the same on any number of cores.
//!
//! The calling thread reads the packets, several threads decode the runs, and one thread measures
//! the decoded runs in order. Bounded channels keep each stage at most a few runs ahead of the
//! next, since a decoded run takes a megabyte.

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
use crate::packet_decoder::{AudioFormat, Outcome, PacketDecoder, Spec};
use crate::preroll::Preroll;
use crate::sampling::Sampling;
use crate::waveform::Waveform;

/// A run ends after this many frames, about three seconds. Its preroll is at most a tenth of that.
const RUN_FRAMES: u64 = 1 << 17;
/// The memory limit for a run's packets, and separately for its preroll. It is needed because some
/// packets have no frames, and a file may have any number of them.
const RUN_BYTES: usize = 1 << 20;
/// The memory that a packet takes in addition to its data.
const PACKET_OVERHEAD_BYTES: usize = 256;
/// The most decoder threads. The measuring thread keeps up with about this many.
const DECODERS_MAX: usize = 4;
/// This many packets at the start may fail without being counted. A file that was cut out of a
/// longer one starts with packets that depend on missing data.
const EXEMPT_FIRST_PACKETS: u64 = 2;

/// The result of decoding and measuring a song.
pub(crate) struct Analysis {
    /// This is `None` if no packet decoded to any frames.
    pub(crate) format: Option<AudioFormat>,
    /// This is `None` if the song is silent or very short.
    pub(crate) loudness: Option<Loudness>,
    pub(crate) waveform: Waveform,
    pub(crate) outcomes: Outcomes,
}

/// Counts how the packets decoded.
#[derive(Default)]
pub(crate) struct Outcomes {
    /// The packets that were given to a decoder, not counting preroll.
    pub(crate) packets: u64,
    /// The packets that did not decode.
    pub(crate) failed: u64,
    /// The packets whose rate or channels differ from the song's.
    pub(crate) changed: u64,
    /// A description of the first such difference.
    pub(crate) first_change: Option<String>,
}

impl Outcomes {
    /// Adds the outcomes of the following run.
    fn add(&mut self, later: Self) {
        self.packets += later.packets;
        self.failed += later.failed;
        self.changed += later.changed;
        self.first_change = self.first_change.take().or(later.first_change);
    }
}

/// Collects a song's packets into runs, and submits the runs for decoding.
pub(crate) struct Runs<'a> {
    params: &'a AudioCodecParameters,
    /// Decodes the first packets, to learn the format that all runs must have.
    probe_decoder: PacketDecoder,
    preroll: Preroll,
    /// If this is `None`, every packet is decoded.
    sampling: Option<Sampling>,
    /// The latest packets, as many as the next one needs as preroll.
    recent: VecDeque<Arc<PositionedPacket>>,
    /// The run that is being collected, with its length and its memory use.
    run: Run,
    run_frames: u64,
    run_bytes: usize,
    /// The number of packets that were pushed so far.
    packets: u64,
    /// Sends runs to the decoder threads.
    jobs: SyncSender<Job>,
    /// Sends the measuring thread a receiver for each run's result, in the order of the song.
    results_in_order: SyncSender<Receiver<Decoded>>,
    /// Buffers that the measuring thread has finished with. A new one costs a page fault for every
    /// 512 frames.
    spare_buffers: Receiver<Vec<f32>>,
    /// A thread has panicked, so no more runs are submitted. [`analyze`] passes the panic on.
    has_stopped: bool,
}

#[derive(Default)]
struct Run {
    /// The packets that its decoder must be given first.
    preroll: Vec<Arc<PositionedPacket>>,
    packets: Vec<Arc<PositionedPacket>>,
    /// The number of packets that were pushed before this run was started.
    earlier_packets: u64,
    spec: Option<Spec>,
    /// An empty buffer with enough capacity for its samples.
    buffer: Vec<f32>,
}

struct Job {
    run: Run,
    result: SyncSender<Decoded>,
}

/// A decoded run.
#[derive(Default)]
struct Decoded {
    /// There is more than one span only if the run has gaps.
    spans: Vec<Span>,
    format: Option<AudioFormat>,
    outcomes: Outcomes,
}

/// Stereo samples without a gap.
struct Span {
    /// Their position on the raw timeline.
    start: u64,
    samples: Vec<f32>,
}

/// Decodes and measures the packets that `read` pushes, or only those that `sampling` selects. The
/// first `delay` frames are not measured. Returns the result of `read` with the analysis.
///
/// # Errors
/// If there is no decoder for `params`, or [`Refusal::Unreadable`] if a thread can't be started.
pub(crate) fn analyze<T>(
    params: &AudioCodecParameters,
    rate: u32,
    delay: u64,
    sampling: Option<Sampling>,
    read: impl FnOnce(&mut Runs<'_>) -> T,
) -> Result<(T, Analysis), Refusal> {
    let probe_decoder = PacketDecoder::new(params)?;
    let decoders = thread::available_parallelism().map_or(1, NonZero::get).min(DECODERS_MAX);
    let (job_sender, job_receiver) = sync_channel(decoders);
    let (result_sender, result_receiver) = sync_channel(decoders);
    let job_receiver = Mutex::new(job_receiver);

    thread::scope(|scope| {
        // The senders are owned by this closure, so that the other threads end if it panics.
        let jobs = job_sender;
        let results_in_order = result_sender;
        let job_queue = &job_receiver;
        let (spare_sender, spare_buffers) = sync_channel(decoders + 1);

        let no_thread = |error: io::Error| {
            Refusal::Unreadable(format!("there is no thread left to decode it: {error}"))
        };
        let measure_runs = move || measure(result_receiver, spare_sender, rate, delay);
        let measuring = spawn(scope, "jam-measure", measure_runs).map_err(no_thread)?;
        for _ in 0..decoders {
            spawn(scope, "jam-decode", move || decode_jobs(params, job_queue))
                .map_err(no_thread)?;
        }

        let mut runs = Runs {
            params,
            probe_decoder,
            preroll: Preroll::of(params.codec),
            sampling,
            recent: VecDeque::new(),
            run: Run::default(),
            run_frames: 0,
            run_bytes: 0,
            packets: 0,
            jobs,
            results_in_order,
            spare_buffers,
            has_stopped: false,
        };
        let read_result = read(&mut runs);
        runs.submit();

        // Dropping the senders lets the other threads finish.
        drop(runs);
        let analysis = measuring.join().unwrap_or_else(|panic| resume_unwind(panic));
        Ok((read_result, analysis))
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
    /// Adds the song's next packet.
    pub(crate) fn push(&mut self, packet: PositionedPacket) {
        if self.run.earlier_packets == 0 && self.probe_decoder.format().is_none() {
            self.probe_decoder.decode(&packet, &mut Vec::new());
        }

        let packet = Arc::new(packet);
        if self.sampling.is_none_or(|sampling| sampling.includes(packet.start, packet.frames)) {
            if self.run.packets.is_empty() {
                self.run.preroll = self.recent.iter().cloned().collect();
            }
            self.run_frames += packet.frames;
            self.run_bytes += memory_use(&packet);
            self.run.packets.push(packet.clone());
        } else if !self.run.packets.is_empty() {
            // An excerpt has ended.
            self.submit();
        }
        self.packets += 1;

        if self.preroll != Preroll::None {
            self.preroll.trim(&mut self.recent);
            self.recent.push_back(packet);
            while self.recent.iter().map(|packet| memory_use(packet)).sum::<usize>() > RUN_BYTES {
                self.recent.pop_front();
            }
        }

        if self.run_frames >= RUN_FRAMES || self.run_bytes >= RUN_BYTES {
            self.submit();
        }
    }

    /// Passes the current run on for decoding, and starts the next one.
    fn submit(&mut self) {
        let next = Run { earlier_packets: self.packets, ..Run::default() };
        let mut run = std::mem::replace(&mut self.run, next);
        let is_large = self.run_bytes > 2 * RUN_BYTES;

        run.spec = self.probe_decoder.spec();
        // If no buffer is spare, a new one is allocated.
        run.buffer = self.spare_buffers.try_recv().unwrap_or_default();
        run.buffer.reserve_exact(2 * self.run_frames as usize);
        self.run_frames = 0;
        self.run_bytes = 0;

        let (result, result_receiver) = sync_channel(1);
        if self.has_stopped || self.results_in_order.send(result_receiver).is_err() {
            self.has_stopped = true;
        } else if is_large {
            // A packet may have 64 MiB. Decoding it here keeps only one such packet in memory.
            let decoded = run.decode(self.params, &mut None);
            // This fails only if the measuring thread has panicked, which `analyze` passes on.
            let _ = result.send(decoded);
        } else {
            self.has_stopped = self.jobs.send(Job { run, result }).is_err();
        }
    }
}

fn memory_use(positioned: &PositionedPacket) -> usize {
    positioned.packet.data.len() + PACKET_OVERHEAD_BYTES
}

/// The body of a decoder thread. It ends when the queue is closed.
fn decode_jobs(params: &AudioCodecParameters, jobs: &Mutex<Receiver<Job>>) {
    let mut reusable = None;
    loop {
        // The lock is held while waiting for a job, but not while decoding it.
        let job = jobs.lock().unwrap_or_else(PoisonError::into_inner).recv();
        let Ok(Job { run, result }) = job else { return };

        // The decoders read untrusted input. If one panics, `result` is dropped unused, which makes
        // the measuring thread panic in turn. This thread keeps serving the queue until then.
        if let Ok(decoded) = catch_unwind(AssertUnwindSafe(|| run.decode(params, &mut reusable))) {
            // This fails only if the measuring thread has panicked, which `analyze` passes on.
            let _ = result.send(decoded);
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
        let mut packet_decoder = reusable.take().unwrap_or_else(new_decoder).with_spec(self.spec);

        let mut discarded = Vec::new();
        for packet in &self.preroll {
            discarded.clear();
            packet_decoder.decode(packet, &mut discarded);
        }

        let mut decoded = Decoded::default();
        let mut previous_end = None;
        for (packet, number) in self.packets.iter().zip(self.earlier_packets + 1..) {
            if previous_end != Some(packet.start) {
                let samples = std::mem::take(&mut self.buffer);
                decoded.spans.push(Span { start: packet.start, samples });
            }
            previous_end = Some(packet.start + packet.frames);

            let span = decoded.spans.last_mut().expect("there is one for it");
            match packet_decoder.decode(packet, &mut span.samples) {
                Outcome::Complete => {}
                Outcome::Failed if number <= EXEMPT_FIRST_PACKETS => {}
                Outcome::Failed => decoded.outcomes.failed += 1,
                Outcome::FormatChanged(change) => {
                    decoded.outcomes.changed += 1;
                    decoded.outcomes.first_change.get_or_insert(change);
                }
            }
        }
        decoded.format = packet_decoder.format();
        decoded.outcomes.packets = self.packets.len() as u64;

        // A Vorbis decoder is slow to make, because of its codebooks, and a reset clears all of its
        // state. Others are cheap, and a reset may keep some state, such as a noise generator's.
        if params.codec == CODEC_ID_VORBIS {
            packet_decoder.reset();
            *reusable = Some(packet_decoder);
        }
        decoded
    }
}

/// The body of the measuring thread. It waits for each run's result in the order of the song.
fn measure(
    results: Receiver<Receiver<Decoded>>,
    spare_buffers: SyncSender<Vec<f32>>,
    rate: u32,
    delay: u64,
) -> Analysis {
    let mut meter = Meter::new(rate, delay);
    let mut waveform = Waveform::new(delay);
    let mut format: Option<AudioFormat> = None;
    let mut outcomes = Outcomes::default();

    for result in results {
        let run = result.recv().expect("a decoder gives back what it took");
        for span in &run.spans {
            meter.add_samples(&span.samples);
            waveform.add_samples(span.start, &span.samples);
        }
        format = format.or(run.format);
        outcomes.add(run.outcomes);

        // The first span has the run's buffer.
        if let Some(mut span) = run.spans.into_iter().next() {
            span.samples.clear();
            // If there are enough spare buffers, this one is freed.
            let _ = spare_buffers.try_send(span.samples);
        }
    }

    Analysis { format, loudness: meter.loudness(), waveform, outcomes }
}

#[cfg(test)]
mod tests {
    use symphonia::core::audio::layouts;
    use symphonia::core::codecs::audio::well_known::CODEC_ID_OPUS;
    use symphonia::core::packet::Packet;
    use symphonia::core::units::{Duration, Timestamp};

    use super::*;

    /// A file of 2 GiB may consist of nothing but such packets.
    #[test]
    fn packets_without_frames_do_not_pile_up() {
        let mut params = AudioCodecParameters::new();
        params.for_codec(CODEC_ID_OPUS).with_sample_rate(48_000);
        params.with_channels(layouts::CHANNEL_LAYOUT_STEREO);

        let (most, analysis) = analyze(&params, 48_000, 0, None, |runs| {
            let held = (0..100_000).map(|_| {
                let packet = Packet::new(0, Timestamp::ZERO, Duration::ZERO, vec![0xff; 100]);
                runs.push(PositionedPacket { packet, start: 0, frames: 0, skip: 0, decoded: 0 });
                runs.recent.len().max(runs.run.packets.len())
            });
            held.max()
        })
        .expect("there are threads");

        assert!(most <= Some(RUN_BYTES / PACKET_OVERHEAD_BYTES), "{most:?}");
        assert_eq!(analysis.loudness, None);
    }
}
