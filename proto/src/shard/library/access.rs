//! Who sees which items, and which songs an id stands for.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::command::Rejection;
use crate::error_code::ErrorCode;
use crate::ids::{PersonId, RoomCode};
use crate::library::{Item, ItemId, ItemState, Member, Scope, Selection, Source, Viewer};
use crate::people::Kind;
use crate::shard::Shard;

impl Shard {
    /// What a caller may see. `person` is `None` without a login; then `operates` says whether they may operate the cluster.
    ///
    /// If the owner of `room` allows it, a guest sees the owner's sources, except those that are dropped, or restricted and not
    /// opened to the room. Without a room, each of the guest's rooms counts.
    /// The room's region and its rule on explicit songs apply to everybody.
    pub fn viewer(
        &self,
        person: Option<PersonId>,
        operates: bool,
        room: Option<&RoomCode>,
    ) -> Viewer {
        let limits = self.limits(person, operates, room);
        let guest = person.and_then(|id| self.people.get(id)).filter(|it| it.kind == Kind::Guest);
        let Some(guest) = guest else {
            return Viewer { person, scope: Scope { limits, ..self.own_scope(person, operates) } };
        };
        let is_open = |code: &&RoomCode| {
            room.is_none_or(|room| room == *code)
                && self.library.room(code).is_some_and(|room| room.guests_search)
                && self.may_enter(person, code).is_ok()
        };
        let mut scope = Scope { limits, ..self.own_scope(person, false) };
        for code in guest.rooms.keys().filter(is_open) {
            if let Some(owner) = self.room(code).and_then(|room| room.owner()) {
                let offered = self.for_guests(self.own_scope(owner.id(), false), code);
                scope.sources.extend(offered.sources);
                scope.barred.retain(|id| offered.barred.contains(id));
            }
        }
        Viewer { person, scope }
    }

    /// What a person has by their account, without limits. A guest has nothing.
    pub(in crate::shard) fn own_scope(&self, person: Option<PersonId>, operates: bool) -> Scope {
        let kind = person.map(|id| self.people.get(id).map_or(Kind::Guest, |person| person.kind));
        let operates = kind.map_or(operates, |kind| kind == Kind::Operator);
        let bars = |source: &Source| {
            let is_listed = |all: &BTreeSet<PersonId>| person.is_some_and(|id| all.contains(&id));
            !operates && !source.accounts.as_ref().is_none_or(is_listed)
        };
        let mut scope = Scope::default();
        scope
            .barred
            .extend(self.library.all_sources().filter(|(_, it)| bars(it)).map(|(id, _)| id));
        if kind != Some(Kind::Guest) {
            let sources = self.library.sources().filter(|(_, source)| !bars(source));
            scope.sources.extend(sources.map(|(id, _)| Some(id)).chain([None]));
        }
        scope
    }

    /// Whether a viewer may look at an item and queue it: they see it, or it is an unshared upload of theirs or in their lists.
    pub fn may_use(&self, viewer: &Viewer, item: &Item) -> bool {
        self.has_access(viewer, item) && viewer.scope.limits.on_item(item).is_none()
    }

    fn has_access(&self, viewer: &Viewer, item: &Item) -> bool {
        let uploaded = || {
            let person = viewer.person.and_then(|id| self.people.get(id));
            person.zip(item.track).is_some_and(|(person, track)| person.uploads.contains(&track))
        };
        let holds = || {
            self.library.holds.contains_key(&(item.id, viewer.person))
                || item.is_episode_for(viewer.person)
        };
        let is_shared = || self.is_shared_by_playlist(viewer, item.id);
        !item.is_hidden && viewer.scope.includes(item)
            || item.source.is_none() && (holds() || uploaded() || is_shared())
    }

    /// An item that a viewer may use. The refusal names a region or a room's rule, but without access to the item it does not tell
    /// whether that exists.
    pub fn item_for(&self, viewer: &Viewer, id: ItemId) -> Result<&Arc<Item>, Rejection> {
        let item = self.library.item(id).filter(|item| self.has_access(viewer, item));
        let item = item.ok_or_else(|| Rejection::item_unknown(&id))?;
        match viewer.scope.limits.on_item(item) {
            Some(restriction) => Err(restriction.refuse(&item.details().title)),
            None => Ok(item),
        }
    }

    /// The songs of a selection that a viewer may use and that are not missing. With `is_ordered` they come in the selection's order,
    /// which takes longer.
    pub fn members(
        &self,
        viewer: &Viewer,
        selection: Selection,
        is_ordered: bool,
    ) -> Vec<Member<'_>> {
        self.members_with(viewer, selection, is_ordered, false)
    }

    /// Whether an item counts as one of a selection. With `waits`, so does a missing one whose file is expected back.
    pub(in crate::shard) fn is_member(&self, item: &Item, waits: bool) -> bool {
        self.state_of(item) != ItemState::Missing || waits && self.library.is_unreachable(item.id)
    }

    /// `waits` is as for [`Self::is_member`].
    pub(in crate::shard) fn members_with(
        &self,
        viewer: &Viewer,
        selection: Selection,
        is_ordered: bool,
        waits: bool,
    ) -> Vec<Member<'_>> {
        let is_seen = |item: &&Arc<Item>| viewer.sees(item);
        let mut items: Vec<_> = match selection {
            Selection::Mix(id) => return self.mix_members(viewer, id),
            Selection::Playlist(id) => return self.playlist_members(viewer, id, waits),
            Selection::Library => self.library.items().filter(is_seen).collect(),
            Selection::Group(group) => self.library.items_in(group).filter(is_seen).collect(),
            Selection::Song(id) => self.item_for(viewer, id).into_iter().collect(),
            Selection::Track(track) => {
                self.library.items_of(track).filter(is_seen).take(1).collect()
            }
        };
        items.retain(|item| self.is_member(item, waits));
        self.keep_best_encodings(&mut items);
        if is_ordered {
            sort_by_album(&mut items);
        }
        let key = |item: &Item| self.library.song_key(item.id).into();
        items.into_iter().map(|item| Member { key: key(item), item }).collect()
    }
}

/// Albums by their earliest date, and their songs by disc and number. Ids break ties: a scan assigns them in the order of the files.
fn sort_by_album(items: &mut [&Arc<Item>]) {
    let mut albums = BTreeMap::new();
    for item in items.iter() {
        let details = item.details();
        let rank = (details.date.is_empty(), details.date, item.id);
        let first = albums.entry(details.album_key).or_insert_with(|| rank.clone());
        *first = rank.min(first.clone());
    }
    items.sort_by_cached_key(|item| {
        let details = item.details();
        (&albums[&details.album_key], details.disc.max(1), details.number, item.id)
    });
}

impl Rejection {
    /// The library has nothing of this id, or nothing that the caller may see.
    pub fn item_unknown(id: &dyn std::fmt::Display) -> Self {
        let message =
            format!("the library has no {id} that you may see; `jam search WORDS` finds songs");
        Self::other(ErrorCode::ItemUnknown, message)
    }
}
