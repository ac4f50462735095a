//! Verifies the cached segments again and again, since they may become corrupt on the disk, and
//! reports problems with the cache.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::sleep;

use super::cache::SongCache;
use super::local::LocalRendition;
use super::window::SegmentId;
use crate::net::news::News;

/// One of the ready segments is verified this often.
const REREAD_EVERY: Duration = Duration::from_secs(1);

impl SongCache {
    /// Verifies the ready segments in turn, for ever. A corrupt one is fetched again.
    pub(super) async fn keep_checked(&self) {
        let mut last = None;
        loop {
            sleep(REREAD_EVERY).await;
            let Some((segment, rendition)) = self.next_ready(last) else { continue };
            last = Some(segment);

            let segments = self.segments.clone();
            let read = move || Ok(segments.verify(&rendition, segment.index).map(drop));
            let is_missing = matches!(self.on_disk(read).await, Ok(None));
            // A segment outside the window may just have been evicted.
            if is_missing && self.window.load().contains(segment) {
                self.reporter.tell(News::Trouble(
                    "a song in the cache is corrupt; it is fetched again".to_owned(),
                ));
            }
        }
    }

    /// Reports, once, that a segment could not be written. It is kept in memory, like those after
    /// it.
    pub(super) fn report_unwritable(&self, error: &io::Error) {
        if !self.has_reported_unwritable.swap(true, Ordering::Relaxed) {
            self.reporter.tell(News::Trouble(format!(
                "can't write the song cache: {error}; songs are kept in memory; free some space or pass --cache-dir"
            )));
        }
    }

    /// The ready segment that follows `last`. After the final one, it starts over with the first.
    pub(super) fn next_ready(
        &self,
        last: Option<SegmentId>,
    ) -> Option<(SegmentId, Arc<LocalRendition>)> {
        let mut first = None;
        let mut next: Option<(SegmentId, Arc<LocalRendition>)> = None;
        for (track, known) in self.known.load().iter() {
            for rendition in known.song.renditions().iter() {
                let count = rendition.manifest.segments().len();
                for index in (0..count).filter(|index| rendition.is_ready(*index)) {
                    let segment = SegmentId { track: *track, quality: rendition.quality, index };
                    let least = if Some(segment) > last { &mut next } else { &mut first };
                    if least.as_ref().is_none_or(|(least, _)| segment < *least) {
                        *least = Some((segment, rendition.clone()));
                    }
                }
            }
        }
        next.or(first)
    }
}
