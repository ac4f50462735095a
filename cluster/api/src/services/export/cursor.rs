//! The progress of an export. Clients hold the cursor, so it grants nothing, and any value must be
//! harmless.

use jam_engine::error::api_error::ApiError;
use serde::{Deserialize, Serialize};

/// The lists that are exported in pages, in their order.
#[derive(Clone, Copy, Default, Deserialize, Serialize)]
pub(super) enum List {
    #[default]
    Playlists,
    DeletedPlaylists,
    LikedSongs,
    SavedAlbums,
    FollowedArtists,
    FollowedPlaylists,
    FollowedPeople,
    Ratings,
    Plays,
    Episodes,
    Positions,
}

impl List {
    /// The name of the document's field that holds this list. Consecutive lists may share one.
    pub fn field(self) -> &'static str {
        match self {
            Self::Playlists => "playlists",
            Self::DeletedPlaylists => "deleted_playlists",
            Self::LikedSongs | Self::SavedAlbums => "likes",
            Self::FollowedArtists | Self::FollowedPlaylists | Self::FollowedPeople => "follows",
            Self::Ratings => "ratings",
            Self::Plays => "plays",
            Self::Episodes => "episodes",
            Self::Positions => "positions",
        }
    }

    /// The list that is exported after this one.
    pub fn following(self) -> Option<Self> {
        match self {
            Self::Playlists => Some(Self::DeletedPlaylists),
            Self::DeletedPlaylists => Some(Self::LikedSongs),
            Self::LikedSongs => Some(Self::SavedAlbums),
            Self::SavedAlbums => Some(Self::FollowedArtists),
            Self::FollowedArtists => Some(Self::FollowedPlaylists),
            Self::FollowedPlaylists => Some(Self::FollowedPeople),
            Self::FollowedPeople => Some(Self::Ratings),
            Self::Ratings => Some(Self::Plays),
            Self::Plays => Some(Self::Episodes),
            Self::Episodes => Some(Self::Positions),
            Self::Positions => None,
        }
    }

    /// Whether the cursor's revision covers this list.
    pub fn has_revision(self) -> bool {
        !matches!(self, Self::Plays | Self::Episodes | Self::Positions)
    }
}

#[derive(Clone, Copy, Default, Deserialize, Serialize)]
pub(super) struct Cursor {
    /// The index of the next part.
    pub index: u32,
    pub list: List,
    /// The position in `list`.
    pub offset: u32,
    /// The position within the playlist at `offset`.
    pub entry_offset: u32,
    /// Whether the list's field has been opened in the document.
    pub is_open: bool,
    /// Whether the innermost open array has a record already.
    pub needs_comma: bool,
    /// The revision of the caller's playlists, likes and follows.
    pub revision: u64,
    /// How often the lists were started again because the revision had changed.
    pub restarts: u32,
}

impl Cursor {
    /// A cursor at the first list, which follows the account in part 0.
    pub fn start(revision: u64, restarts: u32) -> Self {
        Self { index: 1, revision, restarts, ..Self::default() }
    }

    pub fn parse(text: &str) -> Result<Self, ApiError> {
        let invalid = "this is not the cursor of an export; start again with an empty one";
        serde_json::from_str(text).map_err(|_| ApiError::bad_request(invalid))
    }

    pub fn encode(self) -> String {
        serde_json::json!(self).to_string()
    }
}
