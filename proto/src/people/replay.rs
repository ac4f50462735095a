//! The replaced rules of accounts, guests and invites: see [`crate::replay`].

mod calendar;

use super::change::{Actor, Change, Purpose};
use super::person::{Kind, Membership, Name, Person};
use super::{Applying, Dated, NewMember, People, devices, operators};
use crate::denial::Denial;
use crate::ids::{InviteId, PersonId, RoomCode};
use crate::limits;
use crate::replay::rules;
use crate::rules::Role;
use crate::settings::Settings;

rules! {
    pub(crate) struct Rules;

    /// Anybody but a guest could invite to any room.
    fn expect_may_invite_to(cx: &Applying<'_>, code: &RoomCode, role: Role) -> Result<(), Denial> {
        ..RULES => expect_no_guest(cx),
        _ => cx.expect_may_invite_to(code, role),
    }

    /// Rooms had no members, and refused nobody who had an invite.
    fn validate_joining(
        cx: &Applying<'_>,
        person: &Person,
        invite: InviteId,
        code: &RoomCode,
        role: Role,
    ) -> Result<Option<NewMember>, Denial> {
        ..RULES => Ok(None),
        _ => cx.validate_joining(person, invite, code, role),
    }

    /// An account could enter every room, and a guest had the role of their invite.
    fn accept(cx: &mut Applying<'_>, invite: InviteId) -> Result<(), Denial> {
        ..RULES => accept_without_membership(cx, invite),
        _ => cx.accept(invite),
    }

    /// Guests could not register.
    fn is_guest_registration(owner: &Person, change: &Change) -> bool {
        ..GUESTS => false,
        _ => devices::is_guest_registration(owner, change),
    }

    /// Invites had no terms.
    fn record_terms(cx: &mut Applying<'_>, id: InviteId) {
        ..GUESTS => (),
        _ => cx.record_terms(id),
    }

    /// Guests could share a name.
    fn distinct_name(cx: &Applying<'_>, name: Name, guest: PersonId, rooms: &[RoomCode]) -> Name {
        ..PARTY => name,
        _ => cx.distinct_name(name, guest, rooms),
    }

    /// The link of a wall was dropped like any other invite.
    fn marks_wall(people: &People, id: InviteId) -> bool {
        ..WALLS => false,
        _ => people.marks_wall(id),
    }

    /// An operator who could not log in counted too.
    fn is_last_operator(cx: &Applying<'_>, id: PersonId) -> bool {
        ..SUCCESSORS => cx.state.operators == 1,
        _ => cx.is_last_operator(id),
    }

    /// Guests had no stays.
    fn begin_stays(people: &mut People, now_unix: i64) {
        ..PRIVATE => (),
        _ => people.begin_stays(now_unix),
    }

    /// A guest had one date, that of their last token.
    fn record_date(people: &mut People, dated: Dated<'_>) {
        ..PRIVATE => people.record_token(&dated.request.change, dated.now, dated.now_unix),
        _ => people.record_date(dated),
    }

    /// Anybody but a guest could invite accounts.
    fn may_invite_accounts(people: &People, settings: &Settings, actor: Actor) -> bool {
        ..PRIVATE => people.person_of(actor).is_none_or(|person| person.kind != Kind::Guest),
        _ => people.may_invite_accounts(settings, actor),
    }

    /// A former operator's links for accounts stayed open.
    fn ends_with_demotion(settings: &Settings, purpose: &Purpose) -> bool {
        ..PRIVATE => matches!(purpose, Purpose::Operator | Purpose::Reset(_)),
        _ => operators::ends_with_demotion(settings, purpose),
    }

    /// The link that a machine had made for itself outlasted the standing link.
    fn end_printed_links(cx: &mut Applying<'_>, withdrawn: InviteId) {
        ..PRIVATE => (),
        _ => cx.end_printed_links(withdrawn),
    }
}

fn expect_no_guest(cx: &Applying<'_>) -> Result<(), Denial> {
    let is_guest = cx.caller().is_ok_and(|caller| caller.kind == Kind::Guest);
    if is_guest { Err(Denial::NeedsAccount) } else { Ok(()) }
}

fn accept_without_membership(cx: &mut Applying<'_>, invite: InviteId) -> Result<(), Denial> {
    let caller = cx.caller()?;
    let came_by_it = caller.rooms.values().any(|membership| membership.invite == invite);
    if caller.kind != Kind::Guest || came_by_it {
        return Ok(());
    }

    let Purpose::Room(code, role) = cx.purpose_of(invite)? else { return Err(Denial::InviteVoid) };
    if caller.rooms.get(&code).is_some_and(|membership| membership.role >= role) {
        return Ok(());
    }

    let mut rooms = caller.rooms.clone();
    rooms.insert(code, Membership { role, invite, stay: None });
    if rooms.len() > limits::GUEST_ROOMS_MAX {
        return Err(Denial::Full("rooms of one guest", limits::GUEST_ROOMS_MAX));
    }

    let id = caller.id;
    cx.state.edit(id, |person| person.rooms = rooms);
    cx.use_invite(invite);
    Ok(())
}
