//! A random log: events give the same rooms everywhere, retries change nothing, and snapshots are
//! complete.
#![no_main]

use std::collections::BTreeMap;

use jam_fuzz::{Action, Log};
use jam_proto::command::Reply;
use jam_proto::event::{Event, Repeat};
use jam_proto::ids::RoomCode;
use jam_proto::room::Room;
use jam_proto::shard::{Outcome, Shard};
use jam_proto::time::{Flicks, SharedTime};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|actions: Vec<Action>| {
    let (mut shard, mut log) = (Shard::default(), Log::default());
    let mut followed: BTreeMap<RoomCode, Room> = BTreeMap::new();
    for action in &actions {
        let revision = |code: &RoomCode| shard.room(code).map_or(0, |room| room.revision().0);
        let Some(entry) = log.entry(action, revision) else { continue };
        let before = shard.last_stamp();
        let applied = shard.apply(1, &entry);
        assert!(shard.last_stamp() > before);
        if let Outcome::Command(reply) = &applied.outcome {
            assert_eq!(Reply::from_wire(&reply.to_wire()).as_ref(), Ok(reply));
        }
        for (code, events) in &applied.events {
            for event in events {
                let event = Event::from_wire(&event.to_wire()).expect("what was made can be sent");
                match followed.get_mut(code) {
                    Some(room) => room.apply(&event).expect("events follow each other"),
                    None => {
                        drop(followed.insert(code.clone(), Room::begin(&event).expect("it begins")))
                    }
                }
            }
        }
    }
    for (code, room) in shard.rooms() {
        assert_eq!(followed.get(code), Some(room));
        check_timeline(room, SharedTime(log.now()));
        check_timeline(room, room.last_effective());
        assert!(shard.orders().order_at(shard.view(), code, SharedTime(log.now())).is_some());
    }
    assert_eq!(Shard::from_wire(&shard.to_wire()).as_ref(), Ok(&shard));
});

/// Checks that the timeline has no gap, and ends unless the room repeats.
fn check_timeline(room: &Room, now: SharedTime) {
    let mut ends = None;
    let spans_max = room.entries() + jam_proto::limits::PIECES_MAX + 2;
    let repeats = room.repeat() != Repeat::Off;
    for (count, span) in room.spans(now).take(spans_max + 2).enumerate() {
        assert!(repeats || count <= spans_max);
        assert!(ends.is_none_or(|end| end == span.from));
        ends = span.until;
    }
    let sounding = room.at(now);
    assert!(sounding.entry.is_none_or(|entry| sounding.position <= entry.length()));
    assert!(sounding.position >= Flicks::ZERO);
    room.queue_at(now);
}
