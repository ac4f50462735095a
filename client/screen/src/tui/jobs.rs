//! Runs commands of `jam` beside the screen: what is typed behind `:`, uploads and invites.
//!
//! Each has a thread of its own, since a command may wait for a disk. Several run at a time.

use std::sync::{Arc, Weak};

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::Capture;
use jam_proto::ids::RoomCode;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::commands::{Job, JobKind};

/// The commands that run. They are called off when this is dropped.
pub(super) struct Jobs {
    options: Options,
    running: JoinSet<Option<Ended>>,
    captures: Vec<Weak<Capture>>,
    alive: watch::Sender<()>,
}

/// What a command was for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// Its only line is a link.
    Invite,
    /// The room's events tell what came of it.
    Edit,
    Other,
}

/// How a command ended.
pub(super) struct Ended {
    pub purpose: Purpose,
    pub lines: Vec<String>,
    pub result: Result<(), Failure>,
}

/// How far the song is that a command sends.
pub(super) struct Upload {
    pub name: String,
    pub sent_bytes: u64,
    pub bytes: u64,
}

impl Jobs {
    /// Commands that name no room are for this one.
    pub fn new(options: &Options, room: &RoomCode) -> Self {
        let default_room = Some(room.to_string());
        let options = Options { default_room, is_room_typed: false, ..options.clone() };
        let (running, captures, alive) = Default::default();
        Self { options, running, captures, alive }
    }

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
                    _ = alive.changed() => None,
                    result = capture.clone().of((job.run)(&options)) => {
                        Some(Ended { purpose, lines: capture.take_lines(), result })
                    }
                }
            })
        });
    }

    /// Waits until a command ends. `None` at once if none runs. May be called off at any time.
    pub async fn next(&mut self) -> Option<Ended> {
        self.running.join_next().await?.ok()?
    }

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
