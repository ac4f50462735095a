//! Why a song was chosen, in words.
//!
//! Everybody in a room reads these. They are built from the chosen song's own tags, so they can't
//! name a person, or another song that somebody has played.

use jam_proto::library::Item;
use jam_proto::phrase;
use jam_proto::phrase::Phrased;
use jam_proto::wire::log::v1::Credit;
use jam_recommend::Reason;

/// What a song was matched against.
#[derive(Clone, Copy)]
pub(super) enum Basis {
    /// What somebody named for `jam radio`.
    Seed,
    /// The taste of somebody who is present.
    People,
    /// The songs that people have queued in the room.
    Room,
}

/// The reason for a pick. A basis adds a suffix to the id of its phrase.
pub(super) fn in_words(item: &Item, reason: Reason, basis: Basis) -> Phrased {
    let (whom, suffix) = match (reason, basis) {
        (Reason::Popular | Reason::Variety, _) | (_, Basis::Seed) => ("", ""),
        (_, Basis::People) => (", for the people here", "_people"),
        (_, Basis::Room) => (", after what this room played", "_room"),
    };

    let mut words = phrased(item, reason);
    words.english += whom;
    words.phrase.id += suffix;
    words
}

/// The reason without its basis.
pub(super) fn phrased(item: &Item, reason: Reason) -> Phrased {
    let details = item.details();
    let printable = |tag: &str| tag.replace(char::is_control, " ");
    let name = |credits: &[Credit], key: u64| {
        let credit = credits.iter().find(|credit| credit.key == key);
        printable(credit.map_or("this", |credit| &credit.name))
    };

    match reason {
        Reason::Artist(key) => {
            phrase!(pick_by_artist, "More by {artist}", artist = name(&details.artists, key))
        }
        Reason::Genre(key) => {
            phrase!(pick_genre, "More {genre}", genre = name(&details.genres, key))
        }
        Reason::Album => {
            phrase!(pick_from_album, "More from {album}", album = printable(&details.album))
        }
        Reason::PlayedTogether => phrase!(pick_tastes, "Matches similar tastes"),
        Reason::Sound => phrase!(pick_sound, "Similar tempo and sound"),
        Reason::Era => phrase!(pick_era, "From the same years"),
        Reason::Popular => phrase!(pick_popular, "Popular in this library"),
        Reason::Variety => phrase!(pick_variety, "Something different from the library"),
    }
}
