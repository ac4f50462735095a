//! The parts of an inbox that can't be derived: invitations, what was read or dismissed, blocks,
//! and who last edited a playlist.

use std::sync::Arc;

use super::{Playlists, User};
use crate::library::PlaylistId;
use crate::wire::log::v1::{EditRun, StoredInbox, StoredInvitation};

/// How long an inbox shows something, and how long an invitation is valid.
pub const INBOX_SECS: i64 = 30 * 24 * 3600;

impl StoredInvitation {
    /// Its id in the inbox.
    pub fn id(&self) -> String {
        format!("invitation-{}", self.revision)
    }
}

impl StoredInbox {
    /// The serial up to which an item was dismissed, or 0.
    pub fn dismissed_up_to(&self, id: &str) -> u64 {
        let dismissal = self.dismissed.iter().find(|dismissal| dismissal.id == id);
        dismissal.map_or(0, |dismissal| dismissal.serial)
    }

    fn records(&self) -> usize {
        self.invitations.len() + self.dismissed.len() + self.blocked.len()
    }
}

impl Playlists {
    /// An account's inbox, which may hold invitations that are no longer valid.
    pub fn inbox(&self, user: &User) -> Arc<StoredInbox> {
        self.inboxes.get(user).cloned().unwrap_or_default()
    }

    /// All inboxes, without an access check.
    pub fn inboxes(&self) -> impl Iterator<Item = &Arc<StoredInbox>> {
        self.inboxes.values()
    }

    /// Whether one person has blocked another.
    pub fn blocks(&self, user: &User, other: &User) -> bool {
        self.inboxes.get(user).is_some_and(|inbox| inbox.blocked.contains(&other.to_string()))
    }

    /// The latest edits of a shared playlist, oldest first.
    pub fn edit_runs(&self, id: PlaylistId) -> &[EditRun] {
        self.edit_runs.get(&id).map(|runs| &runs[..]).unwrap_or_default()
    }

    pub(crate) fn edit_inbox(&mut self, user: &User, edit: impl FnOnce(&mut StoredInbox)) {
        let inbox = Arc::make_mut(self.inboxes.entry(user.clone()).or_default());
        self.records -= inbox.records();
        edit(inbox);
        inbox.person = user.to_string();
        self.records += inbox.records();
    }

    /// Creates an empty inbox if the person has none. Everybody who is mentioned in an inbox has
    /// one, so that forgetting a guest without one need not read them all.
    pub(crate) fn ensure_inbox(&mut self, user: &User) {
        self.edit_inbox(user, |_| {});
    }

    pub(crate) fn put_edit_runs(&mut self, id: PlaylistId, runs: Vec<EditRun>) {
        self.records -= self.edit_runs.remove(&id).map_or(0, |old| old.len());
        if !runs.is_empty() {
            self.records += runs.len();
            self.edit_runs.insert(id, runs.into());
        }
    }

    /// Deletes a person's inbox, and every mention of them in other inboxes and in edit runs.
    pub(crate) fn forget_inbox(&mut self, user: &User) {
        let Some(own) = self.inboxes.remove(user) else { return };
        self.records -= own.records();
        self.revision += 1;

        let is_theirs = |invitation: &StoredInvitation| invitation.sender == own.person;
        for (other, inbox) in &self.inboxes.clone() {
            if inbox.blocked.contains(&own.person) || inbox.invitations.iter().any(is_theirs) {
                self.edit_inbox(other, |inbox| {
                    inbox.blocked.retain(|blocked| *blocked != own.person);
                    inbox.invitations.retain(|invitation| !is_theirs(invitation));
                });
            }
        }

        for (id, runs) in &self.edit_runs.clone() {
            if runs.iter().any(|run| run.person == own.person) {
                let others = runs.iter().filter(|run| run.person != own.person);
                self.put_edit_runs(*id, others.cloned().collect());
            }
        }
    }
}
