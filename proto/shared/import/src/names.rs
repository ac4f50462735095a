//! Chooses the album or the artist that a name from another player stands for.

use std::collections::BTreeMap;

use jam_proto::wire::v1::Row;
use unicode_normalization::UnicodeNormalization;

/// How much of a name is searched for.
const SEARCH_CHARS_MAX: usize = 200;
/// An addition to a title names an edition of the same album if it has one of these.
const EDITIONS: [&str; 10] = [
    "anniversary",
    "bonus",
    "deluxe",
    "edition",
    "expanded",
    "explicit",
    "original",
    "reissue",
    "remaster",
    "soundtrack",
];

/// The id of the album with this title that has most of these songs. It is empty if there is none.
pub fn album_of(title: &str, songs: &[Row]) -> String {
    let mut songs_by_album = BTreeMap::<&str, usize>::new();
    for song in songs {
        if title_key(&song.album) == title_key(title) {
            *songs_by_album.entry(&song.album_id).or_default() += 1;
        }
    }

    let best = songs_by_album.into_iter().max_by_key(|(_, count)| *count);
    best.map(|(album_id, _)| album_id.to_owned()).unwrap_or_default()
}

/// The words to search for an album with, if none of its songs is known.
pub fn album_words(title: &str, artist: &str) -> String {
    let words = format!("{} {}", without_addition(title), without_guests(artist));
    words.chars().take(SEARCH_CHARS_MAX).collect()
}

/// The id of an album among those `found` by [`album_words`]. It is empty unless one by this artist
/// has this title. The exact title wins over other editions.
pub fn album_named(title: &str, artist: &str, found: &[Row]) -> String {
    let lead = |credit: &str| artist_key(&without_guests(credit));
    let editions = found.iter().filter(|row| {
        album_key(&row.title) == album_key(title) && lead(&row.artist) == lead(artist)
    });
    let best = editions.min_by_key(|row| name_key(&row.title) != name_key(title));
    best.map(|row| row.id.clone()).unwrap_or_default()
}

/// The words to search for an artist with. Other servers list "Ann feat. Bo" as an artist, while
/// Jam lists those songs under Ann.
pub fn artist_words(credit: &str) -> String {
    without_guests(credit).chars().take(SEARCH_CHARS_MAX).collect()
}

/// The id of an artist among those `found` by [`artist_words`]. It is empty unless exactly one has
/// this name.
pub fn artist_named(credit: &str, found: &[Row]) -> String {
    let name = without_guests(credit);
    let has_exact = found.iter().any(|row| name_key(&row.title) == name_key(&name));
    let key = if has_exact { name_key } else { artist_key };

    let named: Vec<&Row> = found.iter().filter(|row| key(&row.title) == key(&name)).collect();
    if let [only] = named[..] { only.id.clone() } else { String::new() }
}

fn title_key(title: &str) -> String {
    name_key(&without_accents(without_addition(title)))
}

/// A key that the editions of an album share. Other additions, such as "(Live)" or "(Vol. 2)", make
/// another album.
fn album_key(title: &str) -> String {
    let title = without_accents(title).to_lowercase();
    let mut parts = title.split(['(', ')', '[', ']']).filter(|part| !part.is_empty());
    let name = parts.next();
    let additions = parts.filter(|part| !EDITIONS.iter().any(|word| part.contains(word)));
    name_key(&name.into_iter().chain(additions).collect::<String>())
}

/// A title without an addition in brackets.
fn without_addition(title: &str) -> &str {
    title.split(['(', '[']).find(|part| !part.is_empty()).unwrap_or(title)
}

/// A name for comparisons: in lower case, without spaces and punctuation. A name that has only
/// punctuation keeps it.
fn name_key(name: &str) -> String {
    let letters: String =
        name.to_lowercase().nfc().filter(|letter| letter.is_alphanumeric()).collect();
    if letters.is_empty() { name.trim().to_owned() } else { letters }
}

/// A looser [`name_key`] for artists. The library shows only one spelling of names that differ in
/// accents, "The" and "&".
fn artist_key(name: &str) -> String {
    let name = without_accents(name).to_lowercase().replace('&', "and");
    name_key(name.strip_prefix("the ").or(name.strip_suffix(", the")).unwrap_or(&name))
}

/// Keeps the marks of scripts such as Japanese, in which they make other letters.
fn without_accents(name: &str) -> String {
    name.nfd().filter(|letter| !matches!(letter, '\u{300}'..='\u{36f}')).collect()
}

/// Cuts a credit off at "feat.". That word counts only between two names, so Little Feat stays
/// whole.
fn without_guests(credit: &str) -> String {
    let words: Vec<_> = credit.split_whitespace().collect();
    let is_feat = |word: &str| matches!(name_key(word).as_str(), "feat" | "ft" | "featuring");
    let is_name = |word: &str| !is_feat(word) && !matches!(word, "&" | "and");

    let last_kept = words.windows(3).position(|three| is_feat(three[1]) && is_name(three[2]));
    words[..last_kept.map_or(words.len(), |index| index + 1)].join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_album_stands_only_for_its_own_editions() {
        for (saved, title, is_same) in [
            ("Night (Deluxe Edition)", "Night", true),
            ("Night", "Night [2011 Remaster]", true),
            ("Night (Live) [Remastered]", "Night (live)", true),
            ("Noël", "Noe\u{308}l", true),
            ("Noël", "Noel", true),
            ("Night (Live)", "Night", false),
            ("Hits (Vol. 1)", "Hits (Vol. 2)", false),
            ("Owls (Blue Album)", "Owls (Green Album)", false),
        ] {
            let id = "album-1".to_owned();
            let row = Row { id, title: title.into(), artist: "Owls".into(), ..Row::default() };
            assert_eq!(!album_named(saved, "Owls", &[row]).is_empty(), is_same, "{saved}");
        }
    }

    #[test]
    fn a_starred_credit_names_its_main_artist() {
        for (credit, artist) in [
            ("Night Ferry Feat. Kit & Elm", "Night Ferry"),
            ("Owls, The (ft. Kit)", "The Owls"),
            ("Elm and Oak", "Elm & Oak"),
            ("Zoë", "Zoe\u{308}"),
            ("Ötzi", "Otzi"),
            ("Little Feat", "Little Feat"),
            ("Little Feat feat. Kit", "Little Feat"),
            ("Little Feat & Kit", "Little Feat & Kit"),
        ] {
            assert_eq!(artist_key(&without_guests(credit)), artist_key(artist));
        }
    }
}
