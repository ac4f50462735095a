//! Recognizes a song after a retag, a move or a new encoding, so that its item keeps its id.
//!
//! Only items that have lost their file are matched, and each to one file. Rules are tried from the strongest down, and a rule that
//! leaves a choice decides nothing.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::library::{Item, ItemId, Library, SourceId};
use jam_proto::wire::log::v1::{ItemDetails, ItemFile, MergeItems};
use jam_search::fold;

use super::stamp;
use super::walk::name;
use crate::library::details::hash;

const RULES: usize = 8;
/// The first rules compare so much that their candidates are interchangeable, and are paired in order.
const EXACT_RULES: usize = 2;
/// The last rules also need about the same length.
const FIRST_LENGTH_RULE: usize = 6;
const LENGTH_TOLERANCE_MS: u32 = 2000;

/// What a song is recognized by.
#[derive(Clone, Copy)]
pub(super) struct Keys {
    /// A hash for each rule; 0 where the song lacks the tags for it.
    by_rule: [u64; RULES],
    length_ms: u32,
}

impl Keys {
    pub fn new(source: SourceId, song: &ItemDetails) -> Self {
        let none = ItemFile::default();
        let file = song.file.as_ref().unwrap_or(&none);
        let path = stamp::path(&file.path);
        let (source, sound) = (source.0.to_le_bytes(), file.fingerprint.to_le_bytes());
        let owner = if song.album.is_empty() { &song.artist } else { &song.album };
        let tags = format!(
            "{}\0{}\0{}\0{}",
            fold(owner),
            song.disc.max(1),
            song.number,
            fold(&song.title)
        );
        let (tags, mbid, stem) =
            (tags.as_bytes(), song.release_track_mbid.as_bytes(), path.with_extension(""));
        let by_rule = [
            hash(&[b"path", &sound, &source, &file.path]),
            hash(&[b"tags", &sound, tags]),
            hash(&[b"name", &sound, name(path).as_encoded_bytes()]),
            hash(&[b"sound", &sound]),
            if mbid.is_empty() { 0 } else { hash(&[b"mbid", mbid]) },
            // A file that was indexed while it was still being written.
            if owner.is_empty() { 0 } else { hash(&[b"grown", tags, &source, &file.path]) },
            if owner.is_empty() { 0 } else { hash(&[b"album", tags]) },
            hash(&[b"stem", &source, stem.as_os_str().as_encoded_bytes()]),
        ];
        Self { by_rule, length_ms: song.length_ms }
    }

    fn of(item: &Item) -> Option<Self> {
        Some(Self::new(item.source?, &item.details()))
    }
}

/// Items that may have lost their file.
#[derive(Default)]
pub(super) struct Candidates {
    items: BTreeMap<ItemId, Keys>,
    by_key: BTreeSet<(u64, ItemId)>,
}

impl Candidates {
    pub fn among(library: &Library, is_candidate: impl Fn(&Item) -> bool) -> Self {
        let items = library.items().filter(|item| is_candidate(item));
        let items: BTreeMap<_, _> =
            items.filter_map(|item| Some((item.id, Keys::of(item)?))).collect();
        let keys = items.iter().flat_map(|(id, keys)| keys.by_rule.map(|key| (key, *id)));
        Self { by_key: keys.filter(|(key, _)| *key != 0).collect(), items }
    }

    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    pub fn remaining(&self) -> impl Iterator<Item = ItemId> {
        self.items.keys().copied()
    }

    pub fn remove(&mut self, id: ItemId) {
        for key in self.items.remove(&id).into_iter().flat_map(|keys| keys.by_rule) {
            self.by_key.remove(&(key, id));
        }
    }

    /// Takes the item with the same path and sound. No other file can have a better claim to it.
    pub fn take_unmoved(&mut self, file: &Keys) -> Option<ItemId> {
        let id = self.matching(file, 0).next()?;
        self.remove(id);
        Some(id)
    }

    pub fn may_match(&self, file: &Keys) -> bool {
        (0..RULES).any(|rule| self.matching(file, rule).next().is_some())
    }

    /// Takes the item of each file, if it has one.
    pub fn assign(&mut self, files: &[Keys]) -> Vec<Option<ItemId>> {
        let mut assigned = vec![None; files.len()];
        for rule in 0..RULES {
            let mut claims = BTreeMap::<ItemId, Vec<usize>>::new();
            for (index, file) in files.iter().enumerate().filter(|(at, _)| assigned[*at].is_none())
            {
                let found: Vec<_> = self.matching(file, rule).take(2).collect();
                match found[..] {
                    [id, ..] if rule < EXACT_RULES => self.remove(id),
                    [_] => {}
                    _ => continue,
                }
                claims.entry(found[0]).or_default().push(index);
            }
            for (id, claimants) in claims {
                if let [index] = claimants[..] {
                    assigned[index] = Some(id);
                    self.remove(id);
                }
            }
        }
        assigned
    }

    fn matching(&self, file: &Keys, rule: usize) -> impl Iterator<Item = ItemId> {
        let key = file.by_rule[rule];
        let ids = self.by_key.range((key, ItemId(0))..=(key, ItemId(u32::MAX))).map(|(_, id)| *id);
        ids.filter(move |id| {
            rule < FIRST_LENGTH_RULE
                || self.items[id].length_ms.abs_diff(file.length_ms) <= LENGTH_TOLERANCE_MS
        })
    }
}

/// Finds the moves in which the new file was indexed before the old one went, in any source.
///
/// Removed items are left out: deleting the file of a removed duplicate must not hide the song.
pub(super) fn merges(library: &Library) -> Vec<MergeItems> {
    let mut missing = Candidates::among(library, |item| item.is_missing && !item.is_hidden);
    let Some(oldest) = missing.remaining().next() else { return Vec::new() };
    let newer = library.items().filter(|it| it.id > oldest && !it.is_missing && !it.is_hidden);
    let newer = newer.filter_map(|item| Some((item.id, Keys::of(item)?)));
    let (ids, keys): (Vec<_>, Vec<_>) = newer.filter(|(_, keys)| missing.may_match(keys)).unzip();
    let pairs = missing.assign(&keys).into_iter().zip(ids);
    let merges = pairs.filter_map(|(keep, drop)| Some(MergeItems { keep: keep?.0, drop: drop.0 }));
    merges.filter(|merge| merge.keep < merge.drop).collect()
}
