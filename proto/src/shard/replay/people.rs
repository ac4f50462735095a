//! The replaced rules for what changes of people do to rooms, and for what guests may see.

use imbl::OrdSet;

use crate::author::Author;
use crate::denial::Denial;
use crate::event::Event;
use crate::ids::{EntryId, InviteId, PersonId, RoomCode, TrackId};
use crate::library::Scope;
use crate::limits::Quota;
use crate::people::{Kind, Request};
use crate::replay::rules;
use crate::room::Room;
use crate::settings::Cap;
use crate::shard::features::View;
use crate::shard::features::guest_access::GuestAccess;
use crate::shard::features::logouts::Logout;
use crate::shard::{Applied, Core, Shard, Times};
use crate::time::SharedTime;

rules! {
    pub(in crate::shard) struct Rules;

    /// Nobody had a quota.
    fn quota(kind: Kind) -> Option<Quota> {
        ..RULES => None,
        _ => kind.quota(),
    }

    /// Rooms had no members, so joining one took no space.
    fn expect_space_for_member(core: &Core) -> Result<(), Denial> {
        ..RULES => Ok(()),
        _ => core.expect_space_for_member(),
    }

    /// No change of people counted as a use of a room.
    fn mark_used(core: &mut Core, code: &RoomCode, times: Times) {
        ..GUESTS => (),
        _ => core.mark_used(code, times),
    }

    /// A ban ended only the invite that the person came by, and at first only that of a guest.
    fn end_invite_of_banned(core: &mut Core, person: &Author, code: &RoomCode, times: Times) {
        ..GUESTS => end_invite_of_guest(core, person, code, times),
        ..CONTROLS => end_own_invite(core, person, code, times),
        _ => core.end_invite_of_banned(person, code, times),
    }

    /// Guests were evicted however far the count was above its cap.
    fn is_above_cap(core: &Core, cap: Cap, used: usize) -> bool {
        ..LIBRARY => false,
        _ => core.is_above_cap(cap, used),
    }

    /// A private room without members stayed open.
    fn close_if_abandoned(
        shard: &mut Shard,
        code: &RoomCode,
        times: Times,
    ) -> Option<(RoomCode, Vec<Event>)> {
        ..HOUSEHOLD => None,
        _ => shard.close_if_abandoned(code, times),
    }

    /// Removing a node ended no rights.
    fn end_rights_of_node(shard: &mut Shard, node: u64, times: Times, applied: &mut Applied) {
        ..HOUSEHOLD => (),
        _ => shard.end_rights_of_node(node, times, applied),
    }

    /// A link stayed open after another one had taken its label.
    fn end_displaced_links(core: &mut Core, displaced: Vec<InviteId>, times: Times) {
        ..MACHINES => (),
        _ => core.end_displaced_links(displaced, times),
    }

    /// Nothing recorded why a login had ended.
    fn logout_made_by(core: &Core, request: &Request) -> Option<Logout> {
        ..PRIVATE => None,
        _ => Logout::made_by(&core.people, request),
    }

    /// Scrobbling outlasted a new password.
    fn revoke_scrobbling(shard: &mut Shard, person: PersonId) {
        ..PRIVATE => (),
        _ => shard.features.scrobbling.revoke_tokens(person),
    }

    /// Every guest was forgotten at their logout.
    fn guest_kept_at_logout(shard: &Shard, request: &Request) -> Option<PersonId> {
        ..LOGOUTS => None,
        _ => shard.guest_kept_at_logout(request),
    }

    /// The uploads of a deleted account expired like any others.
    fn uploads_erased_by(shard: &Shard, request: &Request) -> Option<OrdSet<TrackId>> {
        ..ERASED_UPLOADS => None,
        _ => shard.uploads_erased_by(request),
    }

    /// The arrivals of guests were not recorded. Later, accounts saw a personal room's whole past.
    fn follow_arrivals(access: &mut GuestAccess, core: &Core, code: &RoomCode, event: &Event) {
        ..HOUSEHOLD => (),
        ..PRIVATE => access.follow_arrivals(core, code, event),
        _ => {
            access.follow_arrivals(core, code, event);
            access.follow_personal_room(&core.rooms[code], event);
        },
    }

    /// Guests saw all sources of a room's owner.
    fn for_guests(view: View<'_>, scope: Scope, code: &RoomCode) -> Scope {
        ..HOUSEHOLD => scope,
        _ => view.guest_access.for_guests(view.core, scope, code),
    }

    /// Only the picks that the radio knew were withheld from guests.
    fn automatic_entries(core: &Core, room: &Room, at: SharedTime) -> Vec<EntryId> {
        ..TRUST => known_picks(core, room, at),
        _ => room.automatic_entries(at),
    }
}

fn end_invite_of_guest(core: &mut Core, person: &Author, code: &RoomCode, times: Times) {
    if person.id().is_some_and(|id| core.is_guest(id)) {
        end_own_invite(core, person, code, times);
    }
}

fn end_own_invite(core: &mut Core, person: &Author, code: &RoomCode, times: Times) {
    if let Some(invite) = core.invite_ended_by_ban(person, code) {
        core.people.end_invite(invite, times.aged);
    }
}

fn known_picks(core: &Core, room: &Room, at: SharedTime) -> Vec<EntryId> {
    let queued = core.library.radio.room(room.code()).map(|radio| radio.queued(room, at));
    queued.unwrap_or_default().into_iter().map(|(_, entry)| entry).collect()
}
