//! Withdraws the songs whose files Jam itself wrote, which earlier releases indexed.
//!
//! Such a file is the copy of an upload in a backup, a store or another data folder. So its item
//! becomes an upload again, which only its uploader and those who hold it can use. No item is lost.

use std::collections::BTreeSet;

use crate::command::Rejection;
use crate::convert::Malformed;
use crate::ids::TrackId;
use crate::library::{Item, ItemId};
use crate::shard::contexts::CoreEditor;
use crate::shard::library::Catalog;
use crate::wire::log::v1 as log;

impl Catalog<'_> {
    /// Ignores the items that have another file by now, or none.
    pub(super) fn withdraw_items(&mut self, change: &log::WithdrawItems) -> Result<(), Rejection> {
        let tracks = change.items.iter().map(|withdrawn| TrackId::optional(&withdrawn.track));
        let tracks: Vec<_> = tracks.collect::<Result<_, _>>().map_err(Malformed::from)?;

        let mut uploads = BTreeSet::new();
        for (withdrawn, named_track) in change.items.iter().zip(tracks) {
            let Some(item) = self.core.library.item(ItemId(withdrawn.item)).cloned() else {
                continue;
            };
            let is_current = item.details().file_version() == withdrawn.file_version;
            if item.source.is_some() && is_current {
                uploads.insert(self.withdraw(&item, named_track)?);
            }
        }

        self.playlists.recount_entries(&mut CoreEditor(self.core), &uploads);
        Ok(())
    }

    /// Returns the item of the upload that takes the song's place.
    fn withdraw(&mut self, song: &Item, named_track: Option<TrackId>) -> Result<ItemId, Rejection> {
        let track = song.track.or(named_track.filter(|track| self.core.track(track).is_some()));
        if let Some(upload) = track.and_then(|track| self.upload_of(track)) {
            self.playlists.merge_likes(&mut CoreEditor(self.core), upload, song.id);
            self.core.delete_item(song.id);
            self.core.library.item_aliases.insert(song.id, upload);
            self.core.library.positions.merge(upload, song.id);
            return Ok(upload);
        }

        // Shorter details than the stored ones are never refused.
        let details = log::ItemDetails { file: None, encoding: None, ..song.details() };
        self.core.library.set_unreachable(song.id, false);
        self.core.put_item(Item {
            track,
            is_hidden: true,
            regions: song.regions.clone(),
            ..Item::new(song.id, details.to_stored()?, song.added_unix)
        });
        Ok(song.id)
    }

    /// The item of an upload, preferably a shared one. An episode stays its owner's.
    fn upload_of(&self, track: TrackId) -> Option<ItemId> {
        let items = self.core.library.items_of(track);
        let uploads = items.filter(|item| item.source.is_none() && !item.is_episode());
        uploads.min_by_key(|item| item.is_hidden).map(|item| item.id)
    }
}
