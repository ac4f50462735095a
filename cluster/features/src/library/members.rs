//! The songs of the lists that rooms play. Long lists are kept until the library changes, since
//! sorting one reads all its tags.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};

use jam_engine::task::lock;
use jam_proto::ids::RoomCode;
use jam_proto::library::{Library, Viewer};
use jam_proto::order::{List, Slot};
use jam_proto::playlists::{Playlist, User};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::ListPlan;

use super::catalog::{Lists, Sequence, changes_lists};
use super::rows::playlist_of;

/// A cached list takes 8 bytes for each song.
const CACHED_LISTS_MAX: usize = 32;
/// A shorter list is read each time, and evicts no other.
const CACHED_SONGS_MIN: usize = 200;

/// Finds and caches the songs of lists. Except for [`Self::generation`], its methods may look at
/// every item: call them off the threads that serve clients.
#[derive(Default)]
pub struct Members {
    cache: Mutex<Cache>,
    pub(crate) lists: Arc<Lists>,
}

#[derive(Default)]
struct Cache {
    library: Library,
    generation: u64,
    /// The list that was used last comes first.
    lists: VecDeque<(Key, Songs)>,
}

#[derive(PartialEq)]
struct Key {
    plan: ListPlan,
    viewer: Viewer,
    /// Whose likes and ratings it is filtered by.
    user: Option<User>,
    playlist_revision: u64,
}

#[derive(Clone)]
struct Songs {
    slots: Arc<[Slot]>,
    is_ordered: bool,
}

impl Members {
    pub fn new(lists: Arc<Lists>) -> Self {
        Self { cache: Mutex::default(), lists }
    }

    /// A room's list with all of its songs that can be played.
    pub fn whole(&self, state: &Shard, room: &RoomCode, list: &List) -> List {
        let members = self.of(state, room, list);
        state.orders().playable_list(state.view(), list, &members)
    }

    /// All songs of a room's list, in list order unless it is shuffled.
    pub fn of(&self, state: &Shard, room: &RoomCode, list: &List) -> Arc<[Slot]> {
        let sequence = if list.seed == 0 { Sequence::Ordered } else { Sequence::Any };
        self.in_sequence(state, room, list, sequence)
    }

    pub fn in_sequence(
        &self,
        state: &Shard,
        room: &RoomCode,
        list: &List,
        sequence: Sequence,
    ) -> Arc<[Slot]> {
        let is_ordered = sequence == Sequence::Ordered;
        let viewer = state.orders().list_viewer(state.view(), room, list);
        if list.is_stopped {
            return state.orders().list_members(state.view(), &viewer, list, is_ordered).into();
        }

        let playlist_revision = playlist_revision(state, room, list);
        let key = Key {
            plan: ListPlan { title: String::new(), title_phrase: Vec::new(), ..list.plan.clone() },
            viewer,
            user: filtering_user(list),
            playlist_revision,
        };

        let mut cache = self.follow(state.library());
        let generation = cache.generation;
        // Songs in list order also serve a caller who needs no order.
        if let Some(songs) = cache.find(&key)
            && (songs.is_ordered || !is_ordered)
        {
            return cache.put(key, songs);
        }
        drop(cache);

        // A shuffle needs no order, but it does need the filters.
        let is_ordered = is_ordered || list.plan.arrangement.is_some();
        let sorted = if is_ordered { self.lists.songs(state, &key.viewer, list) } else { None };
        let slots = sorted.unwrap_or_else(|| {
            state.orders().list_members(state.view(), &key.viewer, list, is_ordered)
        });
        let songs = Songs { slots: slots.into(), is_ordered };

        // The library may have changed while the lock was released.
        let mut cache = lock(&self.cache);
        if cache.generation == generation && songs.slots.len() >= CACHED_SONGS_MIN {
            return cache.put(key, songs);
        }
        songs.slots
    }

    /// Changes whenever the songs of some list may have, except by the edit of a playlist.
    pub fn generation(&self, library: &Library) -> u64 {
        self.follow(library).generation
    }

    /// Locks the cache, and clears it if the library has changed in a way that affects lists.
    fn follow(&self, library: &Library) -> MutexGuard<'_, Cache> {
        let mut cache = lock(&self.cache);
        if library.revision() != cache.library.revision() {
            if !library.sources().eq(cache.library.sources())
                || !library.unreachable_items().eq(cache.library.unreachable_items())
                || library.changed_since(&cache.library).any(|(old, new)| changes_lists(old, new))
            {
                cache.generation += 1;
                cache.lists.clear();
            }
            cache.library = library.clone();
        }
        cache
    }
}

impl Cache {
    fn find(&self, key: &Key) -> Option<Songs> {
        let (_, songs) = self.lists.iter().find(|(known, _)| known == key)?;
        Some(songs.clone())
    }

    /// Stores a list as the most recently used one, and returns its songs.
    fn put(&mut self, key: Key, songs: Songs) -> Arc<[Slot]> {
        self.lists.retain(|(other, _)| *other != key);
        self.lists.push_front((key, songs.clone()));
        self.lists.truncate(CACHED_LISTS_MAX);
        songs.slots
    }
}

/// A number that changes with the playlist, likes and ratings that a list depends on. It is 0
/// unless the list is a playlist that its author can still read, or is filtered by their likes or
/// ratings.
pub(crate) fn playlist_revision(state: &Shard, room: &RoomCode, list: &List) -> u64 {
    let own = filtering_user(list).map_or(0, |user| state.playlists().revision_for(&user));
    let revision = |playlist: &Playlist| match playlist.rules {
        // This covers the playlist, and the likes and ratings that its rules may use.
        Some(_) => state.playlists().revision_for(&playlist.owner),
        None => playlist.revision,
    };
    own + playlist_of(state, room, list).map_or(0, revision)
}

/// The author of a list, if it is filtered by their likes or ratings.
fn filtering_user(list: &List) -> Option<User> {
    let arrangement = list.plan.arrangement.as_ref()?;
    (arrangement.liked || arrangement.rating_min > 0).then(|| User::of(&list.by))
}
