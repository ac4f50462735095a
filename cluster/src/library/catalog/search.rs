//! The search index of a node, which follows the library change by change.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use jam_proto::library::{Group, GroupKind, Item, ItemId, Library, Regions, SourceId, Viewer};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{Credit, ItemDetails};
use jam_proto::wire::v1::{Listing, Row, SearchRequest};
use jam_search::{Document, Id, Index, Query};

use super::groups::{GroupRows, album_artist, changes_lists, credit, is_listed};
use crate::library::rows;

/// Indexes of extras that are kept, so that typing does not rebuild one for each letter.
const EXTRA_INDEXES_MAX: usize = 8;
/// A song goes before the single or the album that is named after it.
const ALBUM_BIAS: u8 = 30;
/// Of two equal songs, the one that can be played goes first.
const OFFLINE_BIAS: u8 = 1;

/// What a document is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Song,
    Extra,
    Group(GroupKind),
}

/// In the order in which they win ties.
const KINDS: [Kind; 5] = [
    Kind::Group(GroupKind::Artist),
    Kind::Song,
    Kind::Extra,
    Kind::Group(GroupKind::Album),
    Kind::Group(GroupKind::Genre),
];

/// Documents that every search treats alike. Access is checked once for each class.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Class {
    /// `None`: songs.
    group: Option<GroupKind>,
    /// A viewer must see one of these sources, and be in the regions of its items.
    sources: BTreeSet<(Option<SourceId>, Regions)>,
    /// The source of a song without a copy.
    needs: Option<SourceId>,
}

#[derive(Default)]
pub(super) struct Searcher {
    /// What is indexed.
    library: Library,
    index: Index,
    classes: BTreeMap<Class, u32>,
    groups: GroupRows,
    /// By the hash of their texts. The one that was used last comes first.
    extras: VecDeque<(blake3::Hash, Index)>,
}

impl Searcher {
    pub fn follow(&mut self, library: &Library) {
        let earlier = std::mem::replace(&mut self.library, library.clone());
        if earlier.revision() == library.revision() {
            return;
        }
        let mut groups = BTreeSet::new();
        for (old, new) in library.changed_since(&earlier) {
            let listed = new.filter(|item| is_listed(item)).map(|item| (item, item.details()));
            if changes_lists(old, new) {
                groups.extend(old.iter().flat_map(|item| item.groups()));
                groups.extend(listed.iter().flat_map(|(_, details)| details.groups()));
            }
            if let Some((item, details)) = listed {
                self.index_song(item, &details);
            } else if let Some(old) = old {
                self.index.remove(Kind::Song.id(old.id.0.into()));
            }
        }
        if !groups.is_empty() {
            self.groups = GroupRows::default();
        }
        groups.into_iter().for_each(|group| self.index_group(library, group));
    }

    pub fn search(
        &mut self,
        state: &Shard,
        viewer: &Viewer,
        request: &SearchRequest,
        extras: &[Row],
        page: Range<usize>,
    ) -> Listing {
        let pages = [(request.r#type.as_str(), page)];
        let [listing] = self.search_types(state, viewer, &request.words, extras, &pages);
        listing
    }

    /// One page of each type. More typos are allowed only if no type has a match.
    pub fn search_types<const N: usize>(
        &mut self,
        state: &Shard,
        viewer: &Viewer,
        words: &str,
        extras: &[Row],
        pages: &[(&str, Range<usize>); N],
    ) -> [Listing; N] {
        self.follow(state.library());
        self.index_extras(extras);
        let mut list = |query: Query| {
            pages.each_ref().map(|page| self.list(state, viewer, &query, extras, page))
        };
        let strict = list(Query::new(words));
        if strict.iter().any(|it| it.total > 0) { strict } else { list(Query::lenient(words)) }
    }

    fn list(
        &mut self,
        state: &Shard,
        viewer: &Viewer,
        query: &Query,
        extras: &[Row],
        (wanted, page): &(&str, Range<usize>),
    ) -> Listing {
        let mut biases = vec![None; self.classes.len()];
        for (class, number) in &self.classes {
            biases[*number as usize] = class.bias(state.library(), viewer, wanted);
        }
        let own = self.extras[0].1.search(query, &[Some(0)], page.end);
        let shared = self.index.search(query, &biases, page.end);
        let (mut hits, total) = ([own.hits, shared.hits].concat(), own.total + shared.total);
        hits.sort();
        let rows = hits.iter().skip(page.start).take(page.len()).filter_map(|hit| {
            let key = hit.id.key;
            match KINDS[usize::from(hit.id.kind)] {
                Kind::Song => {
                    Some(rows::song(state, state.item_for(viewer, ItemId(key as u32)).ok()?))
                }
                Kind::Extra => extras.get(key as usize).cloned(),
                Kind::Group(kind) => self.groups.row(state, viewer, Group { kind, key }),
            }
        });
        Listing { rows: rows.collect(), total: total as u32 }
    }

    fn index_song(&mut self, item: &Item, details: &ItemDetails) {
        let needs = item.source.filter(|_| item.track.is_none());
        let class = self.class(Class {
            group: None,
            sources: [(item.source, item.regions.clone())].into(),
            needs,
        });
        let mut album = details.album.clone();
        for Credit { name, .. } in details.artists.iter().chain(&details.album_artists) {
            if !details.artist.contains(name.as_str()) {
                album.extend([" ", name.as_str()]);
            }
        }
        let document =
            Document { title: &details.title, artist: &details.artist, album: &album, class };
        self.index.put(Kind::Song.id(item.id.0.into()), &document);
    }

    fn index_group(&mut self, library: &Library, group: Group) {
        let id = Kind::Group(group.kind).id(group.key);
        let mut items = library.items_in(group).filter(|item| is_listed(item)).peekable();
        // After a rename, these are the items of the new group.
        let first =
            items.peek().map(|item| item.details()).filter(|it| it.groups().contains(&group));
        let Some(details) = first else { return self.index.remove(id) };
        let sources = items.map(|item| (item.source, item.regions.clone())).collect();
        let class = self.class(Class { group: Some(group.kind), sources, needs: None });
        let (title, artist, album) = match credit(&details, group) {
            Some(credit) => (&credit.name, "", &credit.sort_name),
            None => (&details.album, album_artist(&details), &details.sort_album),
        };
        self.index.put(id, &Document { title, artist, album, class });
    }

    /// Puts the index of these rows first in `self.extras`.
    fn index_extras(&mut self, extras: &[Row]) {
        let mut hasher = blake3::Hasher::new();
        for text in extras.iter().flat_map(|row| [&row.title, &row.artist, &row.album]) {
            // UTF-8 has no such byte.
            hasher.update(text.as_bytes()).update(&[0xff]);
        }
        let hash = hasher.finalize();
        let cached = self.extras.iter().position(|(known, _)| *known == hash);
        let entry = cached.and_then(|at| self.extras.remove(at)).unwrap_or_else(|| {
            let mut index = Index::default();
            for (key, Row { title, artist, album, .. }) in (0..).zip(extras) {
                index.put(Kind::Extra.id(key), &Document { title, artist, album, class: 0 });
            }
            (hash, index)
        });
        self.extras.push_front(entry);
        self.extras.truncate(EXTRA_INDEXES_MAX);
    }

    fn class(&mut self, class: Class) -> u32 {
        let next = self.classes.len() as u32;
        *self.classes.entry(class).or_insert(next)
    }
}

impl Kind {
    fn id(self, key: u64) -> Id {
        let kind = KINDS.iter().position(|kind| *kind == self).expect("all kinds are listed");
        Id { kind: kind as u8, key }
    }
}

impl Class {
    /// `None`: the search leaves it out.
    fn bias(&self, library: &Library, viewer: &Viewer, wanted: &str) -> Option<u8> {
        let is_wanted = match wanted {
            "" => self.group != Some(GroupKind::Genre),
            _ => wanted == self.group.map_or("song", GroupKind::as_str),
        };
        let is_offline =
            self.needs.and_then(|id| library.source(id)).is_some_and(|it| !it.is_online);
        let bias = match self.group {
            Some(GroupKind::Album) => ALBUM_BIAS,
            _ if is_offline => OFFLINE_BIAS,
            _ => 0,
        };
        let is_seen = self
            .sources
            .iter()
            .any(|(source, regions)| viewer.sees_source(*source) && viewer.is_in(regions));
        (is_wanted && is_seen).then_some(bias)
    }
}
