//! Decides which songs form an album, in which order its discs come, and which files are encodings
//! of one song.
//!
//! A file's entry first gets the album that its own tags and folder imply. All songs with that
//! album title are then compared, and the entries that come out differently are rewritten. The
//! result depends only on the catalog, so any node may do this, and repeat it.

mod artists;
pub(crate) mod books;
pub mod job;
mod join;
mod parts;
mod regrouper;
mod song;
mod survey;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_proto::level::FeatureLevel;
use jam_proto::library::{DETAILS_BYTES_MAX, Item, ItemId, Library};
use jam_proto::limits::OPERATION_BYTES_MAX;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::{Credit, Encoding, ItemDetails, RegroupItems, RegroupedItem};
use prost::Message;

pub use self::regrouper::Regrouper;
use self::song::Song;
use self::survey::Survey;
use super::album_credit::AlbumCredit;
use super::hash;
use crate::changes::{Changes, operation};

const BATCH_BYTES_MAX: usize = OPERATION_BYTES_MAX - 1024;
/// Bounds the comparisons among thousands of songs or folders with the same tags.
const COMPARED_MAX: usize = 32;
/// Bounds the memory for rewritten entries.
const TITLES_PER_STEP: usize = 200;

/// Regroups the artists and albums whose songs have changed since `earlier`.
pub async fn regroup(changes: &Changes, earlier: Library) -> Result<(), ApiError> {
    let state = changes.group.read(Shard::clone);
    if state.level() < FeatureLevel::HOUSEHOLD || state.library().revision() == earlier.revision() {
        return Ok(());
    }
    let survey = changes.compute(move || Survey::new(&state, &earlier)).await?;
    correct(changes, survey.respelled, survey.wrong_titles).await
}

/// Commits what a [`Survey`] has found. The artists come first, since albums depend on their keys.
async fn correct(
    changes: &Changes,
    respelled: Vec<RegroupedItem>,
    titles: BTreeSet<u64>,
) -> Result<(), ApiError> {
    commit(changes, respelled).await?;

    let state = changes.group.read(Shard::clone);
    for step in Vec::from_iter(titles).chunks(TITLES_PER_STEP) {
        let state = state.clone();
        let step = step.to_vec();
        let find = move || {
            let songs = |title| songs_titled(&state, title, |item| item.details());
            step.into_iter().flat_map(|title| corrections(state.library(), songs(title))).collect()
        };
        commit(changes, changes.compute(find).await?).await?;
    }
    Ok(())
}

/// A file's new entry as the log takes it. An item stays where it was grouped unless the file now
/// implies another album.
pub fn for_log(state: &Shard, id: Option<ItemId>, mut new: ItemDetails) -> ItemDetails {
    // Older nodes would drop these fields, and their state would differ.
    if state.level() < FeatureLevel::COLLECTION {
        new.bpm = 0;
    }
    if state.level() < FeatureLevel::HOUSEHOLD {
        return ItemDetails { grouping: None, composer: String::new(), replay_gain: None, ..new };
    }
    match id.and_then(|id| state.library().item(id)).map(|item| item.details()) {
        Some(ItemDetails { grouping, album_key, disc, encoding, .. })
            if grouping == new.grouping =>
        {
            ItemDetails { album_key, disc, encoding, ..new }
        }
        _ => new,
    }
}

/// Whether a stored entry says all that a new one of its file does.
pub(crate) fn is_current(stored: ItemDetails, new: &ItemDetails) -> bool {
    let stored = artists::as_tagged(stored);
    *new == match stored.grouping {
        Some(own) => {
            ItemDetails { album_key: own.album_key, disc: own.disc, encoding: None, ..stored }
        }
        None => ItemDetails {
            grouping: new.grouping,
            composer: new.composer.clone(),
            replay_gain: new.replay_gain,
            ..stored
        },
    }
}

/// `None`: the song is on no album, or its entry is from an older release.
fn title_key(song: &ItemDetails) -> Option<u64> {
    song.grouping.map(|own| own.title_key).filter(|key| *key != 0)
}

/// The songs of one album title, by id. `decode` gives the details of an item.
fn songs_titled<'a>(
    state: &'a Shard,
    title_key: u64,
    mut decode: impl FnMut(&Arc<Item>) -> ItemDetails,
) -> Vec<Song<'a>> {
    let library = state.library();
    let items = library.albums_titled(title_key).flat_map(|album| library.items_in(album));
    let songs = items.filter_map(|item| Song::new(state, item, decode(item)));
    let mut songs: Vec<_> = songs.filter(|song| song.own.title_key == title_key).collect();
    songs.sort_by_key(|song| song.item.id);
    songs
}

/// The entries to rewrite among the songs of one album title.
fn corrections(library: &Library, songs: Vec<Song<'_>>) -> Vec<RegroupedItem> {
    let mut albums = join::albums(parts::of(library, songs));
    albums.iter_mut().for_each(|album| album.sort_by_key(|song| song.item.id));
    albums.sort_by_key(|album| (!album.iter().any(|it| it.is_present), album[0].item.id));
    let (mut taken, mut corrections) = (BTreeSet::new(), Vec::new());
    for album in albums {
        // The oldest song names an album, so its id stays as others join. After a split, the oldest
        // album keeps the id.
        let mut album_key = album[0].own.album_key;
        if !taken.insert(album_key) {
            album_key = hash(&[&album_key.to_le_bytes(), &album[0].item.id.0.to_le_bytes()]);
        }
        let (encodings, owners) = (encodings(&album), owners(&album));
        for Song { item, mut tags, disc, implied_artists, .. } in album {
            let encoding = encodings.get(&item.id).copied();
            let implied = artists::implied(&tags, &owners);
            if (tags.album_key, tags.disc, tags.encoding) != (album_key, disc, encoding)
                || implied != implied_artists
            {
                tags.album_artists.extend(implied);
                corrections.push(rewrite(item, ItemDetails { album_key, disc, encoding, ..*tags }));
            }
        }
    }
    corrections
}

/// The artists of an album. A compilation without an album artist has none.
fn owners(album: &[Song]) -> Vec<Credit> {
    let mut credit = AlbumCredit::default();
    album.iter().filter(|song| song.is_present).for_each(|song| credit.add(&song.tags));
    credit.finish().unwrap_or_default().1
}

/// Of the songs that an album has more than once. `album` is sorted by id.
fn encodings(album: &[Song]) -> BTreeMap<ItemId, Encoding> {
    let (mut firsts, mut found) = (BTreeMap::<_, Vec<&Song>>::new(), BTreeMap::new());
    for song in album {
        let known = firsts.entry(song.position()).or_default();
        match known.iter().take(COMPARED_MAX).copied().find(|first| first.is_same(song)) {
            Some(first) => {
                found.extend([first, song].map(|it| {
                    (it.item.id, Encoding { song: first.item.id.0, quality: it.quality() })
                }))
            }
            None => known.push(song),
        }
    }
    found
}

fn rewrite(item: &Item, details: ItemDetails) -> RegroupedItem {
    RegroupedItem { item: item.id.0, if_hash: item.details_hash(), details: Some(details) }
}

/// An item that has changed meanwhile is left alone. That change causes another round.
async fn commit(changes: &Changes, items: Vec<RegroupedItem>) -> Result<(), ApiError> {
    let mut rest = items.into_iter().filter(|it| it.encoded_len() <= DETAILS_BYTES_MAX).peekable();
    while rest.peek().is_some() {
        let (mut items, mut bytes) = (Vec::new(), 0);
        while let Some(item) = rest.next_if(|it| bytes + it.encoded_len() <= BATCH_BYTES_MAX) {
            bytes += item.encoded_len() + 4;
            items.push(item);
        }
        changes.propose(operation(None, Kind::RegroupItems(RegroupItems { items }))).await?;
    }
    Ok(())
}
