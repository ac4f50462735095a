//! Private feeds often repeat their URL or its token in titles and show notes. Such words are
//! removed before a node gets the text.

use url::Url;

use crate::text::letters;

/// Shorter parts of a URL would match ordinary words.
const TOKEN_BYTES_MIN: usize = 6;
/// A part of this length counts as a token even if it has no digit.
const LONG_TOKEN_BYTES: usize = 20;
/// The longest number in a show's name, such as a year.
const NAME_DIGITS_MAX: usize = 4;
const TOKENS_MAX: usize = 16;

/// The strings that no word may contain.
#[derive(Clone, Default)]
pub(crate) struct Secrets(Vec<String>);

impl Secrets {
    /// Adds every link to the URL's host.
    pub fn add_links(&mut self, url: &Url) {
        let host = url.host_str().unwrap_or_default();
        self.0.push(url.port().map_or_else(|| format!("{host}/"), |port| format!("{host}:{port}")));
    }

    /// Adds the links to a URL's host, its password, and the parts of it that look like tokens,
    /// other than the name of the show.
    pub fn add(&mut self, url: &Url, show: &str) {
        self.add_links(url);

        let values = url.query().unwrap_or_default().split('&');
        let values = values.map(|pair| pair.split_once('=').map_or(pair, |(_, value)| value));
        let path = url.path().split(['/', '.']).filter(|part| !is_name_of(show, part));
        let parts = values.chain(path).chain([url.username()]);

        let tokens = parts.filter(|part| {
            part.len() >= LONG_TOKEN_BYTES || part.contains(|c: char| c.is_ascii_digit())
        });
        let tokens = url.password().into_iter().chain(tokens);
        let tokens = tokens.filter(|part| part.len() >= TOKEN_BYTES_MIN);
        self.0.extend(tokens.take(TOKENS_MAX).map(str::to_owned));
    }

    /// Replaces each word that contains a secret with `[…]`.
    pub fn redact(&self, text: &str) -> String {
        let found: Vec<&str> =
            self.0.iter().map(String::as_str).filter(|secret| text.contains(secret)).collect();
        if found.is_empty() {
            return text.to_owned();
        }

        let words = text.split_inclusive([' ', '\n']).flat_map(|spaced| {
            let (word, space) = spaced.split_at(spaced.trim_end().len());
            let is_secret = found.iter().any(|secret| word.contains(secret));
            [if is_secret { "[…]" } else { word }, space]
        });
        words.collect()
    }
}

/// Whether a part of a URL is the show's name. A private feed may append its token to the title, so
/// the part must read like a name: words with one short number at most, which start the title or
/// are capitalized in it.
fn is_name_of(show: &str, part: &str) -> bool {
    let mut numbers = part.split(|c: char| !c.is_ascii_digit()).filter(|it| !it.is_empty());
    let is_wordy =
        numbers.next().is_none_or(|it| it.len() <= NAME_DIGITS_MAX) && numbers.next().is_none();
    let is_capitalized = part.starts_with(char::is_uppercase)
        && 3 * part.matches(char::is_uppercase).count() <= part.len();

    let show = letters(show);
    let part = letters(part);
    let starts = show.starts_with(&part) || show.starts_with(&format!("the{part}"));
    is_wordy && (starts || is_capitalized && show.contains(&part))
}
