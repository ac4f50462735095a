//! A ban ends the invite that the person came by, because they could otherwise return under another name.

use super::{Shard, Times};
use crate::author::Author;
use crate::command::{Command, RoomCommand};
use crate::ids::RoomCode;
use crate::level::FeatureLevel;
use crate::people::Purpose;
use crate::rules::MemberChange;
use crate::wire::v1::ClosedLink;

impl Shard {
    pub(super) fn end_invite_of_banned(&mut self, person: &Author, code: &RoomCode, times: Times) {
        let Some(invite) = self.invite_ended_by_ban(person, code) else { return };
        if self.level >= FeatureLevel::CONTROLS {
            self.people.note_ban(invite, times.aged);
        }
        self.people.end_invite(invite, times.aged);
    }

    /// The open invite that an applied command has ended, if it was a ban. A retry of the command gets the same answer.
    #[doc(hidden)]
    pub fn link_closed_by(&self, sent: &RoomCommand) -> Option<ClosedLink> {
        let Command::Member { person, change: MemberChange::Ban } = &sent.command else {
            return None;
        };
        let id = self.invite_ended_by_ban(person, &sent.room)?;
        let invite = self.people.invite(id)?;
        let Purpose::Room(_, role) = &invite.purpose else { return None };
        // An invite keeps the stamp of the log entry that ended it, and no two entries have the same.
        (invite.expires == self.sessions.settled_at(sent)?).then(|| ClosedLink {
            role: role.as_str().to_owned(),
            uses: self.people.invite_uses_at_ban(id),
            expires_unix: self.people.invite_expires_unix(id).unwrap_or(0),
        })
    }
}
