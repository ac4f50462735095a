//! A listener's news: events that its parts report, and that the display shows.

use std::fmt;

use jam_link::NoAnswer;
use jam_proto::event::Event;
use jam_proto::ids::{RoomCode, TrackId};
use jam_proto::node_id;
use jam_proto::sync::clock_follower::{LeaderChange, Moved, TimeSource};
use tokio::sync::mpsc;

use crate::net::connection::each_once;

/// The most news items that wait to be shown. A terminal that hangs must not hold up the music.
const WAITING_MAX: usize = 1024;

/// Why a node's state may be out of date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outdated {
    /// It has no contact with a live leader.
    CutOff,
    /// It has not sent entries that the leader reported as committed some time ago.
    Lags,
}

impl Outdated {
    /// The stable name for programs.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::CutOff => "cut_off",
            Self::Lags => "lags",
        }
    }
}

/// Something that happened. Nodes are identified by their `--id`.
#[derive(Clone, Debug)]
pub enum News {
    /// The room is known, up to a revision.
    Snapshot {
        /// Which room.
        room: RoomCode,
        /// The name of the room.
        name: String,
        /// The room's revision in the snapshot.
        revision: u64,
    },
    /// An event of the room.
    Happened(Event),
    /// A node sends the room's events.
    Following {
        /// The node.
        node: u64,
        /// Whether this follows an interruption.
        again: bool,
    },
    /// No node sends the room's events any more, for this reason.
    Lost(String),
    /// Another node sends the room's events from now on, since the previous one was not up to date.
    Changed {
        /// Which node sent them.
        from: u64,
        /// Which node does now.
        to: u64,
        /// What was wrong.
        why: Outdated,
    },
    /// The followed node is not up to date. No other one is either, so it is still followed.
    Outdated {
        /// The node.
        node: u64,
        /// What is wrong.
        why: Outdated,
    },
    /// The followed node is up to date again.
    UpToDate {
        /// The node.
        node: u64,
    },
    /// A song can be played from this machine.
    SongReady(TrackId),
    /// The leader's clock answers.
    Leader {
        /// The node.
        node: u64,
        /// In which term.
        term: u64,
        /// The clock epoch.
        epoch: u64,
    },
    /// The leader's clock no longer answers. The local estimate of shared time keeps running.
    LeaderLost {
        /// Which node led.
        node: u64,
    },
    /// No leader's clock was heard for a while.
    Unheard {
        /// Which nodes do not answer.
        why: Unheard,
        /// Whether playback continues on an earlier estimate of shared time. Without one, there is
        /// no sound.
        has_time: bool,
    },
    /// The time of another leader is used from now on.
    Failover {
        /// The previous leader.
        from: u64,
        /// The new leader.
        to: u64,
        /// The time from the previous leader's last answer to the new one's first, ns.
        silent_ns: i64,
        /// How far shared time moved, or `None` if a new epoch began.
        moved: Option<Moved>,
    },
    /// Something that a person should know.
    Trouble(String),
}

impl News {
    /// Logs the news, without the names of people, rooms and songs.
    fn log(&self) {
        match self {
            Self::Snapshot { revision, .. } => {
                tracing::debug!(revision, "received the room's state")
            }
            Self::Happened(event) => {
                tracing::debug!(revision = event.revision.0, "the room changed");
            }

            Self::Following { node, again } => {
                tracing::info!(node, again, "a node sends the room's events");
            }
            Self::Lost(why) => tracing::warn!(why, "no node sends the room's events"),
            Self::Changed { from, to, why } => {
                tracing::info!(
                    from,
                    to,
                    why = why.as_str(),
                    "another node sends the room's events"
                );
            }
            Self::Outdated { node, why } => {
                tracing::warn!(node, why = why.as_str(), "what a node sends may be old");
            }
            Self::UpToDate { node } => tracing::info!(node, "a node is up to date again"),

            Self::SongReady(track) => tracing::debug!(%track, "a song was downloaded"),
            Self::Leader { node, term, epoch } => {
                tracing::info!(node, term, epoch, "the leader's clock answers");
            }
            Self::LeaderLost { node } => tracing::warn!(node, "the leader's clock is lost"),
            Self::Unheard { why, has_time } => tracing::warn!(has_time, "{why}"),
            Self::Failover { from, to, silent_ns, moved } => {
                let phase_ns = moved.map(|moved| moved.phase_ns);
                tracing::info!(from, to, silent_ns, phase_ns, "another leader's time is used");
            }

            Self::Trouble(what) => tracing::warn!("{what}"),
        }
    }
}

/// Why no leader's clock is heard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unheard {
    /// A node leads, and does not answer.
    Leader {
        /// The leader.
        node: u64,
        /// Its address, and the error there.
        at: NoAnswer,
    },
    /// Nodes answer, and none of them knows a leader.
    NoLeader {
        /// What happened at the other addresses.
        silent: Vec<NoAnswer>,
    },
    /// No node answers.
    Nobody {
        /// What happened at each address.
        silent: Vec<NoAnswer>,
    },
}

impl fmt::Display for Unheard {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Leader { node, at } => {
                write!(out, "node {node} leads but does not answer at {at}")
            }
            Self::NoLeader { silent } if silent.is_empty() => {
                out.write_str("no node leads, though all of them answer")
            }
            Self::NoLeader { silent } => {
                write!(out, "no node leads: a majority has to run ({})", each_once(silent))
            }
            Self::Nobody { silent } => write!(out, "no node answers ({})", each_once(silent)),
        }
    }
}

impl From<LeaderChange> for News {
    fn from(change: LeaderChange) -> Self {
        match change {
            LeaderChange::Answers(TimeSource { node, term, epoch }) => {
                Self::Leader { node: node_id::of(node), term, epoch }
            }
            LeaderChange::Lost(node) => Self::LeaderLost { node: node_id::of(node) },
            LeaderChange::HandedOver { from, to, silent_ns, moved } => {
                Self::Failover { from: node_id::of(from), to: node_id::of(to), silent_ns, moved }
            }
        }
    }
}

/// The sender through which a listener's parts report their news.
#[derive(Clone, Debug)]
pub struct Reporter(mpsc::Sender<News>);

impl Reporter {
    /// Creates a reporter, and the receiver of its news.
    pub fn new() -> (Self, mpsc::Receiver<News>) {
        let (sender, receiver) = mpsc::channel(WAITING_MAX);
        (Self(sender), receiver)
    }

    /// Logs and sends the news, and never waits. If about a thousand items are still unread, it is
    /// dropped.
    pub fn tell(&self, news: News) {
        news.log();
        // The queue is full or its receiver is gone, and neither may hold up the music.
        let _ = self.0.try_send(news);
    }
}
