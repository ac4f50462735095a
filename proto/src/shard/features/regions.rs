//! Regions and explicit songs: who sets the rules, and how they reach viewers and queues.

use super::orders::Act;
use crate::author::Author;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::event::EventKind;
use crate::ids::{PersonId, RoomCode, TrackId};
use crate::library::{ItemId, Limits, Regions, Scope, Selection, Source, Viewer};
use crate::people::Kind;
use crate::shard::answers::{Answer, Sender};
use crate::shard::{Applied, Shard, Times};
use crate::wire::log::v1 as log;

impl Shard {
    /// As [`Shard::viewer`], for searching and browsing. A room's rules hide nothing there, so that adding a song can name the reason.
    pub fn browsing_viewer(
        &self,
        person: Option<PersonId>,
        operates: bool,
        room: Option<&RoomCode>,
    ) -> Viewer {
        let mut viewer = self.viewer(person, operates, room);
        let limits = &mut viewer.scope.limits;
        (limits.excludes_explicit, limits.needs_region) =
            (false, !self.is_operator(person, operates));
        let is_outside = room.is_some_and(|code| self.may_enter(person, code).is_err());
        if is_outside || !limits.account.is_empty() || !limits.needs_region {
            limits.room = Regions::default();
        }
        viewer
    }

    /// Why a viewer may not use the first song of a selection that regions or a room's rules keep from them.
    pub fn restriction_in(&self, viewer: &Viewer, selection: Selection) -> Option<Rejection> {
        let members = self.members(&viewer.unlimited(), selection, false);
        members.iter().find_map(|member| self.item_for(viewer, member.item.id).err())
    }

    /// A guest has the region of the room, or else that of its owner. Outside of rooms, an operator needs none.
    pub(in crate::shard) fn limits(
        &self,
        person: Option<PersonId>,
        operates: bool,
        room: Option<&RoomCode>,
    ) -> Limits {
        let region_of = |id: Option<PersonId>| self.library.account_regions.get(&id?).cloned();
        let guest = person.and_then(|id| self.people.get(id)).filter(|it| it.kind == Kind::Guest);
        let room = room.or_else(|| guest?.rooms.keys().next());
        let mut limits = self.room_limits(room);
        if guest.is_some() && limits.room.is_empty() {
            let owner = room.and_then(|code| self.room(code)?.owner()?.id());
            limits.room = region_of(owner).unwrap_or_default();
        }
        limits.account = region_of(person).unwrap_or_default();
        limits.needs_region = room.is_some() || !self.is_operator(person, operates);
        limits
    }

    /// What anybody's accepted request may have: all sources, within the room's own rules.
    pub(super) fn request_viewer(&self, code: &RoomCode) -> Viewer {
        let limits = self.room_limits(Some(code));
        Viewer { person: None, scope: Scope { limits, ..self.own_scope(None, true) } }
    }

    fn room_limits(&self, room: Option<&RoomCode>) -> Limits {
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
    pub(super) fn restriction_on(&self, id: TrackId, limits: &Limits) -> Option<Rejection> {
        let track = self.track(&id)?;
        let items = self.library.items_of(id);
        let restriction = match items.min_by_key(|it| (it.is_hidden, limits.on_item(it).is_some()))
        {
            Some(item) => limits.on_item(item),
            None => limits.on_explicit(track.explicit),
        };
        Some(restriction?.refuse(&track.title))
    }

    /// Removes the waiting entries that a room's own rules exclude. The current one plays on.
    pub(super) fn remove_unavailable(
        &mut self,
        code: &RoomCode,
        by: &Author,
        times: Times,
        applied: &mut Applied,
    ) {
        let Some(room) = self.room(code) else { return };
        let limits = self.room_limits(Some(code));
        let at = times.effective_in(room);
        let mut excluded = room.queue_at(at);
        excluded.retain(|entry| self.restriction_on(entry.track, &limits).is_some());
        let mut events = Vec::new();
        for entry in excluded {
            if self.room(code).and_then(|room| room.position_at(entry.id, at)) > Some(0) {
                let kind = EventKind::Removed { entry: entry.id };
                self.note_removed_entries(&kind, Act { code, by: &Author::default(), times });
                events.push(self.append(code, kind, by, times));
            }
        }
        if !events.is_empty() {
            applied.events.push((code.clone(), events));
        }
    }

    pub(in crate::shard) fn set_regions(
        &mut self,
        set: &log::SetRegions,
        sender: &Sender,
        times: Times,
        applied: &mut Applied,
    ) -> Result<Answer, Rejection> {
        if !sender.operates {
            return Err(Denial::NeedsOperator.into());
        }
        let regions = Regions::parse(&set.regions)?;
        if set.source != 0 {
            let (id, source) = self.expect_source(set.source)?;
            self.put_source(id, Source { regions, ..source });
        } else if !set.items.is_empty() {
            for id in &set.items {
                self.edit_item(ItemId(*id), |item| item.regions = regions.clone());
            }
        } else if regions.names().count() > 1 {
            let message = "an account or a room is in one region; name only one";
            return Err(Rejection::other(ErrorCode::Invalid, message));
        } else if set.room.is_empty() {
            let id = PersonId::from_wire(&set.account).map_err(Malformed::from)?;
            self.people.get(id).filter(|it| it.kind != Kind::Guest).ok_or(Denial::PersonUnknown)?;
            if regions.is_empty() {
                self.library.account_regions.remove(&id);
            } else {
                self.library.account_regions.insert(id, regions);
            }
        } else {
            let code = RoomCode::parse(&set.room).map_err(Malformed::from)?;
            self.room(&code).ok_or_else(|| Rejection::RoomUnknown(code.clone()))?;
            self.edit_room_library(&code, |room| room.region = regions);
            self.remove_unavailable(&code, &Author::default(), times, applied);
        }
        Ok(Answer::default())
    }
}
