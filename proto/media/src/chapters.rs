//! The chapters of an episode or an audiobook: ID3 `CHAP` frames, Vorbis comments, and both kinds
//! that MP4 has.

mod mp4;

use lofty::id3::v2::Frame;
use symphonia::core::meta::{ChapterGroup, ChapterGroupItem, StandardTag};

use crate::demux::Demux;
use crate::header::guarded;
use crate::{Source, clean, fields};

/// Chapters that are read of one file.
const CHAPTERS_MAX: usize = 2_000;

/// A point to seek to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chapter {
    /// From the start of the file.
    pub start_ms: u32,
    /// Cleaned as by [`clean`]; may be empty.
    pub title: String,
}

/// A file's chapters by start. There are none if they can't be read.
pub fn read_chapters(source: Source) -> Vec<Chapter> {
    let read = guarded(source, |file| {
        let mut found = mp4::chapters(&mut file.open(), file.length).unwrap_or_default();
        for frame in fields::read_id3(&mut file.open()).iter().flatten() {
            if let Frame::Chapter(it) = frame {
                found.push(Chapter::new(it.times.start.into(), it.title().unwrap_or_default()));
            }
        }
        if found.is_empty() {
            let demux = Demux::open(file.open())?;
            found.extend(demux.reader.iter().filter_map(|it| it.chapters()).flat_map(of_group));
        }
        Ok(found)
    });
    let mut chapters = read.unwrap_or_default();
    chapters.sort_by_key(|chapter| chapter.start_ms);
    chapters.dedup_by_key(|chapter| chapter.start_ms);
    chapters.truncate(CHAPTERS_MAX);
    chapters
}

impl Chapter {
    fn new(start_ms: u64, title: &str) -> Self {
        Self { start_ms: u32::try_from(start_ms).unwrap_or(u32::MAX), title: clean(title) }
    }
}

fn of_group(group: &ChapterGroup) -> impl Iterator<Item = Chapter> {
    group.items.iter().filter_map(|item| {
        let ChapterGroupItem::Chapter(chapter) = item else { return None };
        let title = chapter.tags.iter().find_map(|tag| match &tag.std {
            Some(StandardTag::ChapterTitle(title)) => Some(title.as_str()),
            _ => None,
        });
        let start_ms = chapter.start_time.as_millis().try_into().ok()?;
        Some(Chapter::new(start_ms, title.unwrap_or_default()))
    })
}
