//! Regions and explicit songs: who sets the rules, and how they reach viewers and queues.

use super::export::{Field, Value};
use super::orders::Act;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::event::EventKind;
use crate::ids::{PersonId, RoomCode, TrackId};
use crate::level::FeatureLevel;
use crate::library::{AccountRegions, ItemId, Limits, Regions, Scope, Selection, Source, Viewer};
use crate::people::Kind;
use crate::shard::answers::{Answer, Sender};
use crate::shard::{Applied, Shard, Times};
use crate::wire::log::v1 as log;

/// The regions of sources, items and rooms are fields of those.
impl Feature for AccountRegions {
    type Change<'a> = &'a log::SetRegions;

    const STORED_SINCE: FeatureLevel = FeatureLevel::LIBRARY;

    fn level(_: Self::Change<'_>) -> FeatureLevel {
        FeatureLevel::LIBRARY
    }

    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        let times = proposal.times;
        proposal.answer_once(shard, |shard, sender, applied| {
            set_regions(shard, change, sender, times, applied)
        })
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        if let Some(library) = &mut snapshot.library {
            library.account_regions = shard.library.account_regions.to_wire();
        }
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        let Some(library) = &snapshot.library else { return Ok(()) };
        shard.library.account_regions = Self::from_wire(&library.account_regions)?;
        Ok(())
    }

    fn rename_or_forget(shard: &mut Shard, was: &Author, now: &Author) {
        if let Some(id) = was.id().filter(|_| now.is_forgotten()) {
            shard.library.account_regions.set(id, Regions::default());
        }
    }

    fn export(shard: &Shard, user: &User) -> Vec<Field> {
        vec![("region", Value::text(shard.library.account_regions.of(user.id())))]
    }
}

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
        limits.excludes_explicit = false;
        limits.needs_region = !self.is_operator(person, operates);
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
}

fn set_regions(
    shard: &mut Shard,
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
        let (id, source) = shard.expect_source(set.source)?;
        shard.put_source(id, Source { regions, ..source });
    } else if !set.items.is_empty() {
        for id in &set.items {
            shard.edit_item(ItemId(*id), |item| item.regions = regions.clone());
        }
    } else if regions.names().count() > 1 {
        let message = "an account or a room is in one region; name only one";
        return Err(Rejection::other(ErrorCode::Invalid, message));
    } else if set.room.is_empty() {
        let id = PersonId::from_wire(&set.account).map_err(Malformed::from)?;
        shard.people.get(id).filter(|it| it.kind != Kind::Guest).ok_or(Denial::PersonUnknown)?;
        shard.library.account_regions.set(id, regions);
    } else {
        let code = RoomCode::parse(&set.room).map_err(Malformed::from)?;
        shard.room(&code).ok_or_else(|| Rejection::RoomUnknown(code.clone()))?;
        shard.library.rooms.edit(&code, |room| room.region = regions);
        shard.remove_unavailable(&code, &Author::default(), times, applied);
    }
    Ok(Answer::default())
}
