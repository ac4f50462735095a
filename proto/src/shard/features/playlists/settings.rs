//! Creates, describes, shares and deletes playlists.

use std::collections::BTreeSet;

use super::smart::expect_not_smart;
use super::{Context, Edit, Holds, entries, expect_at_most, invalid};
use crate::author::User;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::ids::check_text;
use crate::library::PlaylistId;
use crate::people::Kind;
use crate::playlists::{
    DESCRIPTION_BYTES_MAX, EDITORS_MAX, Mark, NAME_BYTES_MAX, OWN_PLAYLISTS_MAX, PLAYLISTS_MAX,
    Playlist, Playlists, Visibility,
};
use crate::reject;
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

impl Playlists {
    /// Creates the playlist `edit.id` with its first songs. All limits are checked before anything
    /// changes.
    pub(super) fn create_playlist(
        &mut self,
        cx: &mut dyn Context,
        create: &log::CreatePlaylist,
        edit: &Edit,
    ) -> Result<(), Rejection> {
        let settings = create.settings.as_ref().ok_or(Malformed::Missing("the name"))?;
        let list = described(Playlist::new(edit.id, edit.user.clone(), edit.now_unix), settings)?;

        let owned = self.collections.get(&edit.user).map_or(0, |own| own.owned.len());
        expect_at_most(owned + 1, OWN_PLAYLISTS_MAX, "playlists of one person")?;
        expect_at_most(self.lists.len() + 1, PLAYLISTS_MAX, "playlists in the cluster")?;
        self.expect_unused(edit.id)?;
        let songs = entries::expect_songs(cx.view(self), create.songs.as_ref(), edit)?;
        self.expect_space_in(&list, songs.len())?;

        self.insert(list);
        // No entry has the id 0, so the songs go to the end.
        self.insert_songs(cx, edit.id, &songs, 0, edit)
    }

    /// Changes a playlist's settings and editors. A playlist that is private afterwards loses its
    /// followers.
    pub(super) fn configure_playlist(
        &mut self,
        cx: &mut dyn Context,
        settings: &log::PlaylistSettings,
        edit: &Edit,
    ) -> Result<(), Rejection> {
        // An editor may remove themselves. Every other change is for the owner alone.
        let leaving = log::PlaylistSettings {
            remove_editors: vec![edit.user.to_string()],
            ..Default::default()
        };
        let list = if *settings == leaving {
            self.expect_editor(cx.view(self), edit)?
        } else {
            self.expect_owner(cx.view(self), edit)?
        };

        let mut added = parse_users(&settings.add_editors)?;
        let removed = parse_users(&settings.remove_editors)?;
        added.retain(|user| !list.has_member(user));
        if !added.is_empty() {
            expect_not_smart(list)?;
        }

        for user in &added {
            self.expect_reachable(cx, user, &edit.user)?;
        }
        let editor_count = list.editors.difference(&removed).count() + added.len();
        expect_at_most(editor_count, EDITORS_MAX, "editors of a playlist")?;
        self.expect_records(added.len(), &added)?;

        let is_renamed = settings.name.as_ref().is_some_and(|name| *name != list.name);
        let list = described(list.clone(), settings)?;

        if list.visibility == Visibility::Private {
            self.drop_followers(&Mark::Playlist(edit.id));
        }
        let revision = self.revision;
        let changed_unix = edit.now_unix;
        self.lists.insert(edit.id, Playlist { revision, changed_unix, ..list }.into());
        self.change_editors(cx, &added, &removed, edit);
        if is_renamed {
            self.record_edit(cx, edit, |run| run.renamed = true);
        }
        Ok(())
    }

    /// Adds and removes editors, and then updates their inboxes.
    fn change_editors(
        &mut self,
        cx: &mut dyn Context,
        added: &BTreeSet<User>,
        removed: &BTreeSet<User>,
        edit: &Edit,
    ) {
        for user in added {
            self.add_editor(edit.id, user);
        }
        for user in removed {
            self.remove_editor(edit.id, user);
        }

        for user in added {
            cx.rules.playlists.announce_editor(self, cx, user, edit);
        }
        for user in removed {
            self.end_editor_invitation(user, edit.id);
        }
    }

    /// Moves a playlist to the trash. Its owner may do that, and so may an operator if it is
    /// shared.
    pub(super) fn delete_playlist(
        &mut self,
        cx: &mut dyn Context,
        edit: &Edit,
        aged: SharedTime,
    ) -> Result<(), Rejection> {
        let is_shared =
            self.expect_editable(cx.view(self), edit)?.visibility != Visibility::Private;
        let sender = edit.user.id().and_then(|id| cx.people.get(id));
        let is_operator = sender.is_some_and(|person| person.kind == Kind::Operator);
        if !(is_shared && is_operator) {
            self.expect_owner(cx.view(self), edit)?;
        }

        cx.rules.playlists.copy_to_trash(self, cx, edit, aged);
        self.drop_playlist(cx, edit.id);
        Ok(())
    }

    /// Removes a playlist with its entries, editors and followers, without any check.
    pub(super) fn drop_playlist(&mut self, cx: &mut dyn Holds, id: PlaylistId) {
        let Some(list) = self.lists.get(&id).cloned() else { return };
        for entry in list.entries.iter() {
            self.discount_entry(cx, id, &list.owner, entry.item);
        }
        for editor in list.editors.iter() {
            self.remove_editor(id, editor);
        }
        self.drop_followers(&Mark::Playlist(id));

        if list.source.is_none() {
            self.collection_mut(&list.owner).owned.remove(&id);
        }
        self.lists.remove(&id);
        self.put_edit_runs(id, Vec::new());
    }

    /// Refuses an id that is taken. A retry gets another random id.
    pub(super) fn expect_unused(&self, id: PlaylistId) -> Result<(), Rejection> {
        if id.0 == 0 || self.lists.contains_key(&id) {
            return Err(Rejection::other(
                ErrorCode::Unavailable,
                "the new playlist's id is taken; try again",
            ));
        }
        Ok(())
    }
}

/// The playlist with the name, the description and the visibility that the settings give.
pub(super) fn described(
    mut list: Playlist,
    settings: &log::PlaylistSettings,
) -> Result<Playlist, Rejection> {
    if let Some(name) = &settings.name {
        list.name.clone_from(name);
    }
    check_text("a playlist's name", NAME_BYTES_MAX, &list.name).map_err(Malformed::from)?;

    if let Some(text) = &settings.description {
        let has_control_chars =
            text.chars().any(|character| character.is_control() && character != '\n');
        if text.len() > DESCRIPTION_BYTES_MAX || has_control_chars {
            return Err(reject!(
                Invalid::long_description,
                "a description may have {limit} bytes and no control characters",
                limit = DESCRIPTION_BYTES_MAX
            ));
        }
        list.description.clone_from(text);
    }

    if let Some(name) = &settings.visibility {
        list.visibility = Visibility::parse(name)
            .ok_or_else(|| invalid("the visibility must be private, link or public"))?;
    }
    Ok(list)
}

fn parse_users(ids: &[String]) -> Result<BTreeSet<User>, Denial> {
    ids.iter().map(|id| User::parse(id).ok_or(Denial::PersonUnknown)).collect()
}
