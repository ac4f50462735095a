//! The names that Jam gives to rooms and lists.

use super::Phrased;
use crate::phrase;

pub fn my_music() -> Phrased {
    phrase!(my_music, "My music")
}

pub fn party_of(name: &str) -> Phrased {
    phrase!(party_of, "{name}'s party", name)
}

pub fn all_songs() -> Phrased {
    phrase!(all_songs, "All songs")
}

pub fn liked_songs() -> Phrased {
    phrase!(liked_songs, "Liked songs")
}
