//! A room with live sound. The unit tests of each crate that displays it include this file.

use std::sync::Arc;

use jam_proto::event::{Event, EventKind};
use jam_proto::ids::{EntryId, Revision, RoomCode};
use jam_proto::live::{Change, Live};
use jam_proto::room::Room;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1 as wire;

pub(crate) const STREAM: EntryId = EntryId(50);

/// Bob starts the station Radio One in `room`. Returns the event.
pub(crate) fn start_station(room: &mut Room) -> Event {
    let at = room.last_effective();
    let live = wire::LiveSound {
        stream: STREAM.0,
        kind: "station".into(),
        name: "Radio One".into(),
        by: "bob".into(),
        delay_ms: 8_000,
        from: at.0,
        ..wire::LiveSound::default()
    };
    let live = Arc::new(Live::from_wire(&live).expect("valid live sound"));
    let kind = EventKind::LiveChanged { change: Change::Started, live, problem: String::new() };
    let revision = Revision(room.revision().0 + 1);
    let event = Event { revision, stamp: at, effective_at: at, by: "bob".into(), kind };
    room.apply(&event).expect("it is the next one");
    event
}

pub(crate) fn empty_room() -> Room {
    let kind = EventKind::Created { code: RoomCode::from_random(7), name: "Attic".into() };
    let at = SharedTime(0);
    let by = "bob".into();
    let created = Event { revision: Revision(1), stamp: at, effective_at: at, by, kind };
    Room::begin(&created).expect("it begins a room")
}
