//! What the nodes know of a song beyond its entry: its format, its loudness, its waveform and its
//! cover.

use std::path::{Path, PathBuf};
use std::time::Duration;

use jam_listener::net::connection::nodes::NodeDirectory;
use jam_media::{COVER_BYTES_MAX, square_pixels};
use jam_proto::ids::TrackId;
use jam_proto::wire::v1 as wire;
use tokio::time::{sleep, timeout};

/// Pixels of a cover's side: twice what the largest cover on the screen has.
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
    /// Peaks from 0 to 255; empty: there is none.
    pub waveform: Vec<u8>,
    /// [`COVER_SIDE`] rows of as many pixels.
    pub cover: Option<Vec<[u8; 3]>>,
    pub cover_file: Option<CoverFile>,
    pub chapters: Vec<wire::Chapter>,
}

/// A cover on this machine, for the desktop, which has no token to ask a node with. It is removed
/// when this is dropped.
pub(super) struct CoverFile(pub PathBuf);

impl CoverFile {
    /// Blocks.
    fn write(folder: &Path, id: TrackId, bytes: &[u8]) -> Option<Self> {
        std::fs::create_dir_all(folder).ok()?;
        // Desktops keep pictures by their paths, and two listeners may share the folder.
        let file = Self(
            std::path::absolute(folder).ok()?.join(format!("{:016x}-{id}", rand::random::<u64>())),
        );
        std::fs::write(&file.0, bytes).ok()?;
        Some(file)
    }
}

impl Drop for CoverFile {
    fn drop(&mut self) {
        // One that stays takes some space in a cache.
        let _ = std::fs::remove_file(&self.0);
    }
}

/// Asks the nodes, and keeps what they give. With `covers`, the cover is also written into that
/// folder.
pub(super) async fn fetch(
    nodes: &NodeDirectory,
    id: TrackId,
    user: &str,
    covers: Option<PathBuf>,
    found: impl Fn(Details),
) {
    for _ in 0..TRIES {
        if let Ok(Some(details)) = timeout(TRY_TIMEOUT, ask(nodes, id, user, covers.clone())).await
        {
            let is_whole = details.waveform.is_empty() != has(&details.track, "waveform")
                && details.cover.is_some() == has(&details.track, "cover");
            found(details);
            if is_whole {
                return;
            }
        }
        sleep(PAUSE).await;
    }
}

async fn ask(
    nodes: &NodeDirectory,
    id: TrackId,
    user: &str,
    covers: Option<PathBuf>,
) -> Option<Details> {
    let node = nodes.dial_next().await?;
    let reply = node.songs().have(wire::HaveRequest { id: id.to_wire() }).await.ok()?;
    let track = reply.into_inner().track?;
    let waveform = node.page(&format!("/audio/{id}/waveform"), WAVEFORM_BYTES_MAX).await;
    let picture = match has(&track, "cover") {
        true => node.page(&format!("/audio/{id}/cover"), COVER_BYTES_MAX).await,
        false => None,
    };
    let decoding = tokio::task::spawn_blocking(move || {
        let picture = picture?;
        let pixels = square_pixels(&picture, COVER_SIDE as u32)?;
        Some((pixels, covers.and_then(|folder| CoverFile::write(&folder, id, &picture))))
    });
    let (cover, cover_file) = decoding.await.ok()?.unzip();
    let waveform = waveform.unwrap_or_default().to_vec();
    let chapters = super::podcasts::chapters(&node, id, user).await.unwrap_or_default();
    Some(Details { id, track, chapters, waveform, cover, cover_file: cover_file.flatten() })
}

fn has(track: &wire::Track, name: &str) -> bool {
    track.derived.iter().any(|derived| derived.name == name)
}
