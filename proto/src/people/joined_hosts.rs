//! The account and the links that `jam host --join` creates last only while its machine is in the
//! cluster.
//!
//! Removing the machine locks the account and deletes nothing, so its playlists are still there
//! when the machine joins again.

use super::People;
use super::change::{Change, Purpose};
use super::invites::Terms;
use super::person::{Kind, Person};
use crate::ids::{InviteId, PersonId};
use crate::time::SharedTime;

/// The `--id` of the node that founds a cluster. Only whoever recovered or restored the cluster is
/// tied to it.
const FOUNDER: u64 = 1;
/// Stands for the founder of a cluster that somebody else recovers, until the new cluster starts.
const FORMER_FOUNDER: u64 = u64::MAX;

/// An account that is an operator because its machine has joined.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct JoinedHost {
    /// The machine's `--id`; 0: it was removed.
    pub node: u64,
    /// The password hash of a locked account.
    pub password: String,
}

impl People {
    /// A joined machine has made an invite. If it was removed before, this unlocks its host's
    /// account.
    pub(crate) fn record_invite_of(&mut self, node: u64, invite: InviteId, host: Option<PersonId>) {
        self.set_terms(invite, Terms { node, ..self.terms(invite) });
        if let Some(id) = host.filter(|id| self.get(*id).is_some_and(|it| it.kind != Kind::Guest)) {
            self.tie(id, node);
        }
    }

    /// A change was applied. An operator who has registered by the invite of a joined machine is
    /// tied to it.
    pub(crate) fn record_registration(&mut self, change: &Change) {
        if let Change::Register { invite: Some(invite), device, .. } = change
            && let node @ 1.. = self.terms(*invite).node
            && self.invite(*invite).is_some_and(|invite| invite.purpose == Purpose::Operator)
            && let Some(person) = self.of_device(device.id).filter(|it| it.kind == Kind::Operator)
        {
            self.tie(person.id, node);
        }
    }

    fn tie(&mut self, id: PersonId, node: u64) {
        let earlier = self.joined_hosts.insert(id, JoinedHost { node, password: String::new() });
        if let Some(JoinedHost { node: 0, password }) = earlier {
            self.edit(id, |person| {
                person.kind = Kind::Operator;
                if person.password.is_empty() {
                    person.password = password;
                }
            });
        }
    }

    /// Ends the invites of a removed machine, and returns the accounts that this locks. The last
    /// operator stays one.
    pub(crate) fn end_rights_of(&mut self, node: u64, now: SharedTime) -> Vec<PersonId> {
        let mut locked = Vec::new();
        for (id, _) in self.joined_hosts.clone().into_iter().filter(|(_, host)| host.node == node) {
            self.joined_hosts.remove(&id);
            if self.operators > 1 {
                self.lock(id);
                locked.push(id);
            }
        }
        self.end_invites_of(&locked, |maker| maker == node, now);
        locked
    }

    /// The accounts whose machine was removed, and that have not got a new password since.
    #[doc(hidden)]
    pub fn locked_accounts(&self) -> impl Iterator<Item = &Person> {
        let removed = self.joined_hosts.iter().filter(|(_, host)| host.node == 0);
        removed.filter_map(|(id, _)| self.get(*id)).filter(|person| person.password.is_empty())
    }

    /// The accounts that are operators because of a machine, each with that machine's `--id`.
    #[doc(hidden)]
    pub fn machine_accounts(&self) -> impl Iterator<Item = (&Person, u64)> {
        let tied = self.joined_hosts.iter().filter(|(_, host)| host.node != 0);
        tied.filter_map(|(id, host)| Some((self.get(*id)?, host.node)))
    }

    /// Ties these accounts, and no others, to the founder. Returns whether that has changed
    /// anything.
    pub(crate) fn set_founders(&mut self, founders: &[PersonId]) -> bool {
        let before = self.joined_hosts.clone();
        for (id, host) in before.iter().filter(|(_, host)| host.node != 0) {
            let node = match host.node {
                _ if founders.contains(id) => FOUNDER,
                FOUNDER => FORMER_FOUNDER,
                node => node,
            };
            self.joined_hosts.insert(*id, JoinedHost { node, password: String::new() });
        }
        self.joined_hosts != before
    }

    /// As [`Self::end_rights_of`], for all machines but the founder. If one account has to stay, it
    /// is that of the earliest machine.
    pub(crate) fn end_rights_of_joined(&mut self, now: SharedTime) -> Vec<PersonId> {
        let mut tied: Vec<_> = self.machine_accounts().map(|(it, node)| (node, it.id)).collect();
        tied.retain(|(node, _)| *node != FOUNDER);
        tied.sort_unstable();
        let mut locked = Vec::new();
        for (_, id) in tied.into_iter().rev() {
            if self.operators > 1 {
                self.lock(id);
                locked.push(id);
            } else {
                self.tie(id, FOUNDER);
            }
        }
        self.end_invites_of(&locked, |maker| maker != 0, now);
        locked
    }

    /// Ends the invites of locked accounts, and of the machines whose `--id` is selected.
    fn end_invites_of(
        &mut self,
        locked: &[PersonId],
        is_gone: impl Fn(u64) -> bool,
        now: SharedTime,
    ) {
        for (id, invite) in self.invites.all().clone() {
            let is_theirs =
                |it: &PersonId| invite.by == Some(*it) || invite.purpose == Purpose::Reset(*it);
            if is_gone(self.terms(id).node) || locked.iter().any(is_theirs) {
                self.end_invite(id, now);
            }
        }
    }

    fn lock(&mut self, id: PersonId) {
        let mut password = String::new();
        self.edit(id, |person| {
            (person.kind, password) = (Kind::Account, std::mem::take(&mut person.password));
            person.devices.clear();
            person.generation = person.generation.wrapping_add(1);
        });
        self.app_passwords.remove_all(id);
        self.joined_hosts.insert(id, JoinedHost { node: 0, password });
    }
}
