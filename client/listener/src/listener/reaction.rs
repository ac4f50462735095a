//! Which song people mean when they skip one.
//!
//! Someone else's skip may take effect a tenth of a second before this user presses the key. Nobody
//! decides against a song in that time, so the key press was meant for the previous song. Thus two
//! people who skip the same song cause only one skip.

use jam_proto::event::Entry;
use jam_proto::ids::EntryId;
use jam_proto::live::Live;
use jam_proto::room::{Action, Room};
use jam_proto::time::{Flicks, SharedTime};

/// The time that a person takes from hearing something to pressing a key. Simple reactions take
/// about 220 ms, and 384 ms if something must be recognised first (Laming 1968, in R. J. Kosinski,
/// "A Literature Review on Reaction Time").
const REACTION: Flicks = Flicks::from_millis(300);

/// When somebody else's skip takes effect, if `user` cannot have reacted to it at `now`.
fn unnoticed_skip(room: &Room, user: &str, now: SharedTime) -> Option<SharedTime> {
    let skipped =
        room.last_action().filter(|last| last.what == Action::Skipped && last.by.name() != user);
    skipped.map(|last| last.at).filter(|at| now < *at + REACTION)
}

/// The song that `user` means by a skip at `now`. Returns `None` if no song is current, or if they
/// mean live sound that was just skipped.
pub fn meant_by_skip(room: &Room, user: &str, now: SharedTime) -> Option<Entry> {
    let Some(at) = unnoticed_skip(room, user, now) else { return room.current_at(now).entry };

    let before = room.at(at - Flicks(1));
    // A skip that leaves a paused song current has ended the live sound for which that song waited.
    let after = room.at(at).entry.map(|entry| entry.id);
    before.entry.filter(|entry| before.playing || Some(entry.id) != after)
}

/// The live sound that `user` means by a skip at `now`. A station to which somebody else's skip has
/// just returned is not meant.
pub fn live_meant_by_skip<'a>(room: &'a Room, user: &str, now: SharedTime) -> Option<&'a Live> {
    let skipped_at = unnoticed_skip(room, user, now);
    room.current_live().filter(|live| skipped_at.is_none_or(|at| live.from < at))
}

/// What `user` means by a skip at `now`: the live sound, or else the song of [`meant_by_skip`].
pub fn id_meant_by_skip(room: &Room, user: &str, now: SharedTime) -> Option<EntryId> {
    match live_meant_by_skip(room, user, now) {
        Some(live) => Some(live.stream),
        None => meant_by_skip(room, user, now).map(|entry| entry.id),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use jam_proto::event::{Event, EventKind, Song};
    use jam_proto::ids::{Revision, RoomCode, TrackId};
    use jam_proto::live::Change;
    use jam_proto::loudness::Gain;
    use jam_proto::wire::v1::LiveSound;

    use super::*;

    fn at(ms: i64) -> SharedTime {
        SharedTime(Flicks::from_millis(ms).0)
    }

    fn queued(id: u64) -> EventKind {
        let song = Song {
            track: TrackId([id as u8; 32]),
            title: format!("song {id}"),
            artist: String::new(),
            album: String::new(),
            album_artist: String::new(),
            frames: 48_000 * 60,
            sample_rate: 48_000,
            own_gain: None,
            titled: false,
        };
        let id = EntryId(id);
        let added_by = "ann".into();
        let entry = Entry { id, song: Arc::new(song), added_by, gain: Gain(0) };
        EventKind::Enqueued { entry, before: None }
    }

    /// A change of the station with the stream id 3, which starts or is interrupted at `from_ms`.
    fn station(change: Change, from_ms: i64) -> EventKind {
        let is_held = change == Change::Held;
        let live = LiveSound {
            stream: 3,
            kind: "station".into(),
            by: "ann".into(),
            delay_ms: 8_000,
            from: at(from_ms).0,
            until: is_held.then_some(at(from_ms).0),
            hold: if is_held { "interrupted" } else { "" }.into(),
            resumes_queue: true,
            ..LiveSound::default()
        };
        let live = Arc::new(Live::from_wire(&live).expect("valid live sound"));
        EventKind::LiveChanged { change, live, problem: String::new() }
    }

    /// Song 1 plays from 4 s on. The `later` events are Ann's, and take effect at their times in
    /// ms.
    fn room_with<const N: usize>(later: [(i64, EventKind); N]) -> Room {
        let created = EventKind::Created { code: RoomCode::from_random(7), name: "Attic".into() };
        let kinds = [created, queued(1), queued(2), EventKind::Played];
        let timed = [1_000, 2_000, 3_000, 4_000].into_iter().zip(kinds).chain(later);
        let events = (1..).zip(timed).map(|(revision, (ms, kind))| {
            let stamp = at(ms);
            let revision = Revision(revision);
            Event { revision, stamp, effective_at: stamp, by: "ann".into(), kind }
        });

        let mut events = events.collect::<Vec<_>>().into_iter();
        let mut room = Room::begin(&events.next().expect("the first")).expect("it begins a room");
        for event in events {
            room.apply(&event).expect("they follow each other");
        }
        room
    }

    #[test]
    fn a_skip_just_after_another_users_skip_spares_what_follows_or_precedes_a_station() {
        let started = || (5_000, station(Change::Started, 5_000));
        let meant = |room: &Room| {
            [7_299, 7_300].map(|ms| id_meant_by_skip(room, "bob", at(ms)).map(|id| id.0))
        };
        let ended = room_with([started(), (7_000, station(Change::Skipped, 5_000))]);
        assert_eq!(meant(&ended), [None, Some(1)]);
        let resumed = room_with([
            started(),
            (6_000, station(Change::Held, 6_000)),
            (7_000, EventKind::Skipped { entry: EntryId(1) }),
            (7_000, station(Change::Resumed, 7_000)),
        ]);
        assert_eq!(meant(&resumed), [Some(1), Some(3)]);
    }

    #[test]
    fn a_skip_just_after_another_users_skip_means_the_same_song() {
        let room = room_with([(5_000, EventKind::Skipped { entry: EntryId(1) })]);
        let meant = |user, ms| meant_by_skip(&room, user, at(ms)).map(|entry| entry.id.0);
        // The skip is heard from 5 s on.
        assert_eq!([4_999, 5_000, 5_299, 5_300].map(|ms| meant("bob", ms)), [1, 1, 1, 2].map(Some));
        assert_eq!([4_999, 5_000].map(|ms| meant("ann", ms)), [2, 2].map(Some), "one's own");
    }
}
