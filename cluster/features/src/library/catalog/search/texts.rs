//! The texts that a song is found by, besides its title and artist.

use jam_files::names::is_audio_extension;
use jam_proto::wire::log::v1::ItemDetails;

/// Folders further out usually hold the whole collection.
const FOLDERS_MAX: usize = 4;

/// A song's album, its composer, its further artists, and the folders of an untagged file.
pub(super) fn context(details: &ItemDetails) -> String {
    let path = details.file.as_ref().map(|file| String::from_utf8_lossy(&file.path));
    let mut parts = path.as_deref().unwrap_or_default().rsplit('/');
    let is_untagged = seems_untagged(details, parts.next().unwrap_or_default());
    let folders = parts.take(if is_untagged { FOLDERS_MAX } else { 0 });

    let credits =
        details.artists.iter().chain(&details.album_artists).map(|credit| credit.name.as_str());
    let mut text = details.album.clone();
    for name in credits.chain([details.composer.as_str()]).chain(folders) {
        if !details.artist.contains(name) && details.album != name {
            text.extend([" ", name]);
        }
    }
    text
}

/// A song's year, decade and genres.
pub(super) fn keywords(details: &ItemDetails) -> String {
    let year: Option<u32> = details.date.get(..4).and_then(|year| year.parse().ok());
    let mut text =
        year.map(|year| format!("{year} {}", jam_search::decade(year))).unwrap_or_default();
    text.extend(details.genres.iter().flat_map(|genre| [" ", &genre.name]));
    text
}

/// If the words are the name of an audio file, returns that name without its extension, and then
/// without its track number too.
pub(super) fn titles_in_file_name(words: &str) -> Vec<&str> {
    let Some((stem, extension)) = words.trim().rsplit_once('.') else { return Vec::new() };
    if !is_audio_extension(extension.as_ref()) {
        return Vec::new();
    }

    let rest = stem.trim_start_matches(|c: char| c.is_ascii_digit() || c == '-');
    let title = rest.trim_start_matches([' ', '.', '-', '_']);
    let prefix = &stem[..stem.len() - title.len()];
    // Digits without a separator after them belong to the title, as in `4ever`.
    let is_numbered = prefix.ends_with(|c: char| !c.is_ascii_digit());
    if is_numbered && !title.is_empty() { vec![stem, title] } else { vec![stem] }
}

/// Guesses whether a file lacks tags. The details do not say which of them were taken from the
/// path.
fn seems_untagged(details: &ItemDetails, file_name: &str) -> bool {
    if details.artist.is_empty() || details.album.is_empty() {
        return true;
    }

    let lacks_genre_or_date = details.genres.is_empty() || details.date.is_empty();
    lacks_genre_or_date && file_name.replace('_', " ").contains(&details.title)
}

#[cfg(test)]
mod tests {
    use super::titles_in_file_name;

    #[test]
    fn a_file_name_is_read_with_and_without_its_number() {
        for (name, titles) in [
            ("01 Pier.mp3", &["01 Pier", "Pier"][..]),
            ("2-03. 1979.FLAC", &["2-03. 1979", "1979"]),
            ("01-tern-pier.ogg", &["01-tern-pier", "tern-pier"]),
            ("1979.mp3", &["1979"]),
            ("4ever.mp3", &["4ever"]),
            ("01 Mr.Big", &[]),
        ] {
            assert_eq!(titles_in_file_name(name), titles);
        }
    }
}
