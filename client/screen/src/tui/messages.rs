//! What the screen tells: one toast at a time, and logs of what happened lately.

use std::collections::VecDeque;

/// How long news stays: enough to read a line twice.
const TOAST_NS: i64 = 4_000_000_000;
/// More lines than a large window shows.
const LOGGED_MAX: usize = 100;

/// What kind of thing a toast tells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tone {
    /// What others do, or the cluster.
    News,
    /// The user's edit is committed.
    Done,
    /// It may still be applied.
    Unknown,
    /// It will never be applied.
    Refused,
}

impl Tone {
    /// Such a toast stays until the next key, and no news takes its place.
    pub fn is_urgent(self) -> bool {
        matches!(self, Self::Unknown | Self::Refused)
    }
}

pub(super) struct Toast {
    pub tone: Tone,
    pub text: String,
    since_ns: i64,
}

/// The toast of the moment, if there is one.
#[derive(Default)]
pub(super) struct Toasts(Option<Toast>);

impl Toasts {
    pub fn show(&mut self, tone: Tone, text: String, now_ns: i64) {
        if tone.is_urgent() || self.0.as_ref().is_none_or(|toast| !toast.tone.is_urgent()) {
            self.0 = Some(Toast { tone, text, since_ns: now_ns });
        }
    }

    pub fn current(&self, now_ns: i64) -> Option<&Toast> {
        self.0.as_ref().filter(|toast| toast.tone.is_urgent() || now_ns - toast.since_ns < TOAST_NS)
    }

    /// The user has pressed a key, and so has seen what failed.
    pub fn acknowledge(&mut self) {
        self.0.take_if(|toast| toast.tone.is_urgent());
    }
}

/// Lines with the raw time at which they came, the newest first.
#[derive(Default)]
pub(super) struct Log(pub VecDeque<(i64, String)>);

impl Log {
    pub fn add(&mut self, line: String, now_ns: i64) {
        self.0.truncate(LOGGED_MAX - 1);
        self.0.push_front((now_ns, line));
    }
}
