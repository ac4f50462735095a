//! The search index of a node, which follows the library change by change.

mod classes;
mod preferences;
#[cfg(test)]
mod tests;
mod texts;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use jam_proto::author::Author;
use jam_proto::library::{Group, GroupKind, Item, ItemId, Library, Selection, Viewer};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::ItemDetails;
use jam_proto::wire::v1::{Listing, Row, SearchRequest};
use jam_search::{Closeness, Document, Found, Hit, Id, Index, Options, Query};
use tokio::time::Instant;

use self::classes::{Access, Class, extra_class, extra_rules};
use self::preferences::PlayCounts;
use super::extras::types;
use super::groups::{GroupRows, album_artist, changes_lists, credit, is_listed};
use crate::library::rows;

/// This many indexes of extras are cached, so that typing does not rebuild one for each letter.
const EXTRA_INDEXES_MAX: usize = 8;
/// A group with at least this many songs is not indexed again for each new one.
const LARGE_GROUP_SONGS: usize = 50;

/// Who searches, in which state, and when.
#[derive(Clone, Copy)]
pub(super) struct SearchContext<'a> {
    pub state: &'a Shard,
    pub viewer: &'a Viewer,
    /// Identifies a viewer who has no login.
    pub name: &'a str,
    pub now: Instant,
}

pub(super) struct PopularSong<'a> {
    pub item: &'a Item,
    /// Its plays, where a like counts as several.
    pub plays: u64,
}

/// One page of results, among the documents of some types.
struct Page<'a> {
    types: Vec<&'a str>,
    rows: Range<usize>,
}

/// Which close matches a search returns.
#[derive(Clone, Copy)]
struct CloseMatches {
    /// Those that follow the full matches.
    below_full: Closeness,
    /// Those that are returned if nothing matches in full.
    without_full: Closeness,
}

/// What a document stands for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Song,
    Extra,
    Group(GroupKind),
}

/// The kinds, in the order in which they win ties. A document's id holds an index into this.
const KINDS: [Kind; 5] = [
    Kind::Group(GroupKind::Artist),
    Kind::Song,
    Kind::Extra,
    Kind::Group(GroupKind::Album),
    Kind::Group(GroupKind::Genre),
];

#[derive(Default)]
pub(super) struct Searcher {
    /// The version of the library that is indexed.
    library: Library,
    index: Index,
    /// The number of each class in the index.
    classes: BTreeMap<Class, u32>,
    /// For each large group, the `sources` of its class.
    large_groups: BTreeMap<Group, BTreeSet<Access>>,
    groups: GroupRows,
    plays: PlayCounts,
    /// The most recently used comes first.
    extras: VecDeque<ExtrasIndex>,
}

/// The index of one caller's extra rows.
struct ExtrasIndex {
    /// The hash of the texts of those rows.
    hash: blake3::Hash,
    index: Index,
}

impl Searcher {
    /// Brings the index up to date with the library.
    pub fn follow(&mut self, library: &Library) {
        if self.library.revision() != library.revision() {
            for group in self.index_songs(library) {
                self.index_group(library, group);
            }
        }
    }

    /// One page of the types that the request names.
    pub fn search(
        &mut self,
        context: SearchContext,
        request: &SearchRequest,
        extras: &[Row],
        page: Range<usize>,
    ) -> Listing {
        let close = if request.close == Some(true) {
            CloseMatches { below_full: Closeness::Near, without_full: Closeness::Loose }
        } else {
            CloseMatches { below_full: Closeness::Full, without_full: Closeness::Full }
        };
        let page = Page { types: types(request), rows: page };
        let [listing] = self.run(context, &request.words, close, extras, [page]);
        listing
    }

    /// One page of each type, for apps that can't mark close matches. They get those only if no
    /// type has a full one.
    pub fn search_types<const N: usize>(
        &mut self,
        context: SearchContext,
        words: &str,
        pages: [(&str, Range<usize>); N],
    ) -> [Listing; N] {
        let close = CloseMatches { below_full: Closeness::Full, without_full: Closeness::Loose };
        let pages = pages.map(|(kind, rows)| Page { types: vec![kind], rows });
        self.run(context, words, close, &[], pages)
    }

    /// The songs of a group that have likes or plays.
    pub fn popular_songs<'a>(
        &mut self,
        context: SearchContext<'a>,
        group: Group,
    ) -> Vec<PopularSong<'a>> {
        let SearchContext { state, viewer, name, now } = context;
        self.plays.follow(state, now);
        let preferences = self.plays.of(state, &Author::new(viewer.person(), name));

        let is_ordered = false;
        let members = state.members(viewer, Selection::Group(group), is_ordered).into_iter();
        let songs = members.map(|member| PopularSong {
            item: member.item,
            plays: preferences.plays_of(member.item.id),
        });
        songs.filter(|song| song.plays > 0).collect()
    }

    /// Searches the catalog and the extras, and returns one listing for each page.
    fn run<const N: usize>(
        &mut self,
        context: SearchContext,
        words: &str,
        close: CloseMatches,
        extras: &[Row],
        pages: [Page; N],
    ) -> [Listing; N] {
        let SearchContext { state, viewer, name, now } = context;
        self.follow(state.library());
        self.index_extras(extras);
        self.plays.follow(state, now);

        let preferences = self.plays.of(state, &Author::new(viewer.person(), name));
        let preference = |Id { kind, key }| match KINDS[usize::from(kind)] {
            Kind::Song => preferences.of_song(ItemId(key as u32)),
            Kind::Group(kind) => preferences.of_group(Group { kind, key }),
            Kind::Extra => 0,
        };
        let is_best_encoding = |id: Id| {
            let item = state.library().item(ItemId(id.key as u32));
            item.is_some_and(|item| state.is_best_encoding(viewer, item))
        };

        let find = |query: &Query, closeness: Closeness| {
            pages.each_ref().map(|page| {
                let mut rules = vec![None; self.classes.len()];
                for (class, number) in &self.classes {
                    rules[*number as usize] =
                        class.rule(state.library(), viewer, &page.types, closeness);
                }
                let extra_rules = extra_rules(closeness);

                let mut options = Options::new(&rules, page.rows.end.max(1));
                options.closeness = closeness;
                options.preference = &preference;
                options.filter = &is_best_encoding;
                let in_catalog = self.index.search_with(query, options);
                options.rules = &extra_rules;
                // `index_extras` has put this request's index first.
                let in_extras = self.extras[0].index.search_with(query, options);

                let mut hits = [in_extras.hits, in_catalog.hits].concat();
                hits.sort();
                Found { hits, total: in_extras.total + in_catalog.total }
            })
        };
        let found = find_with_fallbacks(words, close, find);

        std::array::from_fn(|at| {
            let Found { hits, total } = &found[at];
            let range = &pages[at].rows;
            let hits = hits.iter().skip(range.start).take(range.len());
            let rows = hits.filter_map(|hit| self.row(state, viewer, extras, hit)).collect();
            Listing { rows, total: *total as u32 }
        })
    }

    fn row(&mut self, state: &Shard, viewer: &Viewer, extras: &[Row], hit: &Hit) -> Option<Row> {
        let key = hit.id.key;
        let row = match KINDS[usize::from(hit.id.kind)] {
            Kind::Song => {
                rows::song(state, state.view().item_for(viewer, ItemId(key as u32)).ok()?)
            }
            Kind::Extra => extras.get(key as usize)?.clone(),
            Kind::Group(kind) => self.groups.row(state, viewer, Group { kind, key })?,
        };
        Some(Row { close: hit.is_close(), ..row })
    }

    /// Indexes the songs that have changed, and returns the groups to index again.
    fn index_songs(&mut self, library: &Library) -> BTreeSet<Group> {
        let earlier = std::mem::replace(&mut self.library, library.clone());
        let mut groups = BTreeSet::new();
        for (old, new) in library.changed_since(&earlier) {
            let listed = new.filter(|item| is_listed(item)).map(|item| (item, item.details()));
            if changes_lists(old, new) && (old.is_some() || listed.is_some()) {
                self.groups = GroupRows::default();
                groups.extend(old.iter().flat_map(|item| item.groups()));
                if let Some((item, details)) = &listed {
                    let is_affected =
                        |group: &Group| old.is_some() || !self.is_unchanged_by(*group, item);
                    groups.extend(details.groups().into_iter().filter(is_affected));
                }
            }

            if let Some((item, details)) = listed {
                self.index_song(item, &details);
            } else if let Some(old) = old {
                self.index.remove(Kind::Song.id(old.id.0.into()));
            }
        }
        groups
    }

    /// Whether a new song leaves a large group's document the same. The texts are from the oldest
    /// song, so only a new kind of access changes it.
    fn is_unchanged_by(&self, group: Group, new: &Item) -> bool {
        self.large_groups.get(&group).is_some_and(|sources| sources.contains(&Access::of(new)))
    }

    fn index_song(&mut self, item: &Item, details: &ItemDetails) {
        let class = self.class_number(Class {
            group: None,
            sources: [Access::of(item)].into(),
            needed_source: if item.track.is_none() { item.source } else { None },
            has_encodings: details.encoding.is_some(),
        });

        let id = Kind::Song.id(item.id.0.into());
        let album = &texts::context(details);
        let document = Document { title: &details.title, artist: &details.artist, album, class };
        self.index.put_with_keywords(id, &document, &texts::keywords(details));
    }

    /// Adds, replaces or removes the document of an album, an artist or a genre.
    fn index_group(&mut self, library: &Library, group: Group) {
        self.large_groups.remove(&group);
        let id = Kind::Group(group.kind).id(group.key);
        let mut items = library.items_in(group).filter(|item| is_listed(item)).peekable();
        // After a rename, these are the items of the new group, and the old group is removed.
        let first = items.peek().map(|item| item.details());
        let first = first.filter(|details| details.groups().contains(&group));
        let Some(details) = first else { return self.index.remove(id) };

        let mut sources = BTreeSet::new();
        let mut songs = 0;
        for item in items {
            sources.insert(Access::of(item));
            songs += 1;
        }
        if songs >= LARGE_GROUP_SONGS {
            self.large_groups.insert(group, sources.clone());
        }

        let class = self.class_number(Class {
            group: Some(group.kind),
            sources,
            needed_source: None,
            has_encodings: false,
        });
        let document = match credit(&details, group) {
            Some(credit) => {
                Document { title: &credit.name, artist: "", album: &credit.sort_name, class }
            }
            None => Document {
                title: &details.album,
                artist: album_artist(&details),
                album: &details.sort_album,
                class,
            },
        };
        let keywords =
            if group.kind == GroupKind::Album { texts::keywords(&details) } else { String::new() };
        self.index.put_with_keywords(id, &document, &keywords);
    }

    /// Puts the index of these rows first in `self.extras`.
    fn index_extras(&mut self, extras: &[Row]) {
        let mut hasher = blake3::Hasher::new();
        for text in extras.iter().flat_map(|row| [&row.r#type, &row.title, &row.artist, &row.album])
        {
            // The separator is a byte that UTF-8 never contains.
            hasher.update(text.as_bytes()).update(&[0xff]);
        }
        let hash = hasher.finalize();

        let cached = self.extras.iter().position(|known| known.hash == hash);
        let entry = cached.and_then(|at| self.extras.remove(at)).unwrap_or_else(|| {
            let mut index = Index::default();
            for (key, Row { r#type, title, artist, album, .. }) in (0..).zip(extras) {
                let class = extra_class(r#type);
                index.put(Kind::Extra.id(key), &Document { title, artist, album, class });
            }
            ExtrasIndex { hash, index }
        });

        self.extras.push_front(entry);
        self.extras.truncate(EXTRA_INDEXES_MAX);
    }

    /// The number of a class in the index. A new class gets the next one.
    fn class_number(&mut self, class: Class) -> u32 {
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

/// Searches for the words as they were typed. While nothing matches in full, it tries them as a
/// file name, then allows more typos, and finally accepts looser matches.
fn find_with_fallbacks<const N: usize>(
    mut words: &str,
    close: CloseMatches,
    find: impl Fn(&Query, Closeness) -> [Found; N],
) -> [Found; N] {
    let has_full_match =
        |pages: &[Found; N]| pages.iter().flat_map(|page| &page.hits).any(|hit| !hit.is_close());

    let mut query = Query::new(words);
    let mut found = find(&query, close.below_full);
    for title in texts::titles_in_file_name(words) {
        if !has_full_match(&found) {
            words = title;
            query = Query::new(title);
            found = find(&query, close.below_full);
        }
    }
    if has_full_match(&found) {
        return found;
    }

    let with_typos = find(&Query::lenient(words), close.below_full);
    if has_full_match(&with_typos) {
        return with_typos;
    }

    find(&query, close.without_full)
}
