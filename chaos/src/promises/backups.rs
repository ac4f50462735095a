//! Checks that a backup contains everything that was acknowledged before it, and that a cluster
//! restored from it has the rooms as they were at one log index.
//!
//! The expected rooms are rebuilt here from the events of the old log. The check therefore relies
//! neither on the encoding of backups nor on the restore code.

use jam_proto::event::{Event, EventKind};
use jam_proto::room::Room;
use jam_proto::wire::v1::{self, RoomSnapshot};
use prost::Message;

use super::operations::operations;
use super::replay::{Replay, RoomReplay};
use super::verdict::{Findings, Verdict};
use crate::history::{Answer, Digest, History, Request, Restore, Restored, RestoredRoom, What};

/// Checks a history in which backups were restored.
pub fn check(history: &History, replay: &Replay<'_>) -> Verdict {
    let mut findings = Findings::default();
    for (record, recorded) in history.records.iter().enumerate() {
        let What::Restore(restore) = &recorded.what else { continue };
        findings.count_check();

        let Ok(restored) = &restore.restored else {
            findings.violated(restore.to_string(), [record]);
            continue;
        };
        if replay.open().is_some() || !replay.log().contains_key(&restore.index) {
            findings.inconclusive(format!(
                "the log is not known up to the backup at {}",
                restore.index
            ));
            continue;
        }

        let backup = format!("the backup at log entry {}", restore.index);
        for (what, answered) in missing_requests(history, replay, restore, restored) {
            let what = format!("{backup} lacks {what}, which was acknowledged before it");
            findings.violated(what, [answered, record]);
        }
        for difference in room_differences(replay, restore.index, restored) {
            findings.violated(format!("in the cluster from {backup}, {difference}"), [record]);
        }
    }

    findings.verdict("no backup was restored")
}

/// Whether the history contains a restore to check.
pub fn is_recorded(history: &History) -> bool {
    history.records.iter().any(|record| matches!(record.what, What::Restore(_)))
}

/// Describes each request that was acknowledged before a backup but is missing from it, with the
/// record of its answer.
fn missing_requests(
    history: &History,
    replay: &Replay<'_>,
    restore: &Restore,
    restored: &Restored,
) -> Vec<(String, usize)> {
    let lacking = operations(history).into_iter().filter_map(|operation| {
        let (record, answer) = operation.answered?;
        if history.records[record].at_ns >= restore.began_ns {
            return None;
        }

        let what = match (operation.request, answer) {
            (Request::Upload { track }, Answer::Stored) if !restored.songs.contains(track) => {
                format!("song {}", track.short())
            }
            (Request::Command { session, number, .. }, Answer::Reply(_)) => {
                let first = &replay.steps()[*replay.command(&session.0, *number).first()?];
                if first.index <= restore.index {
                    return None;
                }
                format!("a command of {}", operation.client)
            }
            _ => return None,
        };
        Some((what, record))
    });
    lacking.collect()
}

/// Describes each way in which the restored rooms differ from the rooms at log index `index`.
fn room_differences(replay: &Replay<'_>, index: u64, restored: &Restored) -> Vec<String> {
    let mut differences = Vec::new();
    let mut rooms: Vec<_> = restored.rooms.iter().collect();

    for (code, events) in replay.rooms() {
        let Some(expected) = room_at(replay, events, index) else { continue };
        match rooms.iter().position(|room| room.code == code) {
            None => differences.push(format!("room {code} is missing")),
            Some(at) => {
                let room = rooms.remove(at);
                if let Err(why) = compare(expected, room) {
                    differences.push(format!("room {code} {why}"));
                }
            }
        }
    }

    differences.extend(rooms.iter().map(|room| format!("room {} is one too many", room.code)));
    differences
}

/// Rebuilds a room as it was at a log index. Returns `None` if it did not exist then.
fn room_at(replay: &Replay<'_>, room: &RoomReplay, index: u64) -> Option<Room> {
    let before = room.events.values().filter(|(_, step)| replay.steps()[*step].index <= index);
    let mut events = before.map(|(event, _)| Event::from_wire(event).expect("the replay made it"));
    let mut room = Room::begin(&events.next()?)?;

    for event in events {
        if event.kind == EventKind::Closed {
            return None;
        }
        room.apply(&event).expect("the replay made them in order");
    }
    Some(room)
}

/// Compares a restored room with the expected one. The only change that a new cluster may make is
/// to begin a new clock epoch.
fn compare(mut expected: Room, room: &RestoredRoom) -> Result<(), String> {
    let mut states = vec![Digest::of_room(&expected)];
    let revision = expected.revision().0;

    for bytes in &room.events {
        let event = v1::Event::decode(bytes.0.as_slice()).ok();
        let event = event.and_then(|event| Event::from_wire(&event).ok());
        let bump = event.filter(|event| matches!(event.kind, EventKind::EpochBumped { .. }));
        let bump = bump.ok_or("was changed by more than a new clock epoch")?;
        expected.apply(&bump).map_err(|_| format!("does not go on from revision {revision}"))?;
        states.push(Digest::of_room(&expected));
    }

    for (node, bytes) in (1..).zip(&room.snapshots) {
        // A snapshot that cannot be decoded counts as empty, and so matches no state.
        let snapshot = RoomSnapshot::decode(bytes.0.as_slice()).unwrap_or_default();
        if !states.contains(&Digest::of_snapshot(&snapshot)) {
            return Err(format!("is not at node {node} what it was at revision {revision}"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::story::{Story, TRACK, code};
    use super::*;
    use crate::history::Hex;

    /// Takes a correct backup of the story's current state.
    fn back_up(story: &mut Story) -> (Restore, Restored) {
        story.wait_ms(1);
        let room = story.shard.room(&code()).expect("stories have one").to_wire();
        let snapshots = vec![Hex(room.encode_to_vec())];
        let rooms = vec![RestoredRoom { code: room.code, snapshots, events: Vec::new() }];
        let restored = Restored { rooms, songs: vec![Hex(TRACK.to_wire())] };
        let (began_ns, index) = (story.now_ns, story.index);
        (Restore { began_ns, index, restored: Ok(restored.clone()) }, restored)
    }

    #[test]
    fn a_restored_cluster_has_what_was_acknowledged_before_its_backup() {
        let mut story = Story::begin();
        let (old, old_rooms) = back_up(&mut story);
        story.enqueue("ann");
        let (new, new_rooms) = back_up(&mut story);
        let checked = |restore: Restore| {
            let mut history = story.history.clone();
            history.push(story.now_ns, What::Restore(Box::new(restore)));
            check(&history, &Replay::of(&history))
        };
        let with = |restored| checked(Restore { restored, ..new.clone() });

        checked(old.clone()).assert_held();
        checked(new.clone()).assert_held();
        checked(Restore { began_ns: new.began_ns, ..old }).assert_broken("lacks a command of ann");
        with(Ok(old_rooms)).assert_broken("is not at node 1 what it was at revision 2");
        with(Ok(Restored { songs: Vec::new(), ..new_rooms.clone() })).assert_broken("lacks song");
        with(Ok(Restored { rooms: Vec::new(), ..new_rooms })).assert_broken("is missing");
        with(Err("torn".to_owned())).assert_broken("can't be restored: torn");
    }
}
