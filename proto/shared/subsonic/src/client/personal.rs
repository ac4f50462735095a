//! The stars, ratings and play counts that a server keeps for the account.

use chrono::{DateTime, NaiveDateTime};
use serde_json::Value;

use super::answer::{id, number, text};

const STARS_MAX: u64 = 5;

/// The account's star, rating and plays of a song, an album or an artist. A value that the server
/// does not state is 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Personal {
    /// Whether it has a star.
    pub is_starred: bool,
    /// When it was starred.
    pub starred_unix: i64,
    /// The rating, from 1 to 5.
    pub rating: u32,
    /// How often a song was played.
    pub plays: u32,
    /// When it was last played.
    pub played_unix: i64,
}

/// An album or an artist that the account has starred or rated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Named {
    /// The server's id.
    pub id: String,
    /// Its title or name.
    pub name: String,
    /// The artist, if this is an album.
    pub artist: String,
    /// The star and the rating. Plays are left out, because they are counted for songs.
    pub personal: Personal,
}

impl Personal {
    /// Whether it has no star, rating or play.
    pub fn is_empty(&self) -> bool {
        !self.is_starred && self.rating == 0 && self.plays == 0
    }

    pub(super) fn read(record: &Value) -> Self {
        let starred = text(&record["starred"]);
        let starred_unix = unix(&starred);
        Self {
            // A date before 1970 is the zero value of the server's programming language, and means
            // no star.
            is_starred: !matches!(starred.as_str(), "" | "false" | "0") && starred_unix >= 0,
            starred_unix: starred_unix.max(0),
            rating: number(&record["userRating"]).min(STARS_MAX) as u32,
            plays: u32::try_from(number(&record["playCount"])).unwrap_or(u32::MAX),
            played_unix: unix(&text(&record["played"])).max(0),
        }
    }
}

impl Named {
    /// Returns `None` if the record has no id, or neither a star nor a rating.
    pub(super) fn read(record: &Value) -> Option<Self> {
        let personal = Personal { plays: 0, played_unix: 0, ..Personal::read(record) };
        if personal.is_empty() {
            return None;
        }

        let id = id(&record["id"])?;
        Some(Self { id, name: text(&record["name"]), artist: text(&record["artist"]), personal })
    }
}

/// Parses an `xs:dateTime`, whose zone is optional, as a Unix time. Returns 0 for anything else.
fn unix(time: &str) -> i64 {
    if let Ok(zoned) = DateTime::parse_from_rfc3339(time) {
        return zoned.timestamp();
    }
    time.parse::<NaiveDateTime>().map_or(0, |naive| naive.and_utc().timestamp())
}
