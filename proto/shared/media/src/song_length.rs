//! Works out a song's length from its counted packets and from what its container declares.
//!
//! Each container has its own way to declare a length and to mark the encoder's padding.
//! [`ending`] finds the declared length, which reveals a truncated file. [`trimmed_frames`] removes
//! the delay and the padding.

use std::collections::VecDeque;

use symphonia::core::codecs::audio::well_known::{CODEC_ID_ALAC, CODEC_ID_FLAC};
use symphonia::core::formats::well_known::{
    FORMAT_ID_AIFF, FORMAT_ID_CAF, FORMAT_ID_FLAC, FORMAT_ID_ISOMP4, FORMAT_ID_MKV, FORMAT_ID_MP3,
    FORMAT_ID_OGG, FORMAT_ID_WAVE,
};

use crate::codec_names::is_pcm;
use crate::demux::{Demux, PositionedPacket};
use crate::ending::Ending;
use crate::frame_headers;

/// The most packets in an Ogg page, which has up to 255 segments.
const PAGE_PACKETS_MAX: usize = 255;
const NANOS_PER_SEC: u128 = 1_000_000_000;
/// A length that is off by up to this much is attributed to timestamps in milliseconds.
const ROUNDING_TOLERANCE_MS: u64 = 2;

/// A summary of all packets of a song.
#[derive(Default)]
pub(crate) struct PacketStats {
    /// The end of the raw timeline.
    pub(crate) end: u64,
    /// The frames in the longest packet.
    packet_frames: u64,
    /// The start positions of the last [`PAGE_PACKETS_MAX`] packets.
    last_starts: VecDeque<u64>,
}

impl PacketStats {
    pub(crate) fn add(&mut self, packet: &PositionedPacket) {
        self.packet_frames = self.packet_frames.max(packet.frames);
        self.end = self.end.max(packet.start + packet.frames);

        if self.last_starts.len() == PAGE_PACKETS_MAX {
            self.last_starts.pop_front();
        }
        self.last_starts.push_back(packet.start);
    }

    /// Where the raw timeline would end without its last `packets` packets.
    fn end_without_last(&self, packets: usize) -> u64 {
        let first = self.last_starts.len().checked_sub(packets);
        first.and_then(|first| self.last_starts.get(first)).copied().unwrap_or(self.end)
    }
}

/// Compares the packets that were found with the length that the headers declare. `facts` is given
/// for MP3, MP2 and ADTS files.
pub(crate) fn ending(
    demux: &Demux,
    stats: &PacketStats,
    facts: Option<&frame_headers::Facts>,
) -> Ending {
    let ends_mid_packet = match facts {
        Some(facts) => facts.ends_mid_frame,
        None if demux.format == FORMAT_ID_MKV => {
            demux.ends_mid_packet && is_truncated_matroska(demux)
        }
        None => demux.ends_mid_packet,
    };

    Ending {
        found: stats.end,
        declared: declared_end(demux, stats, facts),
        partial: if ends_mid_packet { stats.packet_frames } else { 0 },
        rate: demux.sample_rate(),
    }
}

/// Where the raw timeline should end according to the container, if that is known.
fn declared_end(
    demux: &Demux,
    stats: &PacketStats,
    facts: Option<&frame_headers::Facts>,
) -> Option<u64> {
    let page = demux.truncated_page;

    match demux.format {
        FORMAT_ID_OGG if page.frames > 0 => {
            Some(stats.end_without_last(page.whole_packets).saturating_add(page.frames))
        }
        FORMAT_ID_WAVE | FORMAT_ID_AIFF | FORMAT_ID_CAF if demux.missing_frames > 0 => {
            Some(stats.end.saturating_add(demux.missing_frames))
        }
        // Matroska declares the duration of its longest track, which may not be the audio. So it is
        // used only if the file is known to be truncated.
        FORMAT_ID_MKV if is_truncated_matroska(demux) => demux.duration,
        FORMAT_ID_OGG | FORMAT_ID_WAVE | FORMAT_ID_AIFF | FORMAT_ID_MKV => None,
        FORMAT_ID_FLAC => demux.track.num_frames.filter(|frames| *frames > 0),
        FORMAT_ID_ISOMP4 => declared_mp4_end(demux, stats),
        FORMAT_ID_CAF => {
            let declared = demux.rescale_caf_frames(demux.track.num_frames?);
            // Encoders list the last packet at full length, so a shortfall of less than one packet
            // is normal.
            let shortfall_min = if is_pcm(demux.params.codec) { 1 } else { stats.packet_frames };
            (declared.saturating_sub(stats.end) >= shortfall_min).then_some(declared)
        }
        _ => Some(declared_xing_packets(facts?)? * stats.packet_frames),
    }
}

fn is_truncated_matroska(demux: &Demux) -> bool {
    demux.matroska.as_ref().is_some_and(|facts| facts.is_truncated)
}

/// The number of packets that a Xing tag declares. Some encoders count the tag's own frame, so one
/// extra is tolerated. If junk within the file accounts for the lost frames, nothing is missing at
/// the end, and the number of frames that were found is returned.
fn declared_xing_packets(facts: &frame_headers::Facts) -> Option<u64> {
    let junk_bytes = facts.total_bytes - facts.frame_bytes;
    let junk_frames = junk_bytes * facts.frames / facts.frame_bytes.max(1);
    let lost_frames = facts.declared_frames?.saturating_sub(facts.frames + 1);

    let is_truncated = lost_frames > junk_frames + junk_frames / 4;
    Some(if is_truncated { facts.frames + 1 + lost_frames } else { facts.frames })
}

/// The length that an MP4's audio track declares. In a fragmented file, the track's duration covers
/// a part at most, so the packets that the fragments list are used instead.
fn declared_mp4_end(demux: &Demux, stats: &PacketStats) -> Option<u64> {
    let facts = demux.mp4.as_ref()?;
    let track = demux.track.id;

    if facts.is_fragmented() {
        let packets = facts.fragment_packets(track);
        return facts.is_truncated().then(|| packets.saturating_mul(stats.packet_frames));
    }

    let declared = demux.time_to_frames(facts.duration_of(track)?);
    if is_rounding_error(demux, stats.end, declared) { None } else { Some(declared) }
}

/// Like [`trimmed_frames`], for a file whose frame headers have been read.
pub(crate) fn checked_frames(demux: &Demux, end: u64, facts: Option<&frame_headers::Facts>) -> u64 {
    // If the tag's frame count is wrong, it can't say where the padding is either.
    let has_tag = demux.format == FORMAT_ID_MP3 && demux.track.padding.is_some();
    if has_tag && facts.is_some_and(frame_headers::Facts::contradicts_xing_tag) {
        return end.saturating_sub(demux.delay);
    }
    trimmed_frames(demux, end)
}

/// The length of the song without the encoder's delay and padding, given that its raw timeline ends
/// at `end`.
pub(crate) fn trimmed_frames(demux: &Demux, end: u64) -> u64 {
    let after_delay = end.saturating_sub(demux.delay);

    let declared = match demux.format {
        FORMAT_ID_MKV => demux.matroska.as_ref().map(|facts| {
            let padding_ns = u128::from(facts.discarded_ns(demux.track.id));
            let rate = u128::from(demux.sample_rate());
            let padding = padding_ns * rate / NANOS_PER_SEC;
            after_delay.saturating_sub(u64::try_from(padding).unwrap_or(u64::MAX))
        }),
        FORMAT_ID_CAF => demux.track.num_frames.map(|frames| demux.rescale_caf_frames(frames)),
        FORMAT_ID_MP3 => match demux.track.padding {
            Some(padding) => Some(after_delay.saturating_sub(u64::from(padding))),
            None => demux.tags.gapless.map(|gapless| gapless.frames),
        },
        FORMAT_ID_ISOMP4 => match demux.tags.gapless {
            Some(gapless) => Some(gapless.frames),
            None => edited_mp4_frames(demux)
                .filter(|frames| !is_rounding_error(demux, after_delay, *frames)),
        },
        _ => None,
    };

    declared.map_or(after_delay, |declared| declared.min(after_delay))
}

/// The length of an MP4 according to its edit list and its packet durations. The edit list often
/// counts in milliseconds, so the packet durations are used if the two differ only by rounding.
fn edited_mp4_frames(demux: &Demux) -> Option<u64> {
    // A fragmented file has no durations in its header, and the index of one fragment does not
    // cover the others.
    let facts = demux.mp4.as_ref().filter(|facts| !facts.is_fragmented())?;
    let duration = demux.track.duration.filter(|duration| duration.get() > 0)?;
    let by_durations = demux.time_to_frames(duration.get()).saturating_sub(demux.delay);

    let timescale = u64::from(facts.movie_timescale());
    let edit_ticks = facts.edit_of(demux.track.id).map_or(0, |edit| edit.duration);
    if edit_ticks == 0 || timescale == 0 {
        return Some(by_durations);
    }

    let rate = u64::from(demux.sample_rate());
    let by_edit = u128::from(edit_ticks) * u128::from(rate) / u128::from(timescale);
    let by_edit = u64::try_from(by_edit).ok()?;
    let frames_per_tick = rate / timescale + 1;
    Some(if by_edit.abs_diff(by_durations) <= frames_per_tick { by_durations } else { by_edit })
}

/// Whether the length that an MP4 declares for a lossless song is only slightly off.
///
/// Lossless encoders add no padding, and their packets state their own length. So a small
/// difference means that the MP4's timestamps were taken from a container that counts milliseconds.
fn is_rounding_error(demux: &Demux, found: u64, declared: u64) -> bool {
    let is_lossless = matches!(demux.params.codec, CODEC_ID_ALAC | CODEC_ID_FLAC);
    let rate = u64::from(demux.sample_rate());
    let tolerance = ROUNDING_TOLERANCE_MS * rate / 1000;
    is_lossless && found.abs_diff(declared) <= tolerance
}
