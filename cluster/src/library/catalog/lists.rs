//! Sorted lists. A long one is sorted once and kept until the library changes, so a page costs the same at any offset.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use jam_proto::library::{Group, GroupKind, Item, ItemId, Library, Scope, Selection, Viewer};
use jam_proto::order::Slot;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{ItemDetails, ListPlan};
use jam_proto::wire::v1::{ListRequest, Listing, Row};
use jam_search::fold;

use super::artists::{is_album_of, main_artists_of, sort_key};
use super::groups::{GroupRows, changes_lists, credit, is_listed};
use crate::error::api_error::ApiError;
use crate::library::rows;

/// Each takes 8 bytes a row.
const CACHED_LISTS_MAX: usize = 16;
/// A list within a smaller group is sorted for each request, and evicts no other.
const CACHED_SONGS_MIN: usize = 200;

/// Which list.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct ListKey {
    /// `None`: songs.
    kind: Option<GroupKind>,
    within: Option<Group>,
    order: Order,
    /// Only album artists or an artist's own albums, or only the others.
    is_main: Option<bool>,
}

#[derive(Clone, Copy, PartialEq)]
enum Order {
    /// As they would be played.
    Album,
    Name,
    Added,
    Year,
    Random(u32),
}

/// What a row is sorted by. A group has the least of its songs.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    number: i64,
    /// It does not come from a sort tag, so another song's may override it.
    is_fallback: bool,
    text: Box<str>,
}

#[derive(Default)]
pub(super) struct Lists {
    library: Library,
    /// Item ids or group keys. The list that was used last comes first.
    sorted: VecDeque<(ListKey, Scope, Vec<u64>)>,
    groups: GroupRows,
}

impl Lists {
    pub fn follow(&mut self, library: &Library) {
        // Which encoding of a song is listed depends on the sources that are online.
        let online = |library: &Library| Vec::from_iter(library.sources().map(|it| it.1.is_online));
        if library.revision() != self.library.revision()
            && (online(library) != online(&self.library)
                || library.changed_since(&self.library).any(|(old, new)| changes_lists(old, new)))
        {
            *self = Self::default();
        }
        self.library = library.clone();
    }

    pub fn group(&mut self, state: &Shard, viewer: &Viewer, group: Group) -> Option<Row> {
        self.follow(state.library());
        self.groups.row(state, viewer, group)
    }

    pub fn list(
        &mut self,
        state: &Shard,
        viewer: &Viewer,
        key: ListKey,
        page: Range<usize>,
    ) -> Listing {
        let library = state.library();
        self.follow(library);
        let cached =
            self.sorted.iter().position(|(it, scope, _)| *it == key && scope == viewer.scope());
        let cached = cached.and_then(|at| self.sorted.remove(at));
        let ids = cached.map_or_else(|| key.sort(state, viewer), |(.., ids)| ids);
        let rows = ids.iter().skip(page.start).take(page.len()).filter_map(|id| match key.kind {
            Some(kind) => self.groups.row(state, viewer, Group { kind, key: *id }),
            None => Some(rows::song(state, state.item_for(viewer, ItemId(*id as u32)).ok()?)),
        });
        let listing = Listing { rows: rows.collect(), total: ids.len() as u32 };
        if key.within.is_none_or(|group| library.items_in(group).nth(CACHED_SONGS_MIN).is_some()) {
            self.sorted.push_front((key, viewer.scope().clone(), ids));
            self.sorted.truncate(CACHED_LISTS_MAX);
        }
        listing
    }
}

/// The songs of a room's list as they are listed in its `sort`; `None` if it has none.
pub(crate) fn sorted_songs(state: &Shard, viewer: &Viewer, plan: &ListPlan) -> Option<Vec<Slot>> {
    let key = ListKey::of_plan(plan)?.ok()?;
    let ids = key.sort(state, viewer).into_iter().map(|id| ItemId(id as u32));
    let music = ids.filter(|id| key.within.is_some() || !state.library().is_spoken(*id));
    Some(music.map(|id| Slot::new(state.library().song_key(id), id)).collect())
}

pub(crate) fn expect_sortable(plan: &ListPlan) -> Result<(), ApiError> {
    let message = "`order` takes name, added, year or random, for the library, an album, an artist or a genre";
    ListKey::of_plan(plan).transpose().map(drop).map_err(|_| ApiError::Invalid(message.to_owned()))
}

impl ListKey {
    fn of_plan(plan: &ListPlan) -> Option<Result<Self, ApiError>> {
        let is_library = Selection::parse(&plan.selection) == Some(Selection::Library);
        let request = ListRequest {
            r#type: "song".to_owned(),
            within: if is_library { String::new() } else { plan.selection.clone() },
            order: plan.sort.clone(),
            seed: plan.sort_seed,
            ..ListRequest::default()
        };
        (!plan.sort.is_empty()).then(|| Self::parse(&request))
    }

    pub fn parse(request: &ListRequest) -> Result<Self, ApiError> {
        let invalid = |message: &str| Err(ApiError::Invalid(message.to_owned()));
        let (kind, within) = (GroupKind::parse(&request.r#type), Group::parse(&request.within));
        if kind.is_none() && request.r#type != "song" {
            return invalid("the type must be song, album, artist or genre");
        }
        if within.is_none() && !request.within.is_empty() {
            return invalid("`within` must be the id of an album, an artist or a genre");
        }
        let order = match request.order.as_str() {
            "" if kind.is_none() && within.is_some() => Order::Album,
            "" | "name" => Order::Name,
            "added" => Order::Added,
            "year" => Order::Year,
            "random" => Order::Random(request.seed),
            _ => return invalid("the order must be name, added, year or random"),
        };
        let has_roles = kind == Some(GroupKind::Artist)
            || kind == Some(GroupKind::Album)
                && within.is_some_and(|it| it.kind == GroupKind::Artist);
        let is_main = match request.role.as_str() {
            "" => None,
            role @ ("main" | "guest") if has_roles => Some(role == "main"),
            _ => {
                return invalid(
                    "the role must be main or guest, in a list of artists or of one artist's albums",
                );
            }
        };
        Ok(Self { kind, within, order, is_main })
    }

    fn sort(self, state: &Shard, viewer: &Viewer) -> Vec<u64> {
        let selection = self.within.map_or(Selection::Library, Selection::Group);
        let members = state.members(viewer, selection, self.order == Order::Album);
        let items = members.iter().map(|member| member.item).filter(|item| is_listed(item));
        let mut ranked: Vec<(u64, Rank)> = match self.kind {
            None if self.order == Order::Album => return items.map(|it| it.id.0.into()).collect(),
            None => items.map(|it| (it.id.0.into(), self.rank(it, &it.details(), None))).collect(),
            Some(kind) => self.rank_groups(kind, items).into_iter().collect(),
        };
        match (self.is_main, self.kind, self.within) {
            (Some(is_main), Some(kind @ GroupKind::Album), Some(artist)) => {
                let artist = state.library().resolve(artist);
                ranked.retain(|&(key, _)| {
                    is_album_of(state, viewer, Group { kind, key }, artist) == is_main
                });
            }
            (Some(is_main), ..) => {
                let main = main_artists_of(members.iter().map(|member| &**member.item));
                ranked.retain(|(key, _)| main.contains(key) == is_main);
            }
            (None, ..) => {}
        }
        // Stable, and the ids ascend.
        ranked.sort_by(|(_, one), (_, other)| {
            (one.number, &one.text).cmp(&(other.number, &other.text))
        });
        if self.order == Order::Added {
            ranked.reverse();
        }
        ranked.iter().map(|(id, _)| *id).collect()
    }

    fn rank_groups<'a>(
        self,
        kind: GroupKind,
        items: impl Iterator<Item = &'a Arc<Item>>,
    ) -> BTreeMap<u64, Rank> {
        let mut ranks = BTreeMap::new();
        for item in items {
            let details = item.details();
            for group in details.groups().into_iter().filter(|group| group.kind == kind) {
                let rank = self.rank(item, &details, Some(group));
                if ranks.get(&group.key).is_none_or(|least| rank < *least) {
                    ranks.insert(group.key, rank);
                }
            }
        }
        ranks
    }

    /// Of a song, or of one of its groups.
    fn rank(self, item: &Item, details: &ItemDetails, group: Option<Group>) -> Rank {
        let (name, sort_name) = match group.map(|group| credit(details, group)) {
            None => (&details.title, &details.sort_title),
            Some(None) => (&details.album, &details.sort_album),
            Some(Some(credit)) => (&credit.name, &credit.sort_name),
        };
        let is_fallback = self.order == Order::Name && sort_name.is_empty();
        let (number, text) = match self.order {
            Order::Name => (0, sort_key(name, sort_name)),
            // The log assigns ids in the order in which songs are first seen.
            Order::Added | Order::Album => (item.id.0.into(), String::new()),
            Order::Year => {
                (details.date.is_empty().into(), format!("{} {}", details.date, fold(name)))
            }
            Order::Random(seed) => {
                let id = group.map_or(item.id.0.into(), |group| group.key);
                let hash = blake3::hash([id, seed.into()].map(u64::to_le_bytes).as_flattened());
                (i64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at])), String::new())
            }
        };
        Rank { number, is_fallback, text: text.into() }
    }
}
