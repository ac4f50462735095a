//! Merges the item of an upload into the song of a music folder that it duplicates.

use crate::command::Rejection;
use crate::error_code::ErrorCode;
use crate::ids::PersonId;
use crate::library::{Item, ItemId};
use crate::people::Kind;
use crate::shard::contexts::CoreEditor;
use crate::shard::library::Catalog;
use crate::wire::log::v1 as log;

impl Catalog<'_> {
    /// Makes the upload an alias of the song. The song keeps its id, its tags and its restrictions,
    /// and the upload's plays reach it through the alias.
    pub(super) fn merge_upload(&mut self, merge: &log::MergeUpload) -> Result<(), Rejection> {
        let item =
            |id: ItemId| self.core.library.item(id).ok_or_else(|| Rejection::item_unknown(&id));
        let upload = item(ItemId(merge.upload))?;
        let song = item(ItemId(merge.song))?;

        let is_current = song.details().file_version() == merge.file_version;
        if !is_current || !self.can_replace(song, upload) {
            let message = format!("{} can't replace the upload {}", song.id, upload.id);
            return Err(Rejection::for_programs(ErrorCode::Invalid, message));
        }

        let keep = song.id;
        let drop = upload.id;
        self.playlists.redirect_entries(&mut CoreEditor(self.core), keep, drop);
        self.playlists.merge_likes(&mut CoreEditor(self.core), keep, drop);
        self.core.delete_item(drop);
        self.core.library.item_aliases.insert(drop, keep);
        self.core.library.positions.merge(keep, drop);
        Ok(())
    }

    /// Whether `song` may replace `upload` without anybody losing anything. A shared upload or an
    /// episode is meant to outlast any folder, so it is never replaced.
    fn can_replace(&self, song: &Item, upload: &Item) -> bool {
        let is_plain_upload = upload.source.is_none()
            && upload.is_hidden
            && upload.regions.is_empty()
            && !self.core.library.is_spoken(upload.id);
        let is_listed = song.source.is_some() && !song.is_hidden && !song.is_missing;
        let has_copy = song.current_track().is_some_and(|track| !self.core.is_lost(&track));

        // `None` sorts first, so the range starts at the upload's first hold.
        let holds = self.core.library.holds.range((upload.id, None)..).map(|(key, _)| *key);
        let mut holds = holds.take_while(|(item, _)| *item == upload.id);
        is_plain_upload
            && is_listed
            && (has_copy || upload.track.is_none())
            && holds.all(|(_, holder)| self.keeps_access(holder, song))
    }

    /// Whether somebody whose playlists or likes name the upload can play the song instead. Guests
    /// always pass, because they get their access from rooms.
    fn keeps_access(&self, holder: Option<PersonId>, song: &Item) -> bool {
        let person = holder.and_then(|id| self.core.people.get(id));
        person.is_some_and(|person| person.kind == Kind::Guest)
            || self.view().personal_viewer(holder, None).sees(song)
    }
}
