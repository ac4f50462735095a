//! What a seed draws for a household, and what its machines share with the run.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use jam_proto::ids::{RoomCode, TrackId};

use crate::history::seed::Stream;

/// 07:00 UTC on a day of 2030.
pub(super) const DUE_UNIX: u64 = 1_901_170_800;

/// What a seed draws.
#[derive(Clone, Debug)]
pub(super) struct Case {
    pub nodes: u64,
    /// Otherwise the alarm has to wake `jam host`.
    pub names_speaker: bool,
    pub loan: Loan,
    pub requests: usize,
    /// The last song puts all requests but the current one aside.
    pub calls_last_song: bool,
    pub hands_over: bool,
    /// Seconds after the time is due, as are the next two.
    pub speaker_leaves: Option<f64>,
    pub speaker_returns: Option<f64>,
    pub leader_dies: Option<f64>,
}

/// What a housemate does with the speaker before the alarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loan {
    None,
    Paused,
    Playing,
}

impl Case {
    pub fn draw(seed: u64) -> Self {
        let mut draws = Stream::new(seed, "household");
        let nodes = if draws.one_in(2) { 3 } else { 1 };
        // Within six seconds of the time, the cluster still lists the speaker.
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
        // A restart ends a loan, and the owner's time takes a speaker that it names.
        let is_busy =
            self.loan == Loan::Playing && !self.names_speaker && self.speaker_leaves.is_none();
        !is_gone && !is_busy && !self.hands_over
    }
}

/// What the household's machines and the run share.
#[derive(Clone)]
pub(super) struct Home {
    pub room: RoomCode,
    facts: Arc<Mutex<Facts>>,
}

#[derive(Default)]
pub(super) struct Facts {
    /// The access token of the speaker's owner, once she has one.
    pub token: Option<String>,
    pub requests: Vec<TrackId>,
    pub is_set_up: bool,
    /// The speaker has taken the sound of the alarm's room.
    pub has_sound: bool,
    /// By the newest state of any node. A real player would learn it from its room's events.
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
