//! Songs on their way: from this machine's files to the cluster, and from the cluster, in segments,
//! into a disk cache.
//!
//! [`cache::SongCache`] is the only place that fetches; the player reads along what is here
//! (`track_source`) and asks first how far it reaches. What to fetch next and at which quality is
//! thought out in [`plan`] and [`quality`], which are pure.

pub mod cache;
mod cdn;
pub mod disk;
mod downloads;
pub(crate) mod fetch;
pub(crate) mod local;
mod locate;
mod lyrics;
mod manifests;
pub mod order;
pub mod plan;
pub mod playlist;
pub mod prepare;
pub mod quality;
mod receipt;
mod rendition_reader;
mod retry_queue;
mod scrub;
mod sheets;
pub mod steady;
mod throughput;
pub(crate) mod track_source;
pub mod upload;
mod window;

use std::io::{self, Read};
use std::path::Path;

use jam_media::Tags;
use jam_proto::convert::cut_tag;
use jam_proto::ids::TrackId;

/// The id of a song's bytes, and how many they are. Reads all of them.
pub fn hash(bytes: impl Read) -> io::Result<(TrackId, u64)> {
    let mut hasher = blake3::Hasher::new();
    hasher.update_reader(bytes)?;
    Ok((TrackId(*hasher.finalize().as_bytes()), hasher.count()))
}

/// What a song is called, by its tags or else its file's name, as a node would have it. None: it is
/// no song that can be read. Blocks.
pub fn title(path: &Path) -> Option<String> {
    Some(title_of(&jam_media::tags(path).ok()?, path))
}

/// The same, of a file whose tags are known.
pub fn title_of(tags: &Tags, path: &Path) -> String {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let title = tags.title.clone();
    cut_tag(title.unwrap_or_else(|| jam_media::title_from_file_name(&name)))
}
