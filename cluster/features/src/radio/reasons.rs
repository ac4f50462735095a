//! Why a song was chosen, in words.
//!
//! Everybody in a room reads these. They are built from the chosen song's own tags, so they can't
//! name a person, or another song that somebody has played.

use jam_proto::library::Item;
use jam_proto::wire::log::v1::Credit;
use jam_recommend::Reason;

/// What a song was matched against.
#[derive(Clone, Copy)]
pub(super) enum Basis {
    /// What somebody named for `jam similar` or `jam radio`.
    Seed,
    /// The taste of somebody who is present.
    People,
    /// The songs that people have queued in the room.
    Room,
}

pub(super) fn in_words(item: &Item, reason: Reason, basis: Basis) -> String {
    let details = item.details();
    let name = |credits: &[Credit], key: u64| {
        let credit = credits.iter().find(|credit| credit.key == key);
        credit.map_or("this".to_owned(), |credit| credit.name.clone())
    };

    let what = match reason {
        Reason::Artist(key) => format!("More by {}", name(&details.artists, key)),
        Reason::Genre(key) => format!("More {}", name(&details.genres, key)),
        Reason::Album => format!("More from {}", details.album),
        Reason::PlayedTogether => "Matches similar tastes".to_owned(),
        Reason::Sound => "Similar tempo and sound".to_owned(),
        Reason::Era => "From the same years".to_owned(),
        Reason::Popular => return "Popular in this library".to_owned(),
        Reason::Variety => return "Something different from the library".to_owned(),
    };

    let whom = match basis {
        Basis::Seed => "",
        Basis::People => ", for the people here",
        Basis::Room => ", after what this room played",
    };
    what.replace(char::is_control, " ") + whom
}
