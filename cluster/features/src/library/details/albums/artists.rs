//! What other songs say about a song's artists.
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
    let heirs: BTreeMap<u64, u64> = names.iter().flat_map(|name| heirs(library, name)).collect();
    let items = heirs.keys().flat_map(|key| library.items_in(artist(*key)));
    let items: BTreeMap<_, _> = items.map(|item| (item.id, item)).collect();
    let mut rewritten = Vec::new();
    for item in items.into_values() {
        let mut song = item.details();
        for credit in song.artists.iter_mut().chain(&mut song.album_artists) {
            credit.key = heirs.get(&credit.key).copied().unwrap_or(credit.key);
        }
        rewritten.push(rewrite(item, song));
    }
    rewritten
}

/// The key of each later spelling of a name, with that of the oldest. MusicBrainz ids keep
/// namesakes apart.
fn heirs(library: &Library, name: &str) -> Vec<(u64, u64)> {
    let group_of = |spelling: String| library.resolve(artist(own_key(&spelling)));
    let mut groups: BTreeSet<Group> = spellings(name).into_iter().map(group_of).collect();
    groups.retain(|group| library.items_in(*group).next().is_some());
    if groups.len() < 2 {
        return Vec::new();
    }

    let plain = plain_name(name);
    let first_use = |group: Group| {
        let item = library.items_in(group).next()?;
        let credit = credits(item.details()).find(|it| it.key == group.key)?;
        (plain_name(&credit.name) == plain).then_some(((item.id, credit.key), credit.mbid))
    };
    let mut found: BTreeMap<_, _> = groups.into_iter().filter_map(first_use).collect();
    let Some(((_, heir), mbid)) = found.pop_first() else { return Vec::new() };
    found.retain(|_, own| own.is_empty() || mbid.is_empty() || own.eq_ignore_ascii_case(&mbid));
    found.into_keys().map(|(_, key)| (key, heir)).collect()
}

/// Those of an album's `owners` whom a song names only within a joint credit, such as Ann in
/// `Ann & Bo`.
pub(super) fn implied(song: &ItemDetails, owners: &[Credit]) -> Vec<Credit> {
    let padded = |name: &str| format!(" {} ", plain_name(name));
    let is_implied = |owner: &&Credit| {
        song.album_artist.is_empty()
            && song.artists.iter().all(|it| it.key != owner.key)
            && padded(&song.artist).contains(&padded(&owner.name))
    };
    owners.iter().filter(is_implied).cloned().collect()
}

/// Removes the [`implied`] artists from a stored entry. They are its `album_artists` if it has no
/// `album_artist`.
pub(super) fn take_implied(song: &mut ItemDetails) -> Vec<Credit> {
    if song.album_artist.is_empty() { std::mem::take(&mut song.album_artists) } else { Vec::new() }
}

/// A stored entry with the artists of its own file.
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
