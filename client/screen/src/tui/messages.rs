//! The screen's messages: one toast at a time, and logs of recent events.

use std::collections::VecDeque;

/// How long a toast is shown, which is enough to read a line twice.
const TOAST_NS: i64 = 4_000_000_000;
/// The length of a log, which is more than a large window shows.
const LOGGED_MAX: usize = 100;

/// The kind of a toast, which decides its style and its priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tone {
    /// Something that other people or the cluster did.
    News,
    /// The user's edit is committed.
    Done,
    /// The user's edit has an unknown outcome, and may still be applied.
    Unknown,
    /// The user's edit will never be applied.
    Refused,
}

impl Tone {
    /// An urgent toast stays until the next key press, and only another urgent one replaces it.
    pub fn is_urgent(self) -> bool {
        matches!(self, Self::Unknown | Self::Refused)
    }
}

pub(super) struct Toast {
    pub tone: Tone,
    pub text: String,
    since_ns: i64,
}

/// The current toast, if there is one.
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

    /// Dismisses an urgent toast. The user has pressed a key, and so has seen it.
    pub fn acknowledge(&mut self) {
        self.0.take_if(|toast| toast.tone.is_urgent());
    }
}

#[derive(Default)]
pub(super) struct Log {
    /// The newest line comes first.
    pub lines: VecDeque<LogLine>,
}

pub(super) struct LogLine {
    /// The raw time at which the line was added.
    pub at_ns: i64,
    pub text: String,
}

impl Log {
    pub fn add(&mut self, text: String, now_ns: i64) {
        self.lines.truncate(LOGGED_MAX - 1);
        self.lines.push_front(LogLine { at_ns: now_ns, text });
    }
}
