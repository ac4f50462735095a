//! Notices that the current song has got its copy in place of a provisional track.

use jam_proto::event::Entry;
use jam_proto::room::Room;

/// The current entry, before and after it got another track.
pub(super) struct Replaced {
    pub old: Entry,
    pub new: Entry,
}

impl Replaced {
    /// Only current entries are compared, because the ids of repeats to come may go to other songs.
    pub fn between(before: &Room, after: &Room) -> Option<Self> {
        let at = after.last_effective();
        let old = before.at(at).entry?;
        let new = after.at(at).entry?;
        (old.id == new.id && old.track != new.track).then_some(Self { old, new })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use jam_proto::event::{Event, EventKind, Repeat, Song};
    use jam_proto::ids::{EntryId, Revision, RoomCode, TrackId};
    use jam_proto::loudness::Gain;
    use jam_proto::time::SharedTime;
    use jam_proto::wire::v1::Track;

    use super::*;

    fn event(revision: u64, kind: EventKind) -> Event {
        let at = SharedTime(1000 * revision as i64);
        Event { revision: Revision(revision), stamp: at, effective_at: at, by: "ann".into(), kind }
    }

    fn queued(id: EntryId, track: u8) -> EventKind {
        let length = Track { frames: 100_000, sample_rate: 1000, ..Track::default() };
        let song = Arc::new(Song::of(TrackId([track; 32]), &length));
        let entry = Entry { id, song, added_by: "ann".into(), gain: Gain(0) };
        EventKind::Enqueued { entry, before: None }
    }

    fn after(room: &Room, kinds: impl IntoIterator<Item = EventKind>) -> Room {
        let mut room = room.clone();
        for kind in kinds {
            room.apply(&event(room.revision().0 + 1, kind)).expect("it follows");
        }
        room
    }

    #[test]
    fn only_another_track_of_the_current_entry_is_a_replacement() {
        let created = EventKind::Created { code: RoomCode::from_random(7), name: "Attic".into() };
        let empty = Room::begin(&event(1, created)).expect("it begins a room");
        let repeating = |track| {
            let repeat = EventKind::RepeatChanged { repeat: Repeat::One };
            after(&empty, [queued(EntryId(1), track), EventKind::Played, repeat])
        };
        let before = repeating(1);

        let replaced = Replaced::between(&before, &repeating(2)).expect("a replacement");
        assert_eq!([replaced.old.track, replaced.new.track], [1, 2].map(|it| TrackId([it; 32])));

        let id = EntryId(3);
        assert!(before.entry(id).is_some(), "a repeat to come has this id");
        let jumped = after(&before, [queued(id, 2), EventKind::Jumped { entry: id }]);
        assert!(Replaced::between(&before, &jumped).is_none());
    }
}
