//! Puts phrases into HTTP responses, so that the web app can word the node's English itself.

pub mod stored;

use bytes::Bytes;
use http::HeaderValue;
use jam_features::library::rows::title_kind;
use jam_proto::library::Selection;
use jam_proto::phrase::{Phrase, titles};
use jam_proto::playlists::LIKES;
use serde_json::{Value, json};

use self::stored::Kind;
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

/// Adds the phrases to the encoded reply of the call at `route`.
pub(super) fn add_phrases(route: &str, encoded: Bytes) -> Bytes {
    let fields = fields_of(route);
    if fields.is_empty() {
        return encoded;
    }

    let Ok(mut reply) = serde_json::from_slice::<Value>(&encoded) else { return encoded };
    for (path, kind) in fields {
        annotate(&mut reply, path, *kind);
    }
    encode(&reply)
}

/// Adds `FIELD_phrase` beside each text at `path` that came without one, if a pattern matches. A
/// path is the names of fields joined by dots, and passes through arrays.
fn annotate(reply: &mut Value, path: &str, kind: Kind) {
    if let Value::Array(items) = reply {
        for item in items {
            annotate(item, path, kind);
        }
        return;
    }
    if let Some((field, rest)) = path.split_once('.') {
        if let Some(inner) = reply.get_mut(field) {
            annotate(inner, rest, kind);
        }
        return;
    }

    let Some(text) = reply.get(path).and_then(Value::as_str) else { return };
    let phrase_field = format!("{path}_phrase");
    let phrase = match path {
        _ if reply[&phrase_field].is_object() => None,
        "note" => stored::of_note(text, reply["by"].as_str().unwrap_or_default()),
        "title" if reply["id"] == LIKES => Some(titles::liked_songs().phrase),
        _ if kind == Kind::Title && !is_worded_by_node(reply, path) => None,
        _ => stored::phrase_of(kind, text),
    };
    if let Some(phrase) = phrase {
        reply[phrase_field] = json!(phrase);
    }
}

/// Whether a field holds one of the node's own titles. One of unknown origin may be a name.
fn is_worded_by_node(object: &Value, field: &str) -> bool {
    if let Some(kind) = object[format!("{field}_kind")].as_str() {
        return kind == title_kind::NODE;
    }

    let id = object["id"].as_str().unwrap_or_default();
    matches!(Selection::parse(id), Some(Selection::Library | Selection::Mix(_)))
}

/// The fields of a call's reply that hold stored English, or that of an earlier release.
fn fields_of(route: &str) -> &'static [(&'static str, Kind)] {
    let call = route.strip_prefix("/web/api/").and_then(|call| call.split_once('/'));
    match call.unwrap_or_default() {
        ("Bridges", _) => &[("bridges.devices.problem", Kind::Message)],
        ("Library", "Queue") | ("Radio", "Start") => {
            &[("title", Kind::Title), ("replaced", Kind::Title)]
        }
        ("Library", "ShowRoom" | "ChangeRoom") => &[("cursors.title", Kind::Title)],
        ("Live", "Show") => &[("problem", Kind::Message)],
        ("Order", "Show") => &[
            ("current.note", Kind::Pick),
            ("rows.note", Kind::Pick),
            ("rows.group_title", Kind::Title),
            ("list.title", Kind::Title),
            ("radio", Kind::Title),
        ],
        ("Playlists", "Show") => &[("playlist.row.title", Kind::Title)],
        ("Radio", "Mixes") => &[("mixes.title", Kind::Title)],
        ("Schedule", _) => {
            &[("misses.reason", Kind::Message), ("schedule.misses.reason", Kind::Message)]
        }
        ("Scrobbling", _) => &[("scrobblers.problem", Kind::Message)],
        ("Sources", "Status" | "Scan") => {
            &[("sources.problem", Kind::Message), ("sources.skipped_files.reason", Kind::Message)]
        }
        _ => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn annotated(call: &str, reply: &Value) -> Value {
        let encoded = add_phrases(&format!("/web/api/{call}"), encode(reply));
        serde_json::from_slice(&encoded).expect("JSON")
    }

    #[test]
    fn a_playlist_with_the_title_of_a_mix_has_no_phrase() {
        let title = "New arrivals";
        let order = json!({
            "list": {"id": "", "title": title, "title_kind": "client"},
            "rows": [{"group_title": title, "group_title_kind": "name"}],
            "radio": title,
            "radio_kind": "name",
        });
        assert_eq!(annotated("Order/Show", &order), order);

        let queued = json!({
            "title": title,
            "title_kind": "name",
            "replaced": "Kitchen radio",
            "replaced_kind": "name",
        });
        assert_eq!(annotated("Library/Queue", &queued), queued);

        let schedule = json!({"times": [{"list": "", "list_title": title}]});
        assert_eq!(annotated("Schedule/Show", &schedule), schedule);

        let likes = json!({"playlist": {"row": {"id": "playlist-1", "title": "Liked songs"}}});
        assert_eq!(annotated("Playlists/Show", &likes), likes);

        let mix = json!({"list": {"id": "mix-0000000000000001", "title": title}});
        assert_eq!(annotated("Order/Show", &mix)["list"]["title_phrase"]["id"], "new_arrivals");
    }

    #[test]
    fn only_the_notes_of_picks_are_annotated() {
        let mut reply = json!({"current": null, "rows": [
            {"by": "radio", "note": "More Funk, for the people here"},
            {"by": "Ann", "note": "More cowbell"},
        ]});
        annotate(&mut reply, "current.note", Kind::Pick);
        annotate(&mut reply, "rows.note", Kind::Pick);

        let phrase = json!({"id": "pick_genre_people", "values": {"genre": "Funk"}});
        let expected = json!({"current": null, "rows": [
            {"by": "radio", "note": "More Funk, for the people here", "note_phrase": phrase},
            {"by": "Ann", "note": "More cowbell"},
        ]});
        assert_eq!(reply, expected);
    }

    #[test]
    fn only_a_bridge_of_an_earlier_release_needs_a_pattern() {
        let problem = "it refuses control; allow UPnP in its settings or its app".to_owned();
        let earlier = jam_proto::wire::v1::BridgeDevice { problem, ..Default::default() };
        let mut current = earlier.clone();
        current.problem_phrase = Phrase::new("device_busy").to_wire();

        let list = json!({"bridges": [{"devices": [earlier, current]}]});
        let devices = &annotated("Bridges/List", &list)["bridges"][0]["devices"];
        assert_eq!(devices[0]["problem_phrase"]["id"], "device_refuses");
        assert_eq!(devices[1]["problem_phrase"], json!({"id": "device_busy", "values": {}}));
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
