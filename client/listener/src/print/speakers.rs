//! A speaker in words and as JSON.

use std::collections::BTreeSet;

use jam_proto::wire::v1::{HouseSpeaker, Listener, Speaker, SpeakerList, Takeover};
use serde_json::{Value, json};

use super::text;

/// The user's running players, and then the house speakers that are not among them. One that is off
/// is shown only if it is shared.
pub fn rows(list: &SpeakerList) -> Vec<Speaker> {
    let others = list.house.iter().filter(|it| list.speakers.iter().all(|row| row.house != it.id));
    let shown = others.filter(|it| it.is_running || !it.is_own || !it.shared_with.is_empty());
    let shown = shown.map(|it| Speaker {
        id: it.id.clone(),
        name: it.name.clone(),
        room: it.room.clone(),
        sounds: !it.user.is_empty(),
        volume: it.volume,
        muted: it.muted,
        house: it.id.clone(),
        ..Default::default()
    });
    list.speakers.iter().cloned().chain(shown).collect()
}

pub fn in_house<'a>(speaker: &Speaker, house: &'a [HouseSpeaker]) -> Option<&'a HouseSpeaker> {
    house.iter().find(|it| it.id == speaker.house)
}

/// Its name, its state as seen from a room, and its volume.
pub fn cells(speaker: &Speaker, house: &[HouseSpeaker], room: &str) -> [String; 3] {
    let name = text::clean(&speaker.name);
    let state = match in_house(speaker, house) {
        Some(it) if !it.is_running => return [name, "not running".to_owned(), String::new()],
        Some(it) if it.is_busy => format!("in use by {}", text::clean(&it.user)),
        Some(it) if !it.is_yours && !it.user.is_empty() => "free".to_owned(),
        _ if !speaker.asked_room.is_empty() => "getting ready".to_owned(),
        _ if !speaker.sounds => "silent".to_owned(),
        _ if speaker.room == room => "has the sound".to_owned(),
        _ => "sounds in another room".to_owned(),
    };
    let volume = if speaker.muted { "muted".to_owned() } else { format!("{}%", speaker.volume) };
    [name, state, volume]
}

/// Whose it is or who else may use it, if it is shared.
pub fn sharing(speaker: &Speaker, house: &[HouseSpeaker]) -> Option<String> {
    let words = match in_house(speaker, house)? {
        it if !it.is_own => format!("shared by {}", it.owner),
        it if it.shared_with.is_empty() => return None,
        it => format!("shared with {}", it.shared_with.join(", ")),
    };
    Some(text::clean(&words))
}

/// The last takeover, unless that person has given the speaker up since.
pub fn lasting_takeover(list: &SpeakerList) -> Option<&Takeover> {
    let takeover = list.takeover.as_ref()?;
    let mut named = list.house.iter().filter(|it| it.name == takeover.speaker).peekable();
    let is_withdrawn = named.peek().is_none();
    let lasts = is_withdrawn || named.any(|it| it.user == takeover.by || it.owner == takeover.by);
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
    if let Some(it) = in_house(speaker, house) {
        object["house"] = json!({
            "id": it.id, "owner": it.owner, "running": it.is_running, "user": it.user, "busy": it.is_busy,
            "shared_with": it.shared_with,
        });
    }
    object
}

/// The first device of each name: a person counts once.
pub fn one_each(here: &[Listener]) -> Vec<Listener> {
    let mut seen = BTreeSet::new();
    here.iter().filter(|&listener| seen.insert(listener.user.as_str())).cloned().collect()
}
