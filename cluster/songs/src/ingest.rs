//! What a node does once with each new song: it finds out what it is, or why it can't be taken.
//!
//! Its segments are cut by `segments`, and its renditions made by `rendering`.

use std::sync::Arc;

use jam_media::{Limits, Refusal, SongInfo, inspect, inspect_early, title_from_file_name};
use jam_proto::convert::cut_tag;
use jam_proto::ids::TrackId;
use jam_proto::limits::SONG_SECS_MAX;
use jam_proto::wire::v1::{self as wire, Track};
use jam_world::{Cursor, File};

/// What was found in a song, by name.
#[derive(Debug, Default)]
pub(crate) struct Found {
    pub(crate) to_keep: Vec<(&'static str, Vec<u8>)>,
    /// Frames that are missing at the song's end.
    pub(crate) missing_frames: u64,
}

impl Found {
    /// Takes it from what is known of a song.
    fn take(info: &mut SongInfo) -> Self {
        let waveform = Some(("waveform", std::mem::take(&mut info.waveform)));
        let cover = info.cover.take().map(|cover| ("cover", cover.bytes.into_vec()));
        let to_keep = waveform.into_iter().chain(cover).collect();
        Self { to_keep, missing_frames: info.missing_frames }
    }
}

const LIMITS: Limits = Limits { secs_max: SONG_SECS_MAX };

/// Inspects a whole file: what it is, and what was found in it. Decodes all of it: blocks for
/// seconds per hour of music.
pub(crate) fn ingest(
    file: Arc<dyn File>,
    id: TrackId,
    bytes: u64,
    file_name: &str,
) -> Result<(Track, Found), Refusal> {
    let info = inspect(jam_media::source(Cursor::new(file), bytes), LIMITS)?;
    Ok(taken(info, id, bytes, file_name))
}

/// As [`ingest`], of a file that makes its readers wait for what is not there yet. `None`: only the
/// whole file tells.
pub(crate) fn ingest_early(
    file: Arc<dyn File>,
    id: TrackId,
    bytes: u64,
    file_name: &str,
) -> Option<(Track, Found)> {
    let open = || jam_media::source(Cursor::new(file.clone()), bytes);
    Some(taken(inspect_early(open, LIMITS)?, id, bytes, file_name))
}

/// As [`ingest`], of a long song, of which it decodes only excerpts. `None`: only all of it tells.
pub(crate) fn estimate(
    file: Arc<dyn File>,
    id: TrackId,
    bytes: u64,
    file_name: &str,
) -> Option<(Track, Found)> {
    let open = || jam_media::source(Cursor::new(file.clone()), bytes);
    let (track, found) = taken(jam_media::estimate::estimate(open, LIMITS)?, id, bytes, file_name);
    Some((Track { estimated: true, ..track }, found))
}

/// Whether the tags of a whole file mark it as explicit. Blocks.
pub(crate) fn is_explicit(file: Arc<dyn File>, bytes: u64) -> bool {
    let header = jam_media::read_header(jam_media::source(Cursor::new(file), bytes), LIMITS);
    header.is_ok_and(|header| header.details.explicit)
}

fn taken(mut info: SongInfo, id: TrackId, bytes: u64, file_name: &str) -> (Track, Found) {
    if info.missing_frames > 0 {
        let ms = info.missing_frames * 1000 / u64::from(info.sample_rate.max(1));
        tracing::info!(track = %id, "the last {ms} ms of this song are missing, and the rest is kept");
    }
    let found = Found::take(&mut info);
    (track(info, id, bytes, file_name), found)
}

fn track(info: SongInfo, id: TrackId, bytes: u64, file_name: &str) -> Track {
    let title = info.tags.title.unwrap_or_else(|| title_from_file_name(file_name));
    Track {
        id: id.to_wire(),
        title: cut_tag(title),
        artist: cut_tag(info.tags.artist.unwrap_or_default()),
        album: cut_tag(info.tags.album.unwrap_or_default()),
        album_artist: cut_tag(info.tags.album_artist.unwrap_or_default()),
        frames: info.frames,
        sample_rate: info.sample_rate,
        channels: info.channels,
        codec: info.codec,
        bytes,
        loudness: info.loudness.map(|loudness| wire::Loudness {
            integrated: loudness.integrated,
            true_peak: loudness.true_peak,
        }),
        derived: Vec::new(),
        rendered: false,
        explicit: false,
        estimated: false,
    }
}
