//! Live sound for the player: the chunks that have arrived, and their samples.
//!
//! The renderer plays a stream like a song whose frames lie on the grid of chunks. So it has the
//! timing, the drift correction and the fades of songs, and a chunk that is missing moves no other.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use jam_proto::ids::EntryId;
use jam_proto::live::chunk::{FRAMES, PACKET_FRAMES, PACKETS};
use jam_proto::wire::v1::LiveChunk;
use opusic_c::{Channels, Decoder, SampleRate};

use super::SampleSource;
use super::ring::CHANNELS;

/// What is decoded before the first frame that is heard: 240 ms, as for a song's segments.
const PREROLL_PACKETS: u64 = 12;

/// A stream within one clock epoch. In another epoch, a chunk's number stands for another instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StreamKey {
    /// The stream's id.
    pub stream: EntryId,
    /// The clock epoch.
    pub epoch: u64,
}

type Held = BTreeMap<(StreamKey, i64), Arc<LiveChunk>>;

/// The chunks on this machine. The player's owner adds and drops them.
#[derive(Default)]
pub struct LiveChunks(Mutex<Held>);

impl LiveChunks {
    /// Adds a chunk, unless it is here already.
    pub fn insert(&self, stream: EntryId, chunk: LiveChunk) {
        let key = StreamKey { stream, epoch: chunk.epoch };
        self.held().entry((key, chunk.number)).or_insert_with(|| Arc::new(chunk));
    }

    /// Drops all chunks but those of `key` from the number `from` on.
    pub fn keep_only(&self, key: StreamKey, from: i64) {
        self.held().retain(|(other, number), _| *other == key && *number >= from);
    }

    /// The chunk with this number, if it is here.
    pub fn get(&self, key: StreamKey, number: i64) -> Option<Arc<LiveChunk>> {
        self.held().get(&(key, number)).cloned()
    }

    /// The last chunk that is here and whose number is at most `number`.
    pub fn last_up_to(&self, key: StreamKey, number: i64) -> Option<Arc<LiveChunk>> {
        let held = self.held();
        let (_, chunk) = held.range((key, i64::MIN)..=(key, number)).next_back()?;
        Some(chunk.clone())
    }

    /// The end of the frames that follow `frame` without a gap. Frames count from the start of the
    /// chunk `first`.
    pub(crate) fn here_until(&self, key: StreamKey, first: i64, frame: u64) -> u64 {
        let held = self.held();
        let mut index = frame / FRAMES as u64;
        while held.contains_key(&(key, first + index as i64)) {
            index += 1;
        }
        frame.max(index * FRAMES as u64)
    }

    fn held(&self) -> MutexGuard<'_, Held> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Decodes a stream. Its frames count from the start of the chunk `first`, and it never ends.
pub(crate) struct LiveSource {
    chunks: Arc<LiveChunks>,
    key: StreamKey,
    first: i64,
    /// Created anew after each seek.
    decoder: Option<Decoder>,
    frame: u64,
    next_packet: u64,
    /// The samples of the packet before `next_packet`.
    samples: Vec<f32>,
}

impl LiveSource {
    pub fn new(chunks: Arc<LiveChunks>, key: StreamKey, first: i64) -> Self {
        let samples = vec![0.0; PACKET_FRAMES * CHANNELS];
        Self { chunks, key, first, decoder: None, frame: 0, next_packet: 0, samples }
    }

    /// Decodes the next packet into `samples`. A packet that is missing, damaged or of another
    /// length is silence.
    fn decode_next(&mut self) {
        let number = self.first + (self.next_packet / PACKETS as u64) as i64;
        let index = (self.next_packet % PACKETS as u64) as usize;
        self.next_packet += 1;

        if self.decoder.is_none() {
            self.decoder = Decoder::new(Channels::Stereo, SampleRate::Hz48000).ok();
        }

        let chunk = self.chunks.get(self.key, number);
        let packet = chunk.as_ref().and_then(|chunk| chunk.packets.get(index));
        let frames = match (&mut self.decoder, packet) {
            (Some(decoder), Some(packet)) if !packet.is_empty() => {
                decoder.decode_float_to_slice(packet, &mut self.samples, false).ok()
            }
            _ => None,
        };

        if frames != Some(PACKET_FRAMES) {
            self.samples.fill(0.0);
        }
    }
}

impl SampleSource for LiveSource {
    fn seek(&mut self, frame: u64) {
        self.decoder = None;
        self.frame = frame;
        self.next_packet = (frame / PACKET_FRAMES as u64).saturating_sub(PREROLL_PACKETS);
    }

    fn read(&mut self, out: &mut [f32]) -> usize {
        let mut done = 0;
        while done < out.len() {
            while self.next_packet <= self.frame / PACKET_FRAMES as u64 {
                self.decode_next();
            }

            let rest = &self.samples[(self.frame % PACKET_FRAMES as u64) as usize * CHANNELS..];
            let count = rest.len().min(out.len() - done);
            out[done..done + count].copy_from_slice(&rest[..count]);
            done += count;
            self.frame += (count / CHANNELS) as u64;
        }
        out.len() / CHANNELS
    }

    fn failure(&self) -> Option<&str> {
        None
    }
}
