//! When two titles name the same recording, and two credits the same artist.

use std::collections::BTreeSet;

use jam_search::{fold, number};

/// The beginnings of additions to a title that leave the recording the same.
const NEUTRAL: &[&str] = &[
    "feat.",
    "feat ",
    "featuring ",
    "ft.",
    "ft ",
    "with ",
    "from ",
    "prod.",
    "prod ",
    "album version",
    "single version",
    "lp version",
    "original mix",
    "bonus track",
    "explicit",
    "mono",
    "stereo",
];
/// So does any addition that only says how the recording was published: one of these words, with any of [`GENERIC`].
const PUBLICATION: &[&str] = &[
    "original",
    "official",
    "oficial",
    "officiel",
    "video",
    "videoclip",
    "clip",
    "mv",
    "audio",
    "lyric",
    "lyrics",
    "visualizer",
    "visualiser",
    "hd",
    "hq",
    "4k",
    "album",
    "bonus",
    "deluxe",
];
const GENERIC: [&str; 7] = ["music", "version", "mix", "track", "single", "edition", "only"];
/// An addition with one of these names another recording, however it begins.
const VERSIONS: [&str; 6] = ["live", "remix", "edit", "acoustic", "instrumental", "demo"];
const FEATURING: [&str; 5] = [" feat. ", " feat ", " featuring ", " ft. ", " ft "];
const JOINERS: [&str; 10] =
    [" / ", " vs. ", " vs ", " versus ", " x ", " × ", " + ", " with ", " meets ", " and the "];
pub(super) const DASHES: [&str; 3] = [" - ", " – ", " — "];

/// Without case, accents, spaces and punctuation. A name of punctuation alone stays as it is.
pub(super) fn key(text: &str) -> String {
    fold(&text.replace('&', " and ")).replace(' ', "")
}

/// The keys of a title without guests and remasters: as it is written, and with one spelling for numbers and abbreviations.
pub(super) fn title_keys(title: &str) -> [String; 2] {
    let folded = fold(&without_additions(title).replace('&', " and "));
    let words: Vec<_> = folded.split(' ').collect();
    let value = |at: usize| match *words.get(at)? {
        "i" if at + 1 == words.len() && at > 0 => Some(1),
        word => number(word),
    };
    let spelling = |(at, word): (usize, &&str)| match (value(at), *word) {
        (Some(value), _) => format!("{value}."),
        (_, "pt" | "part") if value(at + 1).is_some() => "part".to_owned(),
        (_, "no" | "nr" | "number") if at > 0 && value(at + 1).is_some() => String::new(),
        (_, "vol") => "volume".to_owned(),
        (_, "n") => "and".to_owned(),
        (_, "o") => "of".to_owned(),
        // "Runnin'", but not "sin" and "thin".
        _ if word.len() > 5 && word.ends_with("ing") => word[..word.len() - 1].to_owned(),
        _ => (*word).to_owned(),
    };
    [words.concat(), words.iter().enumerate().map(spelling).collect()]
}

fn without_additions(title: &str) -> String {
    let separators = DASHES.iter().chain(&[" / ", " | "]);
    let marked = separators.fold(title.to_lowercase(), |text, it| text.replace(it, "("));
    let parts = marked.split(['(', ')', '[', ']', ';']).map(str::trim).filter(|it| !it.is_empty());
    let kept = parts.enumerate().filter(|(index, part)| *index == 0 || !is_neutral(part));
    let kept: Vec<_> = kept.map(|(_, part)| before_guests(part)).collect();
    if kept.is_empty() { title.to_owned() } else { kept.join(" ") }
}

fn is_neutral(addition: &str) -> bool {
    let words = || addition.split([' ', '/', ',']).filter(|word| !word.is_empty());
    let mut telling = words().filter(|word| !GENERIC.contains(word)).peekable();
    let is_publication =
        telling.peek().is_some() && telling.all(|word| PUBLICATION.contains(&word));
    (is_publication
        || addition.contains("remaster")
        || NEUTRAL.iter().any(|it| addition.starts_with(it)))
        && !words().any(|word| VERSIONS.contains(&word))
}

fn before_guests(text: &str) -> &str {
    FEATURING.iter().fold(text, |text, word| text.split_once(word).map_or(text, |it| it.0))
}

/// Who a song is by.
#[derive(Clone, Default)]
pub(super) struct Artists {
    /// The credit without guests, as one name.
    pub whole: String,
    /// The names in that, in order.
    main: Vec<String>,
    /// With guests, and with names that contain a comma or an ampersand.
    pub all: BTreeSet<String>,
}

impl Artists {
    pub fn of(credit: &str) -> Self {
        // Exportify escapes a comma within a name, and YouTube names its channels after the artist.
        let credit = credit.trim_end_matches(" - Topic").trim_end_matches("VEVO").to_lowercase();
        let credit = credit.replace("\\,", "").replace(", jr", " jr").replace(['(', '['], " ");
        let names = |text: &str, separators: &[char]| -> Vec<String> {
            let joiners = FEATURING.iter().chain(&JOINERS);
            let listed = joiners.fold(text.to_owned(), |text, word| text.replace(word, ";"));
            listed
                .split(separators)
                .map(artist_key)
                .filter(|it| !it.is_empty() && it != "the")
                .collect()
        };
        let (main, separators) = (before_guests(&credit), [';', ',', '&']);
        let whole = artist_key(main);
        let all = (1..=separators.len()).flat_map(|count| names(&credit, &separators[..count]));
        let all = all.chain([whole.clone()]).filter(|name| !name.is_empty()).collect();
        Self { whole, main: names(main, &separators), all }
    }

    /// One of these keys may be the artist's.
    pub fn any_of(keys: impl Iterator<Item = String>) -> Self {
        let with_short = |key: String| [key.strip_prefix("the").map(str::to_owned), Some(key)];
        Self { all: keys.flat_map(with_short).flatten().collect(), ..Self::default() }
    }

    /// Whether one credit has all the main artists of the other. A common guest or backing band is not enough.
    pub fn agree_with(&self, other: &Self) -> bool {
        let is_within = |one: &Self, other: &Self| {
            !one.main.is_empty()
                && (other.all.contains(&one.whole)
                    || one.main.iter().all(|it| other.all.contains(it)))
        };
        is_within(self, other) || is_within(other, self)
    }

    pub fn have_lead_of(&self, other: &Self) -> bool {
        other.main.first().is_some_and(|lead| match self.main.first() {
            Some(own) => own == lead,
            None => self.all.contains(lead),
        })
    }
}

pub(super) fn artist_key(name: &str) -> String {
    let name = name.trim().to_lowercase();
    key(name.strip_prefix("the ").filter(|rest| *rest != "the").unwrap_or(&name))
}
