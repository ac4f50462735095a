//! Keeps a saved album, its rating or a followed artist with the songs that it was made on.
//!
//! The id of an album or an artist comes from its names, which a retag changes and the next CD may
//! use again. So before the songs of a marked group change, the mark gets the id of an
//! *anchor*, which lists those songs. That id resolves to the group that has most of them now.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::likeness::hash;
use super::{Group, GroupKind, Item, ItemId, Library, Likeness};
use crate::wire::log::v1::{Anchor, AnchoredSong};

/// A sample of this many songs decides for a larger group.
const SONGS_MAX: usize = 32;

/// How many of an anchor's songs are in one group.
#[derive(Clone, Copy, Default)]
struct Tally {
    /// With their own files.
    present: usize,
    /// With the files that have replaced theirs.
    replaced: usize,
    /// Also those that were removed, or whose folder was dropped.
    missing: usize,
    /// A replacement in it has the album title of the song that it replaces.
    has_same_title: bool,
}

impl Tally {
    fn files(&self) -> usize {
        self.present + self.replaced
    }

    /// Whether the group is the anchored one, or an edition of it. Any other album with
    /// replacements may be a compilation.
    fn is_certain(&self, group: Group, origin: Group) -> bool {
        let is_alike = self.has_same_title || group == origin || group.kind != GroupKind::Album;
        self.present > 0 || (self.replaced > 0 && is_alike)
    }
}

impl Library {
    pub(crate) fn is_anchor(&self, group: Group) -> bool {
        self.anchors.contains_key(&group.key)
    }

    /// Records the songs that a marked id has now, and returns the id of their anchor. An existing
    /// anchor gains the songs that were added to its group since.
    pub(crate) fn anchor(&mut self, marked: Group) -> Group {
        let current = self.resolve(marked);
        let mut anchor = match self.anchors.get(&marked.key) {
            Some(anchor) => Anchor::clone(anchor),
            None => Anchor {
                key: hash(&[b"anchor", &marked.key.to_le_bytes(), &self.revision.to_le_bytes()]),
                origin: current.key,
                ..Anchor::default()
            },
        };

        let added = self.additions(&anchor, current);
        anchor.songs.extend(added);
        anchor.songs = sample(anchor.songs);
        anchor.last_item = self.last_item;

        let key = anchor.key;
        self.anchors.insert(key, Arc::new(anchor));
        Group { key, ..marked }
    }

    /// Deletes the anchors that no mark has any more.
    pub(crate) fn keep_anchors(&mut self, marked: &BTreeSet<Group>) {
        let used: BTreeSet<u64> = marked.iter().map(|group| group.key).collect();
        let unused: Vec<u64> =
            self.anchors.keys().copied().filter(|key| !used.contains(key)).collect();
        for key in unused {
            self.anchors.remove(&key);
        }
    }

    /// The group that has most of an anchor's songs. Any other id is returned as it is, and so is
    /// an anchor that has no group.
    pub(super) fn anchored_group(&self, group: Group) -> Group {
        let Some(anchor) = self.anchors.get(&group.key) else { return group };
        let origin = Group { key: anchor.origin, ..group };

        let mut tallies = BTreeMap::<Group, Tally>::new();
        for song in &anchor.songs {
            let Some(item) = self.item(ItemId(song.item)) else { continue };
            let Some(now) = self.group_now(item, song, origin) else { continue };

            let tally = tallies.entry(now).or_default();
            if item.is_missing || self.is_gone(item) {
                tally.missing += 1;
                self.count_replacements(item, song, origin, &mut tallies);
                continue;
            }
            tally.present += 1;
            if 2 * tally.present > anchor.songs.len() {
                return now;
            }
        }

        let counted = tallies.into_iter().filter(|(now, tally)| {
            tally.is_certain(*now, origin) || tally.missing > 0 || self.is_copy(anchor, *now, tally)
        });
        let best = counted.max_by_key(|(now, tally)| {
            let counts = [tally.files(), tally.present, tally.missing];
            (tally.is_certain(*now, origin), counts, *now == origin, Reverse(now.key))
        });
        let Some((now, tally)) = best else { return origin };
        let is_taken = tally.files() == 0 && self.is_next_rip(anchor, now);
        if is_taken { group } else { now }
    }

    /// Counts a song that is gone for each group that has another file of its recording.
    fn count_replacements(
        &self,
        item: &Item,
        song: &AnchoredSong,
        origin: Group,
        tallies: &mut BTreeMap<Group, Tally>,
    ) {
        let mut counted = BTreeSet::new();
        for other in self.relatives(item).into_iter().filter(|other| !self.is_gone(other)) {
            let Some(now) = self.group_now(other, song, origin) else { continue };
            if counted.insert(now) {
                let tally = tallies.entry(now).or_default();
                tally.replaced += 1;
                tally.has_same_title |= other.details().album == item.details().album;
            }
        }
    }

    /// Whether another unknown CD has the names of one whose songs are all away.
    fn is_next_rip(&self, anchor: &Anchor, group: Group) -> bool {
        let mut anchored = anchor.songs.iter().filter_map(|song| self.item(ItemId(song.item)));
        let mut members = self.ids_in(group).filter_map(|id| self.items.get(&id));
        group.kind == GroupKind::Album
            && anchored.all(|item| Likeness::has_placeholder_names(&item.details()))
            && members.any(|item| !item.is_hidden && !self.is_gone(item))
    }

    /// Whether a group that has only replacements is another copy of the anchored one. A
    /// compilation with some of its songs is not.
    fn is_copy(&self, anchor: &Anchor, group: Group, tally: &Tally) -> bool {
        let members = self.ids_in(group).filter_map(|id| self.items.get(&id));
        let listed = members.filter(|item| !self.is_gone(item)).take(SONGS_MAX);
        let songs: BTreeSet<_> = listed.map(|item| item.details().title).collect();
        2 * tally.replaced > songs.len().max(anchor.songs.len())
    }

    /// What has become of `origin` in the tags of one song.
    fn group_now(&self, item: &Item, song: &AnchoredSong, origin: Group) -> Option<Group> {
        if self.is_in(origin, item.id) {
            return Some(origin);
        }
        let mut groups = item.groups().into_iter();
        groups.find(|group| group.kind == origin.kind && !song.other_keys.contains(&group.key))
    }

    /// The songs of a group that are newer than its anchor. Those of another CD that was ripped
    /// under the same names are left out.
    fn additions(&self, anchor: &Anchor, group: Group) -> Vec<AnchoredSong> {
        let ids = self.ids_in(group).filter(|id| id.0 > anchor.last_item);
        let mut items: Vec<_> = ids.filter_map(|id| self.items.get(&id)).collect();
        if items.iter().any(|item| !item.is_missing) {
            items.retain(|item| !item.is_missing);
        }

        let position = |item: &Item| {
            let details = item.details();
            [details.disc.max(1), details.number]
        };
        let anchored = anchor.songs.iter().filter_map(|song| self.item(ItemId(song.item)));
        let taken: BTreeSet<_> = anchored.map(|item| position(item)).collect();
        let is_of_another_cd = |item: &Item| match group.kind {
            _ if anchor.songs.is_empty() => false,
            GroupKind::Album => taken.contains(&position(item)),
            _ => Likeness::has_placeholder_names(&item.details()),
        };

        let mut songs = Vec::new();
        for item in sample(items).into_iter().filter(|item| !is_of_another_cd(item)) {
            let others =
                item.groups().into_iter().filter(|it| it.kind == group.kind && *it != group);
            let other_keys = others.map(|other| other.key).collect();
            songs.push(AnchoredSong { item: item.id.0, other_keys });
        }
        songs
    }
}

/// At most [`SONGS_MAX`] of the values, evenly spread.
fn sample<T>(all: Vec<T>) -> Vec<T> {
    let step = all.len().div_ceil(SONGS_MAX).max(1);
    all.into_iter().step_by(step).collect()
}
