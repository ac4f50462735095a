//! Formats the events of a room as text and as JSON.

use jam_listener::print::{live, text};
use jam_proto::event::{Event, EventKind};
use jam_proto::ids::EntryId;
use jam_proto::live::Hold;
use jam_proto::room::Room;
use jam_proto::rules::MemberChange;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::CopyFailure;
use serde_json::{Value, json};

/// If a new clock epoch sets a room back by more than this, the cluster has had an outage.
const OUTAGE_MIN: Flicks = Flicks::from_secs(3);

/// Whether an event changes nothing that a person could notice.
pub(crate) fn is_internal(event: &Event) -> bool {
    matches!(event.kind, EventKind::FadePlanned { .. } | EventKind::TrackReplaced(_))
}

/// Describes an event in a sentence. `room` supplies the names of songs.
pub fn event_text(event: &Event, room: Option<&Room>) -> String {
    let who = if event.by.is_empty() { "the cluster".to_owned() } else { text::clean(&event.by) };
    let song = |id: &EntryId| {
        if let Some(live) = room.and_then(Room::live).filter(|live| live.stream == *id) {
            return text::clean(&live.name);
        }
        let entry = room.and_then(|room| room.entry(*id));
        entry.as_ref().map_or_else(|| format!("entry {id}"), text::entry_song)
    };

    match &event.kind {
        EventKind::Created { name, .. } => format!("{who} made the room {}", text::clean(name)),
        EventKind::Enqueued { entry, .. } => format!("{who} added {}", text::entry_song(entry)),
        EventKind::Removed { entry } => format!("{who} removed {}", song(entry)),
        EventKind::Moved { entry, .. } => format!("{who} moved {}", song(entry)),
        EventKind::Retagged { entry } => format!("{} has new tags", text::entry_song(entry)),
        EventKind::TrackReplaced(_) => "a song has been copied".to_owned(),
        EventKind::CutShort { entry, failure: CopyFailure::Offline } => {
            format!("{} ends early, because its music folder went offline", song(entry))
        }
        EventKind::CutShort { entry, .. } => {
            format!("{} ends early, because its file is damaged or gone", song(entry))
        }
        EventKind::Cleared => format!("{who} cleared the queue"),
        EventKind::Played => format!("{who} pressed play"),
        EventKind::Paused { nobody_listening: true } => "paused: nobody was listening".to_owned(),
        EventKind::Paused { nobody_listening: false } => format!("{who} paused"),
        EventKind::Sought { position, .. } => format!("{who} moved to {}", text::clock(*position)),
        EventKind::Skipped { entry } => format!("{who} skipped {}", song(entry)),
        EventKind::WentBack { entry } => format!("{who} went back to {}", song(entry)),
        EventKind::Renamed { name } => format!("{who} named the room {}", text::clean(name)),
        EventKind::AuthorChanged { now, .. } => {
            format!("somebody is called {} now", text::clean(now))
        }
        EventKind::Jumped { entry } => format!("{who} switched to {}", song(entry)),
        EventKind::Shuffled { .. } => format!("{who} shuffled the queue"),
        EventKind::RepeatChanged { repeat } => format!("{who} {}", text::repeating(*repeat)),
        EventKind::Voted { entry, votes, needed } => {
            let outcome = if votes >= needed { ", so it is skipped" } else { "" };
            format!(
                "{who} voted to skip {}: {}{outcome}",
                song(entry),
                text::tally(*votes as usize, *needed)
            )
        }
        EventKind::VoteWithdrawn { entry } => {
            format!("{who} withdrew the vote to skip {}", song(entry))
        }
        EventKind::LiveChanged { change, live, problem } => {
            live::changed(&event.by, *change, live, problem)
        }
        EventKind::FadePlanned { fade: Some(_) } => "the next fade is planned".to_owned(),
        EventKind::FadePlanned { fade: None } => "no fade is planned".to_owned(),
        EventKind::OrderChanged => "the order of the songs changed".to_owned(),
        EventKind::Noted { entry, text } => format!("{who} {}", text::noted(&song(entry), text)),
        EventKind::Configured(setting) => format!("{who} {}", text::configured(*setting)),
        EventKind::MemberChanged { person, change } => match (change, *person == event.by) {
            (MemberChange::Role(role), true) => format!("{who} joined as {}", text::role(*role)),
            (MemberChange::Kick, true) => format!("{who} left the room"),
            _ => format!("{who} {}", text::member_changed(person, *change)),
        },
        EventKind::Closed if event.by.is_empty() => "the room has expired".to_owned(),
        EventKind::Closed => format!("{who} closed the room"),
        EventKind::EpochBumped { floor, .. } if event.stamp.since(*floor) > OUTAGE_MIN => {
            "the cluster is back, and the room resumes where it was last heard".to_owned()
        }
        EventKind::EpochBumped { epoch, .. } => {
            format!("the cluster's clock was reset (epoch {epoch})")
        }
    }
}

/// The JSON object for an event.
pub fn event_json(event: &Event) -> Value {
    let (what, entry) = match &event.kind {
        EventKind::Created { .. } => ("created", None),
        EventKind::Enqueued { entry, .. } => ("enqueued", Some(entry.id)),
        EventKind::Removed { entry } => ("removed", Some(*entry)),
        EventKind::Moved { entry, .. } => ("moved", Some(*entry)),
        EventKind::Retagged { entry } => ("retagged", Some(entry.id)),
        EventKind::TrackReplaced(_) => ("track_replaced", None),
        EventKind::CutShort { entry, .. } => ("cut_short", Some(*entry)),
        EventKind::Cleared => ("cleared", None),
        EventKind::Played => ("played", None),
        EventKind::Paused { .. } => ("paused", None),
        EventKind::Sought { entry, .. } => ("sought", Some(*entry)),
        EventKind::Skipped { entry } => ("skipped", Some(*entry)),
        EventKind::WentBack { entry } => ("went_back", Some(*entry)),
        EventKind::EpochBumped { .. } => ("epoch_bumped", None),
        EventKind::Renamed { .. } => ("renamed", None),
        EventKind::Jumped { entry } => ("jumped", Some(*entry)),
        EventKind::AuthorChanged { .. } => ("author_changed", None),
        EventKind::Shuffled { .. } => ("shuffled", None),
        EventKind::RepeatChanged { .. } => ("repeat", None),
        EventKind::Voted { entry, .. } => ("voted", Some(*entry)),
        EventKind::Noted { entry, .. } => ("noted", Some(*entry)),
        EventKind::Configured(_) => ("configured", None),
        EventKind::MemberChanged { .. } => ("member_changed", None),
        EventKind::Closed => ("closed", None),
        EventKind::LiveChanged { live, .. } => ("live_changed", Some(live.stream)),
        EventKind::FadePlanned { fade } => ("fade_planned", fade.map(|fade| fade.incoming)),
        EventKind::OrderChanged => ("order_changed", None),
        EventKind::VoteWithdrawn { entry } => ("vote_withdrawn", Some(*entry)),
    };

    let mut value = json!({
        "event": what,
        "by": event.by.name(),
        "entry": entry.map(|entry| entry.0),
        "revision": event.revision.0,
        "effective_at_ns": event.effective_at.as_nanos(),
    });
    for (field, detail) in details(&event.kind) {
        value[field] = detail;
    }
    value
}

/// The fields that only some kinds of events have.
fn details(kind: &EventKind) -> Vec<(&'static str, Value)> {
    match kind {
        EventKind::Created { name, .. } | EventKind::Renamed { name } => {
            vec![("name", json!(name))]
        }
        EventKind::Voted { votes, needed, .. } => vec![
            ("votes", json!(votes)),
            ("needed", json!(needed)),
            ("skipped", json!(votes >= needed)),
        ],
        EventKind::Noted { text, .. } => vec![("note", json!(text))],
        EventKind::Configured(setting) => {
            vec![("setting", json!(setting.name())), ("value", json!(setting.value()))]
        }
        EventKind::MemberChanged { person, change } => vec![
            ("person", json!(person.name())),
            ("person_id", json!(text::id(person))),
            ("change", json!(change.as_str())),
        ],
        EventKind::LiveChanged { change, live, problem } => vec![
            ("change", json!(change.as_str())),
            ("kind", json!(live.kind.as_str())),
            ("name", json!(live.name)),
            ("hold", json!(live.hold.map(Hold::as_str))),
            ("problem", json!((!problem.is_empty()).then_some(problem))),
        ],
        _ => Vec::new(),
    }
}
