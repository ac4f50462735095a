//! Puts phrases into HTTP responses, so that the web app can word the node's English itself.

use bytes::Bytes;
use http::HeaderValue;
use jam_proto::phrase::{Phrase, titles};
use jam_proto::playlists::LIKES;
use serde_json::{Value, json};

use super::json::encode;

/// The response header that holds the phrase of an error, as JSON.
pub const HEADER: &str = "jam-phrase";
/// Proxies reject responses with some 4 KiB of headers.
const HEADER_BYTES_MAX: usize = 1500;

/// The value of [`HEADER`].
pub fn header(phrase: &Phrase) -> Option<HeaderValue> {
    let mut ascii = String::new();
    for unit in json!(phrase).to_string().encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte @ b' '..=b'~') => ascii.push(char::from(byte)),
            _ => ascii.push_str(&format!("\\u{unit:04x}")),
        }
    }

    if ascii.len() > HEADER_BYTES_MAX {
        return None;
    }
    HeaderValue::from_str(&ascii).ok()
}

/// Adds the phrase of the title of the liked songs to the encoded reply of the call at `route`. A
/// `Row` has no field for it, because all other rows are titled by people.
pub(super) fn add_likes_phrase(route: &str, encoded: Bytes) -> Bytes {
    if route != "/web/api/Playlists/Show" {
        return encoded;
    }

    let Ok(mut reply) = serde_json::from_slice::<Value>(&encoded) else { return encoded };
    let Some(row) = reply.pointer_mut("/playlist/row").filter(|row| row["id"] == LIKES) else {
        return encoded;
    };
    row["title_phrase"] = json!(titles::liked_songs().phrase);
    encode(&reply)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_liked_songs_are_known_by_their_id_and_not_by_their_title() {
        let phrase_of = |id: &str| {
            let reply = json!({"playlist": {"row": {"id": id, "title": "Liked songs"}}});
            let encoded = add_likes_phrase("/web/api/Playlists/Show", encode(&reply));
            let reply: Value = serde_json::from_slice(&encoded).expect("JSON");
            reply["playlist"]["row"]["title_phrase"].clone()
        };

        assert_eq!(phrase_of(LIKES)["id"], "liked_songs");
        assert_eq!(phrase_of("playlist-1"), Value::Null);
    }

    #[test]
    fn a_header_carries_any_name() {
        let phrase = Phrase::new("not_playlist_owner").with("name", &"Zoë 🎵");
        let header = header(&phrase).expect("a short phrase");
        assert!(header.as_bytes().is_ascii());

        let phrase: Value = serde_json::from_slice(header.as_bytes()).expect("JSON");
        assert_eq!(phrase["values"]["name"], "Zoë 🎵");
    }
}
