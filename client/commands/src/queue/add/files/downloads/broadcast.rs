//! Recognises the live streams that yt-dlp takes for songs.
//!
//! yt-dlp does not mark a radio stream as live, nor HLS in an `<audio>` element. It would record
//! the first without end, and save the current segments of the second. So Jam requests the address
//! that yt-dlp has chosen, under the rules of `jam-fetch`.

use std::path::Path;
use std::time::Duration;

use jam_fetch::{Fetcher, Request, Response, address};
use serde::Deserialize;
use tokio::time::sleep;

use super::is_radio_stream;

/// The file in which yt-dlp describes what it is about to download, and the template for that.
pub(super) const SOURCE_FILE: &str = "source";
pub(super) const SOURCE_TEMPLATE: &str = "before_dl:%(.{url,protocol,duration,format_id})j";
/// The head start of yt-dlp, because an address may be valid for only one request.
const HEAD_START: Duration = Duration::from_secs(2);
const PLAYLIST_BYTES_MAX: usize = 1 << 20;

/// The format that yt-dlp has chosen.
#[derive(Deserialize)]
pub(super) struct Source {
    pub format_id: Option<String>,
    url: String,
    protocol: String,
    duration: Option<f64>,
}

impl Source {
    pub fn read(folder: &Path) -> Option<Self> {
        serde_json::from_slice(&std::fs::read(folder.join(SOURCE_FILE)).ok()?).ok()
    }

    pub fn is_hls(&self) -> bool {
        self.protocol.starts_with("m3u8")
    }

    /// An address that Jam can't fetch counts as a song, since yt-dlp may well be able to.
    async fn is_live(&self, fetcher: &Fetcher) -> bool {
        if self.duration.is_some() {
            return false;
        }
        let Ok(url) = address::parse(&self.url) else { return false };
        let response = fetcher.send(Request::get(url)).await.and_then(Response::success);
        let Ok(response) = response else { return false };

        if self.is_hls() {
            response.bytes(PLAYLIST_BYTES_MAX).await.is_ok_and(|bytes| is_live_playlist(&bytes))
        } else {
            is_radio_stream(&response)
        }
    }
}

/// Returns only if the running download into `folder` turns out to be live.
pub(super) async fn detected(fetcher: &Fetcher, folder: &Path) {
    let source = loop {
        let source = Source::read(folder);
        sleep(HEAD_START).await;
        if let Some(source) = source {
            break source;
        }
    };
    if !source.is_live(fetcher).await {
        std::future::pending::<()>().await;
    }
}

/// Whether the finished download in `folder` is only a part of a live HLS stream.
pub(super) async fn is_fragment(fetcher: &Fetcher, folder: &Path) -> bool {
    match Source::read(folder) {
        Some(source) if source.is_hls() => source.is_live(fetcher).await,
        _ => false,
    }
}

/// Whether this is an HLS media playlist that may still grow (RFC 8216, section 6.2.1).
fn is_live_playlist(bytes: &[u8]) -> bool {
    let text = String::from_utf8_lossy(bytes);
    let is_complete = text.contains("#EXT-X-ENDLIST") || text.contains("#EXT-X-PLAYLIST-TYPE:VOD");
    text.contains("#EXTINF") && !is_complete
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_playlist_without_an_end_is_live() {
        assert!(is_live_playlist(b"#EXTM3U\n#EXTINF:4,\n7.ts\n"));
        assert!(!is_live_playlist(b"#EXTM3U\n#EXTINF:4,\n7.ts\n#EXT-X-ENDLIST\n"));
        assert!(!is_live_playlist(b"<html>Log in</html>"));
    }
}
