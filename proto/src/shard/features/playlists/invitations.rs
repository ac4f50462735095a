//! Invitations of an account to a room or a playlist.
//!
//! One check decides whether an invitation may be sent, shown and accepted, so an invitation ends
//! when its sender loses the right to send it. One that was withdrawn or dismissed counts against
//! its sender for a day, so sending it again and again notifies nobody.

use super::smart::expect_not_smart;
use super::{Context, Edit, expect_at_most, invalid};
use crate::author::User;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::ids::{PersonId, RoomCode};
use crate::library::{PlaylistId, Selection};
use crate::people::{Person, may_invite};
use crate::playlists::{EDITORS_MAX, INBOX_SECS, Playlists, Visibility};
use crate::reject;
use crate::rules::Role;
use crate::settings::Cap;
use crate::shard::features::View;
use crate::shard::{Applied, Core, Times, weight};
use crate::wire::log::v1::{SetLikes, StoredInvitation};
use crate::wire::v1::InvitationRequest;

/// The most invitations in one inbox.
const INVITATIONS_MAX: usize = 100;
/// The most invitations from one sender in one inbox.
const FROM_ONE_SENDER_MAX: usize = 5;
/// For this long, sending an invitation again only updates the earlier one.
const RESEND_AFTER_SECS: i64 = 24 * 3600;
const EDITOR: &str = "editor";

/// What an invitation gives.
enum Offer {
    Room(RoomCode, Role),
    Editor(PlaylistId),
    Follower(PlaylistId),
}

impl Offer {
    /// Parses an invitation's target, which is a playlist or a room, and checks that its role suits
    /// that target.
    fn of(invitation: &StoredInvitation) -> Result<Self, Rejection> {
        let role = invitation.role.as_str();
        if let Some(Selection::Playlist(id)) = Selection::parse(&invitation.target) {
            return match role {
                EDITOR => Ok(Self::Editor(id)),
                "follower" => Ok(Self::Follower(id)),
                _ => Err(invalid("the role for a playlist must be editor or follower")),
            };
        }

        let code = RoomCode::parse(&invitation.target).map_err(Malformed::from)?;
        let role = Role::parse(role).filter(|role| Role::INVITED.contains(role));
        let role =
            role.ok_or_else(|| invalid("the role for a room must be listener, guest or dj"))?;
        Ok(Self::Room(code, role))
    }
}

impl Playlists {
    /// Whether its recipient can still accept an invitation.
    pub fn is_invitation_open(
        &self,
        view: View<'_>,
        to: &User,
        invitation: &StoredInvitation,
        now_unix: i64,
    ) -> bool {
        !invitation.withdrawn
            && now_unix.saturating_sub(invitation.sent_unix) < INBOX_SECS
            && self.check_invitation(view, to, invitation).is_ok()
    }

    /// Sends an invitation, or withdraws the sender's earlier one.
    pub(super) fn invite_account(
        &mut self,
        cx: &mut dyn Context,
        asked: &InvitationRequest,
        edit: &Edit,
    ) -> Result<(), Rejection> {
        let to = User::parse(&asked.person).ok_or(Denial::PersonUnknown)?;
        let new = self.new_invitation(asked.target.clone(), &asked.role, edit);
        if !asked.withdraw {
            return self.deliver_invitation(cx, &to, new);
        }

        let inbox = self.inbox(&to);
        let sent = inbox.invitations.iter().position(|old| is_same_invitation(old, &new));
        if let Some(at) = sent {
            self.edit_inbox(&to, |inbox| inbox.invitations[at].withdrawn = true);
        }
        Ok(())
    }

    /// Notifies somebody that the owner has made them an editor.
    pub(in crate::shard) fn announce_editor(
        &mut self,
        cx: &mut dyn Context,
        editor: &User,
        edit: &Edit,
    ) {
        let notice = self.new_invitation(edit.id.to_string(), EDITOR, edit);
        let notice = StoredInvitation { granted: true, ..notice };
        // They are an editor even if they have no inbox, or no space in it.
        let _ = self.deliver_invitation(cx, editor, notice);
    }

    /// Withdraws an invitation to edit a playlist, so that an editor who leaves or is removed can't
    /// return by it.
    pub(super) fn end_editor_invitation(&mut self, editor: &User, id: PlaylistId) {
        let inbox = self.inbox(editor);
        let target = id.to_string();
        let is_to_edit = |invitation: &StoredInvitation| {
            invitation.target == target && invitation.role == EDITOR
        };
        if let Some(at) = inbox.invitations.iter().position(is_to_edit) {
            self.edit_inbox(editor, |inbox| inbox.invitations[at].withdrawn = true);
        }
    }

    /// Withdraws all invitations that an account has sent. A notice to an editor stays, since it
    /// grants nothing.
    pub(in crate::shard) fn end_invitations_of(&mut self, person: PersonId) {
        let sender = User::Person(person).to_string();
        self.withdraw_invitations(|invitation| invitation.sender == sender && !invitation.granted);
    }

    /// Withdraws all invitations to a playlist. One from before the playlist's deletion must not
    /// admit anybody after it is restored.
    pub(super) fn end_invitations_to(&mut self, id: PlaylistId) {
        let target = Some(Selection::Playlist(id));
        self.withdraw_invitations(|invitation| Selection::parse(&invitation.target) == target);
    }

    /// Marks the selected invitations as withdrawn in all inboxes, and raises the revision once for
    /// each inbox that changes.
    fn withdraw_invitations(&mut self, is_selected: impl Fn(&StoredInvitation) -> bool) {
        let is_open =
            |invitation: &StoredInvitation| is_selected(invitation) && !invitation.withdrawn;
        let inboxes = self.inboxes().filter(|inbox| inbox.invitations.iter().any(is_open));
        let recipients: Vec<User> =
            inboxes.filter_map(|inbox| User::parse(&inbox.person)).collect();

        for recipient in recipients {
            self.revision += 1;
            self.edit_inbox(&recipient, |inbox| {
                for invitation in &mut inbox.invitations {
                    if is_open(invitation) {
                        invitation.withdrawn = true;
                    }
                }
            });
        }
    }

    /// Makes the person a member of the room, or an editor or follower of the playlist, that an
    /// open invitation offers. The invitation then leaves their inbox.
    pub(super) fn accept_invitation(
        &mut self,
        cx: &mut dyn Context,
        id: &str,
        edit: &Edit,
        times: Times,
        applied: &mut Applied,
    ) -> Result<(), Rejection> {
        let user = &edit.user;
        let inbox = self.inbox(&edit.user);
        let found = inbox.invitations.iter().find(|invitation| invitation.id() == id);
        let found = found.ok_or(Denial::InviteVoid)?;
        if !self.is_invitation_open(cx.view(self), user, found, edit.now_unix) {
            return Err(Denial::InviteVoid.into());
        }

        match Offer::of(found)? {
            Offer::Room(code, role) => self.join_invited(cx, user, code, role, times, applied)?,
            // This is only a notice, and they are an editor already.
            Offer::Editor(_) if found.granted => {}
            Offer::Editor(id) => {
                let editors = self.lists[&id].editors.len();
                expect_at_most(editors + 1, EDITORS_MAX, "editors of a playlist")?;
                self.expect_records(0, [user])?;
                self.add_editor(id, user);
            }
            Offer::Follower(id) => {
                let follow = SetLikes { marks: vec![id.to_string()], ..SetLikes::default() };
                self.set_likes(cx, &follow, edit)?;
            }
        }

        // The same offer from other senders is removed too.
        self.edit_inbox(user, |inbox| {
            inbox
                .invitations
                .retain(|other| other.target != found.target || other.role != found.role);
        });
        Ok(())
    }

    /// Makes the recipient of an invitation a member of its room. A member keeps their role, and a
    /// visitor gets at least the role that visitors have.
    fn join_invited(
        &self,
        cx: &mut dyn Context,
        user: &User,
        code: RoomCode,
        role: Role,
        times: Times,
        applied: &mut Applied,
    ) -> Result<(), Rejection> {
        let author = expect_account(cx, user)?.author.clone();
        let room = cx.room(&code).ok_or(Denial::RoomUnknown)?;
        if room.member_role(&author).is_some() {
            return Ok(());
        }

        room.expect_admission_of(&author, cx.settings.cap(Cap::Members))?;
        if let Some(full) = cx.refusal_to_grow(weight::ENTRY_BYTES) {
            return Err(full);
        }

        let role = room.role_of(&author).map_or(role, |as_visitor| as_visitor.max(role));
        cx.mark_used(&code, times);
        let event = cx.give_role(self, &code, &author, role, times.without_lead());
        applied.events.push((code, vec![event]));
        Ok(())
    }

    fn new_invitation(&self, target: String, role: &str, edit: &Edit) -> StoredInvitation {
        StoredInvitation {
            revision: self.revision,
            sender: edit.user.to_string(),
            target,
            role: role.to_owned(),
            sent_unix: edit.now_unix,
            ..StoredInvitation::default()
        }
    }

    /// Puts an invitation into its recipient's inbox.
    fn deliver_invitation(
        &mut self,
        cx: &mut dyn Context,
        to: &User,
        new: StoredInvitation,
    ) -> Result<(), Rejection> {
        let sender = self.check_invitation(cx.view(self), to, &new)?;

        // An invitation counts against the limits for a day, whatever has happened to it. After
        // that, it stays only while it is open, not dismissed and not replaced by the new one.
        let inbox = self.inbox(to);
        let mut all = inbox.invitations.clone();
        all.retain(|old| {
            let is_recent = new.sent_unix.saturating_sub(old.sent_unix) < RESEND_AFTER_SECS;
            is_recent
                || (!is_same_invitation(old, &new)
                    && inbox.dismissed_up_to(&old.id()) == 0
                    && self.is_invitation_open(cx.view(self), to, old, new.sent_unix))
        });

        if let Some(old) = all.iter_mut().find(|old| is_same_invitation(old, &new)) {
            // It keeps its revision and its date, so that the recipient is not notified again.
            *old = StoredInvitation { revision: old.revision, sent_unix: old.sent_unix, ..new };
        } else {
            let own = all.iter().filter(|old| old.sender == new.sender).count();
            if own >= FROM_ONE_SENDER_MAX || all.len() >= INVITATIONS_MAX {
                return Err(reject!(
                    Limit::inbox_full,
                    "an inbox holds {INVITATIONS_MAX} invitations, and {FROM_ONE_SENDER_MAX} from one person; send {name} a link instead",
                    name = cx.name_of(to)
                ));
            }
            self.expect_records(1, [])?;
            all.push(new);
        }

        self.edit_inbox(to, |inbox| inbox.invitations = all);
        self.ensure_inbox(&sender);
        Ok(())
    }

    /// Checks that an invitation is valid, and returns its sender.
    fn check_invitation(
        &self,
        view: View<'_>,
        to: &User,
        invitation: &StoredInvitation,
    ) -> Result<User, Rejection> {
        let sender = User::parse(&invitation.sender).ok_or(Denial::PersonUnknown)?;
        let inviter = expect_account(view.core, &sender)?;
        let invited = expect_account(view.core, to)?;
        if sender == *to {
            return Err(reject!(Invalid::yourself, "you can't invite yourself"));
        }
        self.expect_reachable(view.core, to, &sender)?;

        match Offer::of(invitation)? {
            Offer::Room(code, role) => {
                let room = view.room(&code).ok_or(Denial::RoomUnknown)?;
                may_invite(Some(inviter), room, role)?;
                if room.role_of(&invited.author) == Err(Denial::Banned) {
                    return Err(Denial::UnbanFirst.into());
                }
            }

            Offer::Editor(id) => {
                let edit =
                    Edit { id, user: sender.clone(), viewer: Default::default(), now_unix: 0 };
                let list = expect_not_smart(self.expect_owner(view, &edit)?)?;
                // A notice is valid only while its recipient is an editor, and an invitation only
                // while they are not.
                if list.has_member(to) != invitation.granted {
                    return Err(reject!(
                        Invalid::editor_already,
                        "they are an editor of this playlist already"
                    ));
                }
            }

            Offer::Follower(id) => {
                if self.playlist_for(view, &sender, id)?.visibility == Visibility::Private
                    || self.playlist_for(view, to, id).is_err()
                {
                    return Err(reject!(
                        Invalid::share_first,
                        "they can't follow this playlist; share it by link first"
                    ));
                }
            }
        }
        Ok(sender)
    }
}

fn expect_account<'a>(core: &'a Core, user: &User) -> Result<&'a Person, Denial> {
    user.id().and_then(|id| core.people.get(id)).ok_or(Denial::PersonUnknown)
}

fn is_same_invitation(one: &StoredInvitation, other: &StoredInvitation) -> bool {
    one.sender == other.sender && one.target == other.target
}
