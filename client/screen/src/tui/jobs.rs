//! Runs commands of `jam` while the screen is shown: lines typed after `:`, uploads and invites.
//!
//! Each has a thread of its own, since a command may wait for a disk. Several run at a time.

use std::sync::{Arc, Weak};

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::Capture;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::{JoinError, JoinSet};

use crate::commands::{Job, JobKind};

/// The running commands. They are cancelled when this is dropped.
pub(super) struct Jobs {
    options: Options,
    running: JoinSet<Option<Ended>>,
    captures: Vec<Weak<Capture>>,
    /// Dropping this sender cancels the commands.
    alive: watch::Sender<()>,
}

/// Decides how a command's output is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The command prints a link to the room.
    Invite,
    /// The room's events show the command's result.
    Edit,
    Other,
}

/// How a command ended.
pub(super) struct Ended {
    pub purpose: Purpose,
    pub lines: Vec<String>,
    /// Whether a part of its edit was done already.
    pub is_partly_unchanged: bool,
    pub result: Result<(), Failure>,
}

impl Ended {
    fn by_panic(error: &JoinError) -> Self {
        let message = format!("the command hit a bug, and may have been applied: {error}");
        let result = Err(Failure::refused(ErrorCode::Internal, message));
        Self { purpose: Purpose::Other, lines: Vec::new(), is_partly_unchanged: false, result }
    }
}

/// The progress of a song that a command transfers.
pub(super) struct Upload {
    pub name: String,
    pub sent_bytes: u64,
    pub bytes: u64,
}

impl Jobs {
    /// Commands that name no room apply to `room`.
    pub fn new(options: &Options, room: &RoomCode) -> Self {
        let default_room = Some(room.to_string());
        let options = Options { default_room, is_room_typed: false, ..options.clone() };
        Self {
            options,
            running: JoinSet::new(),
            captures: Vec::new(),
            alive: watch::Sender::default(),
        }
    }

    /// Runs a job on a blocking thread and captures its output. The job is cancelled when the
    /// screen closes.
    pub fn start(&mut self, job: Job) {
        let purpose = match job.kind {
            JobKind::Invite => Purpose::Invite,
            JobKind::AddFiles | JobKind::AddItems | JobKind::Clear => Purpose::Edit,
            _ => Purpose::Other,
        };
        let options = Options { quiet: purpose == Purpose::Invite, ..self.options.clone() };
        let mut alive = self.alive.subscribe();

        let capture = Arc::<Capture>::default();
        self.captures.retain(|capture| capture.strong_count() > 0);
        self.captures.push(Arc::downgrade(&capture));

        self.running.spawn_blocking(move || {
            Handle::current().block_on(async {
                tokio::select! {
                    biased;
                    // Nothing is ever sent, so this returns only when the screen has closed.
                    _ = alive.changed() => None,
                    result = capture.clone().of((job.run)(&options)) => {
                        let lines = capture.take_lines();
                        let is_partly_unchanged = capture.is_partly_unchanged();
                        Some(Ended { purpose, lines, is_partly_unchanged, result })
                    }
                }
            })
        });
    }

    /// Waits until a command ends. Returns `None` at once if none is running. Cancel safe.
    pub async fn next(&mut self) -> Option<Ended> {
        self.running.join_next().await?.unwrap_or_else(|error| Some(Ended::by_panic(&error)))
    }

    /// Reads the progress bars of the running commands.
    pub fn uploads(&self) -> Vec<Upload> {
        let bars = self.captures.iter().filter_map(|capture| capture.upgrade()?.bar());
        let upload = |bar: indicatif::ProgressBar| Upload {
            name: format!("{}{}", bar.prefix().trim_end(), bar.message()),
            sent_bytes: bar.position(),
            bytes: bar.length().unwrap_or(0),
        };
        bars.map(upload).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_command_that_panics_ends_with_a_failure() {
        let mut jobs = JoinSet::<()>::new();
        jobs.spawn_blocking(|| panic!("out of range"));
        let error = jobs.join_next().await.expect("it ends").expect_err("it panics");

        let failure = Ended::by_panic(&error).result.expect_err("it fails");
        assert!(failure.to_string().contains("out of range"), "{failure}");
    }
}
