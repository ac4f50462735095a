//! Matches changed files to the items that have lost theirs.
//!
//! An item follows a file that has its sound or its path. Any other match becomes the item's
//! successor, which only takes over its date and its restrictions. Rules are tried from the
//! strongest down, and a rule that leaves a choice decides nothing.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use jam_proto::library::{Item, ItemId, Library, Likeness, SourceId};
use jam_proto::wire::log::v1::{ItemDetails, ItemFile};
use jam_search::fold;

use super::stamp;
use super::walk::name;
use crate::library::details::hash;

const RULES: usize = 12;
/// The first rules compare so much that their candidates are interchangeable, and are paired in
/// order.
const EXACT_RULES: usize = 3;
/// The rules for the audio that an item had before its file was overwritten: at its path, and
/// anywhere.
const RESTORED_RULES: [usize; 2] = [1, 6];
/// The rules that need the same sound, at any path.
const SOUND_RULES: Range<usize> = 2..5;
/// The rule for a file that was edited, or was indexed while it was still being written.
const REWRITTEN_RULE: usize = 5;
/// The rules for other files of the same recording.
const SUCCESSOR_RULES: Range<usize> = 7..10;
/// Bounds the comparisons among files that share a key, such as tracks of silence.
const COMPARED_MAX: usize = 64;

/// What a song is recognized by.
#[derive(Clone, Copy)]
pub(super) struct Keys {
    /// A hash for each rule; 0 where the song lacks the tags for it.
    by_rule: [u64; RULES],
    likeness: Likeness,
    /// Its file was gone before this scan.
    is_missing: bool,
}

impl Keys {
    /// Computes a song's hash for each rule, from the strongest rule to the weakest.
    pub fn new(source: SourceId, song: &ItemDetails) -> Self {
        let none = ItemFile::default();
        let file = song.file.as_ref().unwrap_or(&none);
        let sound = file.fingerprint.to_le_bytes();
        let owner = if song.album.is_empty() { &song.artist } else { &song.album };
        let tags = format!(
            "{}\0{}\0{}\0{}",
            fold(owner),
            song.disc.max(1),
            song.number,
            fold(&song.title)
        );

        let likeness = Likeness::new(source, song);
        let [.., release_track, names, stem] = likeness.keys().map(Option::unwrap_or_default);
        let [restored_here, restored] = restored_keys(likeness.sound(), &likeness);
        let by_rule = [
            hash(&[b"path", &sound, &likeness.place().to_le_bytes()]),
            restored_here,
            hash(&[b"tags", &sound, tags.as_bytes()]),
            hash(&[b"name", &sound, name(stamp::path(&file.path)).as_encoded_bytes()]),
            hash(&[b"sound", &sound]),
            likeness.place(),
            restored,
            release_track,
            names,
            stem,
            cue_track_key(song, file, &likeness),
            edited_key(song, file),
        ];
        Self { by_rule, likeness, is_missing: false }
    }

    /// Keeps only the rules that need the same sound. This is for a song whose file may still
    /// exist, so that another encoding does not replace it.
    pub fn by_sound(self) -> Self {
        let key = |rule| if SOUND_RULES.contains(&rule) { self.by_rule[rule] } else { 0 };
        Self { by_rule: std::array::from_fn(key), ..self }
    }

    fn of(item: &Item) -> Option<Self> {
        let mut keys = Self::new(item.source?, &item.details());
        keys.is_missing = item.is_missing;

        let restored = restored_keys(item.former_sound(), &keys.likeness);
        for (rule, key) in RESTORED_RULES.into_iter().zip(restored) {
            keys.by_rule[rule] = key;
        }
        Some(keys)
    }
}

/// The hashes for [`RESTORED_RULES`].
fn restored_keys(sound: Option<u64>, file: &Likeness) -> [u64; 2] {
    let Some(sound) = sound.map(u64::to_le_bytes) else { return [0; 2] };
    [hash(&[b"restored", &sound, &file.place().to_le_bytes()]), hash(&[b"restored", &sound])]
}

/// The hash for a track of a cue sheet whose number and bounds were corrected.
fn cue_track_key(song: &ItemDetails, file: &ItemFile, likeness: &Likeness) -> u64 {
    let is_whole_file = (file.cue_start, file.cue_end) == (0, 0);
    if is_whole_file || Likeness::has_placeholder_names(song) {
        return 0;
    }

    let place = likeness.place().to_le_bytes();
    hash(&[b"cue track", &place, fold(&song.artist).as_bytes(), fold(&song.title).as_bytes()])
}

/// The hash for a file with few tags that was edited, as by a change of its volume, and moved. It
/// leaves out the names that may come from folders. Parts of different books agree in all the rest.
fn edited_key(song: &ItemDetails, file: &ItemFile) -> u64 {
    let is_album_track = !song.lacks_artist_tag && song.number != 0;
    if is_album_track || song.spoken.is_some() || Likeness::has_placeholder_names(song) {
        return 0;
    }

    let artist = if song.lacks_artist_tag { "" } else { &song.artist };
    let file_name = name(stamp::path(&file.path)).as_encoded_bytes();
    let length = song.length_ms.to_le_bytes();
    hash(&[b"edited", file_name, artist.as_bytes(), song.title.as_bytes(), &length])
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

    /// Does nothing if the item is a candidate already.
    pub fn add(&mut self, id: ItemId, keys: Keys) {
        if let Entry::Vacant(entry) = self.items.entry(id) {
            entry.insert(keys);
            self.by_key.extend(keys.by_rule.iter().filter(|key| **key != 0).map(|key| (*key, id)));
        }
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
                let found = self.best_matches(file, rule);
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

    /// An item that has just lost its file is preferred to one that was missing already.
    fn best_matches(&self, file: &Keys, rule: usize) -> Vec<ItemId> {
        let mut found: Vec<_> = self.matching(file, rule).take(COMPARED_MAX).collect();
        if found.iter().any(|id| !self.items[id].is_missing) {
            found.retain(|id| !self.items[id].is_missing);
        }
        found
    }

    fn matching(&self, file: &Keys, rule: usize) -> impl Iterator<Item = ItemId> {
        let key = file.by_rule[rule];
        let ids = self.by_key.range((key, ItemId(0))..=(key, ItemId(u32::MAX))).map(|(_, id)| *id);
        ids.filter(move |id| {
            let item = &self.items[id].likeness;
            match rule {
                REWRITTEN_RULE => item.is_rewritten_as(&file.likeness),
                _ if SUCCESSOR_RULES.contains(&rule) => item.is_same_recording(&file.likeness),
                _ => true,
            }
        })
    }
}
