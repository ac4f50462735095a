//! The sources that a room's guests and automatic picks may use. What a person queues by choice is
//! not limited here.

use std::collections::BTreeSet;

use super::{Context, GuestAccess};
use crate::author::Author;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind};
use crate::ids::{PersonId, RoomCode};
use crate::level::FeatureLevel;
use crate::library::{Scope, Selection, Source, SourceId, Viewer};
use crate::rules::Role;
use crate::shard::answers::Proposal;
use crate::shard::features::View;
use crate::shard::{Applied, Core, Outcome, Times};
use crate::wire::log::v1 as log;

impl GuestAccess {
    /// What songs are chosen from on a person's behalf: by a radio, autoplay, a mix or the list of
    /// all songs.
    pub fn automatic_viewer(
        &self,
        view: View<'_>,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Viewer {
        let mut viewer = view.viewer(person, false, Some(code));
        if self.has_guests(view.core, code) {
            viewer.scope = self.for_guests(view.core, viewer.scope, code);
        }
        viewer
    }

    /// The restricted sources that a person may use, and whether each is open to a room.
    pub fn restricted_sources<'a>(
        &self,
        view: View<'a>,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Vec<(SourceId, &'a Source, bool)> {
        let barred = view.viewer(person, false, Some(code)).scope.barred;
        let own = view.core.library.all_sources().filter(|(id, source)| {
            view.core.has_household_rules() && source.accounts.is_some() && !barred.contains(id)
        });
        own.map(|(id, source)| (id, source, self.is_open_to(id, code))).collect()
    }

    /// Narrows a scope to what is meant for the guests of a room.
    pub(in crate::shard) fn for_guests(
        &self,
        core: &Core,
        mut scope: Scope,
        code: &RoomCode,
    ) -> Scope {
        if !core.has_household_rules() {
            return scope;
        }
        for (id, source) in core.library.all_sources() {
            let is_barred = source.accounts.is_some() && !self.is_open_to(id, code);
            scope.barred.extend(is_barred.then_some(id));
            if is_barred || source.is_dropped {
                scope.sources.remove(&Some(id));
            }
        }
        scope
    }

    /// What the automatic songs of a room must be within, whoever started them. `None`: there is no
    /// such limit.
    pub(in crate::shard::features) fn guest_scope(
        &self,
        core: &Core,
        code: &RoomCode,
    ) -> Option<Scope> {
        let all = self.has_guests(core, code).then(|| core.own_scope(None, true))?;
        Some(self.for_guests(core, all.clone(), code)).filter(|scope| *scope != all)
    }

    /// Withdraws the automatic songs that are no longer allowed, because a guest has come or a
    /// source has changed.
    pub(in crate::shard) fn settle_guest_access(
        &mut self,
        cx: &mut dyn Context,
        has_source_changed: bool,
        times: Times,
        applied: &mut Applied,
    ) {
        let is_join = |event: &Event| matches!(event.kind, EventKind::MemberChanged { .. });
        let joined = applied.events.iter().filter(|(_, events)| events.iter().any(is_join));
        let mut codes: BTreeSet<RoomCode> = joined.map(|(code, _)| code.clone()).collect();
        if has_source_changed {
            codes.extend(self.0.keys().cloned());
        }
        for code in codes {
            let events = self.withdraw_withheld(cx, &code, times.without_lead());
            cx.end_recap_songs(&code, times.without_lead());
            applied.events.extend((!events.is_empty()).then_some((code, events)));
        }
    }

    pub(in crate::shard) fn open_sources(
        &mut self,
        cx: &mut dyn Context,
        open: &log::OpenSources,
        proposal: Proposal<'_>,
    ) -> Result<(), Rejection> {
        let Proposal { sender, times, applied, .. } = proposal;
        let code = &RoomCode::parse(&open.room).map_err(Malformed::from)?;
        cx.expect_role(code, &sender.author, Role::Owner)?;
        let mut named = self.restricted_sources(cx.view(self), sender.author.id(), code);
        named.retain(|(_, source, _)| open.names.contains(&source.name));
        if open.names.iter().any(|name| named.iter().all(|(_, source, _)| source.name != *name)) {
            let message = "you have no restricted source of this name; `jam library status` lists the sources";
            return Err(Rejection::other(ErrorCode::Invalid, message));
        }

        let ids = named.into_iter().map(|(id, ..)| id).collect();
        self.edit(code, |guests| guests.open = ids);
        let mut events = self.withdraw_withheld(cx, code, times);
        // The new revision makes the leader and the clients read the list again.
        events.push(cx.append(self, code, EventKind::OrderChanged, &Author::upkeep(), times));
        applied.events.push((code.clone(), events));
        Ok(())
    }

    fn withdraw_withheld(
        &mut self,
        cx: &mut dyn Context,
        code: &RoomCode,
        times: Times,
    ) -> Vec<Event> {
        let Some(scope) = self.guest_scope(cx, code) else { return Vec::new() };
        hide_seed(cx, code, &scope);
        if cx.orders().stored_order(code).is_some() {
            let mut update = Applied {
                events: vec![(code.clone(), Vec::new())],
                ..Applied::only(Outcome::Nothing)
            };
            cx.settle_orders(self, &mut update, times);
            return update.events.into_iter().flat_map(|(_, events)| events).collect();
        }

        let room = &cx.rooms[code];
        let at = times.effective_in(room);
        let mut picks = if cx.level >= FeatureLevel::TRUST {
            // A radio does not know the picks that came again by repeat or by *Previous*.
            let queue = room.queue_at(at).into_iter().enumerate();
            queue.filter(|(_, it)| it.added_by.is_automatic()).map(|(at, it)| (at, it.id)).collect()
        } else {
            cx.library.radio.room(code).map(|it| it.queued(room, at)).unwrap_or_default()
        };

        picks.retain(|(_, id)| {
            room.entry(*id).is_some_and(|it| cx.is_track_outside(&scope, it.track))
        });
        // The current one goes last, so that none of the others begins.
        let removals = picks.into_iter().rev().map(|(_, entry)| EventKind::Removed { entry });
        removals.map(|kind| cx.append(self, code, kind, &Author::upkeep(), times)).collect()
    }

    fn has_guests(&self, core: &Core, code: &RoomCode) -> bool {
        self.0.get(code).is_some_and(|guests| guests.arrivals.keys().any(|id| core.is_guest(*id)))
    }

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

/// A radio is named after its seed. If that is withheld, it goes on as a radio of the whole
/// library.
fn hide_seed(cx: &mut dyn Context, code: &RoomCode, scope: &Scope) {
    let is_outside =
        match cx.library.radio.station(code).and_then(|station| Selection::parse(&station.seed)) {
            Some(Selection::Song(id)) => cx.library.item(id).is_some_and(|it| !scope.includes(it)),
            Some(Selection::Group(group)) => {
                !cx.library.items_in(group).any(|it| scope.includes(it))
            }
            _ => false,
        };
    if is_outside {
        cx.widen_radio(code);
    }
}
