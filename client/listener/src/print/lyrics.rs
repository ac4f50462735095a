//! Lyrics, and which of their lines are being sung.

use std::ops::Range;

use jam_proto::time::Flicks;
use jam_proto::wire::v1::{LyricLine, SongLyrics};

use super::text;

/// The lines that began last. Empty before the first one, and for lyrics without times.
pub fn current(lyrics: &SongLyrics, position: Flicks) -> Range<usize> {
    let now_ms = position.as_nanos() / 1_000_000;
    let end =
        lyrics.lines.partition_point(|line| lyrics.synced && i64::from(line.start_ms) <= now_ms);
    let begun = &lyrics.lines[..end];
    begun.partition_point(|line| line.start_ms < begun[end - 1].start_ms)..end
}

/// All lines with their times, and a mark at the `current` ones.
pub fn page(lyrics: &SongLyrics, current: &Range<usize>) -> String {
    let shown = |(at, line): (usize, &LyricLine)| {
        let words = text::clean(&line.text);
        if !lyrics.synced {
            return words;
        }
        let mark = if current.contains(&at) { '▶' } else { ' ' };
        let time = text::clock(Flicks::from_frames(line.start_ms.into(), 1000));
        format!("{mark} {time:>5}  {words}").trim_end().to_owned()
    };
    lyrics.lines.iter().enumerate().map(shown).collect::<Vec<_>>().join("\n")
}
