//! What a song is found by, besides its title and artist.

use jam_proto::wire::log::v1::ItemDetails;

/// Folders further out usually hold the whole collection.
const FOLDERS_MAX: usize = 4;

/// Its album, its composer, further artists, and the folders of an untagged file.
pub(super) fn context(details: &ItemDetails) -> String {
    let path = details.file.as_ref().map(|file| String::from_utf8_lossy(&file.path));
    let mut parts = path.as_deref().unwrap_or_default().rsplit('/');
    let is_untagged = seems_untagged(details, parts.next().unwrap_or_default());
    let folders = parts.take(if is_untagged { FOLDERS_MAX } else { 0 });
    let credits = details.artists.iter().chain(&details.album_artists).map(|it| it.name.as_str());
    let mut text = details.album.clone();
    for name in credits.chain([details.composer.as_str()]).chain(folders) {
        if !details.artist.contains(name) && details.album != name {
            text.extend([" ", name]);
        }
    }
    text
}

/// Its decade and genres.
pub(super) fn keywords(details: &ItemDetails) -> String {
    let year = details.date.get(..4).and_then(|year| year.parse().ok());
    let mut text = year.map(jam_search::decade).unwrap_or_default();
    text.extend(details.genres.iter().flat_map(|genre| [" ", &genre.name]));
    text
}

/// The details do not say which of them were taken from the path.
fn seems_untagged(details: &ItemDetails, file_name: &str) -> bool {
    details.artist.is_empty()
        || details.album.is_empty()
        || (details.genres.is_empty() || details.date.is_empty())
            && file_name.replace('_', " ").contains(&details.title)
}
