//! The sources that a room's guests and automatic picks may use. What a person queues by choice is not limited here.

use std::collections::BTreeSet;

use super::GuestAccess;
use crate::author::Author;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind};
use crate::ids::{PersonId, RoomCode, TrackId};
use crate::level::FeatureLevel;
use crate::library::{Scope, Selection, Source, SourceId, Viewer};
use crate::rules::Role;
use crate::shard::answers::{Answer, Sender};
use crate::shard::{Applied, Outcome, Shard, Times};
use crate::wire::log::v1 as log;

impl Shard {
    /// What songs are chosen from on a person's behalf: by a radio, autoplay, a mix or the list of all songs.
    pub fn automatic_viewer(&self, person: Option<PersonId>, code: &RoomCode) -> Viewer {
        let mut viewer = self.viewer(person, false, Some(code));
        if has_guests(self, code) {
            viewer.scope = self.for_guests(viewer.scope, code);
        }
        viewer
    }

    /// The restricted sources that a person may use, and whether each is open to a room.
    pub fn restricted_sources(
        &self,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Vec<(SourceId, &Source, bool)> {
        let barred = self.viewer(person, false, Some(code)).scope.barred;
        let own = self.library.all_sources().filter(|(id, source)| {
            self.has_household_rules() && source.accounts.is_some() && !barred.contains(id)
        });
        own.map(|(id, source)| (id, source, self.features.guest_access.is_open_to(id, code)))
            .collect()
    }

    /// Narrows a scope to what is meant for the guests of a room.
    pub(in crate::shard) fn for_guests(&self, mut scope: Scope, code: &RoomCode) -> Scope {
        for (id, source) in self.library.all_sources().filter(|_| self.has_household_rules()) {
            let is_barred =
                source.accounts.is_some() && !self.features.guest_access.is_open_to(id, code);
            scope.barred.extend(is_barred.then_some(id));
            if is_barred || source.is_dropped {
                scope.sources.remove(&Some(id));
            }
        }
        scope
    }

    /// What the automatic songs of a room must be within, whoever started them. `None`: there is no such limit.
    pub(in crate::shard::features) fn guest_scope(&self, code: &RoomCode) -> Option<Scope> {
        let all = has_guests(self, code).then(|| self.own_scope(None, true))?;
        Some(self.for_guests(all.clone(), code)).filter(|scope| *scope != all)
    }

    /// Whether all visible items of a track are outside a scope. Identical files share a track, so one item within the scope is
    /// enough.
    pub(in crate::shard::features) fn is_track_outside(
        &self,
        scope: &Scope,
        track: TrackId,
    ) -> bool {
        let items = self.library.items_of(track).filter(|item| !item.is_hidden);
        items.map(|item| scope.includes(item)).max() == Some(false)
    }

    /// Withdraws the automatic songs that are no longer allowed, because a guest has come or a source has changed.
    pub(in crate::shard) fn settle_guest_access(
        &mut self,
        has_source_changed: bool,
        times: Times,
        applied: &mut Applied,
    ) {
        let is_join = |event: &Event| matches!(event.kind, EventKind::MemberChanged { .. });
        let joined = applied.events.iter().filter(|(_, events)| events.iter().any(is_join));
        let mut codes: BTreeSet<RoomCode> = joined.map(|(code, _)| code.clone()).collect();
        if has_source_changed {
            codes.extend(self.features.guest_access.0.keys().cloned());
        }
        for code in codes {
            let events = withdraw_withheld(self, &code, times.without_lead());
            self.end_recap_songs(&code, times.without_lead());
            applied.events.extend((!events.is_empty()).then_some((code, events)));
        }
    }
}

pub(super) fn open_sources(
    shard: &mut Shard,
    open: &log::OpenSources,
    sender: &Sender,
    times: Times,
    applied: &mut Applied,
) -> Result<Answer, Rejection> {
    let code = &RoomCode::parse(&open.room).map_err(Malformed::from)?;
    shard.expect_role(code, &sender.author, Role::Owner)?;
    let mut named = shard.restricted_sources(sender.author.id(), code);
    named.retain(|(_, source, _)| open.names.contains(&source.name));
    if open.names.iter().any(|name| named.iter().all(|(_, source, _)| source.name != *name)) {
        let message =
            "you have no restricted source of this name; `jam library status` lists the sources";
        return Err(Rejection::other(ErrorCode::Invalid, message));
    }
    let ids = named.into_iter().map(|(id, ..)| id).collect();
    shard.features.guest_access.edit(code, |guests| guests.open = ids);
    let mut events = withdraw_withheld(shard, code, times);
    // The new revision makes the leader and the clients read the list again.
    events.push(shard.append(code, EventKind::OrderChanged, &Author::upkeep(), times));
    applied.events.push((code.clone(), events));
    Ok(Answer::default())
}

fn withdraw_withheld(shard: &mut Shard, code: &RoomCode, times: Times) -> Vec<Event> {
    let Some(scope) = shard.guest_scope(code) else { return Vec::new() };
    hide_seed(shard, code, &scope);
    if shard.stored_order(code).is_some() {
        let mut update =
            Applied { events: vec![(code.clone(), Vec::new())], ..Applied::only(Outcome::Nothing) };
        shard.settle_orders(&mut update, times);
        return update.events.into_iter().flat_map(|(_, events)| events).collect();
    }
    let room = &shard.rooms[code];
    let at = times.effective_in(room);
    let mut picks = if shard.level >= FeatureLevel::TRUST {
        // A radio does not know the picks that came again by repeat or by *Previous*.
        let queue = room.queue_at(at).into_iter().enumerate();
        queue.filter(|(_, it)| it.added_by.is_automatic()).map(|(at, it)| (at, it.id)).collect()
    } else {
        shard.library.radio.room(code).map(|it| it.queued(room, at)).unwrap_or_default()
    };
    picks.retain(|(_, id)| {
        room.entry(*id).is_some_and(|it| shard.is_track_outside(&scope, it.track))
    });
    // The current one goes last, so that none of the others begins.
    let removals = picks.into_iter().rev().map(|(_, entry)| EventKind::Removed { entry });
    removals.map(|kind| shard.append(code, kind, &Author::upkeep(), times)).collect()
}

/// A radio is named after its seed. If that is withheld, it goes on as a radio of the whole library.
fn hide_seed(shard: &mut Shard, code: &RoomCode, scope: &Scope) {
    let is_outside = match shard.station(code).and_then(|station| Selection::parse(&station.seed)) {
        Some(Selection::Song(id)) => shard.library.item(id).is_some_and(|it| !scope.includes(it)),
        Some(Selection::Group(group)) => {
            !shard.library.items_in(group).any(|it| scope.includes(it))
        }
        _ => false,
    };
    if is_outside && let Some(station) = &mut shard.library.radio.room_mut(code).station {
        station.seed = Selection::Library.to_string();
        station.title = "All songs".to_owned();
    }
}

fn has_guests(shard: &Shard, code: &RoomCode) -> bool {
    shard
        .features
        .guest_access
        .0
        .get(code)
        .is_some_and(|guests| guests.arrivals.keys().any(|id| shard.is_guest(*id)))
}

impl GuestAccess {
    /// A renamed folder stays open to its rooms.
    pub(in crate::shard) fn open_like(&mut self, new: SourceId, old: SourceId) {
        for (code, guests) in self.0.clone() {
            if guests.open.contains(&old) {
                self.edit(&code, |guests| guests.open.insert(new));
            }
        }
    }

    fn is_open_to(&self, source: SourceId, code: &RoomCode) -> bool {
        self.0.get(code).is_some_and(|guests| guests.open.contains(&source))
    }
}
