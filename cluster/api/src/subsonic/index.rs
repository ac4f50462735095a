//! Indexes of the library for browsing. Each is built when it is first needed, and kept until the
//! catalog changes, so a page costs the same at any offset.

pub(super) mod folders;
pub(super) mod tags;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use jam_features::library::catalog::have_lists_changed;
use jam_proto::library::{ItemId, Library, Scope};

use self::folders::Folders;
use self::tags::Tags;

/// People with different rights, and requests for different music folders, need an index each.
const INDEXES_MAX: usize = 8;

/// The indexes of the songs that the viewers of one scope see.
#[derive(Default)]
pub(super) struct Index {
    /// Sorted by id, so that songs which a scan adds during an app's sync shift no page.
    pub songs: OnceLock<Vec<ItemId>>,
    pub tags: OnceLock<Tags>,
    pub folders: OnceLock<Folders>,
}

/// A cache of the indexes of the most recently used scopes.
#[derive(Default)]
pub(super) struct Indexes(Mutex<Cached>);

#[derive(Default)]
struct Cached {
    /// The library at the time of the last lookup.
    library: Library,
    /// The most recently used one comes first.
    by_scope: VecDeque<ScopedIndex>,
}

struct ScopedIndex {
    scope: Scope,
    index: Arc<Index>,
}

impl Indexes {
    /// Returns the index for a scope. It is a new, empty one if none is cached or the library's
    /// lists have changed.
    pub fn of(&self, library: &Library, scope: &Scope) -> Arc<Index> {
        let cached = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if library.revision() != cached.library.revision() {
            if have_lists_changed(&cached.library, library) {
                cached.by_scope.clear();
            }
            cached.library = library.clone();
        }

        let position = cached.by_scope.iter().position(|entry| entry.scope == *scope);
        let known = position.and_then(|position| cached.by_scope.remove(position));
        let index = known.map(|entry| entry.index).unwrap_or_default();

        cached.by_scope.push_front(ScopedIndex { scope: scope.clone(), index: index.clone() });
        cached.by_scope.truncate(INDEXES_MAX);
        index
    }
}
