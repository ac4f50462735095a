//! What a server knows about artists. A server that lacks one of these methods counts as knowing
//! nothing.

use serde_json::Value;

use super::answer::{id, list, text};
use super::{Client, Error};

/// Bounds the work on a biography's markup.
const BIOGRAPHY_CHARS_MAX: usize = 100_000;

/// An artist of a song.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Artist {
    /// The server's id.
    pub id: String,
    /// Their name there.
    pub name: String,
}

impl Client {
    /// The artists of a song and of its album, as far as the server has ids for them.
    pub async fn artists_of_song(&self, song: &str) -> Result<Vec<Artist>, Error> {
        Ok(artists(&self.fetch_if_known("getSong", song, "song").await?))
    }

    /// The id of an artist's picture, for [`Self::cover`].
    pub async fn artist_cover(&self, artist: &str) -> Result<Option<String>, Error> {
        Ok(id(&self.fetch_if_known("getArtist", artist, "artist").await?["coverArt"]))
    }

    /// As the server wrote it, which may be HTML; empty if it has none.
    pub async fn biography(&self, artist: &str) -> Result<String, Error> {
        let info = self.fetch_if_known("getArtistInfo2", artist, "artistInfo2").await?;
        Ok(info["biography"]
            .as_str()
            .unwrap_or_default()
            .chars()
            .take(BIOGRAPHY_CHARS_MAX)
            .collect())
    }

    async fn fetch_if_known(&self, method: &str, id: &str, member: &str) -> Result<Value, Error> {
        match self.fetch(method, &[("id", id)], member).await {
            Err(error) if error.is_refusal() => Ok(Value::Null),
            answer => answer,
        }
    }
}

fn artists(song: &Value) -> Vec<Artist> {
    let listed = list(&song["albumArtists"]).iter().chain(list(&song["artists"]));
    let all =
        listed.map(|it| (&it["id"], &it["name"])).chain([(&song["artistId"], &song["artist"])]);
    all.filter_map(|(key, name)| Some(Artist { id: id(key)?, name: text(name) })).collect()
}
