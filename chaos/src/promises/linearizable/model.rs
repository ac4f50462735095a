//! The model of a room for the search: its states, and the operations that each state accepts.

use std::hash::{Hash, Hasher};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use jam_proto::command::{Command, Rejection, Reply, RoomCommand};
use jam_proto::event::{Event, EventKind, Song};
use jam_proto::ids::{EntryId, Revision, TrackId};
use jam_proto::room::Room;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1::{SubmitReply, Track};
use porcupine_rs::Model;

use crate::history::Digest;

/// The sequential specification.
#[derive(Clone, Debug)]
pub(super) struct RoomModel;

/// A room between two operations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct State {
    /// `None` until the room is created.
    room: Option<Arc<DigestedRoom>>,
    /// How many of the operations so far have reported the current revision.
    operations_at_revision: usize,
}

/// A room with its digest, which is computed when a read first needs it.
#[derive(Debug)]
struct DigestedRoom {
    room: Room,
    digest: OnceLock<Digest>,
}

/// An operation in the form that the search uses.
#[derive(Clone, Debug)]
pub(super) struct Step {
    pub action: Arc<Action>,
    /// The room's revision after the operation, according to its answer.
    pub revision: u64,
    /// How many operations report the previous revision. A room has each revision only once, so all
    /// of them precede the operation that creates this revision. The search can therefore prune
    /// orders that leave one out. `None` turns the pruning off.
    pub predecessors: Option<usize>,
    pub budget: Arc<Budget>,
}

/// What an operation does to a room, with the answer that its client received.
#[derive(Clone, Debug)]
pub(super) enum Action {
    Command(Box<AnsweredCommand>),
    /// A read that saw a room with this digest, or no room.
    Read(Option<Digest>),
    /// An event that the cluster caused itself.
    Event(Event),
}

/// A command with its reply.
#[derive(Clone, Debug)]
pub(super) struct AnsweredCommand {
    pub command: RoomCommand,
    pub user: String,
    /// The song of an `Enqueue`, if the cluster had it.
    pub track: Option<Track>,
    /// The stamp of the command's log entry.
    pub stamp: SharedTime,
    pub received: SubmitReply,
}

/// The number of steps that a search has left.
#[derive(Debug)]
pub(super) struct Budget(AtomicU64);

impl Budget {
    pub fn of(steps: u64) -> Arc<Self> {
        Arc::new(Self(AtomicU64::new(steps)))
    }

    pub fn is_spent(&self) -> bool {
        self.0.load(Ordering::Relaxed) == 0
    }

    /// Spends one step, and returns whether the search may take it. The last step is never taken,
    /// so a search that finishes always has some budget left.
    fn spend(&self) -> bool {
        let left = self.0.load(Ordering::Relaxed).saturating_sub(1);
        // The search runs on one thread, so a separate load and store are safe.
        self.0.store(left, Ordering::Relaxed);
        left > 0
    }
}

impl Model for RoomModel {
    type State = State;
    type Op = Step;
    type Metadata = ();

    fn init() -> State {
        State { room: None, operations_at_revision: 0 }
    }

    fn step(state: &State, step: &Step) -> (bool, State) {
        match step.apply_to(state) {
            Some(next) => (true, next),
            None => (false, state.clone()),
        }
    }
}

/// The effect of an accepted operation on the room.
enum Effect {
    Same,
    Changed(Arc<DigestedRoom>),
}

impl Step {
    /// Returns the next state, or `None` if the operation cannot happen in `state`.
    fn apply_to(&self, state: &State) -> Option<State> {
        let keeps_revision = self.revision == state.revision();
        let advances_revision = self.revision == state.revision() + 1
            && self.predecessors.is_none_or(|count| count == state.operations_at_revision);
        if !(keeps_revision || advances_revision) || !self.budget.spend() {
            return None;
        }

        let room = state.room.as_ref().map(|digested| &digested.room);
        let effect = match self.action.as_ref() {
            Action::Read(digest) => (*digest == state.digest()).then_some(Effect::Same)?,
            Action::Command(command) => command.apply_to(room)?,
            Action::Event(event) => apply_event(room, event)?,
        };

        match effect {
            Effect::Same if keeps_revision => Some(State {
                room: state.room.clone(),
                operations_at_revision: state.operations_at_revision + 1,
            }),
            Effect::Changed(room) if advances_revision => {
                Some(State { room: Some(room), operations_at_revision: 1 })
            }
            _ => None,
        }
    }
}

impl AnsweredCommand {
    /// Runs the command on the model. Returns its effect if the model gives
    /// exactly the reply that the client received, and the effective time does not go backwards.
    fn apply_to(&self, room: Option<&Room>) -> Option<Effect> {
        let effective_at = SharedTime(self.received.effective_at);
        let (effect, revision, entry, rejection) = match self.validate(room, effective_at) {
            Ok(Some(kind)) => {
                let revision = Revision(room.map_or(0, |room| room.revision().0) + 1);
                let entry = added_entry(&kind);
                let by = self.user.as_str().into();
                let event = Event { revision, stamp: self.stamp, effective_at, by, kind };
                (apply_event(room, &event)?, revision, entry, None)
            }
            Ok(None) => (Effect::Same, room?.revision(), None, None),
            Err(rejection) => {
                let revision = room.map_or(Revision(0), Room::revision);
                (Effect::Same, revision, None, Some(rejection))
            }
        };

        let reply = Reply { revision, effective_at, entry, rejection };
        let in_order = match self.command.command {
            Command::Create { .. } => true,
            _ => room.is_none_or(|room| room.last_effective() <= effective_at),
        };
        (in_order && reply.to_wire() == self.received).then_some(effect)
    }

    /// Returns the event that the command causes, if any, or its rejection.
    fn validate(
        &self,
        room: Option<&Room>,
        effective_at: SharedTime,
    ) -> Result<Option<EventKind>, Rejection> {
        let code = &self.command.room;
        match (room, &self.command.command) {
            (Some(room), command) => {
                let kind = self.validate_in_room(room, command, effective_at)?;
                match (&kind, self.received.rejection.as_ref()) {
                    // This limit depends on all rooms together, which the model does not know.
                    (Some(EventKind::Enqueued { .. }), Some(received))
                        if received.code == "state_full" =>
                    {
                        Err(Rejection::from_wire(received))
                    }
                    _ => Ok(kind),
                }
            }
            (None, Command::Create { name }) => match self.received.rejection.as_ref() {
                // These limits depend on the other rooms, which the model does not know.
                Some(received) if matches!(received.code.as_str(), "rooms_full" | "state_full") => {
                    Err(Rejection::from_wire(received))
                }
                _ => Ok(Some(EventKind::Created { code: code.clone(), name: name.clone() })),
            },
            (None, _) => Err(Rejection::RoomUnknown(code.clone())),
        }
    }

    fn validate_in_room(
        &self,
        room: &Room,
        command: &Command,
        effective_at: SharedTime,
    ) -> Result<Option<EventKind>, Rejection> {
        let song = self.track.as_ref().and_then(song);
        let validated = room.validate(command, &self.user.as_str().into(), song, effective_at);
        // The history records replies without their phrases.
        validated.map_err(|rejection| rejection.with_phrase(None))
    }
}

fn song(track: &Track) -> Option<Arc<Song>> {
    let id = TrackId::from_wire(&track.id).ok()?;
    Some(Arc::new(Song::of(id, track)))
}

fn added_entry(kind: &EventKind) -> Option<EntryId> {
    match kind {
        EventKind::Enqueued { entry, .. } => Some(entry.id),
        _ => None,
    }
}

/// Applies an event to a copy of the room. Returns `None` unless it is the next event and takes
/// effect no earlier than the last one.
fn apply_event(room: Option<&Room>, event: &Event) -> Option<Effect> {
    let room = match room {
        None => Room::begin(event)?,
        Some(room) if event.effective_at < room.last_effective() => return None,
        Some(room) => {
            let mut room = room.clone();
            room.apply(event).ok()?;
            room
        }
    };
    Some(Effect::Changed(Arc::new(DigestedRoom { room, digest: OnceLock::new() })))
}

impl State {
    fn revision(&self) -> u64 {
        self.room.as_ref().map_or(0, |digested| digested.room.revision().0)
    }

    fn digest(&self) -> Option<Digest> {
        let digested = self.room.as_ref()?;
        Some(*digested.digest.get_or_init(|| Digest::of_room(&digested.room)))
    }
}

impl PartialEq for DigestedRoom {
    fn eq(&self, other: &Self) -> bool {
        self.room == other.room
    }
}

impl Eq for DigestedRoom {}

impl Hash for State {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        // Rooms of one revision are nearly always equal.
        (self.revision(), self.operations_at_revision).hash(hasher);
    }
}
