//! The library in the shapes that apps browse. Each shape is built when it is first asked for, and
//! kept until the catalog changes, so a page costs the same at any offset.

pub(super) mod folders;
pub(super) mod tags;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use jam_features::library::catalog::changes_lists;
use jam_proto::library::{ItemId, Library, Scope};

use self::folders::Folders;
use self::tags::Tags;

/// People with different rights, and requests for different music folders, need an index each.
const INDEXES_MAX: usize = 8;

/// What the viewers of one scope see.
#[derive(Default)]
pub(super) struct Index {
    /// By id, so that songs which a scan adds during a sync shift no page.
    pub songs: OnceLock<Vec<ItemId>>,
    pub tags: OnceLock<Tags>,
    pub folders: OnceLock<Folders>,
}

#[derive(Default)]
pub(super) struct Indexes(Mutex<Cached>);

#[derive(Default)]
struct Cached {
    library: Library,
    /// The one that was used last comes first.
    by_scope: VecDeque<(Scope, Arc<Index>)>,
}

impl Indexes {
    pub fn of(&self, library: &Library, scope: &Scope) -> Arc<Index> {
        let cached = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if library.revision() != cached.library.revision() {
            // Which encoding of a song is the best depends on what is online.
            let online = |it: &Library| it.sources().map(|it| it.1.is_online).collect::<Vec<_>>();
            if online(library) != online(&cached.library)
                || library.changed_since(&cached.library).any(|(old, new)| changes_lists(old, new))
            {
                cached.by_scope.clear();
            }
            cached.library = library.clone();
        }
        let known = cached.by_scope.iter().position(|(known, _)| known == scope);
        let index =
            known.and_then(|at| cached.by_scope.remove(at)).map(|it| it.1).unwrap_or_default();
        cached.by_scope.push_front((scope.clone(), index.clone()));
        cached.by_scope.truncate(INDEXES_MAX);
        index
    }
}
