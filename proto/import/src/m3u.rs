//! Writes a playlist as M3U8.

use std::path::Path;

use jam_media::clean;
use jam_proto::ids::TrackId;
use jam_proto::library::Selection;
use jam_proto::wire::v1::PlaylistEntry;

/// The first two lines of the file.
pub fn header(title: &str) -> String {
    format!("#EXTM3U\n#PLAYLIST:{}", clean(title))
}

/// The track of an entry that has no path. The export names such a song by its track, which an
/// import recognises.
pub fn track_without_file(entry: &PlaylistEntry) -> Option<TrackId> {
    if !entry.path.is_empty() {
        return None;
    }

    let song = entry.song.as_ref()?;
    match Selection::parse(&format!("track-{}", song.track))? {
        Selection::Track(track) => Some(track),
        _ => None,
    }
}

/// The two lines of a song in an M3U file.
pub fn entry(entry: &PlaylistEntry, location: &str) -> String {
    let song = entry.song.clone().unwrap_or_default();
    let name = if song.artist.is_empty() {
        song.title
    } else {
        format!("{} - {}", song.artist, song.title)
    };
    let rounded_secs = song.length_ms.saturating_add(500) / 1000;
    format!("#EXTINF:{rounded_secs},{}\n{location}", clean(&name))
}

/// The path of an entry's file, as a line of an M3U file.
pub fn file_location(entry: &PlaylistEntry, prefix: &Path) -> Option<String> {
    if entry.path.is_empty() {
        return None;
    }

    let path = join(prefix, &entry.path).replace(char::is_control, "?");
    // Players take a leading `#` for a comment, and trim a leading space.
    Some(if path.starts_with(['#', ' ']) { format!("./{path}") } else { path })
}

/// Continues a folder with its own separator, since it may be on another system than this one.
fn join(folder: &Path, relative: &str) -> String {
    let text = folder.to_string_lossy();
    if text.contains('\\') && !text.contains('/') {
        return format!("{}\\{}", text.trim_end_matches('\\'), relative.replace('/', "\\"));
    }
    folder.join(relative).to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_windows_folder_is_continued_with_backslashes() {
        for folder in [r"C:\Music", r"C:\Music\"] {
            assert_eq!(join(Path::new(folder), "Ann/01.mp3"), r"C:\Music\Ann\01.mp3");
        }
        assert_eq!(join(Path::new("/music/"), "Ann/01.mp3"), "/music/Ann/01.mp3");
    }
}
