//! Checks requests about people before a node proposes them. Nothing here changes the state.

use super::EXPIRY_UNKNOWN;
use crate::denial::Denial;
use crate::ids::InviteId;
use crate::people::{Actor, Context, IdentityRequest, Purpose, Request};
use crate::shard::Shard;
use crate::time::SharedTime;

impl Shard {
    /// Checks whether a node whose wall clock reads `now_unix` should propose a request.
    ///
    /// Unlike `apply`, this refuses an invite after its wall-clock end, and a guest whose stay has
    /// ended. It accepts a guest for whom the leader may make space.
    pub fn check_proposal(mut self, request: Request, now_unix: i64) -> Result<(), Denial> {
        if self.core.people.is_for_lapsed_guest(&request.change, now_unix) {
            return Err(Denial::StayEnded);
        }
        self.check_stay(&request, now_unix)?;

        if let Some(invite) = request.change.used_invite()
            && !self.is_invite_open(invite, self.core.last_stamp, now_unix)
        {
            // End the invite rather than refuse the request, so that the retry of a request that
            // came in time still succeeds.
            self.core.people.end_invite(invite, self.aged(self.core.last_stamp));
        }

        match self.try_out(request) {
            Err(full) if full.is_for_lack_of_space() => Ok(()),
            outcome => outcome,
        }
    }

    /// Checks whether a request would succeed if it were applied now. Changes nothing.
    pub fn try_out(&self, request: Request) -> Result<(), Denial> {
        self.check_references(&request)?;

        let context = Context {
            now: self.aged(self.core.last_stamp),
            rules: &self.core.rules.accounts,
            rooms: &self.core.rooms,
            settings: &self.core.settings,
            expires_unix: EXPIRY_UNKNOWN,
        };
        let mut trial = self.core.people.clone();
        let (outcome, _effects) = trial.apply(request, context);
        outcome
    }

    /// Checks whether a request about an identity would succeed if it were applied now. Changes
    /// nothing.
    ///
    /// # Errors
    /// Among others: `NeedsInvite` for an unknown identity, `NameTaken` for linking one that
    /// another account has, and `WrongPassword` for a locked account, or for unlinking an account
    /// that has no password.
    pub fn check_identity(&self, request: &IdentityRequest) -> Result<(), Denial> {
        match self.core.people.plan_identity(request)? {
            Some(login) => self.try_out(login),
            None => Ok(()),
        }
    }

    /// Whether an invite can be used, by both shared time and the wall clock.
    pub fn is_invite_open(&self, id: InviteId, now: SharedTime, now_unix: i64) -> bool {
        let aged = self.aged(now.max(self.core.last_stamp));
        self.core.people.invite(id).is_some_and(|invite| invite.is_open(aged))
            && self.core.people.invite_expires_unix(id).is_none_or(|end| now_unix < end)
            && !self.has_maker_left(id, now_unix)
    }

    /// Whether somebody may make links with which people register.
    pub fn may_invite_accounts(&self, actor: Actor) -> bool {
        self.core.rules.accounts.may_invite_accounts(&self.core.people, &self.core.settings, actor)
    }

    /// Whether an invite leads to a room, to which the person who made it may still invite.
    pub fn is_invite_backed(&self, id: InviteId) -> bool {
        let people = &self.core.people;
        let purpose = people.invite(id).map(|invite| &invite.purpose);
        let Some(Purpose::Room(code, role)) = purpose else { return false };
        self.room(code).is_some_and(|room| people.may_maker_invite(id, room, *role))
    }
}
