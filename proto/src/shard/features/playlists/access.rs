//! Who may read and edit a playlist. Which of its songs they see is the library's decision.

use std::sync::Arc;

use super::{Edit, invalid, mirrors};
use crate::author::User;
use crate::command::Rejection;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::library::{ItemId, Member, PlaylistId, Viewer};
use crate::people::Kind;
use crate::playlists::{Entry, Mark, Playlist, Playlists, Visibility};
use crate::reject;
use crate::shard::Core;
use crate::shard::features::{Unreachable, View};

impl Playlists {
    /// A playlist that a person may read. The refusal does not reveal whether the playlist exists.
    pub fn playlist_for(
        &self,
        view: View<'_>,
        user: &User,
        id: PlaylistId,
    ) -> Result<&Arc<Playlist>, Rejection> {
        let readable = self.lists.get(&id).filter(|list| is_readable(view, user, list));
        readable.ok_or_else(|| {
            let message =
                format!("there is no {id} that you may see; `jam playlist list` shows yours");
            Rejection::other(ErrorCode::ItemUnknown, message)
        })
    }

    /// A playlist that a viewer of the library may read.
    pub fn playlist_seen_by(
        &self,
        view: View<'_>,
        viewer: &Viewer,
        id: PlaylistId,
    ) -> Option<&Arc<Playlist>> {
        let user = self.acting_as(viewer, self.lists.get(&id)?);
        self.playlist_for(view, &user, id).ok()
    }

    /// The playlists that a person finds without having their ids: those that they own, edit or
    /// follow, the public ones, and their private mirrors.
    pub fn playlists_listed_for(&self, view: View<'_>, user: &User) -> Vec<&Arc<Playlist>> {
        self.iter()
            .filter(|list| !list.is_likes && self.is_listed_for(view.core, user, list))
            .filter(|list| is_readable(view, user, list))
            .collect()
    }

    /// The playlists that a person owns, edits or follows, and the mirrors of the sources that they
    /// see.
    pub fn playlists_shown_to(&self, view: View<'_>, user: &User) -> Vec<&Arc<Playlist>> {
        let own = self.of(user).into_iter().filter(|list| list.source.is_none());
        let mirrors = self.iter().filter(|list| {
            list.source.is_some()
                && self.is_listed_for(view.core, user, list)
                && is_readable(view, user, list)
        });
        own.chain(mirrors).collect()
    }

    /// The entries of a playlist that a viewer can play.
    pub(in crate::shard) fn playlist_members<'a>(
        &self,
        view: View<'a>,
        viewer: &Viewer,
        id: PlaylistId,
        unreachable: Unreachable,
    ) -> Vec<Member<'a>> {
        let Some(list) = self.playlist_seen_by(view, viewer, id) else { return Vec::new() };

        let member = |entry: &Entry| {
            let item = view.song_for(viewer, entry.item).ok()?;
            let item = view.playable_encoding(viewer, item);
            view.is_member(item, unreachable).then_some(Member { key: entry.id.into(), item })
        };
        list.entries.iter().filter_map(member).collect()
    }

    /// Whether an upload is in a playlist that is listed for a viewer. A link alone does not count,
    /// since item ids can be guessed.
    pub(in crate::shard) fn is_shared_by_playlist(
        &self,
        core: &Core,
        viewer: &Viewer,
        item: ItemId,
    ) -> bool {
        let uses = self.uploads.range((item, PlaylistId(0))..=(item, PlaylistId(u64::MAX)));
        let mut lists = uses.filter_map(|((_, id), _)| self.lists.get(id));
        lists.any(|list| self.is_listed_for(core, &self.acting_as(viewer, list), list))
    }

    /// Returns the playlist, if the sender may read it and it is not a mirror.
    pub(super) fn expect_editable(
        &self,
        view: View<'_>,
        edit: &Edit,
    ) -> Result<&Arc<Playlist>, Rejection> {
        let list = self.playlist_for(view, &edit.user, edit.id)?;
        if list.source.is_some() {
            let id = edit.id;
            return Err(reject!(
                Forbidden::subsonic_playlist,
                "this playlist comes from a Subsonic server; change it there, or copy it with `jam playlist create NAME {id}`"
            ));
        }
        Ok(list)
    }

    /// Returns the playlist, if the sender owns it or is one of its editors.
    pub(super) fn expect_editor(
        &self,
        view: View<'_>,
        edit: &Edit,
    ) -> Result<&Playlist, Rejection> {
        let list = self.expect_editable(view, edit)?;
        if list.is_likes {
            return Err(Rejection::likes_are_fixed());
        }
        if !list.has_member(&edit.user) {
            return Err(reject!(
                Forbidden::not_editor,
                "you are not an editor of this playlist; ask {name} to make you one",
                name = view.name_of(&list.owner)
            ));
        }
        Ok(list)
    }

    /// Returns the playlist, if the sender owns it.
    pub(super) fn expect_owner(&self, view: View<'_>, edit: &Edit) -> Result<&Playlist, Rejection> {
        let owner = &self.expect_editable(view, edit)?.owner;
        if *owner != edit.user {
            return Err(reject!(
                Forbidden::not_playlist_owner,
                "only the owner of a playlist may do this; ask {name}",
                name = view.name_of(owner)
            ));
        }
        self.expect_editor(view, edit)
    }

    /// Whether a person finds a playlist, provided that they may read it.
    fn is_listed_for(&self, core: &Core, user: &User, list: &Playlist) -> bool {
        let needs_no_link = list.visibility == Visibility::Public || list.source.is_some();
        list.has_member(user)
            || (needs_no_link && !is_guest_or_gone(core, user))
            || self.has_mark(user, &Mark::Playlist(list.id))
    }

    /// The user that a viewer counts as. A viewer without a login could claim any name, so they
    /// count as the unverified person with the most rights to the playlist.
    fn acting_as(&self, viewer: &Viewer, list: &Playlist) -> User {
        if let Some(person) = viewer.person() {
            return User::Person(person);
        }

        let follower = self.followers(Mark::Playlist(list.id)).next();
        let mut people = [Some(&list.owner), list.editors.first(), follower].into_iter().flatten();
        let unverified = people.find(|user| user.id().is_none());
        unverified.cloned().unwrap_or_else(|| User::Unverified("".into()))
    }
}

fn is_readable(view: View<'_>, user: &User, list: &Playlist) -> bool {
    match list.source {
        Some(source) => mirrors::is_readable(view, user, list, source),
        None => list.visibility != Visibility::Private || list.has_member(user),
    }
}

/// Checks that somebody can be followed or be an editor.
pub(super) fn expect_person(core: &Core, user: &User) -> Result<(), Rejection> {
    if is_guest_or_gone(core, user) { Err(Denial::PersonUnknown.into()) } else { Ok(()) }
}

fn is_guest_or_gone(core: &Core, user: &User) -> bool {
    user.id().is_some_and(|id| core.people.get(id).is_none_or(|person| person.kind == Kind::Guest))
}

impl Rejection {
    /// The list of liked songs can't be edited like a playlist.
    pub fn likes_are_fixed() -> Self {
        invalid(
            "only `jam like` and `jam unlike` change your liked songs; `jam playlist create NAME likes` makes a copy",
        )
    }
}
