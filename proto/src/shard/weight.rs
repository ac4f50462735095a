//! The *weight* of rooms: an estimate of their memory, in bytes.
//!
//! Every node keeps the whole state in memory, also after a restart. Anybody who may create rooms
//! and queue songs could fill that memory, so all rooms together may weigh no more than
//! [`Cap::StateMib`]. The weights are round numbers above what a room and an entry take in memory
//! and in a snapshot. Pieces of timelines, tracks and sessions are not weighed, because they have
//! limits of their own.
//!
//! Only additions by people are refused. A repeating queue grows by itself, as its songs enter the
//! history and are queued again, so the rooms may reach twice the limit.

use super::Core;
use crate::command::Rejection;
use crate::event::EventKind;
use crate::room::Room;
use crate::rules::MemberChange;
use crate::settings::Cap;

/// The weight of a room without entries, including its name.
pub const ROOM_BYTES: u64 = 1024;
/// The weight of an entry without its tags, which it shares with its track. An entry with its own
/// title also weighs its tags.
pub const ENTRY_BYTES: u64 = 256;

/// The unit of [`Cap::StateMib`].
pub(super) const MIB_BYTES: u64 = 1 << 20;

/// The weight of a room.
pub(super) fn of(room: &Room) -> u64 {
    ROOM_BYTES + ENTRY_BYTES * room.entries_kept() as u64 + room.own_bytes()
}

/// Roughly the weight that an event adds, if it is of a kind that is refused when the rooms are
/// full.
pub(super) fn added_by(kind: &EventKind) -> Option<u64> {
    match kind {
        EventKind::Created { .. } => Some(ROOM_BYTES),
        EventKind::Enqueued { entry, .. } => Some(ENTRY_BYTES + entry.own_bytes()),
        EventKind::Noted { text, .. } if text.is_empty() => None,
        EventKind::Noted { .. }
        | EventKind::Voted { .. }
        | EventKind::MemberChanged { change: MemberChange::Role(_) | MemberChange::Ban, .. } => {
            Some(ENTRY_BYTES)
        }
        _ => None,
    }
}

impl Core {
    /// The rejection to give if `more` bytes would take the rooms over their limit.
    pub(super) fn refusal_to_grow(&self, more: u64) -> Option<Rejection> {
        let limit = self.settings.cap(Cap::StateMib) as u64 * MIB_BYTES;
        (self.rooms_weight + more > limit).then_some(Rejection::StateFull { limit })
    }
}

#[cfg(test)]
mod tests {
    use log::log_entry::Op;

    use super::*;
    use crate::command::{Command, Reply, RoomCommand};
    use crate::ids::{EntryId, RoomCode, SessionId, TrackId};
    use crate::level::FeatureLevel;
    use crate::limits;
    use crate::shard::{Outcome, Shard};
    use crate::time::{Flicks, SharedTime};
    use crate::wire::log::v1 as log;
    use crate::wire::v1::Track;

    const TRACK: TrackId = TrackId([1; 32]);
    const ENQUEUE: Command = Command::Enqueue { track: TRACK, next: false, title: String::new() };

    /// A cluster with a track, a session and a room, in which one song is queued.
    struct Cluster {
        shard: Shard,
        sent: u64,
        now: SharedTime,
    }

    impl Cluster {
        fn new(level: FeatureLevel) -> Self {
            let mut cluster = Self { shard: Shard::default(), sent: 0, now: SharedTime(0) };
            let level = level.0;
            cluster.apply(Op::RaiseLevel(log::RaiseLevel { level }));
            let session = SessionId([1; 16]).to_wire();
            let open = log::OpenSession { session, user: "ann".to_owned(), ..Default::default() };
            cluster.apply(Op::OpenSession(open));
            cluster.register("song", "Album");
            assert_eq!(cluster.send(1, create()).rejection, None);
            assert_eq!(cluster.send(1, ENQUEUE).rejection, None);
            cluster
        }

        fn apply(&mut self, op: Op) -> Outcome {
            let level = self.shard.level().max(crate::level::needed(&op)).0;
            let stamp = self.now.0;
            let entry = log::LogEntry {
                proposed_stamp: stamp,
                proposed_effective: stamp,
                level,
                op: Some(op),
            };
            self.shard.apply(1, &entry).outcome
        }

        fn register(&mut self, title: &str, album: &str) -> Outcome {
            let track = Track {
                id: TRACK.to_wire(),
                title: title.to_owned(),
                album: album.to_owned(),
                frames: 48_000,
                sample_rate: 48_000,
                ..Default::default()
            };
            self.apply(Op::RegisterTrack(log::RegisterTrack {
                track: Some(track),
                holders: vec![],
            }))
        }

        fn send(&mut self, room: u64, command: Command) -> Reply {
            self.sent += 1;
            let session = SessionId([1; 16]);
            let room = RoomCode::from_random(room);
            let command = RoomCommand { session, number: self.sent, room, command };
            match self.apply(Op::Command(command.to_wire())) {
                Outcome::Command(reply) => reply,
                other => panic!("{other:?}"),
            }
        }

        /// Pretends that other rooms use up the limit except for `left` bytes.
        fn fill_except(&mut self, left: u64) {
            self.shard.core.rooms_weight = limits::ROOMS_BYTES_MAX - left;
        }

        fn restored(&self) -> Shard {
            Shard::from_wire(&self.shard.to_wire()).expect("its own snapshot")
        }
    }

    fn create() -> Command {
        Command::Create { name: "Kitchen".to_owned() }
    }

    #[test]
    fn when_the_rooms_are_full_only_additions_are_refused() {
        let mut cluster = Cluster::new(FeatureLevel::BOUNDED);
        let full = Some(Rejection::StateFull { limit: limits::ROOMS_BYTES_MAX });
        cluster.fill_except(ROOM_BYTES - 1);
        assert_eq!(cluster.send(2, create()).rejection, full);
        cluster.fill_except(ENTRY_BYTES);
        assert_eq!(cluster.send(1, ENQUEUE).rejection, None);
        assert_eq!(cluster.shard.held(), limits::ROOMS_BYTES_MAX);
        assert_eq!(cluster.send(1, ENQUEUE).rejection, full);

        let first = EntryId(1);
        let second = EntryId(2);
        for command in [
            Command::Play { entry: Some(first) },
            Command::Seek { entry: first, position: Flicks(7) },
            Command::Rename { name: "Attic".to_owned() },
            Command::Skip { entry: first },
            Command::Back { entry: Some(second) },
            Command::Pause { entry: Some(first) },
            Command::Remove { entry: second },
        ] {
            assert_eq!(cluster.send(1, command.clone()).rejection, None, "{command:?}");
        }
        assert_eq!(cluster.shard.held(), limits::ROOMS_BYTES_MAX, "the timeline still has it");
        assert_eq!(cluster.send(1, ENQUEUE).rejection, full);

        cluster.now = SharedTime(Flicks::from_secs(60).0);
        assert_eq!(cluster.send(1, Command::Rename { name: "Hall".to_owned() }).rejection, None);
        assert_eq!(cluster.shard.held(), limits::ROOMS_BYTES_MAX - ENTRY_BYTES);
        assert_eq!(cluster.send(1, ENQUEUE).rejection, None);
        assert_eq!(cluster.send(1, ENQUEUE).rejection, full);
        assert_eq!(cluster.send(1, Command::Clear).rejection, None);
        assert_eq!(cluster.send(1, ENQUEUE).rejection, None);
    }

    #[test]
    fn below_its_feature_level_the_weight_is_not_limited() {
        let mut cluster = Cluster::new(FeatureLevel::GUARDED);
        cluster.fill_except(0);
        assert_eq!(cluster.send(1, ENQUEUE).rejection, None);
        assert_eq!(cluster.send(2, create()).rejection, None);

        let level = FeatureLevel::BOUNDED.0;
        cluster.apply(Op::RaiseLevel(log::RaiseLevel { level }));
        let full = Some(Rejection::StateFull { limit: limits::ROOMS_BYTES_MAX });
        assert_eq!(cluster.send(1, ENQUEUE).rejection, full);
    }

    #[test]
    fn an_entry_with_a_title_of_its_own_weighs_its_tags() {
        let mut cluster = Cluster::new(FeatureLevel::NAMED);
        let empty = cluster.shard.held();
        let enqueue_titled =
            |title: &str| Command::Enqueue { track: TRACK, next: false, title: title.to_owned() };
        assert_eq!(cluster.send(1, enqueue_titled("song")).rejection, None);
        assert_eq!(cluster.shard.held(), empty + ENTRY_BYTES, "that is its track's title");

        let own = 256 + ("other".len() + "Album".len()) as u64;
        cluster.fill_except(ENTRY_BYTES + own - 1);
        let full = Some(Rejection::StateFull { limit: limits::ROOMS_BYTES_MAX });
        assert_eq!(cluster.send(1, enqueue_titled("other")).rejection, full);

        cluster.shard.core.rooms_weight = empty + ENTRY_BYTES;
        assert_eq!(cluster.send(1, enqueue_titled("other")).rejection, None);
        assert_eq!(cluster.shard.held(), empty + 2 * ENTRY_BYTES + own);
        assert_eq!(cluster.restored(), cluster.shard);
        assert_eq!(cluster.send(1, Command::Clear).rejection, None);
        assert_eq!(cluster.shard.held(), empty);
    }

    #[test]
    fn a_track_with_an_overlong_tag_is_ignored() {
        let mut cluster = Cluster::new(FeatureLevel::BOUNDED);
        let long = "x".repeat(limits::TAG_BYTES_MAX + 1);
        assert_eq!(cluster.register(&long, ""), Outcome::Nothing);
        let mut cluster = Cluster::new(FeatureLevel::GUARDED);
        assert!(matches!(cluster.register(&long, ""), Outcome::Track(_)), "the old rule");
    }

    #[test]
    fn a_snapshot_holds_the_tags_of_a_track_once() {
        let mut cluster = Cluster::new(FeatureLevel::GUARDED);
        let full = cluster.shard.to_wire();
        let of = |snapshot: &log::ShardSnapshot| snapshot.rooms[0].current.clone().expect("a song");
        assert_eq!((of(&full).title.as_str(), of(&full).frames), ("song", 48_000));
        assert_eq!(cluster.restored(), cluster.shard);

        let level = FeatureLevel::BOUNDED.0;
        cluster.apply(Op::RaiseLevel(log::RaiseLevel { level }));
        let short = cluster.shard.to_wire();
        assert_eq!((of(&short).title.as_str(), of(&short).frames), ("", 0));
        let again = cluster.restored();
        assert_eq!(again, cluster.shard);
        let room = again.room(&RoomCode::from_random(1)).expect("it is there");
        let entry = room.entry(EntryId(1)).expect("it is queued");
        assert!(
            std::sync::Arc::ptr_eq(&entry.song, &again.core.songs[&TRACK]),
            "it shares the tags"
        );

        // An entry from a time when the track had other tags keeps its own tags.
        let mut other = full.clone();
        other.level = level;
        let current = other.rooms[0].current.as_mut().expect("a song");
        current.title = "another title".to_owned();
        let kept = Shard::from_wire(&other).expect("it can be read").to_wire();
        assert_eq!(of(&kept), of(&other));
        let without_tracks = log::ShardSnapshot { tracks: Vec::new(), ..short };
        assert!(Shard::from_wire(&without_tracks).is_err());
    }
}
