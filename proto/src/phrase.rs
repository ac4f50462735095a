//! Names a message by an id and values, so that the web app can word it in its user's language.

pub mod titles;

use std::collections::BTreeMap;
use std::fmt;

use prost::Message;
use serde::Serialize;

/// The metadata of a gRPC status that holds the phrase.
pub const METADATA_KEY: &str = "jam-phrase-bin";
/// A text with a longer phrase is stored only in English.
const STORED_BYTES_MAX: usize = 4096;

/// Makes a [`Phrased`] from an id, an English format string, and the values that the page gets.
///
/// A value is `name` or `name = expression`, and the format string may use it as `{name}`. Each id
/// needs a wording in `client/web/phrases`.
#[macro_export]
macro_rules! phrase {
    ($id:ident, $english:literal $(, $name:ident $(= $value:expr)?)* $(,)?) => {{
        $($(let $name = &$value;)?)*
        $crate::phrase::Phrased {
            english: format!($english),
            phrase: $crate::phrase::Phrase::new(stringify!($id))$(.with(stringify!($name), &$name))*,
        }
    }};
}

/// A message as an id with named values.
#[derive(Clone, PartialEq, Eq, Message, Serialize)]
pub struct Phrase {
    #[prost(string, tag = "1")]
    pub id: String,
    #[prost(btree_map = "string, string", tag = "2")]
    pub values: BTreeMap<String, String>,
    /// The phrase that precedes this one.
    #[prost(message, optional, boxed, tag = "3")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<Box<Phrase>>,
    /// The phrase that follows this one, usually its cause.
    #[prost(message, optional, boxed, tag = "4")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<Box<Phrase>>,
}

impl Phrase {
    pub fn new(id: &str) -> Self {
        Self { id: id.to_owned(), ..Self::default() }
    }

    pub fn with(mut self, name: &str, value: &dyn fmt::Display) -> Self {
        self.values.insert(name.to_owned(), value.to_string());
        self
    }

    /// An English text that has no wording. The page marks it as a technical detail.
    pub fn other(text: &str) -> Self {
        Self::new("other").with("text", &text)
    }

    /// Returns `None` for [`Self::other`]. The page words such an error by its code.
    pub fn worded(self) -> Option<Self> {
        (self.id != "other").then_some(self)
    }

    /// Returns `None` if the sender has given no phrase, or a malformed one.
    pub fn from_wire(bytes: &[u8]) -> Option<Self> {
        Self::decode(bytes).ok().filter(|phrase| !phrase.id.is_empty())
    }

    pub fn to_wire(&self) -> Vec<u8> {
        self.encode_to_vec()
    }

    /// The form that the log and the state hold. It is empty if the phrase is too long.
    pub fn to_stored(&self) -> Vec<u8> {
        let is_stored = self.encoded_len() <= STORED_BYTES_MAX;
        if is_stored { self.to_wire() } else { Vec::new() }
    }

    /// The phrase that a status carries.
    #[cfg(feature = "rpc")]
    pub fn of(status: &tonic::Status) -> Option<Self> {
        Self::from_wire(&status.metadata().get_bin(METADATA_KEY)?.to_bytes().ok()?)
    }
}

/// Serializes an encoded phrase as the phrase itself.
#[cfg(not(test))]
pub(crate) fn serialize_wire<S: serde::Serializer>(wire: &[u8], out: S) -> Result<S::Ok, S::Error> {
    Phrase::from_wire(wire).serialize(out)
}

/// A message in English, with its phrase.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Phrased {
    pub english: String,
    pub phrase: Phrase,
}

impl Phrased {
    pub fn new(english: impl fmt::Display, phrase: Phrase) -> Self {
        Self { english: english.to_string(), phrase }
    }

    /// A text with its encoded phrase, which is empty for a name or a text of an earlier release.
    pub fn from_wire(english: impl fmt::Display, phrase: &[u8]) -> Self {
        Self::new(english, Phrase::from_wire(phrase).unwrap_or_default())
    }

    /// A text that people have worded. Its phrase is empty.
    pub fn name(text: impl fmt::Display) -> Self {
        Self::new(text, Phrase::default())
    }

    /// See [`Phrase::other`].
    pub fn other(english: impl fmt::Display) -> Self {
        Self::or_other(english, None)
    }

    /// Like [`Self::new`] if there is a phrase, and otherwise like [`Self::other`].
    pub fn or_other(english: impl fmt::Display, phrase: Option<Phrase>) -> Self {
        let english = english.to_string();
        Self { phrase: phrase.unwrap_or_else(|| Phrase::other(&english)), english }
    }

    pub fn has_phrase(&self) -> bool {
        !self.phrase.id.is_empty()
    }

    /// Lets the page say `before` first.
    pub fn after(mut self, before: Self) -> Self {
        self.phrase.before = Some(Box::new(before.phrase));
        self
    }

    /// Lets the page say `why` last.
    pub fn because(mut self, why: Self) -> Self {
        let why = if why.has_phrase() { why } else { Self::other(why) };
        self.phrase.why = Some(Box::new(why.phrase));
        self
    }
}

impl fmt::Display for Phrased {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.english)
    }
}

#[cfg(test)]
mod tests {
    use super::Phrase;
    use crate::command::Rejection;
    use crate::error_code::ErrorCode;
    use crate::ids::EntryId;

    #[test]
    fn only_the_wire_form_of_a_rejection_has_its_phrase() {
        let sent =
            crate::reject!(Forbidden::not_playlist_owner, "ask {name}", name = "Tom and Ann");
        let wire = sent.to_wire();
        let phrase = Phrase::from_wire(&wire.phrase).expect("a phrase");
        assert_eq!(phrase, Phrase::new("not_playlist_owner").with("name", &"Tom and Ann"));

        let received = Rejection::from_wire(&wire);
        assert!(matches!(received, Rejection::Other { code: ErrorCode::Forbidden, .. }));
        assert_eq!(received, sent);
    }

    #[test]
    fn an_unknown_row_does_not_become_an_unknown_entry_on_the_wire() {
        for rejection in [Rejection::not_waiting(&"r12"), Rejection::EntryUnknown(EntryId(12))] {
            assert_eq!(Rejection::from_wire(&rejection.to_wire()), rejection);
        }
    }
}
