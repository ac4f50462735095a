//! How regions and the rule on explicit songs reach viewers and queues.

use crate::author::Author;
use crate::command::Rejection;
use crate::ids::{PersonId, RoomCode, TrackId};
use crate::library::{Limits, Regions, Scope, Selection, Viewer};
use crate::people::Kind;
use crate::shard::Core;
use crate::shard::features::View;

impl View<'_> {
    /// As [`Shard::viewer`], for searching and browsing. A room's rules hide nothing there, so that
    /// adding a song can name the reason.
    pub(in crate::shard) fn browsing_viewer(
        self,
        person: Option<PersonId>,
        operates: bool,
        room: Option<&RoomCode>,
    ) -> Viewer {
        let mut viewer = self.viewer(person, operates, room);
        let limits = &mut viewer.scope.limits;
        limits.excludes_explicit = false;
        limits.needs_region = !self.core.is_operator(person, operates);
        let is_outside = room.is_some_and(|code| self.core.may_enter(person, code).is_err());
        if is_outside || !limits.account.is_empty() || !limits.needs_region {
            limits.room = Regions::default();
        }
        viewer
    }

    /// Why a viewer may not use the first song of a selection that regions or a room's rules keep
    /// from them.
    pub(in crate::shard) fn restriction_in(
        self,
        viewer: &Viewer,
        selection: Selection,
    ) -> Option<Rejection> {
        let members = self.members(&viewer.unlimited(), selection, false);
        members.iter().find_map(|member| self.item_for(viewer, member.item.id).err())
    }
}

impl Core {
    /// A guest has the region of the room, or else that of its owner. Outside of rooms, an operator
    /// needs none.
    pub(in crate::shard) fn limits(
        &self,
        person: Option<PersonId>,
        operates: bool,
        room: Option<&RoomCode>,
    ) -> Limits {
        let guest = person.and_then(|id| self.people.get(id)).filter(|it| it.kind == Kind::Guest);
        let room = room.or_else(|| guest?.rooms.keys().next());
        let mut limits = self.room_limits(room);
        if guest.is_some() && limits.room.is_empty() {
            let owner = room.and_then(|code| self.room(code)?.owner()?.id());
            limits.room = self.library.account_regions.of(owner);
        }
        limits.account = self.library.account_regions.of(person);
        limits.needs_region = room.is_some() || !self.is_operator(person, operates);
        limits
    }

    /// What anybody's accepted request may have: all sources, within the room's own rules.
    pub(in crate::shard) fn request_viewer(&self, code: &RoomCode) -> Viewer {
        let limits = self.room_limits(Some(code));
        Viewer { person: None, scope: Scope { limits, ..self.own_scope(None, true) } }
    }

    pub(in crate::shard) fn room_limits(&self, room: Option<&RoomCode>) -> Limits {
        let room = room.and_then(|code| self.library.room(code));
        let limited = self.library.all_sources().filter(|(_, source)| !source.regions.is_empty());
        Limits {
            sources: limited.map(|(id, source)| (id, source.regions.clone())).collect(),
            room: room.map(|room| room.region.clone()).unwrap_or_default(),
            excludes_explicit: room.is_some_and(|room| room.excludes_explicit),
            ..Limits::default()
        }
    }

    fn is_operator(&self, person: Option<PersonId>, operates: bool) -> bool {
        person
            .map_or(operates, |id| self.people.get(id).is_some_and(|it| it.kind == Kind::Operator))
    }

    /// For a song that is queued by its hash, as uploads are.
    pub(in crate::shard) fn expect_available(
        &self,
        track: TrackId,
        by: &Author,
        room: &RoomCode,
    ) -> Result<(), Rejection> {
        self.restriction_on(track, &self.limits(by.id(), false, Some(room))).map_or(Ok(()), Err)
    }

    /// A track is available if one of its items is. Hidden items count only if it has no others.
    pub(in crate::shard) fn restriction_on(
        &self,
        id: TrackId,
        limits: &Limits,
    ) -> Option<Rejection> {
        let track = self.track(&id)?;
        let items = self.library.items_of(id);
        let restriction = match items.min_by_key(|it| (it.is_hidden, limits.on_item(it).is_some()))
        {
            Some(item) => limits.on_item(item),
            None => limits.on_explicit(track.explicit),
        };
        Some(restriction?.refuse(&track.title))
    }
}
