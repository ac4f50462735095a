//! The leader commits the current time when nothing else has been committed for a while.
//!
//! If every node's clock file is lost, the log's timestamps are the only record of the time, and
//! frequent marks keep short the music that is repeated. A new epoch also begins at most two hours
//! after the last timestamp, so there must be one every hour.

use std::time::Duration;

use jam_proto::shard::Shard;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::TimeMark;
use jam_proto::wire::log::v1::log_entry::Op;

use crate::time::leader_jobs::{Job, Leader, Needs};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const MARK_TIMEOUT: Duration = Duration::from_secs(2);
/// The interval while a room plays. At most this much music is repeated if every clock file is
/// lost. Ten log entries a minute would be a sixth of what one busy host produces.
const PLAYING_EVERY: Flicks = Flicks::from_secs(10);
/// The interval while no room plays, when nothing can be repeated. It is half of how far a new
/// epoch may jump ahead.
const IDLE_EVERY: Flicks = Flicks::from_secs(3600);

/// The job that commits time marks, once the feature level supports them.
#[derive(Default)]
pub struct MarkTime {
    /// The last stamp, if no room was found playing after it. None can start without a log entry.
    quiet_since: Option<SharedTime>,
}

impl Job for MarkTime {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    async fn run(&mut self, Leader { group, clock }: &Leader) {
        let shard = group.read(Shard::clone);
        let now = clock.now();
        let stamp = shard.last_stamp();
        let silent = now.since(shard.last_stamp());
        if self.quiet_since == Some(stamp) && silent < IDLE_EVERY {
            return;
        }
        if !is_due(&shard, now) {
            self.quiet_since = (silent >= PLAYING_EVERY).then_some(stamp);
        } else if let Err(error) = group.propose(Op::TimeMark(TimeMark {}), MARK_TIMEOUT).await {
            tracing::debug!(%error, "could not commit a time mark; will retry");
        }
    }
}

/// Whether a time mark should be committed.
fn is_due(shard: &Shard, now: SharedTime) -> bool {
    let silent = now.since(shard.last_stamp());
    let plays = || {
        let mut sounding = shard.rooms().map(|(_, room)| room.at(now));
        sounding.any(|sounding| sounding.playing && sounding.entry.is_some())
    };
    silent >= IDLE_EVERY || (silent >= PLAYING_EVERY && plays())
}

#[cfg(test)]
mod tests {
    use jam_proto::command::{Command, RoomCommand};
    use jam_proto::ids::{EntryId, RoomCode, SessionId, TrackId};
    use jam_proto::level::{self, FeatureLevel};
    use jam_proto::wire::log::v1 as log;
    use jam_proto::wire::v1::Track;

    use super::*;

    fn at(secs: i64) -> SharedTime {
        SharedTime(Flicks::from_secs(secs).0)
    }

    fn apply(shard: &mut Shard, secs: i64, op: Op) {
        let stamp = at(secs).0;
        let level = level::needed(&op).0;
        let entry =
            log::LogEntry { proposed_stamp: stamp, proposed_effective: stamp, level, op: Some(op) };
        shard.apply(1, &entry);
    }

    /// A room with a song of a minute, stamped at 10 s.
    fn with_room() -> Shard {
        let mut shard = Shard::default();
        let level = FeatureLevel::CURRENT.0;
        apply(&mut shard, 10, Op::RaiseLevel(log::RaiseLevel { level }));
        let session = SessionId([1; 16]);
        let track = TrackId([2; 32]);
        let user = "ann".to_owned();
        let open = log::OpenSession { session: session.to_wire(), user, ..Default::default() };
        apply(&mut shard, 10, Op::OpenSession(open));
        let id = track.to_wire();
        let frames = 60 * 48_000;
        let sample_rate = 48_000;
        let song = Track { id, frames, sample_rate, bytes: 1, ..Default::default() };
        let register = log::RegisterTrack { track: Some(song), ..Default::default() };
        apply(&mut shard, 10, Op::RegisterTrack(register));
        let room = RoomCode::parse("ABCD-EFGH-JKMN").expect("a valid code");
        let commands = [
            Command::Create { name: "Attic".to_owned() },
            Command::Enqueue { track, next: false, title: String::new() },
            Command::Play { entry: Some(EntryId(1)) },
        ];
        for (number, command) in (1..).zip(commands) {
            let command = RoomCommand { session, number, room: room.clone(), command };
            apply(&mut shard, 10, Op::Command(command.to_wire()));
        }
        shard
    }

    #[test]
    fn a_mark_is_due_every_ten_seconds_while_playing_and_otherwise_hourly() {
        let shard = with_room();
        assert!(!is_due(&shard, at(19)));
        assert!(is_due(&shard, at(21)));
        // The song has ended, and the room waits for the next one.
        assert!(!is_due(&shard, at(80)));
        assert!(!is_due(&shard, at(3600)));
        assert!(is_due(&shard, at(3611)));
        let mut marked = shard;
        apply(&mut marked, 21, Op::TimeMark(TimeMark {}));
        assert!(!is_due(&marked, at(30)));
    }
}
