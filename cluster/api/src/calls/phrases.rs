//! The fields of JSON replies that hold the node's English, which the web app words itself.

use bytes::Bytes;
use jam_engine::error::phrase::{Kind, annotate};
use serde_json::Value;

use super::json::encode;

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

fn fields_of(route: &str) -> &'static [(&'static str, Kind)] {
    let call = route.strip_prefix("/web/api/").and_then(|call| call.split_once('/'));
    match call.unwrap_or_default() {
        ("Bridges", _) => &[("bridges.devices.problem", Kind::Message)],
        ("Library", "Queue") | ("Radio", "Start") => {
            &[("title", Kind::Title), ("replaced", Kind::Title), ("replaced", Kind::Radio)]
        }
        ("Library", "ShowRoom" | "ChangeRoom") => {
            &[("cursors.title", Kind::Title), ("cursors.title", Kind::Radio)]
        }
        ("Live", "Show") => &[("problem", Kind::Message)],
        ("Offline", "List") => &[("title", Kind::Likes)],
        ("Order", "Show") => &[
            ("current.note", Kind::Pick),
            ("rows.note", Kind::Pick),
            ("rows.group_title", Kind::Title),
            ("list.title", Kind::Title),
            ("played.list", Kind::Title),
            ("radio", Kind::Title),
        ],
        ("Playlists", "Show") => &[("playlist.row.title", Kind::Likes)],
        ("Plays", "Record") => &[("notice", Kind::Message)],
        ("Radio", "Mixes") => &[("mixes.title", Kind::Title)],
        ("Radio", "Similar") => &[("songs.reason", Kind::Pick)],
        ("Schedule", _) => &[
            ("times.list_title", Kind::Title),
            ("misses.reason", Kind::Message),
            ("warnings.text", Kind::Message),
            ("schedule.times.list_title", Kind::Title),
            ("schedule.misses.reason", Kind::Message),
            ("schedule.warnings.text", Kind::Message),
        ],
        ("Scrobbling", _) => &[("scrobblers.problem", Kind::Message)],
        ("Sources", "Status" | "Scan") => &[
            ("sources.problem", Kind::Message),
            ("sources.watch_problem", Kind::Message),
            ("sources.skipped_files.reason", Kind::Message),
        ],
        ("Speakers", "PersonalRoom") => &[("name", Kind::Name)],
        ("Stations", "Save") => &[("warning", Kind::Message)],
        _ => &[],
    }
}
