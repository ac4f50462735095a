//! What happens while someone listens, on its way from the parts that notice it to the line that
//! shows it.

use std::fmt;

use jam_link::NoAnswer;
use jam_proto::event::Event;
use jam_proto::ids::{RoomCode, TrackId};
use jam_proto::place;
use jam_proto::sync::clock_follower::{LeaderChange, Moved, TimeSource};
use tokio::sync::mpsc;

use crate::net::connection::each_once;

/// So many wait to be shown at most: a terminal that hangs must not hold up the music.
const WAITING_MAX: usize = 1024;

/// Why what a node sends may be old.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outdated {
    /// It hears no live leader.
    CutOff,
    /// It has not sent what the leader named as committed for some time.
    Lags,
}

impl Outdated {
    /// For programs.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::CutOff => "cut_off",
            Self::Lags => "lags",
        }
    }
}

/// Something that happened. Nodes go by their `--id`.
#[derive(Clone, Debug)]
pub enum News {
    /// The room is known, up to a revision.
    Snapshot {
        /// Which room.
        room: RoomCode,
        /// The name of the room.
        name: String,
        /// Up to where.
        revision: u64,
    },
    /// An event of the room.
    Happened(Event),
    /// A node sends the room's events.
    Following {
        /// The node.
        node: u64,
        /// After they had been missing.
        again: bool,
    },
    /// No node sends them any more.
    Lost(String),
    /// Another node sends them from now on, since the one before was not up to date.
    Changed {
        /// Which node sent them.
        from: u64,
        /// Which node does now.
        to: u64,
        /// What was wrong.
        why: Outdated,
    },
    /// The node that sends them is not up to date, and no other one is: it is followed on.
    Outdated {
        /// The node.
        node: u64,
        /// What is wrong.
        why: Outdated,
    },
    /// It is up to date again.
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
    /// The leader's clock no longer answers; ours runs on.
    LeaderLost {
        /// Which node led.
        node: u64,
    },
    /// No leader's clock was heard for a while.
    Unheard {
        /// Who does not answer.
        why: Unheard,
        /// What is played goes on by the time that was heard before; otherwise there is none, and
        /// no sound.
        has_time: bool,
    },
    /// The time of another leader is used from now on.
    Failover {
        /// Who led before.
        from: u64,
        /// Who leads now.
        to: u64,
        /// From the last answer of the one to the first one of the other, ns.
        silent_ns: i64,
        /// By how much shared time moved; none: it began a new epoch.
        moved: Option<Moved>,
    },
    /// Something that a person should know.
    Trouble(String),
}

impl News {
    /// Notes it in the log, without the names of people, rooms and songs.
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
        /// Where, and what happened there.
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
                Self::Leader { node: place::of(node), term, epoch }
            }
            LeaderChange::Lost(node) => Self::LeaderLost { node: place::of(node) },
            LeaderChange::HandedOver { from, to, silent_ns, moved } => {
                Self::Failover { from: place::of(from), to: place::of(to), silent_ns, moved }
            }
        }
    }
}

/// Where parts tell their news.
#[derive(Clone, Debug)]
pub struct Reporter(mpsc::Sender<News>);

impl Reporter {
    /// A place to tell news, and one to hear them.
    pub fn new() -> (Self, mpsc::Receiver<News>) {
        let (sender, receiver) = mpsc::channel(WAITING_MAX);
        (Self(sender), receiver)
    }

    /// Tells, and never waits. If nobody has listened for a thousand news, one more is lost.
    pub fn tell(&self, news: News) {
        news.log();
        let _ = self.0.try_send(news);
    }
}
