//! What the catalog knows about an artist: their genres, and where to look for their files.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use jam_proto::command::Rejection;
use jam_proto::library::{Group, GroupKind, SourceId, Viewer};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{Credit, ItemDetails};
use jam_proto::wire::peer::v1::ArtistFilesRequest;
use jam_proto::wire::v1::Link;

use crate::library::catalog::is_listed;
use crate::library::details::credits::without_guests;
use crate::library::rows::links;
use crate::library::sources::stamp;

/// The most songs that are sampled from one source. Each may cost the listing of a few folders.
pub(super) const SONGS_MAX: usize = 16;
const GENRES_MAX: usize = 5;

pub(super) struct Survey {
    pub genres: Vec<Link>,
    /// One for each online source that may have files of the artist.
    pub samples: Vec<Sample>,
}

/// A request for the node that reads a source.
pub(super) struct Sample {
    pub node: u64,
    pub request: ArtistFilesRequest,
}

impl Survey {
    /// Surveys the artist's songs that a viewer sees. Decodes each of them.
    pub fn of(state: &Shard, viewer: &Viewer, artist: Group) -> Result<Self, Rejection> {
        let library = state.library();
        let artist = library.resolve(artist);
        let items = Vec::from_iter(
            library.items_in(artist).filter(|item| viewer.sees(item) && is_listed(item)),
        );
        if items.is_empty() || artist.kind != GroupKind::Artist {
            return Err(Rejection::item_unknown(&"such artist"));
        }

        let mut genres = BTreeMap::<u64, (usize, Credit)>::new();
        let mut folders = BTreeMap::<SourceId, BTreeMap<PathBuf, u32>>::new();
        for item in items {
            let song = item.details();
            if let (Some(source), Some(file)) = (item.source, &song.file)
                && !item.is_missing
                && (!file.remote_id.is_empty() || is_own(&song, artist.key))
            {
                let folder = stamp::path(&file.path).parent().unwrap_or(Path::new(""));
                folders.entry(source).or_default().insert(folder.to_owned(), item.id.0);
            }
            for genre in song.genres {
                let (songs, _) = genres.entry(genre.key).or_insert((0, genre));
                *songs += 1;
            }
        }

        let mut genres = Vec::from_iter(genres.into_values());
        genres.sort_by_cached_key(|(songs, genre)| (Reverse(*songs), genre.name.clone()));
        let genres = genres.into_iter().take(GENRES_MAX).map(|(_, genre)| genre).collect();

        let samples = folders.into_iter().filter_map(|(source, songs)| {
            let node = library.source(source).filter(|source| source.is_online)?.node;
            // Spread over the folders, so that albums in a second place are looked at too.
            let step = songs.len().div_ceil(SONGS_MAX);
            let items = songs.into_values().step_by(step).collect();
            let request = ArtistFilesRequest {
                source: source.0,
                artist: artist.key,
                items,
                picture_size: None,
            };
            Some(Sample { node, request })
        });

        Ok(Self { genres: links(GroupKind::Genre, genres), samples: samples.collect() })
    }
}

/// Whether the artist is a main artist of the song. A guest appearance is stored in another
/// artist's folder. This matters only for folders, since a server knows guest artists too.
fn is_own(song: &ItemDetails, artist: u64) -> bool {
    let main = match song.album_artists.is_empty() {
        true => without_guests(&song.artist, &song.artists).artists,
        false => &song.album_artists[..],
    };
    main.iter().any(|credit| credit.key == artist)
}
