//! The sources that a room's guests and automatic picks may use. What a person queues by choice is
//! not limited here.

use std::collections::BTreeSet;

use super::{Context, GuestAccess, Recheck};
use crate::author::Author;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::event::{Event, EventKind};
use crate::ids::{EntryId, PersonId, RoomCode};
use crate::library::{Scope, Selection, Source, SourceId, Viewer};
use crate::reject;
use crate::room::Room;
use crate::rules::Role;
use crate::shard::answers::Proposal;
use crate::shard::features::View;
use crate::shard::{Applied, Core, Outcome, Times};
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

impl GuestAccess {
    /// The viewer with which songs are chosen on a person's behalf: by a radio, autoplay, a mix or
    /// the list of all songs.
    pub fn automatic_viewer(
        &self,
        view: View<'_>,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Viewer {
        let mut viewer = view.personal_viewer(person, Some(code));
        if self.has_guests(view.core, code) {
            viewer.scope = self.for_guests(view.core, viewer.scope, code);
        }
        viewer
    }

    /// The restricted sources that a person may use. Each comes with its id, and with whether it is
    /// open to the guests of this room.
    pub fn restricted_sources<'a>(
        &self,
        view: View<'a>,
        person: Option<PersonId>,
        code: &RoomCode,
    ) -> Vec<(SourceId, &'a Source, bool)> {
        let barred = view.personal_viewer(person, Some(code)).scope.barred;
        let own = view
            .core
            .library
            .all_sources()
            .filter(|(id, source)| source.accounts.is_some() && !barred.contains(id));
        own.map(|(id, source)| (id, source, self.is_open_to(id, code))).collect()
    }

    /// Narrows a scope to what is meant for the guests of a room.
    pub(in crate::shard) fn for_guests(
        &self,
        core: &Core,
        mut scope: Scope,
        code: &RoomCode,
    ) -> Scope {
        for (id, source) in core.library.all_sources() {
            let is_barred = source.accounts.is_some() && !self.is_open_to(id, code);
            if is_barred {
                scope.barred.insert(id);
            }
            if is_barred || source.is_dropped {
                scope.sources.remove(&Some(id));
            }
        }
        scope
    }

    /// The scope that limits the automatic songs of a room, whoever started them. Returns `None` if
    /// the room has no guests, or if they may hear everything.
    pub(in crate::shard::features) fn guest_scope(
        &self,
        core: &Core,
        code: &RoomCode,
    ) -> Option<Scope> {
        if !self.has_guests(core, code) {
            return None;
        }
        let everything = core.operator_scope();
        let scope = self.for_guests(core, everything.clone(), code);
        if scope == everything { None } else { Some(scope) }
    }

    /// Withdraws the automatic songs that are no longer allowed, because a guest has come or a
    /// source has changed.
    pub(in crate::shard) fn settle_guest_access(
        &mut self,
        cx: &mut dyn Context,
        recheck: Recheck,
        times: Times,
        applied: &mut Applied,
    ) {
        let is_join = |event: &Event| matches!(event.kind, EventKind::MemberChanged { .. });
        let joined = applied.events.iter().filter(|(_, events)| events.iter().any(is_join));
        let mut codes: BTreeSet<RoomCode> = joined.map(|(code, _)| code.clone()).collect();
        if recheck == Recheck::All {
            codes.extend(self.0.keys().cloned());
        }

        for code in codes {
            let events = self.withdraw_withheld(cx, &code, times.without_lead());
            cx.end_recap_songs(&code, times.without_lead());
            if !events.is_empty() {
                applied.events.push((code, events));
            }
        }
    }

    /// Sets which restricted sources a room's owner opens to its guests. All others are closed.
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
        let is_unknown = |name: &String| named.iter().all(|(_, source, _)| source.name != *name);
        if open.names.iter().any(is_unknown) {
            return Err(reject!(
                Invalid::no_source,
                "you have no restricted source of this name; `jam library status` lists the sources"
            ));
        }

        let ids = named.into_iter().map(|(id, ..)| id).collect();
        self.edit(code, |guests| guests.open = ids);
        let mut events = self.withdraw_withheld(cx, code, times);

        // The new revision makes the leader and the clients read the list again.
        events.push(cx.append(self, code, EventKind::OrderChanged, &Author::upkeep(), times));
        applied.events.push((code.clone(), events));
        Ok(())
    }

    /// Removes a room's automatic songs that are not meant for its guests.
    fn withdraw_withheld(
        &mut self,
        cx: &mut dyn Context,
        code: &RoomCode,
        times: Times,
    ) -> Vec<Event> {
        let Some(scope) = self.guest_scope(cx, code) else { return Vec::new() };
        hide_seed(cx, code, &scope);

        // An order drops such songs in every update, and is updated if its room is in `update`.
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
        let mut picks = cx.rules.people.automatic_entries(cx, room, at);
        picks.retain(|id| {
            room.entry(*id).is_some_and(|entry| cx.is_track_outside(&scope, entry.track))
        });

        // The current one is removed last, so that none of the others begins.
        let mut events = Vec::new();
        for entry in picks.into_iter().rev() {
            let removed = EventKind::Removed { entry };
            events.push(cx.append(self, code, removed, &Author::upkeep(), times));
        }
        events
    }

    fn has_guests(&self, core: &Core, code: &RoomCode) -> bool {
        self.0.get(code).is_some_and(|guests| guests.arrivals.keys().any(|id| core.is_guest(*id)))
    }

    /// Opens the source `new` to every room that `old` is open to, so that a renamed folder stays
    /// open.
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

/// A radio is named after its seed. If the seed is outside the scope, this turns the radio into one
/// of the whole library.
fn hide_seed(cx: &mut dyn Context, code: &RoomCode, scope: &Scope) {
    let seed = cx.library.radio.station(code).and_then(|station| Selection::parse(&station.seed));
    let is_outside = match seed {
        Some(Selection::Song(id)) => cx.library.item(id).is_some_and(|item| !scope.includes(item)),
        Some(Selection::Group(group)) => {
            !cx.library.items_in(group).any(|item| scope.includes(item))
        }
        _ => false,
    };
    if is_outside {
        cx.widen_radio(code);
    }
}

impl Room {
    /// The queued entries that no person chose. A radio does not know the picks that came again by
    /// repeat or by *Previous*, so this goes by their author.
    pub(in crate::shard) fn automatic_entries(&self, at: SharedTime) -> Vec<EntryId> {
        let queue = self.queue_at(at).into_iter();
        queue.filter(|entry| entry.added_by.is_automatic()).map(|entry| entry.id).collect()
    }
}
