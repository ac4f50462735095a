//! Which song people mean when they skip one.
//!
//! Someone else's skip may take effect a tenth of a second before this user presses the key. Nobody decides against a song in
//! that time, so the key press was meant for the previous song. Thus two people who skip the same song cause only one skip.

use jam_proto::event::Entry;
use jam_proto::ids::EntryId;
use jam_proto::room::{Action, Room};
use jam_proto::time::{Flicks, SharedTime};

/// The time that a person takes from hearing something to pressing a key. Simple reactions take about 220 ms, and 384 ms if
/// something must be recognised first (Laming 1968, in R. J. Kosinski, "A Literature Review on Reaction Time").
const REACTION: Flicks = Flicks::from_millis(300);

/// The song that `user` means by a skip at `now`, or `None` if no song is current.
pub fn meant_by_skip(room: &Room, user: &str, now: SharedTime) -> Option<Entry> {
    let skipped =
        room.last_action().filter(|last| last.what == Action::Skipped && last.by.name() != user);
    match skipped.filter(|last| now < last.at + REACTION) {
        Some(last) => room.at(last.at - Flicks(1)).entry,
        None => room.current_at(now).entry,
    }
}

/// What `user` means by a skip at `now`: the live sound, or else the song of [`meant_by_skip`].
pub fn id_meant_by_skip(room: &Room, user: &str, now: SharedTime) -> Option<EntryId> {
    match room.current_live() {
        Some(live) => Some(live.stream),
        None => meant_by_skip(room, user, now).map(|entry| entry.id),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use jam_proto::event::{Event, EventKind, Song};
    use jam_proto::ids::{Revision, RoomCode, TrackId};
    use jam_proto::loudness::Gain;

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

    #[test]
    fn a_skip_just_after_another_users_skip_means_the_same_song() {
        let created = EventKind::Created { code: RoomCode::from_random(7), name: "Attic".into() };
        let kinds = [created, queued(1), queued(2), EventKind::Played];
        let skipped = EventKind::Skipped { entry: EntryId(1) };
        let events = (1..).zip(kinds.into_iter().chain([skipped])).map(|(revision, kind)| {
            let stamp = at(1000 * revision as i64);
            let revision = Revision(revision);
            Event { revision, stamp, effective_at: stamp, by: "ann".into(), kind }
        });
        let mut events = events.collect::<Vec<_>>().into_iter();
        let mut room = Room::begin(&events.next().expect("the first")).expect("it begins a room");
        events.for_each(|event| room.fold(&event).expect("they follow each other"));
        let meant = |user, ms| meant_by_skip(&room, user, at(ms)).map(|entry| entry.id.0);
        // The skip is heard from 5 s on.
        assert_eq!([4_999, 5_000, 5_299, 5_300].map(|ms| meant("bob", ms)), [1, 1, 1, 2].map(Some));
        assert_eq!([4_999, 5_000].map(|ms| meant("ann", ms)), [2, 2].map(Some), "one's own");
    }
}
