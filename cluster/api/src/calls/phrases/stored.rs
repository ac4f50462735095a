//! Finds the phrases of texts that exist only in English: those that earlier releases send, and
//! those that were stored below feature level 24. Any other message gets its phrase where it is
//! made.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use jam_proto::author::{AUTOPLAY, RADIO};
use jam_proto::phrase::Phrase;

/// This also bounds how deep phrases nest.
const TEXT_BYTES_MAX: usize = 2000;

static PATTERNS: LazyLock<Vec<Pattern>> = LazyLock::new(|| parse(include_str!("stored.txt")));

/// What a text is. Each kind has its own patterns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// An error, a problem or a notice.
    Message,
    /// Why a song was picked.
    Pick,
    /// The title of a mix, of the liked songs or of the whole library.
    Title,
}

/// Returns `None` if no pattern matches.
pub fn find(kind: Kind, text: &str) -> Option<Phrase> {
    if text.len() > TEXT_BYTES_MAX {
        return None;
    }
    let mut patterns = PATTERNS.iter().filter(|pattern| pattern.kind == kind);
    patterns.find_map(|pattern| pattern.apply(text))
}

/// Like [`find`], but an unknown message becomes [`Phrase::other`].
pub fn phrase_of(kind: Kind, text: &str) -> Option<Phrase> {
    let is_diagnostic = kind == Kind::Message && !text.is_empty();
    find(kind, text).or_else(|| is_diagnostic.then(|| Phrase::other(text)))
}

/// The phrase of a queue entry's note, which has one only if the node has picked the song.
pub fn of_note(note: &str, added_by: &str) -> Option<Phrase> {
    if [RADIO, AUTOPLAY].contains(&added_by) { find(Kind::Pick, note) } else { None }
}

struct Pattern {
    kind: Kind,
    id: &'static str,
    start: String,
    slots: Vec<Slot>,
}

/// A placeholder, and the literal text after it.
struct Slot {
    name: String,
    followed_by: String,
}

impl Pattern {
    fn new(kind: Kind, id: &'static str, pattern: &str) -> Self {
        let pattern = pattern.replace('|', "");
        let mut pieces = pattern.split('{');
        let start = pieces.next().unwrap_or_default().to_owned();

        let slots = pieces.map(|piece| {
            let (name, followed_by) = piece.split_once('}').expect("a placeholder is closed");
            Slot { name: name.to_owned(), followed_by: followed_by.to_owned() }
        });
        Self { kind, id, start, slots: slots.collect() }
    }

    /// Whether it could take the beginning of a longer message for a value.
    fn begins_with_value(&self) -> bool {
        self.start.is_empty() && self.slots.first().is_some_and(|slot| slot.name != "before")
    }

    fn apply(&self, text: &str) -> Option<Phrase> {
        let mut rest = text.strip_prefix(self.start.as_str())?;
        let mut values = BTreeMap::new();
        for (index, Slot { name, followed_by }) in self.slots.iter().enumerate() {
            let (value, after) = if index + 1 == self.slots.len() {
                (rest.strip_suffix(followed_by.as_str())?, "")
            } else {
                rest.split_once(followed_by.as_str())?
            };
            if !is_valid(name, value) {
                return None;
            }
            values.insert(name.clone(), value.to_owned());
            rest = after;
        }
        if !rest.is_empty() {
            return None;
        }

        values.remove("");
        let mut nested = |name: &str| phrase_of(self.kind, &values.remove(name)?).map(Box::new);
        let before = nested("before");
        let why = nested("why");
        Some(Phrase { id: self.id.to_owned(), values, before, why })
    }
}

/// Keeps the patterns with little literal text from matching what people have typed.
fn is_valid(name: &str, value: &str) -> bool {
    match name {
        "count" | "limit" => value.parse::<u64>().is_ok(),
        "host" => !value.contains(' '),
        _ => true,
    }
}

fn parse(table: &'static str) -> Vec<Pattern> {
    let mut patterns = Vec::new();
    let mut kind = Kind::Message;
    for line in table.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match line {
            "[message]" => kind = Kind::Message,
            "[pick]" => kind = Kind::Pick,
            "[title]" => kind = Kind::Title,
            _ => {
                let (id, pattern) = line.split_once(" = ").expect("a line is `ID = PATTERN`");
                patterns.push(Pattern::new(kind, id, pattern));
            }
        }
    }

    patterns.sort_by_key(Pattern::begins_with_value);
    patterns
}

#[cfg(test)]
mod tests {
    use jam_proto::people::{Denial, Role};
    use serde_json::{Value, json};

    use super::*;

    fn message(text: &str) -> Value {
        json!(phrase_of(Kind::Message, text))
    }

    #[test]
    fn a_denial_from_an_earlier_release_gets_the_phrase_of_this_one() {
        for denial in [
            Denial::Banned,
            Denial::NeedsOperator,
            Denial::NeedsRole(Role::Dj),
            Denial::TooManyWaiting(3),
            Denial::Full("songs in a playlist", 7),
        ] {
            assert_eq!(message(&denial.to_string()), json!(denial.phrase()));
        }
    }

    #[test]
    fn the_last_operator_is_refused_in_the_released_words() {
        let released =
            "this is the last operator; make another one first with `jam people promote NAME`";
        assert_eq!(Denial::LastOperator.to_string(), released);
        assert_eq!(message(released)["id"], "last_operator");
    }

    #[test]
    fn no_pattern_is_hidden_by_an_earlier_one() {
        for pattern in PATTERNS.iter() {
            let mut text = pattern.start.clone();
            for slot in &pattern.slots {
                text += "7";
                text += &slot.followed_by;
            }

            let found = find(pattern.kind, &text).map(|phrase| phrase.id);
            assert_eq!(found.as_deref(), Some(pattern.id), "{text}");
        }
    }

    #[test]
    fn joined_problems_nest() {
        let phrase = message("no device played it; it did not play on Hall: Hall is not running");
        assert_eq!(phrase["before"]["id"], "unheard");
        assert_eq!(phrase["values"], json!({"speaker": "Hall"}));
        assert_eq!(phrase["why"]["id"], "not_running");

        let phrase = message("the station can't be played: a new diagnostic");
        assert_eq!(phrase["why"], json!({"id": "other", "values": {"text": "a new diagnostic"}}));
    }

    #[test]
    fn a_miss_for_a_failed_station_has_a_phrase() {
        let phrase = message("the station failed: the station does not answer");
        assert_eq!(phrase["id"], "station_unplayable");
        assert_eq!(phrase["why"]["id"], "station_silent");
    }

    #[test]
    fn a_refused_private_host_names_the_node() {
        let phrase = message(
            "the station failed: nas.lan:8000 is on a private network, and node 3 (cat) does not \
             allow it; an operator can start `jamd` with `--allow-fetch nas.lan:8000`",
        );
        assert_eq!(phrase["why"]["id"], "private_host_at_node");
        assert_eq!(phrase["why"]["values"], json!({"host": "nas.lan:8000", "node": "3 (cat)"}));
    }
}
