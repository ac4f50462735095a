//! A backup has all that was acknowledged before it, and a cluster that is restored from it has the
//! rooms of one place in the log.
//!
//! The rooms are folded here from the events of the old log. So neither a backup's encoding nor a
//! restore vouches for itself.

use jam_proto::event::{Event, EventKind};
use jam_proto::room::Room;
use jam_proto::wire::v1::{self, RoomSnapshot};
use prost::Message;

use super::operations::operations;
use super::replay::{Replay, RoomReplay};
use super::verdict::{Findings, Verdict};
use crate::history::{Answer, Digest, History, Request, Restore, Restored, RestoredRoom, What};

/// Judges a history in which backups were restored.
pub fn judge(history: &History, replay: &Replay<'_>) -> Verdict {
    let mut found = Findings::default();
    for (record, one) in history.records.iter().enumerate() {
        let What::Restore(restore) = &one.what else { continue };
        found.judged();
        let Ok(restored) = &restore.restored else {
            found.broken(restore.to_string(), [record]);
            continue;
        };
        if replay.open().is_some() || !replay.log().contains_key(&restore.index) {
            found.open(format!("the log is not known up to the backup at {}", restore.index));
            continue;
        }
        let backup = format!("the backup at log entry {}", restore.index);
        for (what, answered) in forgotten(history, replay, restore, restored) {
            let what = format!("{backup} lacks {what}, which was acknowledged before it");
            found.broken(what, [answered, record]);
        }
        for wrong in wrong_rooms(replay, restore.index, restored) {
            found.broken(format!("in the cluster from {backup}, {wrong}"), [record]);
        }
    }
    found.verdict("no backup was restored")
}

/// Whether a history tells of this promise at all.
pub fn is_told(history: &History) -> bool {
    history.records.iter().any(|record| matches!(record.what, What::Restore(_)))
}

/// What was acknowledged before a backup and is not in it, with the record of each answer.
fn forgotten(
    history: &History,
    replay: &Replay<'_>,
    restore: &Restore,
    restored: &Restored,
) -> Vec<(String, usize)> {
    let lacking = operations(history).into_iter().filter_map(|operation| {
        let is_before =
            |(record, _): &(usize, _)| history.records[*record].at_ns < restore.began_ns;
        let (record, answer) = operation.answered.filter(is_before)?;
        let what = match (operation.request, answer) {
            (Request::Upload { track }, Answer::Stored) if !restored.songs.contains(track) => {
                format!("song {}", track.short())
            }
            (Request::Command { session, number, .. }, Answer::Reply(_)) => {
                let first = &replay.steps()[*replay.command(&session.0, *number).first()?];
                (first.index > restore.index)
                    .then(|| format!("a command of {}", operation.client))?
            }
            _ => return None,
        };
        Some((what, record))
    });
    lacking.collect()
}

fn wrong_rooms(replay: &Replay<'_>, index: u64, restored: &Restored) -> Vec<String> {
    let (mut wrong, mut rooms) = (Vec::new(), restored.rooms.iter().collect::<Vec<_>>());
    for (code, events) in replay.rooms() {
        let Some(due) = room_at(replay, events, index) else { continue };
        match rooms.iter().position(|room| room.code == code) {
            None => wrong.push(format!("room {code} is missing")),
            Some(at) => wrong.extend(
                compare(due, rooms.remove(at)).err().map(|why| format!("room {code} {why}")),
            ),
        }
    }
    wrong.extend(rooms.iter().map(|room| format!("room {} is one too many", room.code)));
    wrong
}

/// `None`: there was no such room then.
fn room_at(replay: &Replay<'_>, room: &RoomReplay, index: u64) -> Option<Room> {
    let before = room.events.values().filter(|(_, step)| replay.steps()[*step].index <= index);
    let mut events = before.map(|(event, _)| Event::from_wire(event).expect("the replay made it"));
    let mut room = Room::begin(&events.next()?)?;
    for event in events {
        if event.kind == EventKind::Closed {
            return None;
        }
        room.fold(&event).expect("the replay made them in order");
    }
    Some(room)
}

/// A new cluster begins a new clock epoch, and does nothing else to a room.
fn compare(mut due: Room, room: &RestoredRoom) -> Result<(), String> {
    let mut states = vec![Digest::of_room(&due)];
    let revision = due.revision().0;
    for bytes in &room.events {
        let event = v1::Event::decode(bytes.0.as_slice()).ok();
        let event = event.and_then(|event| Event::from_wire(&event).ok());
        let bump = event.filter(|event| matches!(event.kind, EventKind::EpochBumped { .. }));
        let bump = bump.ok_or("was changed by more than a new clock epoch")?;
        due.fold(&bump).map_err(|_| format!("does not go on from revision {revision}"))?;
        states.push(Digest::of_room(&due));
    }
    for (node, bytes) in (1..).zip(&room.snapshots) {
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

    /// A true backup of a story as it stands.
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
        let judged = |restore: Restore| {
            let mut history = story.history.clone();
            history.push(story.now_ns, What::Restore(Box::new(restore)));
            judge(&history, &Replay::of(&history))
        };
        let with = |restored| judged(Restore { restored, ..new.clone() });
        judged(old.clone()).assert_held();
        judged(new.clone()).assert_held();
        judged(Restore { began_ns: new.began_ns, ..old }).assert_broken("lacks a command of ann");
        with(Ok(old_rooms)).assert_broken("is not at node 1 what it was at revision 2");
        with(Ok(Restored { songs: Vec::new(), ..new_rooms.clone() })).assert_broken("lacks song");
        with(Ok(Restored { rooms: Vec::new(), ..new_rooms })).assert_broken("is missing");
        with(Err("torn".to_owned())).assert_broken("can't be restored: torn");
    }
}
