//! The requests for playlists and segments.

use std::time::Duration;

use jam_fetch::{Fetcher, Request, Url, address};
use jam_sender::hls::{
    self, HlsError, Media, PLAYLIST_BYTES_MAX, Playlist, Resource, SEGMENT_BYTES_MAX,
};
use tokio::time::{Instant, timeout};

use crate::live::station_client::problem::Problem;

const PARTIAL_CONTENT: u16 = 206;

#[derive(Clone)]
pub(super) struct Requests(pub Fetcher);

/// One version of a media playlist.
pub(super) struct Loaded {
    /// Where it is reloaded from.
    pub url: Url,
    /// Where the redirects ended. Its links are relative to this.
    pub base: Url,
    pub media: Media,
    /// When it was requested.
    pub at: Instant,
    /// The time from that request to the next one.
    pub interval: Duration,
}

impl Loaded {
    pub(super) fn new(url: Url, base: Url, media: Media, at: Instant) -> Self {
        let interval = media.retry_interval();
        Self { url, base, media, at, interval }
    }

    pub(super) fn newest_sequence(&self) -> Option<u64> {
        self.media.segments.last().map(|segment| segment.sequence)
    }
}

impl Requests {
    pub(super) async fn playlist(&self, url: &Url) -> Result<Loaded, Problem> {
        // A playlist of several hours is larger than a segment, but compresses very well.
        let request = Request::get(url.clone()).header("accept-encoding", "gzip");
        let at = Instant::now();
        let response = self.0.send(request).await?.success()?;
        let base = response.url().clone();
        let text = response.bytes(PLAYLIST_BYTES_MAX).await?;
        match hls::parse(&text)? {
            Playlist::Media(media) => Ok(Loaded::new(url.clone(), base, media, at)),
            Playlist::Master(_) => {
                Err(HlsError::Playlist("leads to another master playlist").into())
            }
        }
    }

    pub(super) async fn resource(&self, base: &Url, wanted: &Resource) -> Result<Vec<u8>, Problem> {
        let mut request = Request::get(address::resolve(base, &wanted.link)?);
        if let Some(range) = wanted.range {
            request = request.header("range", format!("bytes={}-{}", range.start, range.end - 1));
        }

        let response = self.0.send(request).await?.success()?;
        let is_partial = response.status() == PARTIAL_CONTENT;
        let bytes = response.bytes(SEGMENT_BYTES_MAX).await?;
        match wanted.range {
            // The server has ignored the range.
            Some(range) if !is_partial => {
                Ok(bytes.get(range.start..range.end).ok_or(HlsError::Damaged)?.to_vec())
            }
            _ => Ok(bytes),
        }
    }
}

pub(super) async fn within<T>(
    limit: Duration,
    request: impl Future<Output = Result<T, Problem>>,
) -> Result<T, Problem> {
    timeout(limit, request).await.map_err(|_| Problem::no_answer())?
}
