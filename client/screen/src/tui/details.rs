//! Fetches the details of a song that its entry lacks: its format, loudness, waveform, cover and
//! chapters.

use std::path::{Path, PathBuf};
use std::time::Duration;

use jam_listener::net::connection::nodes::NodeDirectory;
use jam_media::{COVER_BYTES_MAX, square_pixels};
use jam_proto::ids::TrackId;
use jam_proto::wire::v1 as wire;
use tokio::time::{sleep, timeout};

/// The side of a cover in pixels. It is twice that of the largest cover on the screen.
pub(super) const COVER_SIDE: usize = 80;
/// A waveform has at most 1,000 points of a byte each.
const WAVEFORM_BYTES_MAX: usize = 1000;
/// Each try asks another node. Nothing depends on the answer.
const TRIES: u32 = 5;
const TRY_TIMEOUT: Duration = Duration::from_secs(20);
const PAUSE: Duration = Duration::from_secs(2);

/// The details of one song.
pub(super) struct Details {
    pub id: TrackId,
    pub track: wire::Track,
    /// Peaks from 0 to 255. It is empty if there is no waveform.
    pub waveform: Vec<u8>,
    /// [`COVER_SIDE`] rows of as many pixels.
    pub cover: Option<Vec<[u8; 3]>>,
    pub cover_file: Option<CoverFile>,
    pub chapters: Vec<wire::Chapter>,
}

/// A cover in a local file, for the desktop, which has no token to fetch it from a node. The file
/// is removed when this is dropped.
pub(super) struct CoverFile {
    pub path: PathBuf,
}

impl CoverFile {
    /// Returns `None` on any error, and the desktop then shows no cover. Blocks.
    fn write(folder: &Path, id: TrackId, bytes: &[u8]) -> Option<Self> {
        std::fs::create_dir_all(folder).ok()?;
        let folder = std::path::absolute(folder).ok()?;

        // The name is unique because desktops cache pictures by their paths, and because two
        // listeners may share the folder.
        let name = format!("{:016x}-{id}", rand::random::<u64>());
        let file = Self { path: folder.join(name) };
        std::fs::write(&file.path, bytes).ok()?;
        Some(file)
    }
}

impl Drop for CoverFile {
    fn drop(&mut self) {
        // A file that is left behind only takes some space in the cache.
        let _ = std::fs::remove_file(&self.path);
    }
}

/// Passes each answer to `found`, and tries again until the details are complete. If `covers` is
/// set, the cover is also written into that folder.
pub(super) async fn fetch(
    nodes: &NodeDirectory,
    id: TrackId,
    user: &str,
    covers: Option<PathBuf>,
    found: impl Fn(Details),
) {
    for _ in 0..TRIES {
        let attempt = timeout(TRY_TIMEOUT, fetch_once(nodes, id, user, covers.clone()));
        if let Ok(Some(details)) = attempt.await {
            let has_waveform = !details.waveform.is_empty();
            let is_complete = has_waveform == has_derived(&details.track, "waveform")
                && details.cover.is_some() == has_derived(&details.track, "cover");
            found(details);
            if is_complete {
                return;
            }
        }
        sleep(PAUSE).await;
    }
}

/// Asks the next node. Returns `None` if it does not answer, or does not have the track.
async fn fetch_once(
    nodes: &NodeDirectory,
    id: TrackId,
    user: &str,
    covers: Option<PathBuf>,
) -> Option<Details> {
    let node = nodes.dial_next().await?;
    let reply = node.songs().have(wire::HaveRequest { id: id.to_wire() }).await.ok()?;
    let track = reply.into_inner().track?;

    let waveform = node.page(&format!("/audio/{id}/waveform"), WAVEFORM_BYTES_MAX).await;
    let picture = if has_derived(&track, "cover") {
        node.page(&format!("/audio/{id}/cover"), COVER_BYTES_MAX).await
    } else {
        None
    };

    let waveform = waveform.unwrap_or_default().to_vec();
    let chapters = super::podcasts::chapters(&node, id, user).await.unwrap_or_default();
    let mut details = Details { id, track, chapters, waveform, cover: None, cover_file: None };
    let Some(picture) = picture else { return Some(details) };

    let decoding = tokio::task::spawn_blocking(move || {
        details.cover = square_pixels(&picture, COVER_SIDE as u32);
        if let Some(folder) = covers
            && details.cover.is_some()
        {
            details.cover_file = CoverFile::write(&folder, id, &picture);
        }
        details
    });
    decoding.await.ok()
}

/// Whether the cluster has derived a file of this name from the track.
fn has_derived(track: &wire::Track, name: &str) -> bool {
    track.derived.iter().any(|derived| derived.name == name)
}
