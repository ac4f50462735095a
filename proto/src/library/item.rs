//! One song of the catalog.

use std::sync::Arc;

use prost::Message;
use prost::bytes::Bytes;

use super::{DETAILS_BYTES_MAX, Group, GroupKind, ItemId, Regions, SourceId};
use crate::author::Author;
use crate::command::Rejection;
use crate::convert::cut_tag;
use crate::event::Song;
use crate::ids::TrackId;
use crate::reject;
use crate::time::SharedTime;
use crate::wire::log::v1::{CopyState, ItemDetails};

/// A song in the catalog.
#[derive(Clone, Debug, PartialEq)]
pub struct Item {
    /// Its id, which survives retags and moves.
    pub id: ItemId,
    /// Its source, or `None` for an upload.
    pub source: Option<SourceId>,
    /// When it was first seen.
    pub added_unix: i64,
    /// Whether the last scan did not find its file.
    pub is_missing: bool,
    /// Whether it was removed from the library, or is an upload that was never shared.
    pub is_hidden: bool,
    /// Its copy. [`Shard::copy_of`](crate::shard::Shard::copy_of) leaves out one that is lost.
    pub track: Option<TrackId>,
    /// When its copy was made or last queued, by [`Shard::aged`](crate::shard::Shard::aged).
    pub used: SharedTime,
    /// Where it is available, within the regions of its source.
    pub regions: Regions,
    /// The limited sources that its file has left, or that a scan believes it to come from.
    pub(crate) earlier_sources: Box<[SourceId]>,
    /// The sources whose missing files do not restrict it, because an operator has said so.
    pub(crate) exempt_from: Box<[SourceId]>,
    /// All of [`Self::restricted_by`], while a missing relative has a part in that.
    pub(crate) derived_restrictions: Option<Box<[SourceId]>>,
    pub(crate) copy_state: CopyState,
    pub(crate) edition: u64,
    /// The places that it has left to follow its audio, the oldest first.
    pub(crate) former_places: Box<[u64]>,
    /// The sound that its file had before it was last overwritten.
    pub(crate) former_sound: Option<u64>,
    /// Copied from its details, so that the access check need not decode them.
    pub(crate) is_explicit: bool,
    /// Who shared an upload: an id without a name, or the name of somebody without a login.
    pub(crate) uploader: Option<Author>,
    /// Kept encoded, which takes a quarter of the memory, and snapshots share the bytes.
    pub(crate) details: Bytes,
}

/// Identifies the sound of an item's file, regardless of its tags.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SoundKey {
    fingerprint: u64,
    cue_start: u32,
    cue_end: u32,
}

/// Whether an item can be played.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ItemState {
    /// It is on a majority of the nodes.
    Copied,
    /// It can be copied from its source.
    Indexed,
    /// It has no copy, and its source is offline.
    Offline,
    /// It has neither a copy nor a file.
    Missing,
}

impl Item {
    pub(crate) fn new(id: ItemId, details: Bytes, added_unix: i64) -> Self {
        let is_explicit = ItemDetails::decode(&details[..]).is_ok_and(|details| details.explicit);
        Self {
            id,
            source: None,
            added_unix,
            is_missing: false,
            is_hidden: false,
            track: None,
            used: SharedTime::default(),
            regions: Regions::default(),
            earlier_sources: Box::default(),
            exempt_from: Box::default(),
            derived_restrictions: None,
            copy_state: CopyState::Unchecked,
            edition: 0,
            former_places: Box::default(),
            former_sound: None,
            is_explicit,
            uploader: None,
            details,
        }
    }

    /// Its tags and its file. Each call decodes them.
    pub fn details(&self) -> ItemDetails {
        ItemDetails::decode(&self.details[..]).expect("details are validated when they are stored")
    }

    /// Returns `song` with this item's tags. A copy survives a retag, so the catalog's tags may be
    /// newer than those of the copy.
    pub(crate) fn retagged(&self, song: Arc<Song>) -> Arc<Song> {
        let details = self.details();
        let tagged = Song {
            title: cut_tag(details.title),
            artist: cut_tag(details.artist),
            album: cut_tag(details.album),
            album_artist: cut_tag(details.album_artist),
            ..Song::clone(&song)
        };
        if tagged == *song { song } else { Arc::new(Song { titled: true, ..tagged }) }
    }

    /// Whether two versions of an item have the same tags and the same file.
    pub fn has_details_of(&self, other: &Self) -> bool {
        self.details == other.details
    }

    /// Its album, artists and genres.
    pub fn groups(&self) -> Vec<Group> {
        self.details().groups()
    }
}

impl ItemDetails {
    /// Its album, artists and genres. An artist may be listed twice.
    pub fn groups(&self) -> Vec<Group> {
        let artists = self.artists.iter().chain(&self.album_artists);
        let artists = artists.map(|artist| Group { kind: GroupKind::Artist, key: artist.key });
        let genres =
            self.genres.iter().map(|genre| Group { kind: GroupKind::Genre, key: genre.key });
        self.album_group().into_iter().chain(artists).chain(genres).collect()
    }

    /// Its album.
    pub fn album_group(&self) -> Option<Group> {
        (self.album_key != 0).then_some(Group { kind: GroupKind::Album, key: self.album_key })
    }

    /// The fingerprint of its file's sound, or 0 for an upload.
    pub fn fingerprint(&self) -> u64 {
        self.file.as_ref().map_or(0, |file| file.fingerprint)
    }

    /// Identifies the sound of its file. A copy is valid only as long as this stays the same.
    pub(crate) fn sound(&self) -> Option<SoundKey> {
        let file = self.file.as_ref()?;
        Some(SoundKey {
            fingerprint: file.fingerprint,
            cue_start: file.cue_start,
            cue_end: file.cue_end,
        })
    }

    /// Encodes the details for an [`Item`], unless they are too large.
    pub(crate) fn to_stored(&self) -> Result<Bytes, Rejection> {
        if self.encoded_len() > DETAILS_BYTES_MAX {
            return Err(reject!(
                Limit::long_tags,
                "the tags of a song may have {DETAILS_BYTES_MAX} bytes; shorten them"
            ));
        }
        Ok(self.encode_to_vec().into())
    }
}

impl ItemState {
    /// Its stable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Copied => "copied",
            Self::Indexed => "indexed",
            Self::Offline => "offline",
            Self::Missing => "missing",
        }
    }

    /// Whether it can be queued now.
    pub fn is_playable(self) -> bool {
        matches!(self, Self::Copied | Self::Indexed)
    }
}
