//! The parameters of a household simulation, and the state that its clients share with the checker.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use jam_proto::ids::{RoomCode, TrackId};

use crate::history::seed::Stream;

/// 07:00 UTC on a day of 2030.
pub(super) const DUE_UNIX: u64 = 1_901_170_800;

/// The parameters of one simulation, which are drawn from its seed.
#[derive(Clone, Debug)]
pub(super) struct Case {
    pub nodes: u64,
    /// The alarm names the speaker. Otherwise it has to wake `jam host`.
    pub names_speaker: bool,
    pub loan: Loan,
    /// How many songs are queued before the alarm.
    pub requests: usize,
    /// The owner calls the last song, which puts all requests but the current one aside.
    pub calls_last_song: bool,
    /// The owner hands the room over to the housemate after saving the alarm.
    pub hands_over: bool,
    /// When the speaker is killed, in seconds after the alarm is due.
    pub speaker_leaves: Option<f64>,
    /// When the speaker is restarted, in seconds after the alarm is due.
    pub speaker_returns: Option<f64>,
    /// When the leader is killed, in seconds after the alarm is due.
    pub leader_dies: Option<f64>,
}

/// Whether a housemate has borrowed the speaker before the alarm, and the state of the room that it
/// is in then.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loan {
    None,
    Paused,
    Playing,
}

impl Case {
    /// Draws a case. The loan and the handover follow from the seed's remainder, so that a dozen
    /// consecutive seeds cover them all.
    pub fn draw(seed: u64) -> Self {
        let mut draws = Stream::new(seed, "household");
        let nodes = if draws.one_in(2) { 3 } else { 1 };
        // A speaker that leaves less than six seconds before the alarm is still listed by the
        // cluster.
        let speaker_leaves = draws.one_in(2).then(|| -1.0 - draws.below(10) as f64);
        let returns = speaker_leaves.is_some() && !draws.one_in(3);
        let loses_leader = nodes == 3 && draws.one_in(2);

        Self {
            nodes,
            names_speaker: draws.one_in(2),
            loan: [Loan::None, Loan::Paused, Loan::Playing][(seed % 3) as usize],
            requests: draws.below(4) as usize,
            calls_last_song: draws.one_in(2),
            hands_over: seed % 12 == 11,
            speaker_leaves,
            speaker_returns: returns.then(|| draws.within(1..=80) as f64),
            leader_dies: loses_leader.then(|| draws.within(-2_000..=3_000) as f64 / 1e3),
        }
    }

    /// Whether nothing keeps the alarm from its speaker.
    pub fn can_be_heard(&self) -> bool {
        let is_gone = self.speaker_leaves.is_some() && self.speaker_returns.is_none();
        // A restart ends a loan, and an alarm takes back a speaker of its owner if it names it.
        let is_busy =
            self.loan == Loan::Playing && !self.names_speaker && self.speaker_leaves.is_none();
        !is_gone && !is_busy && !self.hands_over
    }
}

/// The alarm's room, and the state that the household's clients share with the checker.
#[derive(Clone)]
pub(super) struct Home {
    pub room: RoomCode,
    facts: Arc<Mutex<Facts>>,
}

#[derive(Default)]
pub(super) struct Facts {
    /// The access token of the speaker's owner, once she has one.
    pub token: Option<String>,
    /// The songs that were queued before the alarm.
    pub requests: Vec<TrackId>,
    /// The household has finished its preparations, and the alarm is saved.
    pub is_set_up: bool,
    /// The speaker has taken the sound of the alarm's room.
    pub has_sound: bool,
    /// The room is playing a song, according to the newest state of any node. A real player would
    /// learn this from the room's events.
    pub has_music: bool,
}

impl Home {
    pub fn new(room: RoomCode) -> Self {
        Self { room, facts: Arc::default() }
    }

    pub fn facts(&self) -> MutexGuard<'_, Facts> {
        self.facts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
