//! Marks the items of an inbox as read or dismissed, blocks people, and records the edits of shared
//! playlists.

use super::{Context, Edit, access, expect_at_most, invalid};
use crate::author::User;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::ids::check_text;
use crate::library::PlaylistId;
use crate::playlists::{Mark, Playlists};
use crate::reject;
use crate::shard::{Applied, Core, Times};
use crate::wire::log::v1 as log;
use crate::wire::v1 as wire;
use log::playlist_change::Kind as Change;
use log::social_change::Kind;

/// How many dismissals are kept, which is more than an inbox shows. The oldest is dropped first.
const DISMISSED_MAX: usize = 500;
const ID_BYTES_MAX: usize = 40;
const BLOCKED_MAX: usize = 1_000;
/// How many people's latest edits a playlist remembers.
const RUNS_MAX: usize = 8;
/// After a break of this length, a person's edits are counted from zero.
const RUN_BREAK_SECS: i64 = 3600;

impl Playlists {
    /// Applies a change that concerns inboxes, which needs a login. A read mark only moves forward,
    /// and never beyond what exists.
    pub(super) fn change_social(
        &mut self,
        cx: &mut dyn Context,
        change: &log::SocialChange,
        edit: &Edit,
        times: Times,
        applied: &mut Applied,
    ) -> Result<(), Rejection> {
        edit.user.id().ok_or(Denial::NeedsLogin)?;

        match change.kind.as_ref().ok_or(Malformed::Missing("the change"))? {
            Kind::MarkRead(position) => {
                let revision = position.revision.min(self.revision);
                let item = position.item.min(cx.library.last_item);
                self.edit_inbox(&edit.user, |inbox| {
                    inbox.read_revision = inbox.read_revision.max(revision);
                    inbox.read_item = inbox.read_item.max(item);
                });
                Ok(())
            }
            Kind::Invite(asked) => self.invite_account(cx, asked, edit),
            Kind::Answer(asked) => self.answer_in_inbox(cx, asked, edit, times, applied),
            Kind::Restrict(asked) => self.restrict_person(cx, asked, &edit.user),
        }
    }

    /// Accepts or dismisses an item of the sender's inbox, or undoes its dismissal.
    fn answer_in_inbox(
        &mut self,
        cx: &mut dyn Context,
        asked: &wire::InboxAnswerRequest,
        edit: &Edit,
        times: Times,
        applied: &mut Applied,
    ) -> Result<(), Rejection> {
        match asked.action.as_str() {
            "accept" => self.accept_invitation(cx, &asked.id, edit, times, applied),
            "dismiss" => self.dismiss_in_inbox(asked, &edit.user),
            "restore" => {
                self.edit_inbox(&edit.user, |inbox| {
                    inbox.dismissed.retain(|dismissal| dismissal.id != asked.id);
                });
                Ok(())
            }
            _ => Err(invalid("the action must be accept, dismiss or restore")),
        }
    }

    /// Checks that `sender` may follow a person, invite them or make them an editor.
    pub(super) fn expect_reachable(
        &self,
        core: &Core,
        user: &User,
        sender: &User,
    ) -> Result<(), Rejection> {
        access::expect_person(core, user)?;
        if self.blocks(user, sender) {
            let name = core.name_of(user);
            return Err(reject!(
                Forbidden::blocked,
                "you can't follow or invite {name}; only they can change that",
                name
            ));
        }
        Ok(())
    }

    /// Records a change of a playlist's entries, for the inboxes of its other editors and its
    /// followers.
    pub(super) fn record_entry_edit(
        &mut self,
        core: &Core,
        change: &Change,
        count: u32,
        edit: &Edit,
    ) {
        if count == 0 {
            return;
        }

        let add = |sum: &mut u32| *sum = sum.saturating_add(count);
        match change {
            Change::Add(_) => self.record_edit(core, edit, |run| add(&mut run.added)),
            Change::Remove(_) => self.record_edit(core, edit, |run| add(&mut run.removed)),
            Change::Move(_) => self.record_edit(core, edit, |run| add(&mut run.moved)),
            _ => {}
        }
    }

    /// Adds an edit to the sender's run of edits on a shared playlist. A full cluster leaves the
    /// edit out of inboxes rather than refusing it.
    pub(super) fn record_edit(
        &mut self,
        core: &Core,
        edit: &Edit,
        note: impl FnOnce(&mut log::EditRun),
    ) {
        if !core.rules.playlists.is_shared(self, edit.id) || self.expect_records(1, []).is_err() {
            return;
        }

        // The sender's last run continues unless it is too old. Either way, theirs becomes the
        // newest.
        let person = edit.user.to_string();
        let mut runs = self.edit_runs(edit.id).to_vec();
        let own_index = runs.iter().position(|run| run.person == person);
        let own = own_index.map(|at| runs.remove(at));
        let own = own.filter(|run| edit.now_unix.saturating_sub(run.at_unix) < RUN_BREAK_SECS);

        let revision = self.revision;
        let at_unix = edit.now_unix;
        let mut run = log::EditRun { person, revision, at_unix, ..own.unwrap_or_default() };
        note(&mut run);

        runs.push(run);
        runs.drain(..runs.len().saturating_sub(RUNS_MAX));
        self.put_edit_runs(edit.id, runs);
        self.ensure_inbox(&edit.user);
    }

    /// Whether a playlist has editors or followers.
    pub(in crate::shard) fn is_shared(&self, id: PlaylistId) -> bool {
        let Some(list) = self.lists.get(&id) else { return false };
        !list.editors.is_empty() || self.followers(Mark::Playlist(id)).next().is_some()
    }

    /// Hides an item of the inbox up to its serial. Only the most recent dismissals are kept.
    fn dismiss_in_inbox(
        &mut self,
        asked: &wire::InboxAnswerRequest,
        user: &User,
    ) -> Result<(), Rejection> {
        if asked.serial == 0 || check_text("an id", ID_BYTES_MAX, &asked.id).is_err() {
            return Err(invalid("give the id and the serial of an item in your inbox"));
        }
        self.expect_records(1, [])?;

        self.edit_inbox(user, |inbox| {
            let serial = inbox.dismissed_up_to(&asked.id).max(asked.serial);
            let all = &mut inbox.dismissed;
            all.retain(|dismissal| dismissal.id != asked.id);
            all.push(log::StoredDismissal { id: asked.id.clone(), serial });
            all.drain(..all.len().saturating_sub(DISMISSED_MAX));
        });
        Ok(())
    }

    /// Blocks or unblocks somebody, or only removes them as a follower.
    fn restrict_person(
        &mut self,
        core: &Core,
        asked: &wire::RestrictPersonRequest,
        user: &User,
    ) -> Result<(), Rejection> {
        let other = User::parse(&asked.person).ok_or(Denial::PersonUnknown)?;
        if other == *user {
            return Err(reject!(Invalid::yourself, "choose somebody other than yourself"));
        }

        let id = other.to_string();
        match asked.action.as_str() {
            "remove_follower" => {}
            "block" if self.blocks(user, &other) => {}
            "block" => {
                access::expect_person(core, &other)?;
                if other.id().is_none() && !self.collections.contains_key(&other) {
                    return Err(Denial::PersonUnknown.into());
                }
                let blocked = self.inbox(user).blocked.len();
                expect_at_most(blocked + 1, BLOCKED_MAX, "blocked people")?;
                self.expect_records(1, [])?;

                self.edit_inbox(user, |inbox| inbox.blocked.push(id));
                self.ensure_inbox(&other);
            }
            "unblock" => {
                self.edit_inbox(user, |inbox| inbox.blocked.retain(|blocked| *blocked != id));
                return Ok(());
            }
            _ => return Err(invalid("the action must be remove_follower, block or unblock")),
        }

        // Somebody who is blocked also stops following.
        self.unmark(&other, &Mark::Person(user.clone()));
        Ok(())
    }
}
