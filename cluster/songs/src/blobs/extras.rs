//! What an uploader sends beside a file, to make up for what the file lacks.

use jam_media::{Cover, Tags, clean, title_from_file_name};
use jam_proto::convert::cut_tag;
use jam_proto::wire::v1::Track;

/// The cover and the names for a file that has none of its own.
#[derive(Default)]
pub struct Extras {
    /// A picture from beside the song.
    pub cover: Option<Cover>,
    /// Only the title, the artist and the album apply.
    pub tags: Tags,
}

/// Gives a track the `supplied` names that its file lacks. Without a title of its own, it has been
/// named after `file_name`.
pub(super) fn fill_names(track: &mut Track, file_name: &str, supplied: &Tags) {
    let is_untitled = track.title == cut_tag(title_from_file_name(file_name));
    let title = tag(supplied.title.as_deref());
    if is_untitled && !title.is_empty() {
        track.title = title;
    }

    if track.artist.is_empty() {
        track.artist = tag(supplied.artist.as_deref());
    }
    if track.album.is_empty() {
        track.album = tag(supplied.album.as_deref());
    }
}

fn tag(text: Option<&str>) -> String {
    cut_tag(clean(text.unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use jam_proto::limits::TAG_BYTES_MAX;

    use super::*;

    fn supplied(text: &str) -> Tags {
        let mut tags = Tags::default();
        for name in [&mut tags.title, &mut tags.artist, &mut tags.album] {
            *name = Some(text.to_owned());
        }
        tags
    }

    #[test]
    fn the_files_own_tags_take_precedence() {
        let mut track = Track { title: "Ebb".into(), album: "Tides".into(), ..Track::default() };
        fill_names(&mut track, "song.mp3", &supplied("AC/DC"));
        assert_eq!([track.title, track.artist, track.album], ["Ebb", "AC/DC", "Tides"]);
    }

    #[test]
    fn a_supplied_title_is_treated_like_a_tag() {
        let long = "a".repeat(TAG_BYTES_MAX + 1);
        for (text, title) in [
            ("No. 5: Who / What?", "No. 5: Who / What?"),
            ("Ebb\nFlow", "Ebb Flow"),
            (" ", "song"),
            (long.as_str(), &long[..TAG_BYTES_MAX]),
        ] {
            let mut track = Track { title: "song".into(), ..Track::default() };
            fill_names(&mut track, "song.mp3", &supplied(text));
            assert_eq!(track.title, title);
        }
    }
}
