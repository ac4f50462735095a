//! Deleted playlists, which their owners can restore for 30 days.
//!
//! They are stored apart from the others, so no code that reads playlists can find one by mistake.
//! This module is public only for Jam's other crates.

use std::sync::Arc;

use imbl::OrdMap;

use super::{Playlist, User};
use crate::time::{Flicks, SharedTime};

/// How long a deleted playlist is kept.
pub const KEEP_DAYS: u32 = 30;
const KEEP: Flicks = Flicks::from_secs(KEEP_DAYS as i64 * 24 * 3600);

/// Everybody's deleted playlists.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Trash {
    pub(crate) all: Bin,
    /// No bin in this map is empty.
    pub(crate) by_owner: OrdMap<User, Bin>,
    pub(crate) erasures: u64,
}

/// A playlist in the trash.
#[derive(Clone, Debug, PartialEq)]
pub struct Deleted {
    /// The playlist, which is now private and has no editors. Its revision and `changed_unix` are
    /// those of its deletion.
    pub list: Arc<Playlist>,
    /// When it was deleted, on the clock of [`Shard::aged`](crate::shard::Shard::aged).
    pub(crate) since: SharedTime,
}

/// A set of deleted playlists, and their total usage.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Bin {
    /// By the revision of their deletion, so the oldest comes first.
    pub lists: OrdMap<u64, Deleted>,
    pub usage: Usage,
}

/// An amount of each thing that the limits count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Usage {
    pub playlists: usize,
    pub smart: usize,
    pub entries: usize,
}

impl Trash {
    /// A person's deleted playlists, oldest first.
    pub fn of(&self, owner: &User) -> impl Iterator<Item = &Deleted> + use<'_> {
        self.by_owner.get(owner).into_iter().flat_map(|bin| bin.lists.values())
    }

    /// How many playlists their owners have erased.
    pub fn erasures(&self) -> u64 {
        self.erasures
    }

    pub(crate) fn insert(&mut self, deleted: Deleted) {
        self.by_owner.entry(deleted.list.owner.clone()).or_default().insert(deleted.clone());
        self.all.insert(deleted);
    }

    pub(crate) fn remove(&mut self, list: &Playlist) {
        self.all.remove(list);
        let Some(own) = self.by_owner.get_mut(&list.owner) else { return };
        own.remove(list);
        if own.lists.is_empty() {
            self.by_owner.remove(&list.owner);
        }
    }

    /// Removes a person's name from the entries that they added.
    pub(crate) fn forget_contributor(&mut self, user: &User) {
        let all = self.all.clone();
        for deleted in all.lists.values() {
            let contributors = &deleted.list.contributors;
            let Some(at) =
                contributors.iter().position(|contributor| contributor.as_ref() == Some(user))
            else {
                continue;
            };

            let mut list = Playlist::clone(&deleted.list);
            Arc::make_mut(&mut list.contributors)[at] = None;
            self.remove(&list);
            self.insert(Deleted { list: Arc::new(list), since: deleted.since });
        }
    }
}

impl Deleted {
    /// When it is erased, on the clock of [`Shard::aged`](crate::shard::Shard::aged).
    pub fn expires_at(&self) -> SharedTime {
        self.since + KEEP
    }
}

impl Bin {
    /// The playlists that must be erased so that the rest fits into `free`. They are the oldest of
    /// those whose erasure helps: an empty playlist stays if only the limit on entries is exceeded.
    pub fn overflow(&self, free: Usage) -> Vec<Arc<Playlist>> {
        let mut excess = self.usage.minus(free);
        let mut overflow = Vec::new();
        for deleted in self.lists.values() {
            if excess == Usage::default() {
                break;
            }

            let rest = excess.minus(Usage::of(&deleted.list));
            if rest != excess {
                overflow.push(deleted.list.clone());
                excess = rest;
            }
        }
        overflow
    }

    fn insert(&mut self, deleted: Deleted) {
        self.usage = self.usage.plus(Usage::of(&deleted.list));
        self.lists.insert(deleted.list.revision, deleted);
    }

    fn remove(&mut self, list: &Playlist) {
        if self.lists.remove(&list.revision).is_some() {
            self.usage = self.usage.minus(Usage::of(list));
        }
    }
}

impl Usage {
    /// Subtracts each amount, saturating at 0.
    pub fn minus(self, other: Self) -> Self {
        Self {
            playlists: self.playlists.saturating_sub(other.playlists),
            smart: self.smart.saturating_sub(other.smart),
            entries: self.entries.saturating_sub(other.entries),
        }
    }

    fn plus(self, other: Self) -> Self {
        Self {
            playlists: self.playlists + other.playlists,
            smart: self.smart + other.smart,
            entries: self.entries + other.entries,
        }
    }

    fn of(list: &Playlist) -> Self {
        let smart = if list.rules.is_some() { 1 } else { 0 };
        Self { playlists: 1, smart, entries: list.entries.len() }
    }
}
