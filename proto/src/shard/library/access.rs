//! Who sees which items, and which songs an id stands for.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::author::Author;
use crate::command::Rejection;
use crate::error_code::ErrorCode;
use crate::event::Song;
use crate::ids::{PersonId, RoomCode, TrackId};
use crate::library::{Item, ItemId, ItemState, Member, Scope, Selection, Source, Viewer};
use crate::people::Kind;
use crate::shard::Core;
use crate::shard::features::View;

impl<'a> View<'a> {
    /// What a caller may see. `person` is `None` without a login; then `operates` says whether they
    /// may operate the cluster.
    ///
    /// If the owner of `room` allows it, a guest sees the owner's sources, except those that are
    /// dropped, or restricted and not opened to the room. Without a room, each of the guest's rooms
    /// counts. The room's region and its rule on explicit songs apply to everybody.
    pub(in crate::shard) fn viewer(
        self,
        person: Option<PersonId>,
        operates: bool,
        room: Option<&RoomCode>,
    ) -> Viewer {
        let limits = self.core.limits(person, operates, room);
        let guest =
            person.and_then(|id| self.core.people.get(id)).filter(|it| it.kind == Kind::Guest);
        let Some(guest) = guest else {
            return Viewer {
                person,
                scope: Scope { limits, ..self.core.own_scope(person, operates) },
            };
        };

        let is_open = |code: &&RoomCode| {
            room.is_none_or(|room| room == *code)
                && self.core.library.room(code).is_some_and(|room| room.guests_search)
                && self.core.may_enter(person, code).is_ok()
        };

        let mut scope = Scope { limits, ..self.core.own_scope(person, false) };
        for code in guest.rooms.keys().filter(is_open) {
            if let Some(owner) = self.core.room(code).and_then(|room| room.owner()) {
                let offered = self.guest_access.for_guests(
                    self.core,
                    self.core.own_scope(owner.id(), false),
                    code,
                );
                scope.sources.extend(offered.sources);
                scope.barred.retain(|id| offered.barred.contains(id));
            }
        }
        Viewer { person, scope }
    }

    /// Whether a viewer may look at an item and queue it: they see it, or it is an unshared upload
    /// of theirs or in their lists.
    pub(in crate::shard) fn may_use(self, viewer: &Viewer, item: &Item) -> bool {
        self.has_access(viewer, item) && viewer.scope.limits.on_item(item).is_none()
    }

    fn has_access(self, viewer: &Viewer, item: &Item) -> bool {
        let uploaded = || {
            let person = viewer.person.and_then(|id| self.core.people.get(id));
            person.zip(item.track).is_some_and(|(person, track)| person.uploads.contains(&track))
        };
        let holds = || {
            self.core.library.holds.contains_key(&(item.id, viewer.person))
                || item.is_episode_for(viewer.person)
        };
        let is_shared = || self.playlists.is_shared_by_playlist(self.core, viewer, item.id);
        !item.is_hidden && viewer.scope.includes(item)
            || item.source.is_none() && (holds() || uploaded() || is_shared())
    }

    /// An item that a viewer may use. The refusal names a region or a room's rule, but without
    /// access to the item it does not tell whether that exists.
    pub(in crate::shard) fn item_for(
        self,
        viewer: &Viewer,
        id: ItemId,
    ) -> Result<&'a Arc<Item>, Rejection> {
        let item = self.core.library.item(id).filter(|item| self.has_access(viewer, item));
        let item = item.ok_or_else(|| Rejection::item_unknown(&id))?;
        match viewer.scope.limits.on_item(item) {
            Some(restriction) => Err(restriction.refuse(&item.details().title)),
            None => Ok(item),
        }
    }

    /// The songs of a selection that a viewer may use and that are not missing. With `is_ordered`
    /// they come in the selection's order, which takes longer.
    pub(in crate::shard) fn members(
        self,
        viewer: &Viewer,
        selection: Selection,
        is_ordered: bool,
    ) -> Vec<Member<'a>> {
        self.members_with(viewer, selection, is_ordered, false)
    }

    /// Whether an item counts as one of a selection. With `waits`, so does a missing one whose file
    /// is expected back.
    pub(in crate::shard) fn is_member(self, item: &Item, waits: bool) -> bool {
        self.state_of(item) != ItemState::Missing
            || waits && self.core.library.is_unreachable(item.id)
    }

    /// `waits` is as for [`Self::is_member`].
    pub(in crate::shard) fn members_with(
        self,
        viewer: &Viewer,
        selection: Selection,
        is_ordered: bool,
        waits: bool,
    ) -> Vec<Member<'a>> {
        let is_seen = |item: &&Arc<Item>| viewer.sees(item);
        let mut items: Vec<_> = match selection {
            Selection::Mix(id) => return self.core.library.radio.mix_members(self, viewer, id),
            Selection::Playlist(id) => {
                return self.playlists.playlist_members(self, viewer, id, waits);
            }
            Selection::Library => self.core.library.items().filter(is_seen).collect(),
            Selection::Group(group) => self.core.library.items_in(group).filter(is_seen).collect(),
            Selection::Song(id) => self.item_for(viewer, id).into_iter().collect(),
            Selection::Track(track) => {
                self.core.library.items_of(track).filter(is_seen).take(1).collect()
            }
        };

        items.retain(|item| self.is_member(item, waits));
        self.keep_best_encodings(&mut items);
        if is_ordered {
            sort_by_album(&mut items);
        }
        let key = |item: &Item| self.core.library.song_key(item.id).into();
        items.into_iter().map(|item| Member { key: key(item), item }).collect()
    }

    /// What a cursor queues of a selection. Spoken items play only in order, and never as part of
    /// the whole library.
    pub(in crate::shard) fn members_to_play(
        self,
        viewer: &Viewer,
        selection: Selection,
        is_shuffled: bool,
    ) -> Vec<Member<'a>> {
        self.members_to_play_with(viewer, selection, is_shuffled, false)
    }

    /// `waits` is as for [`Self::is_member`].
    pub(in crate::shard) fn members_to_play_with(
        self,
        viewer: &Viewer,
        selection: Selection,
        is_shuffled: bool,
        waits: bool,
    ) -> Vec<Member<'a>> {
        let mut members = self.members_with(viewer, selection, !is_shuffled, waits);
        if selection == Selection::Library {
            members.retain(|member| !self.core.library.is_dropped(member.item));
        }
        if is_shuffled || selection == Selection::Library {
            members.retain(|member| !self.core.library.is_spoken(member.item.id));
        } else if let Selection::Group(show) = selection {
            let own =
                self.core.library.items_in(show).filter(|it| it.is_episode_for(viewer.person()));
            let mut own: Vec<_> = own.filter(|item| self.may_use(viewer, item)).collect();
            own.sort_by_cached_key(|item| {
                let details = item.details();
                (details.number, details.spoken.map(|spoken| spoken.published_unix))
            });
            members.extend(own.into_iter().map(|item| Member { key: item.id.0.into(), item }));
        }
        members
    }

    pub(in crate::shard) fn item_song(
        self,
        viewer: &Viewer,
        id: ItemId,
    ) -> Result<Arc<Song>, Rejection> {
        let item = self.item_for(viewer, id)?;
        let song = item.current_track().and_then(|track| self.song(&track, ""));
        let not_copied = || {
            Rejection::other(
                ErrorCode::NotCopied,
                "the song has no copy on the nodes; add it again",
            )
        };
        Ok(item.retagged(song.ok_or_else(not_copied)?))
    }
}

impl Core {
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

    /// The spoken item that a track is for a person: their own episode, else a shared one, else
    /// anybody's.
    pub(in crate::shard) fn spoken_item_of(
        &self,
        person: &Author,
        track: TrackId,
    ) -> Option<&Arc<Item>> {
        let spoken = self.library.items_of(track).filter(|item| self.library.is_spoken(item.id));
        spoken.min_by_key(|item| (!item.is_episode_of(person), item.is_hidden, !item.is_episode()))
    }

    /// Whether all visible items of a track are outside a scope. Identical files share a track, so
    /// one item within the scope is enough.
    pub(in crate::shard) fn is_track_outside(&self, scope: &Scope, track: TrackId) -> bool {
        let items = self.library.items_of(track).filter(|item| !item.is_hidden);
        items.map(|item| scope.includes(item)).max() == Some(false)
    }
}

/// Albums by their earliest date, and their songs by disc and number. Ids break ties: a scan
/// assigns them in the order of the files.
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
