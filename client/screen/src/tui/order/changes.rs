//! The user's changes of the order, which are sent one after the other.
//!
//! Only a node can work out their result. So they are not predicted, and show once the order has
//! been read again.

use std::collections::VecDeque;
use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::print::text;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::order_client::OrderClient;
use jam_proto::wire::v1::{EditOrderRequest, Preparation, QueueReply, QueueRequest};
use tokio::sync::watch;

use crate::order::playing_from;

/// What a node is asked. A row is named by its id or by its entry number.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::tui) enum Call {
    Play(String),
    Remove(String),
    RemoveGroup(String),
    /// Undoes the removal of a row, or its move from the list to the requests.
    Restore(String),
    /// An empty `before` is the end of the row's section.
    Move {
        row: String,
        before: String,
    },
    /// Undoes the move of a request that turns and upvotes had placed.
    MoveBack {
        row: String,
        before: String,
    },
    Next(String),
    Upvote(String, bool),
    Shuffle(bool),
    UndoClear,
    UndoList,
    WithdrawVote,
    /// Requests the song with this id, and moves it ahead of a row.
    Request {
        id: String,
        before: Option<String>,
    },
    PlayList(Box<QueueRequest>),
}

#[derive(Clone, Debug)]
pub(in crate::tui) struct Change {
    pub call: Call,
    /// The song or album, for messages.
    pub subject: String,
    /// What takes it back, from the end on. Empty: nothing does.
    pub undo: Vec<Call>,
    /// If it undoes a clear or a list, the room's revision after that. Else it is ignored.
    pub undoes: u64,
}

/// What came of a change.
pub(in crate::tui) struct Outcome {
    pub revision: u64,
    pub words: String,
}

#[derive(Default)]
pub(in crate::tui) struct Changes {
    /// The first is being sent.
    pub pending: VecDeque<Change>,
    /// Takes back the changes of the last key, from its end on.
    pub undo: Vec<Change>,
    /// The room's revision after the last change.
    pub answered: u64,
    /// The song that the first change waits for.
    pub preparing: Option<Preparation>,
}

impl Call {
    /// The row that it changes.
    pub fn row(&self) -> Option<&str> {
        match self {
            Self::Play(row)
            | Self::Remove(row)
            | Self::RemoveGroup(row)
            | Self::Restore(row)
            | Self::Move { row, .. }
            | Self::MoveBack { row, .. }
            | Self::Next(row)
            | Self::Upvote(row, _) => Some(row),
            _ => None,
        }
    }
}

impl Change {
    pub fn new(call: Call, subject: impl Into<String>) -> Self {
        Self { call, subject: subject.into(), undo: Vec::new(), undoes: 0 }
    }

    pub fn undone_by(self, undo: Option<Call>) -> Self {
        Self { undo: Vec::from_iter(undo), ..self }
    }

    /// Why it cannot be undone, if so.
    pub fn obstacle(&self) -> Option<String> {
        let why = match self.call {
            _ if !self.undo.is_empty() => return None,
            Call::PlayList(_) => "going back to an earlier list needs feature level 16",
            Call::RemoveGroup(_) => "not all of those songs were kept; request them again",
            Call::Move { .. } | Call::Next(_) => "the song can't return to its place; move it",
            Call::WithdrawVote => "you have withdrawn your vote; vote again",
            _ => return Some(format!("{} has no undo", self.doing())),
        };
        Some(why.to_owned())
    }

    /// Such as `removing Slow Tide`.
    pub fn doing(&self) -> String {
        format!("{} {}", self.verbs().0, self.subject).trim_end().to_owned()
    }

    fn done(&self) -> String {
        format!("{} {}", self.verbs().1, self.subject).trim_end().to_owned()
    }

    fn verbs(&self) -> (&'static str, &'static str) {
        match self.call {
            Call::Play(_) | Call::PlayList(_) => ("switching to", "switched to"),
            Call::Remove(_) | Call::RemoveGroup(_) => ("removing", "removed"),
            Call::Restore(_) => ("restoring", "restored"),
            Call::Move { .. } | Call::MoveBack { .. } | Call::Next(_) => ("moving", "moved"),
            Call::Upvote(_, true) => ("upvoting", "upvoted"),
            Call::Upvote(_, false) => ("withdrawing your upvote of", "withdrew your upvote of"),
            Call::Shuffle(true) => ("turning shuffle on", "shuffle is on"),
            Call::Shuffle(false) => ("turning shuffle off", "shuffle is off"),
            Call::UndoClear => ("restoring the queue", "restored the queue"),
            Call::UndoList => ("taking back the list", "took back the list"),
            Call::WithdrawVote => ("withdrawing your vote", "withdrew your vote to skip"),
            Call::Request { .. } => ("requesting", "requested"),
        }
    }
}

/// Sends a change, with retries that are applied once.
#[derive(Clone)]
pub(in crate::tui) struct Sender {
    pub cluster: ClusterConnection,
    pub room: String,
    pub user: String,
    pub deadline: Duration,
    pub preparing: watch::Sender<Option<Preparation>>,
}

impl Sender {
    pub async fn send(mut self, change: Change) -> Result<Outcome, Failure> {
        self.cluster.allow_slow_answers();
        self.preparing.send_replace(None);
        let (doing, mut words) = (change.doing(), change.done());
        let (mut row, mut before) =
            (change.call.row().unwrap_or_default().to_owned(), String::new());
        let action = match change.call {
            Call::Play(_) => "play",
            Call::Remove(_) => "remove",
            Call::RemoveGroup(_) => "remove_group",
            Call::Restore(_) => "restore",
            Call::Next(_) => "next",
            Call::Upvote(_, true) => "upvote",
            Call::Upvote(_, false) => "withdraw_upvote",
            Call::Shuffle(true) => "shuffle_on",
            Call::Shuffle(false) => "shuffle_off",
            Call::UndoClear => "undo_clear",
            Call::UndoList => "undo_list",
            Call::WithdrawVote => "withdraw_vote",
            Call::Move { before: next, .. } => {
                before = next;
                "move"
            }
            Call::MoveBack { before: next, .. } => {
                before = next;
                "move_back"
            }
            Call::Request { id, before: next } => {
                let reply = self.queue(&doing, QueueRequest { id, ..Default::default() }).await?;
                let Some(next) = next else {
                    return Ok(Outcome { revision: reply.revision, words });
                };
                (row, before) = (reply.row, next);
                "move"
            }
            Call::PlayList(list) => {
                let reply =
                    self.queue(&doing, QueueRequest { when: "now".to_owned(), ..*list }).await?;
                let words = playing_from(&reply.title, &reply.replaced);
                return Ok(Outcome { revision: reply.revision, words });
            }
        };
        let Self { mut cluster, room, user, deadline, preparing } = self;
        let asked = EditOrderRequest {
            report_progress: true,
            room,
            action: action.to_owned(),
            row,
            before,
            request: request_id(),
            user,
            undoes: change.undoes,
        };
        let reply = loop {
            cluster.extend(deadline);
            let reply = cluster
                .edit(&doing, &mut false, async |node, _| {
                    node.service(OrderClient::new).edit(asked.clone()).await
                })
                .await?;
            preparing.send_replace(reply.preparing.clone());
            if reply.preparing.is_none() {
                break reply;
            }
        };
        if action == "remove_group" && reply.count != 1 {
            words = format!(
                "removed {} of {}",
                text::count(reply.count as usize, "song"),
                change.subject
            );
        }
        Ok(Outcome { revision: reply.revision, words })
    }

    async fn queue(&mut self, doing: &str, songs: QueueRequest) -> Result<QueueReply, Failure> {
        let (room, user) = (self.room.clone(), self.user.clone());
        let request = request_id();
        let asked = QueueRequest { room, user, request, report_progress: true, ..songs };
        loop {
            self.cluster.extend(self.deadline);
            let reply = self
                .cluster
                .edit(doing, &mut false, async |node, _| {
                    node.service(LibraryClient::new).queue(asked.clone()).await
                })
                .await?;
            self.preparing.send_replace(reply.preparing.clone());
            if reply.preparing.is_none() {
                return Ok(reply);
            }
        }
    }
}

fn request_id() -> String {
    hex::encode(rand::random::<[u8; 16]>())
}
