//! The leader closes rooms that nobody has listened to or edited for a while, if an operator
//! has set that time.
//!
//! Presence is not in the log. So the leader marks a room as heard, at most once a day, and the
//! next leader continues from that mark.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use jam_proto::ids::RoomCode;
use jam_proto::room::Room;
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{ExpireRoom, MarkHeard};
use tokio::time::Instant;

use crate::time::leader_jobs::{Job, Leader, Needs};
use crate::time::presence::Presence;

const DAY: Duration = Duration::from_secs(24 * 3600);
/// A listener who stays for less than this may go unnoticed.
const POLL_INTERVAL: Duration = Duration::from_secs(30);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The number of rooms that are checked, and their proposals awaited, before the job yields.
const BATCH_ROOMS: usize = 64;

/// When rooms expire.
#[derive(Clone, Copy, Debug)]
pub struct Expiry {
    /// `None`: never. Rooms are marked all the same, because a time may be set later.
    after: Option<Duration>,
    /// How often a room is marked as heard: daily, unless rooms expire within a few days.
    mark_every: Duration,
}

impl Expiry {
    /// Lets rooms expire that have been unused for `after`.
    pub fn after(after: Option<Duration>) -> Self {
        Self { after, mark_every: after.map_or(DAY, |after| DAY.min(after / 4)) }
    }

    /// Returns the seconds until a room expires, once half of its time has passed.
    pub fn expires_in_secs(self, state: &Shard, code: &RoomCode, now: SharedTime) -> Option<u64> {
        let after = self.after?;
        let idle = idle_for(state, code, now).filter(|idle| *idle >= after / 2)?;
        Some(after.saturating_sub(idle).as_secs())
    }

    /// Returns the operation that is due for a room, if any. `people` returns the number of people
    /// listening, if that is known.
    fn due(
        self,
        state: &Shard,
        room: &Room,
        now: SharedTime,
        people: impl FnOnce() -> Option<usize>,
    ) -> Option<Op> {
        let code = room.code();
        let revision = room.revision().0;
        let idle = idle_for(state, code, now).filter(|idle| *idle >= self.mark_every)?;
        if people()? > 0 {
            return Some(Op::MarkHeard(MarkHeard { room: code.to_string() }));
        }
        let used = state.last_used(code)?.0;
        // Somebody may have listened after the last mark, until the next one was due.
        let has_expired = idle >= self.after? + self.mark_every;
        has_expired.then(|| Op::ExpireRoom(ExpireRoom { room: code.to_string(), revision, used }))
    }
}

/// Marks the rooms that are heard, and closes those that have expired.
pub struct ExpireRooms {
    pub expiry: Expiry,
    pub presence: Arc<Presence>,
}

impl Job for ExpireRooms {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        POLL_INTERVAL.min(self.expiry.mark_every / 2)
    }

    async fn run(&mut self, leader: &Leader) {
        let Self { expiry, presence } = self;
        let Leader { group, clock } = leader;
        let state = group.read(Shard::clone);
        let mut rooms = state.rooms().peekable();
        while leader.has(Self::NEEDS) && rooms.peek().is_some() {
            let mut proposals = Vec::new();
            for (code, room) in rooms.by_ref().take(BATCH_ROOMS) {
                let due =
                    expiry.due(&state, room, clock.now(), || presence.people(code, Instant::now()));
                proposals.extend(due.map(|op| group.propose(op, PROPOSE_TIMEOUT)));
            }
            if let Some(error) = join_all(proposals).await.into_iter().find_map(Result::err) {
                tracing::debug!(%error, "could not mark a room as active, or let it expire");
            }
            tokio::task::yield_now().await;
        }
    }
}

fn idle_for(state: &Shard, code: &RoomCode, now: SharedTime) -> Option<Duration> {
    let idle = state.aged(now).since(state.last_used(code)?);
    u64::try_from(idle.as_nanos()).ok().map(Duration::from_nanos)
}

#[cfg(test)]
mod tests {
    use jam_proto::command::{Command, RoomCommand};
    use jam_proto::ids::SessionId;
    use jam_proto::level::{FeatureLevel, needed};
    use jam_proto::time::Flicks;
    use jam_proto::wire::log::v1::{LogEntry, OpenSession, RaiseLevel};

    use super::*;

    fn with_room(room: RoomCode) -> Shard {
        let session = SessionId([1; 16]);
        let open =
            OpenSession { session: session.to_wire(), user: "Ann".into(), ..Default::default() };
        let command = Command::Create { name: "Kitchen".into() };
        let create = RoomCommand { session, number: 1, room, command };
        let raise = RaiseLevel { level: FeatureLevel::CURRENT.0 };

        let mut state = Shard::default();
        for op in [Op::RaiseLevel(raise), Op::OpenSession(open), Op::Command(create.to_wire())] {
            state.apply(1, &LogEntry { level: needed(&op).0, op: Some(op), ..Default::default() });
        }
        state
    }

    #[test]
    fn an_unused_room_expires_only_if_a_time_is_set() {
        let code = RoomCode::from_random(1);
        let state = with_room(code.clone());
        let room = state.room(&code).expect("it was created");
        let in_a_year = SharedTime(Flicks::from_secs(365 * 24 * 3600).0);
        let due =
            |after, people| Expiry::after(after).due(&state, room, in_a_year, || Some(people));

        assert!(matches!(due(Some(90 * DAY), 0), Some(Op::ExpireRoom(_))));
        assert!(due(None, 0).is_none());
        assert!(matches!(due(None, 1), Some(Op::MarkHeard(_))));
        assert_eq!(Expiry::after(None).expires_in_secs(&state, &code, in_a_year), None);
    }
}
