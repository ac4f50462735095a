//! The stars, ratings and play counts that a server keeps for the account.

use chrono::{DateTime, NaiveDateTime};
use serde_json::Value;

use super::answer::{id, number, text};

const STARS_MAX: u64 = 5;

/// What the account did with a song, an album or an artist. What the server does not state is 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Personal {
    /// It has a star.
    pub is_starred: bool,
    /// When it got that.
    pub starred_unix: i64,
    /// From 1 to 5.
    pub rating: u32,
    /// How often a song was played.
    pub plays: u32,
    /// When it was last played.
    pub played_unix: i64,
}

/// An album or an artist that the account has starred or rated.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Named {
    /// The server's id.
    pub id: String,
    /// Its title or name.
    pub name: String,
    /// Of an album.
    pub artist: String,
    /// Without plays, which are those of its songs.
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
            // A date before 1970 is a language's zero value.
            is_starred: !matches!(starred.as_str(), "" | "false" | "0") && starred_unix >= 0,
            starred_unix: starred_unix.max(0),
            rating: number(&record["userRating"]).min(STARS_MAX) as u32,
            plays: u32::try_from(number(&record["playCount"])).unwrap_or(u32::MAX),
            played_unix: unix(&text(&record["played"])).max(0),
        }
    }
}

impl Named {
    /// `None`: it has no star and no rating.
    pub(super) fn read(record: &Value) -> Option<Self> {
        let personal = Personal { plays: 0, played_unix: 0, ..Personal::read(record) };
        let id = id(&record["id"]).filter(|_| !personal.is_empty())?;
        Some(Self { id, name: text(&record["name"]), artist: text(&record["artist"]), personal })
    }
}

/// An `xs:dateTime`, whose zone is optional; 0 for anything else.
fn unix(time: &str) -> i64 {
    let zoned = DateTime::parse_from_rfc3339(time).map(|it| it.timestamp());
    zoned.or_else(|_| time.parse::<NaiveDateTime>().map(|it| it.and_utc().timestamp())).unwrap_or(0)
}
