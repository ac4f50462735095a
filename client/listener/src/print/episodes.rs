//! Episodes and chapters as text.

use jam_proto::time::Flicks;
use jam_proto::wire::v1::{Chapter, Episode, PodcastShow};

use super::{dates, text};

/// How far the user has heard it.
pub fn progress(episode: &Episode) -> String {
    match episode.position_ms {
        _ if episode.finished => "played".to_owned(),
        0 => "unplayed".to_owned(),
        ms => format!("at {}", text::clock(Flicks::from_millis(ms.into()))),
    }
}

/// `YYYY-MM-DD`, or nothing if it is unknown.
pub fn date(episode: &Episode) -> String {
    let Ok(unix @ 1..) = u32::try_from(episode.published_unix) else { return String::new() };
    dates::day(unix.into())
}

/// How many episodes a show has, and how many of them are unfinished.
pub fn contents(show: &PodcastShow) -> String {
    let count = text::count(show.episodes as usize, if show.book { "part" } else { "episode" });
    format!("{count}, {} to hear", show.unfinished)
}

/// The index of the chapter that contains a position.
pub fn chapter_at(chapters: &[Chapter], position: Flicks) -> Option<usize> {
    chapters.iter().rposition(|chapter| Flicks::from_millis(chapter.start_ms.into()) <= position)
}
