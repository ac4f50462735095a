//! Tells an import which of its songs a playlist has, and which were removed from it.

use std::collections::BTreeSet;

use jam_engine::error::api_error::ApiError;
use jam_proto::library::{Item, ItemId};
use jam_proto::playlists::Playlist;
use jam_proto::wire::v1::{CompareReply, CompareRequest, ComparedSong};

use super::reader::{Reader, expect_one_page};
use crate::library::encodings;

/// The present and the removed songs of one playlist.
pub(super) struct Comparison<'a> {
    reader: &'a Reader,
    is_likes: bool,
    present: BTreeSet<ItemId>,
    removed: BTreeSet<ItemId>,
}

pub(super) fn compare(reader: &Reader, asked: CompareRequest) -> Result<CompareReply, ApiError> {
    expect_one_page(asked.ids.len())?;
    let list = reader.playlist(&asked.playlist)?;
    let comparison = Comparison::new(reader, &list);
    Ok(CompareReply { songs: asked.ids.iter().map(|id| comparison.song(id)).collect() })
}

impl<'a> Comparison<'a> {
    /// Only the playlist's owner learns of removed songs.
    pub fn new(reader: &'a Reader, list: &Playlist) -> Self {
        let removed = reader.state.playlists().removed_songs(&reader.user, list.id);
        let removed = removed.filter_map(|id| reader.state.library().item(id));
        Self {
            reader,
            is_likes: list.is_likes,
            present: list.entries.iter().map(|entry| entry.item).collect(),
            removed: removed.map(|item| item.id).collect(),
        }
    }

    pub fn song(&self, id: &str) -> ComparedSong {
        let Reader { state, viewer, .. } = self.reader;
        let asked = ItemId::parse(id).and_then(|id| state.song_for(viewer, id).ok());
        let Some(item) = asked else {
            return ComparedSong { id: id.to_owned(), was_removed: false };
        };

        let files = encodings::sharing_marks(state, item.id);
        let entries = files.iter().filter(|file| self.present.contains(*file));
        let shown = entries.filter_map(|file| state.song_for(viewer, *file).ok()).next();
        // A playlist may have had a song twice, which the likes can't.
        let is_liked = self.is_likes && shown.is_some();

        ComparedSong {
            id: shown.map_or_else(|| id.to_owned(), |shown| shown.id.to_string()),
            was_removed: !is_liked && self.has_removed(item, &files),
        }
    }

    /// Any file of the recording counts, since one may have stood in when it was removed.
    fn has_removed(&self, item: &Item, files: &[ItemId]) -> bool {
        if self.removed.is_empty() {
            return false;
        }
        let relatives = self.reader.state.library().relatives(item);
        let mut all = files.iter().chain(relatives.iter().map(|relative| &relative.id));
        all.any(|id| self.removed.contains(id))
    }
}
