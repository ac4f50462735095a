//! Making an account an operator, and ending that.
//!
//! Tokens and app passwords carry no rights of their own, so a change applies to the next request
//! of every device, and logs nobody out.

use super::Applying;
use super::change::Purpose;
use super::person::{Kind, Person};
use crate::denial::Denial;
use crate::ids::PersonId;
use crate::settings::{Settings, Toggle};

impl Applying<'_> {
    pub(super) fn promote(&mut self, id: PersonId) -> Result<(), Denial> {
        self.expect_operator()?;
        if self.kind_of_account(id)? == Kind::Operator {
            return Ok(());
        }
        // Nobody can log in to a locked account, so it must not count as the last operator.
        if self.state.locked_accounts().any(|account| account.id == id) {
            return Err(Denial::AccountLocked);
        }

        self.state.edit(id, |person| person.kind = Kind::Operator);
        Ok(())
    }

    pub(super) fn demote(&mut self, id: PersonId) -> Result<(), Denial> {
        // Somebody who has stepped down may repeat the request.
        let is_own_account = self.caller().is_ok_and(|caller| caller.id == id);
        if !is_own_account {
            self.expect_operator()?;
        }

        if self.kind_of_account(id)? == Kind::Account {
            return Ok(());
        }
        if self.rules.is_last_operator(self, id) {
            return Err(Denial::LastOperator);
        }
        // The machine's admin token would still give its host every right.
        if self.state.machine_accounts().any(|(host, _)| host.id == id) {
            return Err(Denial::HostsMachine);
        }

        self.state.edit(id, |person| person.kind = Kind::Account);
        let rules = self.rules;
        let settings = self.settings;
        self.void_invites(|invite| {
            invite.by == Some(id) && rules.ends_with_demotion(settings, &invite.purpose)
        });
        Ok(())
    }

    /// Whether no other operator could take over from this one. An account that was reset has no
    /// way to log in until its link is used, and that link may end with its maker's rights.
    pub(super) fn is_last_operator(&self, id: PersonId) -> bool {
        let can_log_in = |person: &Person| {
            !person.password.is_empty()
                || !person.devices.is_empty()
                || self.state.identity_of(person.id).is_some()
        };
        let mut operators = self.state.iter().filter(|person| person.kind == Kind::Operator);
        !operators.any(|operator| operator.id != id && can_log_in(operator))
    }

    fn kind_of_account(&self, id: PersonId) -> Result<Kind, Denial> {
        let kind = self.state.get(id).map(|person| person.kind);
        kind.filter(|kind| *kind != Kind::Guest).ok_or(Denial::PersonUnknown)
    }
}

/// Whether an invite is one that its maker could not make without being an operator.
pub(super) fn ends_with_demotion(settings: &Settings, purpose: &Purpose) -> bool {
    match purpose {
        Purpose::Operator | Purpose::Reset(_) => true,
        Purpose::Account => !settings.is_on(Toggle::AccountsInvite),
        Purpose::Room(..) | Purpose::Claim => false,
    }
}
