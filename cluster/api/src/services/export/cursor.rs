//! How far an export has come. Clients hold it, so it grants nothing and any value must be
//! harmless.

use jam_engine::error::api_error::ApiError;
use serde::{Deserialize, Serialize};

/// What is read in pages.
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
    /// The document's field that holds it, and the list that follows it.
    pub fn layout(self) -> (&'static str, Option<Self>) {
        match self {
            Self::Playlists => ("playlists", Some(Self::DeletedPlaylists)),
            Self::DeletedPlaylists => ("deleted_playlists", Some(Self::LikedSongs)),
            Self::LikedSongs => ("likes", Some(Self::SavedAlbums)),
            Self::SavedAlbums => ("likes", Some(Self::FollowedArtists)),
            Self::FollowedArtists => ("follows", Some(Self::FollowedPlaylists)),
            Self::FollowedPlaylists => ("follows", Some(Self::FollowedPeople)),
            Self::FollowedPeople => ("follows", Some(Self::Ratings)),
            Self::Ratings => ("ratings", Some(Self::Plays)),
            Self::Plays => ("plays", Some(Self::Episodes)),
            Self::Episodes => ("episodes", Some(Self::Positions)),
            Self::Positions => ("positions", None),
        }
    }

    pub fn has_revision(self) -> bool {
        !matches!(self, Self::Plays | Self::Episodes | Self::Positions)
    }
}

#[derive(Clone, Copy, Default, Deserialize, Serialize)]
pub(super) struct Cursor {
    /// Of the next part.
    pub index: u32,
    pub list: List,
    pub offset: u32,
    /// Within the playlist at `offset`.
    pub entry_offset: u32,
    /// The list's field has begun.
    pub is_open: bool,
    /// The innermost open array has a record.
    pub needs_comma: bool,
    /// Of the caller's playlists, likes and follows.
    pub revision: u64,
    pub restarts: u32,
}

impl Cursor {
    /// At the first list, which follows the account.
    pub fn start(revision: u64, restarts: u32) -> Self {
        Self { index: 1, revision, restarts, ..Self::default() }
    }

    pub fn parse(text: &str) -> Result<Self, ApiError> {
        let invalid = "this is not the cursor of an export; start again with an empty one";
        serde_json::from_str(text).map_err(|_| ApiError::Invalid(invalid.to_owned()))
    }

    pub fn encode(self) -> String {
        serde_json::json!(self).to_string()
    }
}
