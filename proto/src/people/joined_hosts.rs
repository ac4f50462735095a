//! The account and the links that `jam host --join` creates last only while its machine is in the cluster.
//!
//! Removing the machine locks the account and deletes nothing, so its playlists are still there when the machine joins again.

use super::People;
use super::change::{Change, Purpose};
use super::invites::Terms;
use super::person::Kind;
use crate::ids::{InviteId, PersonId};
use crate::time::SharedTime;

/// An account that is an operator because its machine has joined.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct JoinedHost {
    /// The machine's `--id`; 0: it was removed.
    pub node: u64,
    /// The password hash of a locked account.
    pub password: String,
}

impl People {
    /// A joined machine has made an invite. If it was removed before, this unlocks its host's account.
    pub(crate) fn record_invite_of(&mut self, node: u64, invite: InviteId, host: Option<PersonId>) {
        self.set_terms(invite, Terms { node, ..self.terms(invite) });
        if let Some(id) = host.filter(|id| self.get(*id).is_some_and(|it| it.kind != Kind::Guest)) {
            self.tie(id, node);
        }
    }

    /// A change was applied. An operator who has registered by the invite of a joined machine is tied to it.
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

    /// Ends the invites of a removed machine, and returns the accounts that this locks. The last operator stays one.
    pub(crate) fn end_rights_of(&mut self, node: u64, now: SharedTime) -> Vec<PersonId> {
        let mut locked = Vec::new();
        for (id, _) in self.joined_hosts.clone().into_iter().filter(|(_, host)| host.node == node) {
            self.joined_hosts.remove(&id);
            if self.operators > 1 {
                self.lock(id);
                locked.push(id);
            }
        }
        for (id, invite) in self.invites.all().clone() {
            let is_theirs =
                |it: &PersonId| invite.by == Some(*it) || invite.purpose == Purpose::Reset(*it);
            if self.terms(id).node == node || locked.iter().any(is_theirs) {
                self.end_invite(id, now);
            }
        }
        locked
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
