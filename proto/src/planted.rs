//! Deliberate bugs, which the chaos checkers must find. They need the feature `planted`, which no
//! release has, and a process has at most one of them.

use std::fmt;
use std::str::FromStr;
use std::sync::atomic::{AtomicU8, Ordering};

/// The number of the planted bug, or 0 if there is none.
static PLANTED: AtomicU8 = AtomicU8::new(0);

/// A bug that can be planted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Bug {
    /// The journal acknowledges what it has not synced.
    SkippedSync = 1,
    /// A read does not ask a majority first.
    StaleRead,
    /// A retried command is validated and applied again.
    NoDeduplication,
    /// A watcher that got a snapshot misses the event that follows it.
    DroppedEvent,
    /// A stamp may be earlier than the previous one.
    BackwardStamp,
    /// A new leader uses the wall clock as shared time.
    WallClockTime,
    /// A vote is acknowledged but not persisted.
    ForgottenVote,
    /// A listener plays some milliseconds late and believes that it is in sync.
    WrongPhase,
    /// A node serves a song with a corrupted byte.
    BadSong,
}

impl Bug {
    /// All of them.
    pub const ALL: [Self; 9] = [
        Self::SkippedSync,
        Self::StaleRead,
        Self::NoDeduplication,
        Self::DroppedEvent,
        Self::BackwardStamp,
        Self::WallClockTime,
        Self::ForgottenVote,
        Self::WrongPhase,
        Self::BadSong,
    ];

    /// Plants the bug that the environment variable `JAM_PLANTED` names, if it is set.
    ///
    /// # Panics
    /// If no bug has that name.
    pub fn plant_from_env() {
        if let Ok(name) = std::env::var("JAM_PLANTED") {
            plant(&name).expect("JAM_PLANTED names a bug");
        }
    }

    /// Plants it in this process.
    pub fn plant(self) {
        PLANTED.store(self as u8, Ordering::Relaxed);
    }

    /// Whether it was planted.
    pub fn is_planted(self) -> bool {
        PLANTED.load(Ordering::Relaxed) == self as u8
    }

    /// The name that it is planted by.
    pub fn name(self) -> &'static str {
        match self {
            Self::SkippedSync => "skipped-sync",
            Self::StaleRead => "stale-read",
            Self::NoDeduplication => "no-deduplication",
            Self::DroppedEvent => "dropped-event",
            Self::BackwardStamp => "backward-stamp",
            Self::WallClockTime => "wall-clock-time",
            Self::ForgottenVote => "forgotten-vote",
            Self::WrongPhase => "wrong-phase",
            Self::BadSong => "bad-song",
        }
    }
}

/// A bug in the play order that can be planted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum OrderBug {
    /// A shuffle forgets its played songs when the queue is refilled.
    ForgetfulShuffle = Bug::ALL.len() as u8 + 1,
}

impl OrderBug {
    pub(crate) fn is_planted(self) -> bool {
        PLANTED.load(Ordering::Relaxed) == self as u8
    }
}

/// Whether the bug is planted that makes a leader treat an outage as a short failover, so that
/// rooms skip the music that nobody could hear.
pub fn ignores_outages() -> bool {
    PLANTED.load(Ordering::Relaxed) == IGNORED_OUTAGE
}

const IGNORED_OUTAGE: u8 = OrderBug::ForgetfulShuffle as u8 + 1;

/// Plants a bug of any kind by its name.
///
/// # Errors
/// If none has that name.
pub fn plant(name: &str) -> Result<(), String> {
    match name {
        "forgetful-shuffle" => PLANTED.store(OrderBug::ForgetfulShuffle as u8, Ordering::Relaxed),
        "ignored-outage" => PLANTED.store(IGNORED_OUTAGE, Ordering::Relaxed),
        _ => {
            let list_all_names = |error| format!("{error}, forgetful-shuffle, ignored-outage");
            let bug = name.parse::<Bug>().map_err(list_all_names)?;
            bug.plant();
        }
    }
    Ok(())
}

impl fmt::Display for Bug {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.name())
    }
}

impl FromStr for Bug {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let names: Vec<&str> = Self::ALL.iter().map(|bug| bug.name()).collect();
        let found = Self::ALL.into_iter().find(|bug| bug.name() == text);
        found.ok_or_else(|| format!("'{text}' is none of {}", names.join(", ")))
    }
}
