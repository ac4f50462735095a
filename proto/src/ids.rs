//! Ids and names, as types that are always valid once they are parsed.

use std::cmp::Ordering;
use std::{array, fmt};

use crate::limits;

/// The code of a room, which people pass on to let others in. It is unguessable, since anybody who
/// knows it may listen and edit.
// The text is stored inline and padded with zeros, because each command parses, copies and compares
// a code many times.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct RoomCode([u8; 16]);

/// A song in a room's queue. Each room counts these ids up from 1, and never reuses one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EntryId(pub u64);

/// A track. Its id is the hash of its song's original bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TrackId(pub [u8; 32]);

/// The BLAKE3 hash that names a file on the nodes: a song's original, or a file derived from it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ContentHash(pub [u8; 32]);

/// A client's session: 128 random bits, known to that client and the cluster only.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct SessionId(pub [u8; 16]);

/// A digest of a client's address. Without the address, it reveals only whether two clients have
/// the same one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Origin(pub [u8; 8]);

/// An account or a guest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PersonId(pub [u8; 16]);

/// One login of a person. It is a hash of the part that all refresh tokens of the login share.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct DeviceId(pub [u8; 16]);

/// An invite. It is a hash of the invite's secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct InviteId(pub [u8; 16]);

/// A hash of a refresh token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TokenHash(pub [u8; 16]);

/// The public half of the Ed25519 key that a node signs tokens with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PublicKey(pub [u8; 32]);

/// How many events a room has had. Every reply carries it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Revision(pub u64);

/// The reason why a name, a code or an id is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidName {
    /// A room code has the wrong format.
    #[error("'{0}' is not a room code: codes look like ABCD-EFGH-JKMN (see `jam rooms`)")]
    RoomCode(String),
    /// A text is empty, is too long, or has control characters.
    #[error("{what} must have 1 to {limit} bytes and no control characters")]
    Text {
        /// Which text: "a room's name", "a user name", …
        what: &'static str,
        /// The limit in bytes.
        limit: usize,
    },
    /// An id has the wrong length.
    #[error("{what} must have {want} bytes, not {got}")]
    Length {
        /// Which id.
        what: &'static str,
        /// The required length in bytes.
        want: usize,
        /// The actual length in bytes.
        got: usize,
    },
}

impl RoomCode {
    /// It leaves out 0, O, 1, I and L, which are easily confused when a code is read out loud.
    const ALPHABET: &[u8; 31] = b"23456789ABCDEFGHJKMNPQRSTUVWXYZ";
    const SYMBOLS: usize = 12;
    /// The most characters of an invalid code that an error message quotes.
    const QUOTED_CHARS_MAX: usize = 40;
    /// Stands for the room of plays that had none. It does not parse, so no room can have it.
    pub const OUTSIDE: Self = Self(*b"0000-0000-0000\0\0");

    /// Creates a code from random bits. Its 12 symbols, from an alphabet of 31, hold 59 bits.
    pub fn from_random(bits: u64) -> Self {
        let digit = |index: usize| bits / 31u64.pow(index as u32) % 31;
        Self::in_groups(array::from_fn(|index| Self::ALPHABET[digit(index) as usize]))
    }

    /// Parses a code as a person may type or paste it: in any case, with or without dashes and
    /// spaces.
    pub fn parse(text: &str) -> Result<Self, InvalidName> {
        // A character that does not fit into a byte, or that is missing, becomes 0, which is not a
        // valid symbol.
        let mut typed = text
            .chars()
            .filter(|symbol| !symbol.is_whitespace() && !matches!(symbol, '-' | '‐'..='―'))
            .map(|symbol| u8::try_from(symbol).unwrap_or_default().to_ascii_uppercase());
        let symbols = array::from_fn(|_| typed.next().unwrap_or_default());

        let is_too_long = typed.next().is_some();
        if is_too_long || !symbols.into_iter().all(Self::is_symbol) {
            let shown: String = text.chars().take(Self::QUOTED_CHARS_MAX).collect();
            return Err(InvalidName::RoomCode(shown.escape_default().to_string()));
        }
        Ok(Self::in_groups(symbols))
    }

    fn is_symbol(byte: u8) -> bool {
        // Unlike `contains`, this has no branch, so the compiler compares many symbols at a time.
        Self::ALPHABET.iter().fold(false, |is_known, symbol| is_known | (*symbol == byte))
    }

    /// Writes the symbols in groups of four, with dashes between the groups.
    fn in_groups(symbols: [u8; Self::SYMBOLS]) -> Self {
        let mut code = *b"....-....-....\0\0";
        for (index, symbol) in symbols.into_iter().enumerate() {
            let dashes_before = index / 4;
            code[index + dashes_before] = symbol;
        }
        Self(code)
    }

    /// The code as people see it: `ABCD-EFGH-JKMN`.
    pub fn as_str(&self) -> &str {
        str::from_utf8(&self.0[..Self::SYMBOLS + 2]).expect("the alphabet is ASCII")
    }
}

/// Checks a text that people chose. It may not be blank or too long, or have control characters,
/// which would garble a terminal.
pub fn check_text(what: &'static str, limit: usize, text: &str) -> Result<(), InvalidName> {
    if text.trim().is_empty() || text.len() > limit || has_control(text) {
        return Err(InvalidName::Text { what, limit });
    }
    Ok(())
}

/// Whether a text has control characters. Every node checks every name in the log. Most names are
/// printable ASCII, which the first pass recognizes many bytes at a time.
fn has_control(text: &str) -> bool {
    let is_plain = text.bytes().fold(true, |is_plain, byte| is_plain & matches!(byte, b' '..=b'~'));
    !is_plain && text.chars().any(char::is_control)
}

/// Makes the name of an output device valid for a listener's report: not empty, not too long, and
/// without control characters. People do not choose these names, so none is refused.
pub fn device_label(name: &str) -> String {
    let printable = name.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    let mut label = String::new();
    for letter in printable.skip_while(|letter| letter.is_whitespace()) {
        if label.len() + letter.len_utf8() > limits::USER_NAME_BYTES_MAX {
            break;
        }
        label.push(letter);
    }

    if label.is_empty() { "no device".to_owned() } else { label }
}

/// Checks a room's name.
pub fn check_room_name(name: &str) -> Result<(), InvalidName> {
    check_text("a room's name", limits::ROOM_NAME_BYTES_MAX, name)
}

/// Checks a user's name.
pub fn check_user_name(name: &str) -> Result<(), InvalidName> {
    check_text("a user's name", limits::USER_NAME_BYTES_MAX, name)
}

/// Implements the byte-wise order as a single comparison of integers. The derived `Ord` calls
/// `memcmp`, which would happen dozens of times for each command.
macro_rules! ordered_as_number {
    ($($name:ident),*) => {$(
        impl Ord for $name {
            #[inline]
            fn cmp(&self, other: &Self) -> Ordering {
                u128::from_be_bytes(self.0).cmp(&u128::from_be_bytes(other.0))
            }
        }

        impl PartialOrd for $name {
            #[inline]
            fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
                Some(self.cmp(other))
            }
        }
    )*};
}

ordered_as_number!(RoomCode, SessionId, PersonId, DeviceId);

/// Implements the wire conversions for an id that is an array of bytes.
macro_rules! byte_id {
    ($name:ident, $len:literal, $what:literal) => {
        impl $name {
            /// Parses an id from the wire.
            pub fn from_wire(bytes: &[u8]) -> Result<Self, InvalidName> {
                bytes.try_into().map(Self).map_err(|_| InvalidName::Length {
                    what: $what,
                    want: $len,
                    got: bytes.len(),
                })
            }

            /// Parses an id that may be left out.
            pub fn optional(bytes: &[u8]) -> Result<Option<Self>, InvalidName> {
                (!bytes.is_empty()).then(|| Self::from_wire(bytes)).transpose()
            }

            /// The bytes for the wire.
            pub fn to_wire(self) -> Vec<u8> {
                self.0.to_vec()
            }
        }
    };
}

byte_id!(TrackId, 32, "a track id");
byte_id!(ContentHash, 32, "a hash");
byte_id!(SessionId, 16, "a session id");
byte_id!(Origin, 8, "an origin");
byte_id!(PersonId, 16, "a person's id");
byte_id!(DeviceId, 16, "a device's id");
byte_id!(InviteId, 16, "an invite's id");
byte_id!(TokenHash, 16, "a token's hash");
byte_id!(PublicKey, 32, "a public key");

impl fmt::Display for RoomCode {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.as_str())
    }
}

impl fmt::Debug for RoomCode {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_tuple("RoomCode").field(&self.as_str()).finish()
    }
}

impl fmt::Display for EntryId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

impl From<TrackId> for ContentHash {
    /// The hash of the track's original file.
    fn from(track: TrackId) -> Self {
        Self(track.0)
    }
}

impl ContentHash {
    /// The id of the track whose original file has this hash. There may be no such track.
    pub fn track(self) -> TrackId {
        TrackId(self.0)
    }
}

impl fmt::Display for ContentHash {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for ContentHash {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&hex::encode(&self.0[..4]))
    }
}

impl fmt::Display for TrackId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        ContentHash::from(*self).fmt(out)
    }
}

impl fmt::Debug for TrackId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&ContentHash::from(*self), out)
    }
}

impl fmt::Debug for SessionId {
    /// Prints only a prefix, because anybody who knows a session id can send commands in that
    /// session.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "session {}…", hex::encode(&self.0[..2]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_read_as_people_type_them() {
        let code = RoomCode::from_random(0x1234_5678_9abc_def0);
        for dash in ["", " ", " – ", "\u{a0}-\n"] {
            let sloppy = code.as_str().to_lowercase().replace('-', dash);
            assert_eq!(RoomCode::parse(&sloppy).as_ref(), Ok(&code), "{sloppy}");
        }
    }

    #[test]
    fn ids_are_in_the_order_of_their_bytes() {
        let ids = (0..16).map(|high| std::array::from_fn(|at| if at == high { 200 } else { 7 }));
        let ids: Vec<[u8; 16]> = ids.collect();
        for (one, other) in ids.iter().flat_map(|one| ids.iter().map(move |other| (one, other))) {
            assert_eq!(SessionId(*one).cmp(&SessionId(*other)), one.cmp(other));
        }
    }

    #[test]
    fn a_control_character_is_found_in_any_script() {
        for (text, has) in [("a ~", false), ("Zoë", false), ("a\x7f", true), ("ë\u{85}a", true)] {
            assert_eq!(has_control(text), has, "{text:?}");
        }
    }

    #[test]
    fn malformed_codes_are_rejected() {
        for rubbish in ["", "ABCD", "ABCD-EFGH-JKM0", "ABCD-EFGH-JKMN-P", "日本語日本語日本語日本"]
        {
            assert!(RoomCode::parse(rubbish).is_err(), "{rubbish}");
        }
    }
}
