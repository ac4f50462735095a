//! All invites, indexed so that making one or closing a room does not read the others.

use imbl::{OrdMap, OrdSet};

use super::change::Purpose;
use crate::ids::{InviteId, PersonId, RoomCode};
use crate::time::SharedTime;

/// The stored data of an invite. Its secret is not stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invite {
    /// What it is for.
    pub purpose: Purpose,
    /// How often it can still be used. It is 0 once the invite is used up or withdrawn.
    pub uses_left: u32,
    /// The instant from which it is no longer valid.
    pub expires: SharedTime,
    /// Who made it, or `None` for somebody without a login.
    pub by: Option<PersonId>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct InviteTable {
    by_id: OrdMap<InviteId, Invite>,
    by_end: OrdSet<(SharedTime, InviteId)>,
    by_key: OrdSet<(Key, InviteId)>,
}

/// A key by which invites are looked up.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    /// The invites to rooms and accounts that somebody made.
    Maker(Option<PersonId>),
    Room(RoomCode),
}

impl InviteTable {
    pub fn all(&self) -> &OrdMap<InviteId, Invite> {
        &self.by_id
    }

    pub fn find(&self, key: Key) -> Vec<InviteId> {
        let from = self.by_key.range((key.clone(), InviteId(Default::default()))..);
        from.take_while(|(found, _)| *found == key).map(|(_, id)| *id).collect()
    }

    pub fn ended_before(&self, time: SharedTime) -> Vec<InviteId> {
        self.by_end.iter().take_while(|(end, _)| *end < time).map(|(_, id)| *id).collect()
    }

    pub fn insert(&mut self, id: InviteId, invite: Invite) {
        self.remove(id);
        self.by_end.insert((invite.expires, id));
        for key in keys(&invite) {
            self.by_key.insert((key, id));
        }
        self.by_id.insert(id, invite);
    }

    pub fn remove(&mut self, id: InviteId) -> Option<Invite> {
        let invite = self.by_id.remove(&id)?;
        self.by_end.remove(&(invite.expires, id));
        for key in keys(&invite) {
            self.by_key.remove(&(key, id));
        }
        Some(invite)
    }

    /// Makes an invite unusable. It stays in the table until it is pruned.
    pub fn end(&mut self, id: InviteId, now: SharedTime) {
        if let Some(invite) = self.remove(id) {
            self.insert(id, Invite { uses_left: 0, expires: invite.expires.min(now), ..invite });
        }
    }

    pub fn use_once(&mut self, id: InviteId, now: SharedTime) {
        match self.by_id.get_mut(&id) {
            Some(invite) if invite.uses_left > 1 => invite.uses_left -= 1,
            _ => self.end(id, now),
        }
    }
}

fn keys(invite: &Invite) -> Vec<Key> {
    match &invite.purpose {
        Purpose::Room(code, _) => vec![Key::Maker(invite.by), Key::Room(code.clone())],
        Purpose::Account => vec![Key::Maker(invite.by)],
        Purpose::Operator | Purpose::Reset(_) | Purpose::Claim => Vec::new(),
    }
}
