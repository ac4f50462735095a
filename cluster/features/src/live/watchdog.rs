//! The leader ends live sound whose sender is gone. It also returns a room to its station when the
//! requests are over, and to its music after a clip.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_engine::time::presence::Presence;
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::live::Kind;
use jam_proto::phrase;
use jam_proto::phrase::Phrased;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::ChangeLive;
use jam_proto::wire::log::v1::change_live::Kind as Change;
use tokio::time::Instant;

use super::relay::{Key, Relay};

/// The end of even the shortest clip must be committed before a bridge, which plays ahead, gets
/// there.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const SENDER_TIMEOUT: Duration = Duration::from_secs(15);
/// A station reconnects meanwhile, and its server may take that long to restart.
const STATION_TIMEOUT: Duration = Duration::from_secs(60);
/// After a longer break between two rounds, this node was not leading or not running, and may have
/// missed pushes.
const BREAK_MAX: Duration = Duration::from_secs(3);

/// The suffix of a station's problem for as long as the station is tried again.
const RECONNECTING: &str = "; reconnecting";

pub struct Watchdog {
    relay: Arc<Relay>,
    presence: Arc<Presence>,
    /// Since when this leader has expected the sender of each stream.
    expected: BTreeMap<Key, Instant>,
    last_round: Instant,
}

impl Watchdog {
    pub fn new(relay: Arc<Relay>, presence: Arc<Presence>) -> Self {
        Self { relay, presence, expected: BTreeMap::new(), last_round: Instant::now() }
    }

    /// The changes that end the streams whose sender has been silent for too long.
    fn overdue(&mut self, state: &Shard) -> Vec<ChangeLive> {
        let now = Instant::now();
        let mut earlier = std::mem::take(&mut self.expected);
        if now > self.last_round + BREAK_MAX {
            earlier.clear();
        }

        let mut overdue = Vec::new();
        for (room, live) in state.live().live_rooms(state.core()) {
            let is_station = live.kind == Kind::Station;
            if is_station && !room.is_sounding() {
                continue;
            }

            let key = Key { room: room.code().clone(), stream: live.stream };
            let since = earlier.get(&key).copied().unwrap_or(now);
            let activity = self.relay.activity(&key);
            let silence = |last: Option<Instant>| {
                now.saturating_duration_since(since.max(last.unwrap_or(since)))
            };

            if is_station && silence(activity.new_chunk_at) >= STATION_TIMEOUT {
                overdue.push(key.failure(&final_problem(activity.problem)));
            } else if !is_station && silence(activity.pushed_at) >= SENDER_TIMEOUT {
                overdue.push(key.change(Change::SenderGone(true)));
            }
            self.expected.insert(key, since);
        }
        overdue
    }
}

/// A station's problem for as long as the station is tried again.
pub(crate) fn reconnecting(why: Phrased) -> Phrased {
    // The advice after the cause is for somebody who has just typed the address.
    let cause = why.english.split(';').next().unwrap_or_default();
    phrase!(reconnecting, "{cause}{RECONNECTING}").after(why)
}

/// Why a station is given up, given its last report. This undoes [`reconnecting`].
fn final_problem(Phrased { english, phrase }: Phrased) -> Phrased {
    if english.is_empty() {
        return phrase!(station_timed_out, "the station sent no sound for a minute");
    }
    if phrase.id != "reconnecting" {
        return Phrased { english, phrase };
    }
    Phrased::new(english.trim_end_matches(RECONNECTING), *phrase.before.unwrap_or_default())
}

impl Job for Watchdog {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    fn clean_up(&mut self) {
        self.relay.sweep();
    }

    async fn run(&mut self, leader: &Leader) {
        let state = leader.group.read(Shard::clone);
        let mut changes = self.overdue(&state);
        let now = leader.clock.now();
        let ahead = |room: &RoomCode| self.presence.furthest_ahead(room);
        let ending = state.live().ending_interruptions(state.view(), state.orders(), now, ahead);
        for (room, at) in ending {
            changes.push(Key { room, stream: EntryId(0) }.change(Change::EndInterruption(at.0)));
        }
        self.last_round = Instant::now();

        let proposals = changes.into_iter().map(|change| self.relay.propose(change));
        join_all(Vec::from_iter(proposals)).await;
    }
}
