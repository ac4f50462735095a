//! The search index of a node, which follows the library change by change.

mod preferences;
#[cfg(test)]
mod tests;
mod texts;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use jam_proto::author::Author;
use jam_proto::library::{
    Group, GroupKind, Item, ItemId, Library, Regions, Selection, SourceId, Viewer,
};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::ItemDetails;
use jam_proto::wire::v1::{Listing, Row, SearchRequest};
use jam_search::{Closeness, Document, Found, Hit, Id, Index, Options, Query, Rule};
use tokio::time::Instant;

use self::preferences::PlayCounts;
use super::extras::types;
use super::groups::{GroupRows, album_artist, changes_lists, credit, is_listed};
use crate::library::rows;

/// Indexes of extras that are kept, so that typing does not rebuild one for each letter.
const EXTRA_INDEXES_MAX: usize = 8;
/// A group of so many songs is not walked again for each new one.
const LARGE_GROUP_SONGS: usize = 50;
/// A song goes before the single or the album that is named after it.
const ALBUM_BIAS: u8 = 30;
/// Of two equal songs, the one that can be played goes first.
const OFFLINE_BIAS: u8 = 1;
/// A song goes before the genre of the same name.
const GENRE_BIAS: u8 = 2;
/// Words beyond the name of an artist or an album usually mean a song.
const CLOSE_GROUP_BIAS: u8 = 60;

/// Who searches, and when.
#[derive(Clone, Copy)]
pub(super) struct Asker<'a> {
    pub state: &'a Shard,
    pub viewer: &'a Viewer,
    /// Counts only without a login.
    pub name: &'a str,
    pub now: Instant,
}

/// An item's source, its regions, and the restricted sources that it has left.
type Access = (Option<SourceId>, Regions, Vec<SourceId>);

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
    sources: BTreeSet<Access>,
    /// The source of a song without a copy.
    needs: Option<SourceId>,
    /// Songs that their album has in several files, of which each viewer finds one.
    has_encodings: bool,
}

#[derive(Default)]
pub(super) struct Searcher {
    /// What is indexed.
    library: Library,
    index: Index,
    classes: BTreeMap<Class, u32>,
    /// The sources of the class of each.
    large_groups: BTreeMap<Group, BTreeSet<Access>>,
    groups: GroupRows,
    plays: PlayCounts,
    /// By the hash of their texts. The one that was used last comes first.
    extras: VecDeque<(blake3::Hash, Index)>,
}

impl Searcher {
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
        asker: Asker,
        request: &SearchRequest,
        extras: &[Row],
        page: Range<usize>,
    ) -> Listing {
        let closeness = match request.close {
            Some(true) => [Closeness::Near, Closeness::Loose],
            _ => [Closeness::Full; 2],
        };
        let [listing] =
            self.run(asker, &request.words, closeness, extras, [(types(request), page)]);
        listing
    }

    /// One page of each type, for apps that can't mark close matches. They get those only if no
    /// type has a full one.
    pub fn search_types<const N: usize>(
        &mut self,
        asker: Asker,
        words: &str,
        pages: [(&str, Range<usize>); N],
    ) -> [Listing; N] {
        let pages = pages.map(|(kind, page)| (vec![kind], page));
        self.run(asker, words, [Closeness::Full, Closeness::Loose], &[], pages)
    }

    /// The songs of a group that have likes or plays, each with their sum.
    pub fn popular_songs<'a>(&mut self, asker: Asker<'a>, group: Group) -> Vec<(u64, &'a Item)> {
        let Asker { state, viewer, name, now } = asker;
        self.plays.follow(state, now);
        let preferences = self.plays.of(state, &Author::new(viewer.person(), name));
        let members = state.members(viewer, Selection::Group(group), false).into_iter();
        let songs = members.map(|it| (preferences.plays_of(it.item.id), &**it.item));
        songs.filter(|(plays, _)| *plays > 0).collect()
    }

    /// Without a full match, it tries the words as a file name, then with more typos, and then with
    /// the second closeness.
    fn run<const N: usize>(
        &mut self,
        Asker { state, viewer, name, now }: Asker,
        words: &str,
        [below_full, alone]: [Closeness; 2],
        extras: &[Row],
        pages: [(Vec<&str>, Range<usize>); N],
    ) -> [Listing; N] {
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
            state
                .library()
                .item(ItemId(id.key as u32))
                .is_some_and(|it| state.is_best_encoding(viewer, it))
        };
        let find = |query: &Query, closeness| {
            pages.each_ref().map(|(types, page)| {
                let mut rules = vec![None; self.classes.len()];
                for (class, number) in &self.classes {
                    rules[*number as usize] = class.rule(state.library(), viewer, types, closeness);
                }
                let extra_rules = [false, true].map(|is_song| Some(rule(0, is_song, closeness)));
                let mut options = Options::new(&rules, page.end.max(1));
                options.closeness = closeness;
                options.preference = &preference;
                options.filter = &is_best_encoding;
                let shared = self.index.search_with(query, options);
                options.rules = &extra_rules;
                let own = self.extras[0].1.search_with(query, options);
                let mut hits = [own.hits, shared.hits].concat();
                hits.sort();
                Found { hits, total: own.total + shared.total }
            })
        };
        let has_full =
            |all: &[Found; N]| all.iter().flat_map(|it| &it.hits).any(|it| !it.is_close());
        let (mut words, mut query) = (words, Query::new(words));
        let mut found = find(&query, below_full);
        for title in texts::titles_in_file_name(words) {
            if !has_full(&found) {
                (words, query) = (title, Query::new(title));
                found = find(&query, below_full);
            }
        }
        let found = Some(found)
            .filter(has_full)
            .or_else(|| Some(find(&Query::lenient(words), below_full)).filter(has_full))
            .unwrap_or_else(|| find(&query, alone));
        std::array::from_fn(|at| {
            let (Found { hits, total }, (_, page)) = (&found[at], &pages[at]);
            let hits = hits.iter().skip(page.start).take(page.len());
            let rows = hits.filter_map(|hit| self.row(state, viewer, extras, hit)).collect();
            Listing { rows, total: *total as u32 }
        })
    }

    fn row(&mut self, state: &Shard, viewer: &Viewer, extras: &[Row], hit: &Hit) -> Option<Row> {
        let key = hit.id.key;
        let row = match KINDS[usize::from(hit.id.kind)] {
            Kind::Song => rows::song(state, state.item_for(viewer, ItemId(key as u32)).ok()?),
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
                    let is_affected = |group: &Group| old.is_some() || !self.covers(*group, item);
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

    /// Whether a new song leaves a group's document the same. The texts are from the oldest song.
    fn covers(&self, group: Group, new: &Item) -> bool {
        self.large_groups.get(&group).is_some_and(|sources| sources.contains(&access(new)))
    }

    fn index_song(&mut self, item: &Item, details: &ItemDetails) {
        let class = self.class(Class {
            group: None,
            sources: [access(item)].into(),
            needs: item.source.filter(|_| item.track.is_none()),
            has_encodings: details.encoding.is_some(),
        });
        let (id, album) = (Kind::Song.id(item.id.0.into()), &texts::context(details));
        let document = Document { title: &details.title, artist: &details.artist, album, class };
        self.index.put_with_keywords(id, &document, &texts::keywords(details));
    }

    fn index_group(&mut self, library: &Library, group: Group) {
        self.large_groups.remove(&group);
        let id = Kind::Group(group.kind).id(group.key);
        let mut items = library.items_in(group).filter(|item| is_listed(item)).peekable();
        // After a rename, these are the items of the new group.
        let first =
            items.peek().map(|item| item.details()).filter(|it| it.groups().contains(&group));
        let Some(details) = first else { return self.index.remove(id) };

        let mut sources = BTreeSet::new();
        let mut songs = 0;
        for item in items {
            sources.insert(access(item));
            songs += 1;
        }
        if songs >= LARGE_GROUP_SONGS {
            self.large_groups.insert(group, sources.clone());
        }

        let class = self.class(Class {
            group: Some(group.kind),
            sources,
            needs: None,
            has_encodings: false,
        });
        let (title, artist, album) = match credit(&details, group) {
            Some(credit) => (&credit.name, "", &credit.sort_name),
            None => (&details.album, album_artist(&details), &details.sort_album),
        };
        let keywords =
            if group.kind == GroupKind::Album { texts::keywords(&details) } else { String::new() };
        self.index.put_with_keywords(id, &Document { title, artist, album, class }, &keywords);
    }

    /// Puts the index of these rows first in `self.extras`.
    fn index_extras(&mut self, extras: &[Row]) {
        let mut hasher = blake3::Hasher::new();
        for text in extras.iter().flat_map(|row| [&row.r#type, &row.title, &row.artist, &row.album])
        {
            // UTF-8 has no such byte.
            hasher.update(text.as_bytes()).update(&[0xff]);
        }
        let hash = hasher.finalize();
        let cached = self.extras.iter().position(|(known, _)| *known == hash);
        let entry = cached.and_then(|at| self.extras.remove(at)).unwrap_or_else(|| {
            let mut index = Index::default();
            for (key, Row { r#type, title, artist, album, .. }) in (0..).zip(extras) {
                let class = (r#type == "song").into();
                index.put(Kind::Extra.id(key), &Document { title, artist, album, class });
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
    fn rule(
        &self,
        library: &Library,
        viewer: &Viewer,
        types: &[&str],
        closeness: Closeness,
    ) -> Option<Rule> {
        let is_wanted = types.contains(&self.group.map_or("song", GroupKind::as_str));
        let is_offline =
            self.needs.and_then(|id| library.source(id)).is_some_and(|it| !it.is_online);
        let bias = match self.group {
            Some(GroupKind::Album) => ALBUM_BIAS,
            Some(GroupKind::Genre) => GENRE_BIAS,
            _ if is_offline => OFFLINE_BIAS,
            _ => 0,
        };
        let is_seen = self.sources.iter().any(|(source, regions, left)| {
            viewer.sees_source(*source) && viewer.is_in(regions) && viewer.passes(left)
        });
        let mut rule = rule(bias, self.group.is_none(), closeness);
        rule.is_filtered = self.has_encodings;
        (is_wanted && is_seen).then_some(rule)
    }
}

/// Only songs follow full matches: every search for an artist's song is close to that artist.
fn rule(bias: u8, is_song: bool, closeness: Closeness) -> Rule {
    let mut rule = Rule::default();
    rule.bias = bias;
    rule.close_bias = match is_song {
        true => Some(bias),
        false => (closeness == Closeness::Loose).then_some(bias + CLOSE_GROUP_BIAS),
    };
    rule
}

fn access(item: &Item) -> Access {
    (item.source, item.regions.clone(), item.restricted_by().to_vec())
}
