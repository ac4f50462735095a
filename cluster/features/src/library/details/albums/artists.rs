//! Corrects a song's artists from the other songs of the library.
//!
//! A file's entry has the key of its own spelling of a name. Only where the library has several
//! spellings do they take the key of the oldest, so the ids of all other artists never change.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::library::{Group, GroupKind, Library};
use jam_proto::wire::log::v1::{Credit, ItemDetails, RegroupedItem};

use super::rewrite;
use crate::library::details::credits::{own_key, plain_name, spellings};

/// The entries to rewrite so that the artists of these names have one key each.
pub(super) fn merged(library: &Library, names: &BTreeSet<String>) -> Vec<RegroupedItem> {
    let new_keys: BTreeMap<u64, u64> =
        names.iter().flat_map(|name| key_replacements(library, name)).collect();
    let items = new_keys.keys().flat_map(|key| library.items_in(artist(*key)));
    let items: BTreeMap<_, _> = items.map(|item| (item.id, item)).collect();

    let mut rewritten = Vec::new();
    for item in items.into_values() {
        let mut song = item.details();
        for credit in song.artists.iter_mut().chain(&mut song.album_artists) {
            credit.key = new_keys.get(&credit.key).copied().unwrap_or(credit.key);
        }
        rewritten.push(rewrite(item, song));
    }
    rewritten
}

/// Maps the key of each later spelling of a name to the key of the oldest. Different MusicBrainz
/// ids keep artists of the same name apart.
fn key_replacements(library: &Library, name: &str) -> Vec<(u64, u64)> {
    let group_of = |spelling: String| library.resolve(artist(own_key(&spelling)));
    let mut groups: BTreeSet<Group> = spellings(name).into_iter().map(group_of).collect();
    groups.retain(|group| library.items_in(*group).next().is_some());
    if groups.len() < 2 {
        return Vec::new();
    }

    let plain = plain_name(name);
    let first_use = |group: Group| {
        let item = library.items_in(group).next()?;
        let credit = credits(item.details()).find(|credit| credit.key == group.key)?;
        (plain_name(&credit.name) == plain).then_some(((item.id, credit.key), credit.mbid))
    };
    // The MusicBrainz id of each spelling, ordered by the first item that uses the spelling.
    let mut mbids: BTreeMap<_, _> = groups.into_iter().filter_map(first_use).collect();

    let Some(((_, oldest_key), oldest_mbid)) = mbids.pop_first() else { return Vec::new() };
    mbids.retain(|_, mbid| {
        mbid.is_empty() || oldest_mbid.is_empty() || mbid.eq_ignore_ascii_case(&oldest_mbid)
    });
    mbids.into_keys().map(|(_, key)| (key, oldest_key)).collect()
}

/// The artists of an album whom one of its songs names only within a joint credit, such as Ann in
/// `Ann & Bo`.
pub(super) fn implied(song: &ItemDetails, album_artists: &[Credit]) -> Vec<Credit> {
    let padded = |name: &str| format!(" {} ", plain_name(name));
    let is_implied = |album_artist: &&Credit| {
        song.album_artist.is_empty()
            && song.artists.iter().all(|credit| credit.key != album_artist.key)
            && padded(&song.artist).contains(&padded(&album_artist.name))
    };
    album_artists.iter().filter(is_implied).cloned().collect()
}

/// Removes the [`implied`] artists from a stored entry. They are its `album_artists` if it has no
/// `album_artist`.
pub(super) fn take_implied(song: &mut ItemDetails) -> Vec<Credit> {
    if song.album_artist.is_empty() { std::mem::take(&mut song.album_artists) } else { Vec::new() }
}

/// Resets the artists of a stored entry to those of its own file.
pub(super) fn as_tagged(mut song: ItemDetails) -> ItemDetails {
    take_implied(&mut song);
    for credit in song.artists.iter_mut().chain(&mut song.album_artists) {
        credit.key = own_key(&credit.name);
    }
    song
}

fn credits(song: ItemDetails) -> impl Iterator<Item = Credit> {
    song.artists.into_iter().chain(song.album_artists)
}

fn artist(key: u64) -> Group {
    Group { kind: GroupKind::Artist, key }
}
