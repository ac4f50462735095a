//! Finds songs of a room's queue by their titles, for the commands that take entry numbers.

use jam_listener::error::Failure;
use jam_listener::options::target::{RoomName, Target};
use jam_listener::options::{Entries, Options, RoomArg};
use jam_listener::print::text;
use jam_proto::order::RowId;
use jam_proto::wire::v1::{OrderPage, OrderRow};

use crate::common::catalog::PAGE_ROWS;
use crate::common::order::read;

/// How many candidates the error for an ambiguous title lists.
const CANDIDATES_MAX: usize = 5;

/// Among songs with the same title, the one in the earliest of these sections is meant. This
/// matters because a requested song is usually also in a shuffle of the library.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Section {
    Requested,
    Queued,
    /// It has no entry yet, so only `jam queue --all` shows it.
    Later,
}

struct Song {
    /// Its entry number, or else its row id.
    id: String,
    title: String,
    artist: String,
    section: Section,
}

/// Resolves words to entry numbers, ranges and row ids. Either all words together are one title, or
/// each is a number, a range, a row id or a whole title.
pub(super) async fn resolve(
    options: &Options,
    target: &mut Target,
    words: &[String],
) -> Result<Vec<String>, Failure> {
    if words.iter().all(|word| is_number(word)) {
        return Ok(words.to_vec());
    }

    let phrase = words.join(" ");
    let songs = songs(options, target, &phrase).await?;
    if let Some(id) = choose(&songs, &phrase, options.may_guess())? {
        return Ok(vec![id]);
    }

    let not_found = || {
        Failure::Usage(format!(
            "no song of the queue is called '{}'; give its whole title, or its entry number from `jam queue`",
            text::clean(&phrase)
        ))
    };
    let mut resolved = Vec::new();
    for word in words {
        if is_number(word) {
            resolved.push(word.clone());
        } else {
            let id = choose(&songs, word, false)?;
            resolved.push(id.ok_or_else(not_found)?);
        }
    }
    Ok(resolved)
}

/// Replaces the titles among `rows` by entry numbers or row ids. The first row is the argument that
/// follows the room on the command line.
pub(super) async fn resolve_rows(
    options: &Options,
    room: &mut RoomArg,
    mut rows: Vec<&mut String>,
) -> Result<(), Failure> {
    let is_title = |word: &str| row(word).is_err();
    if !rows.iter().any(|row| is_title(row)) {
        return Ok(());
    }

    // Without quotes, the first of a title's two words is parsed as the room.
    if is_title(rows[0])
        && let Some(word) = room.word()
        && Target::find_if_room(options, word, RoomName::Whole).await?.is_none()
    {
        rows[0].insert_str(0, &format!("{word} "));
        *room = RoomArg::default();
    }

    let mut target = Target::find(options, room.word()).await?;
    for row in rows {
        let found = resolve(options, &mut target, std::slice::from_ref(&*row)).await?;
        *row = found.concat();
    }
    Ok(())
}

/// Parses an argument that is a row or a title. A word without a letter is refused, since it is
/// more likely a mistyped number than a title.
pub(super) fn row_or_title(word: &str) -> Result<String, String> {
    match row(word) {
        Err(_) if word.contains(char::is_alphabetic) => Ok(word.to_owned()),
        parsed => parsed,
    }
}

/// Parses an entry number or a row id into the form that nodes print.
pub(crate) fn row(word: &str) -> Result<String, String> {
    match (word.parse::<u64>(), RowId::parse(word)) {
        (Ok(entry @ 1..), _) => Ok(entry.to_string()),
        (_, Some(row)) => Ok(row.to_string()),
        _ => {
            Err("must be an entry number or a row id from `jam queue --all`, such as 3 or l45"
                .into())
        }
    }
}

/// Whether a word is an entry number, a range or a row id.
pub(super) fn is_number(word: &str) -> bool {
    Entries::parse(word).is_ok() || RowId::parse(word).is_some()
}

/// Reads the songs that will play. A long list is read only until it has this title.
async fn songs(options: &Options, target: &mut Target, title: &str) -> Result<Vec<Song>, Failure> {
    let is_enough = |order: &OrderPage| {
        let last_page = songs_of(order, order.rows.len().saturating_sub(PAGE_ROWS as usize));
        order.rows.len() >= order.requests as usize
            && !matches!(choose(&last_page, title, options.may_guess()), Ok(None))
    };
    let order = read::until(options, target, is_enough).await?;
    Ok(songs_of(&order, 0))
}

/// The current song, and the waiting ones from this index on.
fn songs_of(order: &OrderPage, from: usize) -> Vec<Song> {
    let current = order.current.iter().map(|row| Song::of(row, Section::Queued));
    let waiting = order.rows[from..].iter().map(|row| match (row.section.as_str(), row.entry) {
        ("request", _) => Song::of(row, Section::Requested),
        (_, 0) => Song::of(row, Section::Later),
        _ => Song::of(row, Section::Queued),
    });
    current.chain(waiting).collect()
}

/// The id of the song with this whole name. With `may_guess`, some words of the name are enough for
/// a song that `jam queue` shows.
fn choose(songs: &[Song], typed: &str, may_guess: bool) -> Result<Option<String>, Failure> {
    if typed.trim().is_empty() {
        return Ok(None);
    }

    let mut found: Vec<&Song> = songs.iter().filter(|song| song.is_named(typed)).collect();
    let best_section = found.iter().map(|song| song.section).min();
    found.retain(|song| Some(song.section) == best_section);
    if found.is_empty() && may_guess {
        found.extend(
            songs.iter().filter(|song| song.section != Section::Later && song.has_words(typed)),
        );
    }

    if found.len() > 1 {
        let named =
            found.iter().take(CANDIDATES_MAX).map(|song| format!("{} ({})", song.id, song.name()));
        return Err(Failure::Usage(format!(
            "'{}' is ambiguous; give one of {}",
            text::clean(typed),
            named.collect::<Vec<_>>().join(", ")
        )));
    }
    Ok(found.first().map(|song| song.id.clone()))
}

impl Song {
    fn of(row: &OrderRow, section: Section) -> Self {
        let song = row.song.as_ref();
        Self {
            id: if row.entry == 0 { row.row.clone() } else { row.entry.to_string() },
            title: song.map(|song| song.title.clone()).unwrap_or_default(),
            artist: song.map(|song| song.artist.clone()).unwrap_or_default(),
            section,
        }
    }

    fn name(&self) -> String {
        text::song(&self.title, &self.artist)
    }

    fn is_named(&self, typed: &str) -> bool {
        let typed = typed.trim().to_lowercase();
        self.title.to_lowercase() == typed || self.name().to_lowercase() == typed
    }

    /// Only whole words count, so that a typo removes no other song.
    fn has_words(&self, typed: &str) -> bool {
        let words = |text: &str| -> Vec<String> {
            let parts = text.split(|letter: char| !letter.is_alphanumeric());
            parts.filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
        };

        let name = words(&self.name());
        let typed = words(typed);
        typed.iter().any(|word| word.contains(char::is_alphabetic))
            && typed.iter().all(|word| name.contains(word))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_title_names_one_song_or_none() {
        let songs = [
            ("1", "Wooden Orchard", Section::Queued),
            ("2", "Wooden Orchard", Section::Requested),
            ("3", "Blue Hour", Section::Requested),
            ("4", "Blue Hour (Live)", Section::Queued),
            ("5", "0", Section::Queued),
            ("l9", "Far Away", Section::Later),
        ];
        let songs = songs.map(|(id, title, section)| Song {
            id: id.to_owned(),
            title: title.to_owned(),
            artist: "Mara".to_owned(),
            section,
        });

        for (typed, may_guess, expected) in [
            ("wooden orchard", false, Some("2")),
            ("BLUE HOUR", true, Some("3")),
            ("far away", false, Some("l9")),
            ("mara live", true, Some("4")),
            ("mara live", false, None),
            ("liv", true, None),
            ("far", true, None),
            ("-0", true, None),
            (" ", true, None),
        ] {
            let chosen = choose(&songs, typed, may_guess).expect(typed);
            assert_eq!(chosen.as_deref(), expected, "{typed}");
        }

        let ambiguous = choose(&songs, "blue", true).expect_err("two songs").to_string();
        assert!(ambiguous.contains("3 (Mara — Blue Hour), 4 ("), "{ambiguous}");
    }
}
