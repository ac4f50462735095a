//! Who may learn of a play besides its listener: through a report, or through recommendations. A
//! room's own history is a matter of [`GuestAccess`](crate::shard::features::guest_access).

use crate::author::Author;
use crate::denial::Denial;
use crate::ids::RoomCode;
use crate::level::FeatureLevel;
use crate::plays::{Listened, Place, Play, Plays, RoomPlays, Secrecy, key_of};
use crate::room::Room;
use crate::rules::{Access, Role};
use crate::shard::Core;
use crate::shard::features::View;

impl Plays {
    /// Whether somebody may read the report of a room's plays. Its owner and operators may, even
    /// after the room was closed.
    pub fn may_report(
        &self,
        core: &Core,
        user: &Author,
        operates: bool,
        code: &RoomCode,
    ) -> Result<(), Denial> {
        let owner = match (core.room(code), self.room(code)) {
            (Some(room), _) => room.owner().map(key_of),
            (None, Some(closed)) => Some(closed.owner.clone()),
            (None, None) => return Err(Denial::RoomUnknown),
        };

        let owns = *user != Author::default() && owner == Some(key_of(user));
        if owns || operates { Ok(()) } else { Err(Denial::NeedsRole(Role::Owner)) }
    }

    /// The plays of a room that are in a person's report: their own, those that they see as its
    /// owner, and for an operator those that are not private.
    pub fn reported_to<'a>(
        &'a self,
        view: View<'a>,
        user: &Author,
        operates: bool,
        code: &'a RoomCode,
    ) -> Vec<Listened<'a>> {
        let key = (*user != Author::default()).then(|| key_of(user));
        let owns = self.may_report(view.core, user, false, code).is_ok();
        let is_seen = view.guest_access.play_filter(view.core, self, user.id(), code);

        let is_reported = |Listened { listener, play }: &Listened<'_>| {
            key.as_ref() == Some(*listener)
                || (owns && is_seen(play))
                || (operates && play.secrecy.is_shown_to_operators())
        };
        self.listened_in(view.core, code).filter(is_reported).collect()
    }

    /// The plays of a person that may influence what others are offered, room by room: those in
    /// open rooms, and all of somebody who shares their listening. With `among`, the others are the
    /// people in that room, who also know what was played there.
    pub fn shared_by(
        &self,
        core: &Core,
        person: &Author,
        among: Option<&RoomCode>,
    ) -> Vec<Vec<Play>> {
        let shares_all = self.privacy(person).listening_now;
        let mut by_room = Vec::new();
        for (code, history) in self.of(person) {
            let known = if among == Some(code) { Place::Private } else { Place::Open };
            let plays = history.iter().map(self.with_known_secrecy(core, code));
            by_room.push(plays.filter(|play| shares_all || play.secrecy.place <= known).collect());
        }
        by_room
    }

    /// All plays of a room, each with its secrecy.
    pub(in crate::shard) fn listened_in<'a>(
        &'a self,
        core: &Core,
        code: &RoomCode,
    ) -> impl Iterator<Item = Listened<'a>> + use<'a> {
        let with_secrecy = self.with_known_secrecy(core, code);
        let all = self.room(code).into_iter().flat_map(RoomPlays::listened);
        all.map(move |listened| Listened { play: with_secrecy(listened.play), ..listened })
    }

    /// Gives a room's plays their secrecy, if the cluster is held at a level that stores none.
    fn with_known_secrecy(&self, core: &Core, code: &RoomCode) -> impl Fn(Play) -> Play + use<> {
        let unmarked = if core.level < FeatureLevel::PRIVATE { self.room(code) } else { None };
        let place = unmarked.map(|plays| presumed_place(core, code, plays));
        move |play| match place {
            Some(place) => Play { secrecy: Secrecy { place, is_reportable: false }, ..play },
            None => play,
        }
    }
}

/// The place of listening in a room that began at `from_ms` of shared time. A device may report it
/// only after a personal room has become a party.
pub(super) fn place_at(view: View<'_>, room: &Room, from_ms: i64) -> Place {
    let opened = view.guest_access.opening_time(room.code());
    let was_personal = opened.is_some_and(|opened| from_ms < opened.as_millis());
    if was_personal { Place::Personal } else { place_of(view.core, room) }
}

/// The place of plays that were stored without one. If a closed room can have been private, it
/// counts as such.
pub(in crate::shard) fn presumed_place(core: &Core, code: &RoomCode, plays: &RoomPlays) -> Place {
    if *code == RoomCode::OUTSIDE || plays.is_personal {
        return Place::Personal;
    }
    match core.room(code) {
        Some(room) => place_of(core, room),
        None if plays.owner.id().is_some() => Place::Private,
        None => Place::Open,
    }
}

fn place_of(core: &Core, room: &Room) -> Place {
    match room.settings().access {
        _ if core.is_personal(room.code()) => Place::Personal,
        Access::Private => Place::Private,
        Access::Open | Access::Listed => Place::Open,
    }
}
