//! A speaker in words and as JSON.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::wire::v1::{HouseSpeaker, Listener, Speaker, SpeakerList, Takeover};
use serde_json::{Value, json};

use super::text;

/// The user's running players, and then the house speakers that are not among them. One that is off
/// is shown only if it is shared.
pub fn rows(list: &SpeakerList) -> Vec<Speaker> {
    let others =
        list.house.iter().filter(|house| list.speakers.iter().all(|row| row.house != house.id));
    let shown =
        others.filter(|house| house.is_running || !house.is_own || !house.shared_with.is_empty());
    let shown = shown.map(|house| Speaker {
        id: house.id.clone(),
        name: house.name.clone(),
        room: house.room.clone(),
        sounds: !house.user.is_empty(),
        volume: house.volume,
        muted: house.muted,
        house: house.id.clone(),
        ..Default::default()
    });
    list.speakers.iter().cloned().chain(shown).collect()
}

/// The speaker's entry among the house speakers, if it is one.
pub fn in_house<'a>(speaker: &Speaker, house: &'a [HouseSpeaker]) -> Option<&'a HouseSpeaker> {
    house.iter().find(|entry| entry.id == speaker.house)
}

/// Its name, its state as seen from a room, and its volume. `room_names` is keyed by room code.
pub fn cells(
    speaker: &Speaker,
    house: &[HouseSpeaker],
    room: &str,
    room_names: &BTreeMap<String, String>,
) -> [String; 3] {
    let name = text::clean(&speaker.name);
    let state = match in_house(speaker, house) {
        Some(entry) if !entry.is_running => return [name, "not running".to_owned(), String::new()],
        Some(entry) if entry.is_busy => format!("in use by {}", text::clean(&entry.user)),
        Some(entry) if !entry.is_yours && !entry.user.is_empty() => "free".to_owned(),
        _ if !speaker.asked_room.is_empty() => "getting ready".to_owned(),
        _ if !speaker.sounds => "silent".to_owned(),
        _ if speaker.room == room => "has the sound".to_owned(),
        _ => match room_names.get(&speaker.room) {
            Some(name) => format!("sounds in '{}'", text::clean(name)),
            None => "sounds in another room".to_owned(),
        },
    };
    let volume = if speaker.muted { "muted".to_owned() } else { format!("{}%", speaker.volume) };
    [name, state, volume]
}

/// Whose it is or who else may use it, if it is shared.
pub fn sharing(speaker: &Speaker, house: &[HouseSpeaker]) -> Option<String> {
    let words = match in_house(speaker, house)? {
        entry if !entry.is_own => format!("shared by {}", entry.owner),
        entry if entry.shared_with.is_empty() => return None,
        entry => format!("shared with {}", entry.shared_with.join(", ")),
    };
    Some(text::clean(&words))
}

/// The last takeover, unless that person has given the speaker up since.
pub fn lasting_takeover(list: &SpeakerList) -> Option<&Takeover> {
    let takeover = list.takeover.as_ref()?;
    let mut named = list.house.iter().filter(|speaker| speaker.name == takeover.speaker).peekable();
    let is_withdrawn = named.peek().is_none();
    let lasts = is_withdrawn
        || named.any(|speaker| speaker.user == takeover.by || speaker.owner == takeover.by);
    lasts.then_some(takeover)
}

pub fn takeover(takeover: &Takeover) -> String {
    text::clean(&format!("{} has taken over {}", takeover.by, takeover.speaker))
}

pub fn json(speaker: &Speaker, house: &[HouseSpeaker]) -> Value {
    let Speaker { id, name, device, room, sounds, at_ms, volume, muted, .. } = speaker;
    let mut object = json!({
        "type": "speaker", "id": id, "title": name, "name": name, "device": device, "room": room,
        "sounds": sounds, "since_ms": at_ms, "volume": volume, "muted": muted,
    });
    if let Some(entry) = in_house(speaker, house) {
        object["house"] = json!({
            "id": entry.id, "owner": entry.owner, "running": entry.is_running, "user": entry.user,
            "busy": entry.is_busy, "shared_with": entry.shared_with,
        });
    }
    object
}

/// The first device of each name: a person counts once.
pub fn one_each(here: &[Listener]) -> Vec<Listener> {
    let mut seen = BTreeSet::new();
    here.iter().filter(|&listener| seen.insert(listener.user.as_str())).cloned().collect()
}
