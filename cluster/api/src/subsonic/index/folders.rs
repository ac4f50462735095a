//! The tree of folders, from the paths in the catalog. It reads no disk.

use std::collections::{BTreeMap, BTreeSet};

use jam_features::library::catalog::sort_key;
use jam_proto::library::{Item, ItemId, SourceId};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::ItemDetails;

use super::tags::{NO_ALBUM, NO_ARTIST, album_key};

/// By id.
pub(crate) type Folders = BTreeMap<String, Folder>;

#[derive(Default)]
pub(crate) struct Folder {
    /// Both are empty for the root of a source.
    pub name: String,
    pub parent: String,
    /// Folded names and ids.
    pub folders: BTreeSet<(String, String)>,
    pub songs: Vec<ItemId>,
    pub cover: Option<ItemId>,
    /// The key of the album that all of its own songs are on.
    pub album: Option<u64>,
}

pub(crate) fn build(state: &Shard, songs: &[ItemId]) -> Folders {
    let (mut all, mut ranked) = (Folders::new(), Vec::new());
    for item in songs.iter().filter_map(|id| state.library().item(*id)) {
        let details = item.details();
        let (path, album) = (path_of(item, &details), album_key(&details));
        let id = add_with_parents(&mut all, item.source, split(&path).0);
        let folder = all.entry(id.clone()).or_default();
        folder.cover = folder.cover.or(details.has_cover.then_some(item.id));
        ranked.push((id, details.album, details.disc.max(1), details.number, item.id, album));
    }
    ranked.sort_unstable();
    for (id, .., song, album) in ranked {
        let folder = all.entry(id).or_default();
        folder.album = (folder.songs.is_empty() || folder.album == Some(album)).then_some(album);
        folder.songs.push(song);
    }
    all
}

/// Returns the folder's id.
fn add_with_parents(all: &mut Folders, source: Option<SourceId>, mut path: &[u8]) -> String {
    let own = folder_id(source, path);
    let mut id = own.clone();
    while !path.is_empty() && all.get(&id).is_none_or(|known| known.parent.is_empty()) {
        let (above, name) = split(path);
        let (parent, name) = (folder_id(source, above), String::from_utf8_lossy(name).into_owned());
        all.entry(parent.clone()).or_default().folders.insert((sort_key(&name, ""), id.clone()));
        let folder = all.entry(id).or_default();
        (folder.name, folder.parent) = (name, parent.clone());
        (id, path) = (parent, above);
    }
    own
}

/// A root has the number of its music folder; the uploads have 0.
pub(crate) fn folder_id(source: Option<SourceId>, path: &[u8]) -> String {
    let source = source.map_or(0, |source| source.0);
    match path {
        [] => source.to_string(),
        _ => format!("folder-{source}-{}", &blake3::hash(path).to_hex()[..16]),
    }
}

/// The folder and the name.
pub(crate) fn split(path: &[u8]) -> (&[u8], &[u8]) {
    match path.iter().rposition(|byte| *byte == b'/') {
        Some(at) => (&path[..at], &path[at + 1..]),
        None => (&[], path),
    }
}

/// Within its source. Apps store downloads under it, so an upload and each track of a cue sheet get
/// one of their own.
pub(crate) fn path_of(item: &Item, details: &ItemDetails) -> Vec<u8> {
    let part = |name: &str, fallback: &str| match name.trim_matches(['.', ' ']) {
        "" => fallback.to_owned(),
        name => name.replace(['/', '\\'], "_"),
    };
    match &details.file {
        Some(file) if file.cue_start == 0 && file.cue_end == 0 => file.path.clone(),
        Some(file) => [&file.path[..], format!(".{}.wav", details.number).as_bytes()].concat(),
        None => {
            let artist = part(&details.album_artist, &part(&details.artist, NO_ARTIST));
            let (album, title) = (part(&details.album, NO_ALBUM), part(&details.title, "Song"));
            let suffix = match details.codec.as_str() {
                "vorbis" => "ogg",
                "aac" | "alac" => "m4a",
                codec if codec.contains("pcm") => "wav",
                codec => codec,
            };
            format!("{artist}/{album}/{title} ({}).{suffix}", item.id.0).into_bytes()
        }
    }
}
