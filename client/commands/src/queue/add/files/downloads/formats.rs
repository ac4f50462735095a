//! Which of a page's formats yt-dlp takes, and whether Jam plays the result.
//!
//! Pages often state no codec, or a wrong one, so only the downloaded file can tell.

use std::path::Path;

use jam_files::convert::{Convertible, Ffmpeg};
use jam_listener::error::Failure;
use jam_media::{Limits, Refusal};
use jam_proto::limits::SONG_SECS_MAX;

use super::broadcast::Source;
use super::not_a_song;

/// WebM usually holds Opus, and M4A holds AAC. Neither needs converting.
const PREFERENCE: &str = "bestaudio[ext=webm]/bestaudio[ext=m4a]/bestaudio/best";
/// This command makes a file that Jam plays from any format, with the song's names as tags.
pub(super) const BY_HAND: &str = "run `yt-dlp --no-playlist -x --audio-format flac --embed-metadata LINK`, which needs ffmpeg, and add the file that it saves";

/// The value of `--format` that takes the best format whose id is not in `tried`.
pub(super) fn selector(tried: &[String]) -> String {
    let mut selector = format!("({PREFERENCE})");
    for id in tried {
        let escaped = id.replace('\\', r"\\").replace('\'', r"\'");
        selector += &format!("[format_id!='{escaped}']");
    }
    selector
}

/// Fails if Jam neither plays nor converts the format of the `song` that yt-dlp has downloaded into
/// `folder`. This decodes all of it, and blocks for seconds per hour of music.
pub(super) fn expect_playable(song: &Path, folder: &Path) -> Result<(), Failure> {
    let Err(refusal) = inspect(song) else { return Ok(()) };

    let has_ffmpeg = Ffmpeg::find(folder).is_some();
    let is_convertible = Convertible::of(&refusal).is_some();
    if has_ffmpeg && is_convertible {
        return Ok(());
    }

    // With ffmpeg, yt-dlp moves the sound of HLS from MPEG-TS into MP4.
    let is_hls = Source::read(folder).is_some_and(|source| source.is_hls());
    let advice = match refusal {
        // No other format would do better, and the upload reports these.
        Refusal::TooLong { .. } | Refusal::Unreadable(_) => return Ok(()),
        Refusal::EmptyFile | Refusal::NoAudioTrack | Refusal::NoSound => "check the link",
        _ if !has_ffmpeg && (is_convertible || is_hls) => "install ffmpeg, and try again",
        _ => BY_HAND,
    };

    // A refusal's own advice, after its semicolon, is for somebody who has the file.
    let message = refusal.to_string();
    let reason = message.split(';').next().unwrap_or_default();
    Err(not_a_song(format!("Jam can't play what yt-dlp has downloaded ({reason}); {advice}")))
}

/// Makes the checks of an upload: those of this machine, and then those of a node.
fn inspect(song: &Path) -> Result<(), Refusal> {
    let limits = Limits { secs_max: SONG_SECS_MAX };
    let open = || jam_media::file(song).map_err(|error| Refusal::Unreadable(error.to_string()));
    jam_media::read_header(open()?, limits)?;
    jam_media::inspect(open()?, limits)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_formats_id_cannot_end_its_filter() {
        let selector = selector(&["251".to_owned(), r"a'b\".to_owned()]);
        assert!(selector.ends_with(r"best)[format_id!='251'][format_id!='a\'b\\']"), "{selector}");
    }

    #[test]
    fn the_advice_for_a_foreign_format_needs_no_file() {
        let folder = tempfile::tempdir().expect("a folder");
        let song = folder.path().join("song.flv");
        std::fs::write(&song, b"FLV\x01 and more bytes").expect("a file");

        let failure = expect_playable(&song, folder.path()).expect_err("it is refused").to_string();
        assert!(failure.contains("Flash video") && failure.ends_with(BY_HAND), "{failure}");
        assert!(!failure.contains("convert it"), "{failure}");
    }
}
