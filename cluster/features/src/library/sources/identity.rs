//! Recognizes a song after a retag, a move or a new encoding, so that its item keeps its id.
//!
//! Only items that have lost their file are matched, and each to one file. Rules are tried from the
//! strongest down, and a rule that leaves a choice decides nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use jam_proto::library::{Item, ItemId, Library, SourceId};
use jam_proto::wire::log::v1::{ItemDetails, ItemFile, MergeItems};
use jam_search::fold;

use super::stamp;
use super::walk::name;
use crate::library::details::hash;

const RULES: usize = 9;
/// The first rules compare so much that their candidates are interchangeable, and are paired in
/// order.
const EXACT_RULES: usize = 2;
/// The rules that need the same sound, at any path.
const SOUND_RULES: Range<usize> = 1..4;
/// The rules that also need about the same length.
const LENGTH_RULES: Range<usize> = 6..8;
/// A file whose tags are at its end has none until it is complete.
const COMPLETED_RULE: usize = 8;
const LENGTH_TOLERANCE_MS: u32 = 2000;

/// What a song is recognized by.
#[derive(Clone, Copy)]
pub(super) struct Keys {
    /// A hash for each rule; 0 where the song lacks the tags for it.
    by_rule: [u64; RULES],
    length_ms: u32,
    bytes: u64,
    /// Its title may come from the name of its file.
    may_be_untagged: bool,
}

impl Keys {
    /// Computes a song's hash for each rule, from the strongest rule to the weakest.
    pub fn new(source: SourceId, song: &ItemDetails) -> Self {
        let none = ItemFile::default();
        let file = song.file.as_ref().unwrap_or(&none);
        let path = stamp::path(&file.path);

        let source = source.0.to_le_bytes();
        let sound = file.fingerprint.to_le_bytes();
        let owner = if song.album.is_empty() { &song.artist } else { &song.album };
        let tags = format!(
            "{}\0{}\0{}\0{}",
            fold(owner),
            song.disc.max(1),
            song.number,
            fold(&song.title)
        );
        let tags = tags.as_bytes();
        let mbid = song.release_track_mbid.as_bytes();
        let stem = path.with_extension("");

        let by_rule = [
            hash(&[b"path", &sound, &source, &file.path]),
            hash(&[b"tags", &sound, tags]),
            hash(&[b"name", &sound, name(path).as_encoded_bytes()]),
            hash(&[b"sound", &sound]),
            if mbid.is_empty() { 0 } else { hash(&[b"mbid", mbid]) },
            // A file that was indexed while it was still being written.
            hash(&[b"grown", tags, &source, &file.path]),
            if owner.is_empty() { 0 } else { hash(&[b"album", tags]) },
            hash(&[b"stem", &source, stem.as_os_str().as_encoded_bytes()]),
            hash(&[b"completed", &source, &file.path]),
        ];

        let may_be_untagged = fold(&name(&stem).to_string_lossy()).contains(&fold(&song.title));
        Self { by_rule, length_ms: song.length_ms, bytes: file.bytes, may_be_untagged }
    }

    /// Keeps only the rules that need the same sound. This is for a song whose file may still
    /// exist, so that another encoding does not replace it.
    pub fn by_sound(self) -> Self {
        let key = |rule| if SOUND_RULES.contains(&rule) { self.by_rule[rule] } else { 0 };
        Self { by_rule: std::array::from_fn(key), ..self }
    }

    /// Keys that match by sound, and that prefer the very same file.
    pub fn of_double(song: &ItemDetails) -> Self {
        let mut keys = Self::new(SourceId(0), song).by_sound();
        let [sound, version] = [song.fingerprint(), song.file_version()].map(u64::to_le_bytes);
        // Replaces the strongest rule.
        keys.by_rule[0] = hash(&[b"file", &sound, &version]);
        keys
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
        let items = library.items().filter(|item| is_candidate(item) && !item.is_set_aside());
        Self::new(items.filter_map(|item| Some((item.id, Keys::of(item)?))).collect())
    }

    pub fn new(items: BTreeMap<ItemId, Keys>) -> Self {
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
        self.all_matching(file).next().is_some()
    }

    /// The candidates that match by any rule. One that matches by several is repeated.
    pub fn all_matching(&self, file: &Keys) -> impl Iterator<Item = ItemId> {
        (0..RULES).flat_map(move |rule| self.matching(file, rule))
    }

    /// Takes the item of each file, if it has one.
    pub fn assign(&mut self, files: &[Keys]) -> Vec<Option<ItemId>> {
        let mut assigned = vec![None; files.len()];
        for rule in 0..RULES {
            let mut claims = BTreeMap::<ItemId, Vec<usize>>::new();
            for (index, file) in files.iter().enumerate().filter(|(at, _)| assigned[*at].is_none())
            {
                // Two matches are enough to know that the rule leaves a choice.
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
            let item = &self.items[id];
            if rule == COMPLETED_RULE {
                return item.may_be_untagged && item.bytes < file.bytes;
            }
            !LENGTH_RULES.contains(&rule)
                || item.length_ms.abs_diff(file.length_ms) <= LENGTH_TOLERANCE_MS
        })
    }
}

/// As [`merges`], where `earlier` has been searched. A search decodes every song, so there is none
/// unless a change concerns a missing one.
pub(super) fn merges_since(library: &Library, earlier: &Library) -> Vec<MergeItems> {
    let missing = Candidates::among(library, |item| item.is_missing && !item.is_hidden);
    if missing.is_empty() {
        return Vec::new();
    }

    let dropped = |library: &Library| {
        Vec::from_iter(library.all_sources().map(|(_, source)| source.is_dropped))
    };
    let may_match = |item: &Item| Keys::of(item).is_some_and(|keys| missing.may_match(&keys));
    let mut changed = library.changed_since(earlier).flat_map(|(old, new)| [old, new]).flatten();
    let may_merge = dropped(library) != dropped(earlier)
        || changed.any(|item| item.is_missing || may_match(item));
    if may_merge { merges(library) } else { Vec::new() }
}

/// Finds the moves in which the new file was indexed before the old one went, in any source.
///
/// Removed items are left out: deleting the file of a removed duplicate must not hide the song.
pub(super) fn merges(library: &Library) -> Vec<MergeItems> {
    let mut missing = Candidates::among(library, |item| item.is_missing && !item.is_hidden);
    let Some(oldest) = missing.remaining().next() else { return Vec::new() };

    let newer = library.items().filter(|item| {
        item.id > oldest && !item.is_missing && !item.is_hidden && !library.is_dropped(item)
    });
    let newer = newer.filter_map(|item| Some((item.id, Keys::of(item)?)));
    let (ids, keys): (Vec<_>, Vec<_>) = newer.filter(|(_, keys)| missing.may_match(keys)).unzip();

    let pairs = missing.assign(&keys).into_iter().zip(ids);
    let merges = pairs.filter_map(|(keep, drop)| Some(MergeItems { keep: keep?.0, drop: drop.0 }));
    merges.filter(|merge| merge.keep < merge.drop).collect()
}
