use super::*;
use jam_proto::event::EventKind;
use jam_proto::time::SharedTime;
use prost::Message;

fn code(bits: u64) -> RoomCode {
    RoomCode::from_random(bits)
}

fn event(revision: u64) -> Event {
    Event {
        revision: Revision(revision),
        stamp: SharedTime(0),
        effective_at: SharedTime(0),
        by: "".into(),
        kind: EventKind::Played,
    }
}

/// Applies one log entry that produces `count` events in a room.
fn apply(hub: &WatchHub, index: u64, room: u64, first: u64, count: u64) {
    let events = (first..first + count).map(event).collect();
    hub.applied(index, &[(code(room), events)]);
}

fn revisions_after(watcher: &mut Subscription, cursor: u64) -> Vec<u64> {
    watcher.all_after(cursor).iter().map(|batch| batch.last).collect()
}

#[test]
fn resumes_after_any_entry_that_is_kept() {
    let hub = Arc::new(WatchHub::default());
    apply(&hub, 1, 1, 1, 1);
    apply(&hub, 2, 1, 2, 2);
    apply(&hub, 3, 1, 4, 1);
    let mut watcher = hub.subscribe(&code(1), Revision(4));
    assert_eq!(revisions_after(&mut watcher, 0), [1, 3, 4]);
    assert_eq!(revisions_after(&mut watcher, 1), [3, 4]);
    assert_eq!(watcher.next(2), Next::Missed, "an entry's events come together");
    assert_eq!(watcher.next(4), Next::UpToDate { applied: 3 });
    assert_eq!(watcher.next(5), Next::Ahead);
}

#[test]
fn watchers_get_the_applied_index() {
    let hub = Arc::new(WatchHub::default());
    apply(&hub, 7, 1, 1, 2);
    let mut watcher = hub.subscribe(&code(1), Revision(2));
    let Next::Batch(batch) = watcher.next(0) else { panic!("expected a batch") };
    let message = v1::WatchMessage::decode(batch.message.slice(5..)).expect("a message");
    let Some(Kind::Events(events)) = message.kind else { panic!("events") };
    assert_eq!((events.events.len(), events.index), (2, 7));
    apply(&hub, 8, 2, 1, 1);
    assert_eq!(watcher.next(2), Next::UpToDate { applied: 8 });
    // A leader's first entry is empty, but still advances the index.
    hub.applied(9, &[]);
    assert_eq!(watcher.next(2), Next::UpToDate { applied: 9 });
}

#[tokio::test]
async fn a_new_event_wakes_the_watcher() {
    let hub = Arc::new(WatchHub::default());
    let mut watcher = hub.subscribe(&code(1), Revision(7));
    assert_eq!(watcher.next(7), Next::UpToDate { applied: 0 });
    apply(&hub, 9, 1, 8, 1);
    watcher.changed().await;
    assert_eq!(revisions_after(&mut watcher, 7), [8]);
    assert_eq!(watcher.next(6), Next::Missed, "that precedes the history");
}

#[test]
fn a_room_keeps_its_last_entries() {
    let hub = Arc::new(WatchHub::default());
    let mut watcher = hub.subscribe(&code(1), Revision(0));
    let count = ROOM_BATCHES_MAX as u64 + 10;
    (1..=count).for_each(|revision| apply(&hub, revision, 1, revision, 1));
    assert_eq!(watcher.next(9), Next::Missed);
    assert_eq!(revisions_after(&mut watcher, 10), Vec::from_iter(11..=count));
}

#[test]
fn all_rooms_together_are_bounded() {
    let hub = Arc::new(WatchHub::default());
    let rooms = BATCHES_MAX as u64 + 5;
    (1..=rooms).for_each(|room| apply(&hub, room, room, 1, 1));
    assert_eq!(hub.lock().feeds.len(), BATCHES_MAX);
    let mut oldest = hub.subscribe(&code(1), Revision(1));
    assert_eq!(oldest.next(0), Next::Missed);
    assert_eq!(oldest.next(1), Next::UpToDate { applied: rooms });
    drop(oldest);
    assert_eq!(hub.lock().feeds.len(), BATCHES_MAX);
    assert_eq!(hub.watchers(), 0);
}

#[test]
fn a_watcher_that_stops_reading_is_dropped() {
    let hub = Arc::new(WatchHub::default());
    let slow = hub.subscribe(&code(1), Revision(0));
    let quick = hub.subscribe(&code(1), Revision(0));
    let idle = hub.subscribe(&code(1), Revision(0));
    assert!(slow.note_request() && quick.note_request() && idle.note_request());
    slow.note_delivery();
    quick.note_delivery();
    let later = Instant::now() + SLOW_TIMEOUT;
    assert_eq!(hub.drop_slow(Instant::now()), 0);
    assert!(quick.note_request(), "it has taken its message");
    assert_eq!(hub.drop_slow(later), 1);
    assert_eq!(
        (slow.note_request(), quick.note_request(), idle.note_request()),
        (false, true, true)
    );
    assert_eq!(hub.drop_slow(later), 0, "once");
    drop((slow, quick, idle));
    assert_eq!(hub.drop_slow(later), 0);
    assert_eq!((hub.watchers(), hub.lock().watchers.len()), (0, 0));
}

#[test]
fn a_replaced_state_sends_watchers_to_the_snapshot() {
    let hub = Arc::new(WatchHub::default());
    apply(&hub, 1, 1, 1, 3);
    let mut watcher = hub.subscribe(&code(1), Revision(3));
    hub.replaced(100, &Shard::default());
    assert_eq!(watcher.next(3), Next::Ahead, "the room is not in that state (yet)");
    apply(&hub, 101, 2, 1, 1);
    drop(watcher);
    assert_eq!(hub.lock().feeds.len(), 1);
}
