//! Invites: to a room, to register, to set a new password, and the claim of the first operator.

use std::num::NonZeroU64;

use super::change::{Actor, Purpose};
use super::invite_table::{Invite, Key};
use super::person::Kind;
use super::{Applying, People};
use crate::denial::Denial;
use crate::ids::{InviteId, PersonId, RoomCode};
use crate::limits;
use crate::settings::{Cap, Settings, Toggle};
use crate::time::{Flicks, SharedTime};

/// How long an invite is remembered after it has ended, so that a retried request does not create
/// it again.
const ENDED_KEPT_SECS: i64 = 3600;
/// An invite that a ban has ended is kept longer, so that a wall display which showed it can show
/// the new link for the rest of its day.
const BANNED_KEPT_SECS: i64 = 24 * 3600;

/// Additional data about an invite.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Terms {
    /// Its end by the wall clock, or 0 if that is not known. `apply` only stores it.
    pub expires_unix: i64,
    /// Whether its maker had neither a login nor an admin token.
    pub by_unverified: bool,
    /// The `--id` of the joined machine that made it, if one did.
    pub node: Option<NonZeroU64>,
    /// The uses that were left when a ban ended it, or 0 if no ban did.
    pub uses_at_ban: u32,
}

impl Invite {
    /// Whether it can be used at `now`.
    pub fn is_open(&self, now: SharedTime) -> bool {
        self.uses_left > 0 && now < self.expires
    }
}

impl People {
    /// Looks up an invite, which may have ended recently.
    pub fn invite(&self, id: InviteId) -> Option<&Invite> {
        self.invites.all().get(&id)
    }

    /// When an invite ends by the wall clock, which also runs while every node is off.
    pub fn invite_expires_unix(&self, id: InviteId) -> Option<i64> {
        Some(self.terms(id).expires_unix).filter(|unix| *unix != 0)
    }

    pub(super) fn terms(&self, id: InviteId) -> Terms {
        self.terms.get(&id).copied().unwrap_or_default()
    }

    pub(super) fn set_terms(&mut self, id: InviteId, terms: Terms) {
        if terms != Terms::default() {
            self.terms.insert(id, terms);
        }
    }

    /// The invites that somebody may see and withdraw, including those that have ended recently.
    pub fn invites_of(&self, actor: Actor) -> impl Iterator<Item = (&InviteId, &Invite)> {
        let person = self.person_of(actor).map(|person| person.id);
        let sees_all = self.is_operator(actor);
        // A device that is logged out must not see the invites of people without a login.
        let sees_own = person.is_some() || actor == Actor::Anonymous;

        self.invites.all().iter().filter(move |(_, invite)| {
            let is_ordinary = matches!(invite.purpose, Purpose::Room(..) | Purpose::Account);
            sees_all || (sees_own && is_ordinary && invite.by == person)
        })
    }

    /// Whether somebody may make links with which people register.
    pub(super) fn may_invite_accounts(&self, settings: &Settings, actor: Actor) -> bool {
        let is_guest = self.person_of(actor).is_some_and(|person| person.kind == Kind::Guest);
        // Until somebody claims a cluster, anybody without a login operates it.
        let operates_unclaimed = actor == Actor::Anonymous && !self.has_operator();
        self.is_operator(actor)
            || operates_unclaimed
            || (settings.is_on(Toggle::AccountsInvite) && !is_guest)
    }

    /// The invites to a room, including those that have ended recently.
    pub(crate) fn invites_to(&self, room: &RoomCode) -> Vec<InviteId> {
        self.invites.find(Key::Room(room.clone()))
    }

    pub(crate) fn end_invite(&mut self, id: InviteId, now: SharedTime) {
        self.invites.end(id, now);
    }

    /// Records that a ban is about to end an invite, if the invite is open.
    pub(crate) fn note_ban(&mut self, id: InviteId, now: SharedTime) {
        if let Some(invite) = self.invite(id).filter(|invite| invite.is_open(now)) {
            let terms = Terms { uses_at_ban: invite.uses_left, ..self.terms(id) };
            self.set_terms(id, terms);
        }
    }

    /// The uses that an invite had left when a ban ended it, or 0 if no ban did.
    pub fn invite_uses_at_ban(&self, id: InviteId) -> u32 {
        self.terms(id).uses_at_ban
    }
}

impl Applying<'_> {
    /// Creates an invite, unless the same caller has created it before. A claim ends all earlier
    /// claims, and a reset locks its account at once.
    pub(super) fn invite(
        &mut self,
        id: InviteId,
        purpose: Purpose,
        lifetime: Flicks,
        uses: u32,
    ) -> Result<(), Denial> {
        let by = self.state.person_of(self.actor).map(|caller| caller.id);
        self.expect_may_invite(&purpose)?;
        if let Some(known) = self.state.invites.all().get(&id) {
            let is_repeat = known.by == by && known.purpose == purpose;
            return if is_repeat { Ok(()) } else { Err(Denial::InviteVoid) };
        }

        self.expect_within(Cap::InviteUses, uses as usize)?;
        self.prune_ended_invites();
        self.expect_space_for_invite(by)?;

        match purpose {
            Purpose::Claim => self.void_invites(|invite| invite.purpose == Purpose::Claim),
            Purpose::Reset(person) => self.reset_account(person),
            Purpose::Room(..) | Purpose::Account | Purpose::Operator => {}
        }

        let invite = Invite { purpose, uses_left: uses, expires: self.now + lifetime, by };
        self.state.invites.insert(id, invite);
        self.rules.record_terms(self, id);
        Ok(())
    }

    pub(super) fn record_terms(&mut self, id: InviteId) {
        let terms = Terms {
            expires_unix: self.expires_unix,
            by_unverified: self.actor == Actor::Anonymous,
            ..Terms::default()
        };
        self.state.set_terms(id, terms);
    }

    /// Removes every way into an account, so that anybody who had taken it over is locked out.
    fn reset_account(&mut self, id: PersonId) {
        self.void_invites_of(id);
        self.effects.reset = Some(id);
        self.end_all_devices(id);
        self.state.identities.remove(id);

        self.state.edit(id, |person| person.password.clear());
        if let Some(host) = self.state.joined_hosts.get_mut(&id) {
            host.password.clear();
        }
    }

    /// Checks that the caller may create an invite with this purpose.
    fn expect_may_invite(&self, purpose: &Purpose) -> Result<(), Denial> {
        match purpose {
            Purpose::Room(code, role) => self.rules.expect_may_invite_to(self, code, *role),
            _ if self.caller().is_ok_and(|caller| caller.kind == Kind::Guest) => {
                Err(Denial::NeedsAccount)
            }
            Purpose::Account => {
                let may = self.rules.may_invite_accounts(self.state, self.settings, self.actor);
                if may { Ok(()) } else { Err(Denial::NeedsOperator) }
            }
            Purpose::Operator => self.expect_operator(),
            // Resetting one's own account would let a stolen token set a password without the old
            // one.
            Purpose::Reset(person) if self.caller().is_ok_and(|caller| caller.id == *person) => {
                Err(Denial::OwnAccount)
            }
            Purpose::Reset(person) => {
                self.expect_operator()?;
                match self.state.get(*person) {
                    Some(person) if person.kind != Kind::Guest => Ok(()),
                    _ => Err(Denial::PersonUnknown),
                }
            }
            Purpose::Claim if self.actor != Actor::Admin => Err(Denial::NeedsNode),
            Purpose::Claim if self.state.has_operator() => Err(Denial::Claimed),
            Purpose::Claim => Ok(()),
        }
    }

    /// Drops the invites that ended long ago.
    fn prune_ended_invites(&mut self) {
        let kept_from = self.now - Flicks::from_secs(ENDED_KEPT_SECS);
        let banned_kept_from = self.now - Flicks::from_secs(BANNED_KEPT_SECS);

        for id in self.state.invites.ended_before(kept_from) {
            if self.state.terms(id).uses_at_ban > 0
                && self.state.invite(id).is_some_and(|invite| invite.expires >= banned_kept_from)
            {
                continue;
            }
            if self.rules.marks_wall(self.state, id) {
                continue;
            }

            self.state.invites.remove(id);
            self.state.terms.remove(&id);
            self.state.labels.remove(&id);
        }
    }

    /// Checks the limits on invites, in the cluster and for one maker.
    fn expect_space_for_invite(&self, maker: Option<PersonId>) -> Result<(), Denial> {
        // Half of the invites are reserved for operators.
        let is_operator = self.state.is_operator(self.actor);
        let cap = self.settings.cap(Cap::Invites);
        let limit = if is_operator { cap } else { cap / 2 };
        if self.state.invite_count() >= limit {
            return Err(Denial::at_cap(Cap::Invites, limit));
        }

        // Invites that ended recently count too, or one person could fill the table with them.
        if !is_operator
            && self.state.invites.find(Key::Maker(maker)).len() >= limits::OWN_INVITES_MAX
        {
            return Err(Denial::TooManyInvites);
        }
        Ok(())
    }

    pub(super) fn withdraw(&mut self, id: InviteId) -> Result<(), Denial> {
        let is_own = self.state.invites_of(self.actor).any(|(own, _)| *own == id);
        if !is_own && !self.is_standing_link_of_caller(id) {
            return Err(Denial::InviteVoid);
        }
        self.state.invites.end(id, self.now);
        self.rules.end_printed_links(self, id);
        Ok(())
    }

    /// What an invite is for, if it is open.
    pub(super) fn purpose_of(&self, id: InviteId) -> Result<Purpose, Denial> {
        let invite = self.state.invites.all().get(&id).filter(|invite| invite.is_open(self.now));
        Ok(invite.ok_or(Denial::InviteVoid)?.purpose.clone())
    }

    pub(super) fn use_invite(&mut self, id: InviteId) {
        self.state.invites.use_once(id, self.now);
    }

    /// Ends the invites that a person made, and those that lead into the person's account.
    pub(super) fn void_invites_of(&mut self, person: PersonId) {
        self.void_invites(|invite| {
            invite.by == Some(person) || invite.purpose == Purpose::Reset(person)
        });
    }

    /// Ends a person's app passwords, and all their invites except those to rooms. Somebody else
    /// may have acted as this person, and could use those to get back in with an account.
    pub(super) fn revoke_indirect_access(&mut self, person: PersonId) {
        self.state.app_passwords.remove_all(person);
        self.effects.revoked.push(person);
        self.void_invites(|invite| {
            invite.by == Some(person) && !matches!(invite.purpose, Purpose::Room(..))
        });
    }

    pub(super) fn void_invites(&mut self, is_void: impl Fn(&Invite) -> bool) {
        for id in self.invites_where(is_void) {
            self.state.invites.end(id, self.now);
        }
    }

    fn invites_where(&self, is_selected: impl Fn(&Invite) -> bool) -> Vec<InviteId> {
        let all = self.state.invites.all();
        all.iter().filter(|(_, invite)| is_selected(invite)).map(|(id, _)| *id).collect()
    }
}
