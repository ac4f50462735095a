//! A speaker in words and as JSON.

use std::collections::BTreeSet;

use jam_proto::wire::v1::{Listener, Speaker};
use serde_json::{Value, json};

use super::text;

/// Its name, its state as seen from a room, and its volume.
pub(crate) fn cells(speaker: &Speaker, room: &str) -> [String; 3] {
    let state = match speaker.sounds {
        _ if !speaker.asked_room.is_empty() => "getting ready",
        true if speaker.room == room => "has the sound",
        true => "sounds in another room",
        false => "silent",
    };
    let volume = if speaker.muted { "muted".to_owned() } else { format!("{}%", speaker.volume) };
    [text::clean(&speaker.name), state.to_owned(), volume]
}

pub(crate) fn json(speaker: &Speaker) -> Value {
    let Speaker { id, name, device, room, sounds, at_ms, volume, muted, .. } = speaker;
    json!({
        "type": "speaker", "id": id, "title": name, "name": name, "device": device, "room": room,
        "sounds": sounds, "since_ms": at_ms, "volume": volume, "muted": muted,
    })
}

/// The first device of each name: a person counts once.
pub(crate) fn one_each(here: &[Listener]) -> Vec<Listener> {
    let mut seen = BTreeSet::new();
    here.iter().filter(|&listener| seen.insert(listener.user.as_str())).cloned().collect()
}
