//! The leader's soft state of bridges: their last reports, the changes that wait for them, and who
//! may control them.

use std::collections::BTreeMap;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_proto::author::Author;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{RoomCode, check_text};
use jam_proto::people::Denial;
use jam_proto::phrase;
use jam_proto::phrase::{Phrase, Phrased};
use jam_proto::rules::Role;
use jam_proto::wire::v1::{Bridge, BridgeList, BridgeOutcome, BridgeReport, ChangeBridgeRequest};
use prost::Message;
use tokio::sync::{oneshot, watch};
use tokio::time::Instant;

const SILENCE_TIMEOUT: Duration = Duration::from_secs(6);
const PER_PERSON_MAX: usize = 4;
/// The owner's bridges are exempt, so that guests can't crowd them out.
const PER_ROOM_MAX: usize = 16;
/// This bounds the leader's memory, since a report has at most 64 KiB.
const BRIDGES_MAX: usize = 1000;
const DEVICES_MAX: usize = 256;
const STREAMS_MAX: usize = 8;
const PENDING_MAX: usize = 32;
const CHANGE_BYTES_MAX: usize = 1024;
const NAME_BYTES_MAX: usize = 64;
const ERROR_CHARS_MAX: usize = 400;

type Outcome = Result<(), ApiError>;

/// Somebody who may enter the room.
pub(super) struct Caller {
    pub author: Author,
    pub room: RoomCode,
    pub role: Role,
}

/// The running bridges, by room and bridge id.
#[derive(Default)]
pub(super) struct Registry(BTreeMap<(RoomCode, String), Entry>);

struct Entry {
    run_by: Author,
    only_me: bool,
    bridge: Bridge,
    /// The sequence number of the newest report. Older reports that arrive later are ignored.
    sequence: i64,
    seen: Instant,
    /// A change stays until its outcome arrives or its caller gives up, so none is lost with the
    /// answer to a report.
    pending: Vec<PendingChange>,
    /// Publishes the pending changes to the reports that wait for them.
    waiting: watch::Sender<Vec<ChangeBridgeRequest>>,
}

struct PendingChange {
    change: ChangeBridgeRequest,
    done: oneshot::Sender<Outcome>,
}

impl Registry {
    /// Stores a report. Returns the changes that wait for its bridge.
    pub fn report(
        &mut self,
        caller: &Caller,
        report: BridgeReport,
        now: Instant,
    ) -> Result<watch::Receiver<Vec<ChangeBridgeRequest>>, ApiError> {
        let bridge = report.bridge.unwrap_or_default();
        validate(&bridge)?;

        let key = (caller.room.clone(), bridge.id.clone());
        if !self.0.contains_key(&key) {
            self.expect_space(caller)?;
        }
        let entry = self.0.entry(key.clone()).or_insert_with(|| Entry::new(caller, now));
        if entry.run_by != caller.author {
            return Err(ApiError::bad_caller("somebody else's bridge has this id"));
        }

        let waiting = entry.waiting.subscribe();
        if report.sequence >= entry.sequence {
            entry.bridge = bridge;
            entry.only_me = report.only_me;
            entry.sequence = report.sequence;
            entry.seen = now;
            entry.settle(&report.outcomes);
            if report.leaving {
                self.0.remove(&key);
            }
        }
        Ok(waiting)
    }

    /// Queues a change. The receiver closes without an outcome if the bridge leaves.
    pub fn request(
        &mut self,
        caller: &Caller,
        change: ChangeBridgeRequest,
    ) -> Result<oneshot::Receiver<Outcome>, ApiError> {
        check_text("a request id", NAME_BYTES_MAX, &change.request)?;
        if change.encoded_len() > CHANGE_BYTES_MAX {
            return Err(ApiError::oversized(format!(
                "a change has at most {CHANGE_BYTES_MAX} bytes"
            )));
        }

        let gone = || refuse!(Invalid::bridge_stopped, "this bridge is not running");
        let entry = self.0.get_mut(&(caller.room.clone(), change.bridge.clone()));
        let entry = entry.ok_or_else(gone)?;
        entry.expect_control(caller)?;
        // Abandoned changes do not count against the limit.
        entry.settle(&[]);
        if entry.pending.len() >= PENDING_MAX {
            return Err(ApiError::RateLimited { what: "changes of this bridge", wait_ms: 1000 });
        }

        let (done, outcome) = oneshot::channel();
        entry.waiting.send_modify(|waiting| waiting.push(change.clone()));
        entry.pending.push(PendingChange { change, done });
        Ok(outcome)
    }

    /// Lists the bridges that the caller controls, and counts the attached devices of all.
    pub fn list(&self, caller: &Caller) -> BridgeList {
        let shown = self.in_room(&caller.room).filter(|entry| entry.expect_control(caller).is_ok());
        let counts = self.in_room(&caller.room).map(|entry| entry.bridge.attached);
        BridgeList {
            bridges: shown.map(|entry| entry.bridge.clone()).collect(),
            attached: counts.fold(0, u32::saturating_add),
        }
    }

    /// Whether the room has the bridge `id`, or any bridge if `id` is `None`.
    pub fn has(&self, room: &RoomCode, id: Option<&str>) -> bool {
        self.in_room(room).any(|entry| id.is_none_or(|id| id == entry.bridge.id))
    }

    /// Drops the room's bridges whose person may no longer enter it. They can't report that they
    /// leave.
    pub fn expel(&mut self, room: &RoomCode, may_enter: impl Fn(&Author) -> bool) {
        self.0.retain(|(code, _), entry| code != room || may_enter(&entry.run_by));
    }

    pub fn expire(&mut self, now: Instant) {
        self.0.retain(|_, entry| now < entry.seen + SILENCE_TIMEOUT);
    }

    fn in_room<'a>(&'a self, room: &'a RoomCode) -> impl Iterator<Item = &'a Entry> {
        let from = self.0.range((room.clone(), String::new())..);
        from.take_while(move |((code, _), _)| code == room).map(|(_, entry)| entry)
    }

    fn expect_space(&self, caller: &Caller) -> Result<(), Denial> {
        let own = self.in_room(&caller.room).filter(|entry| entry.run_by == caller.author);
        if own.count() >= PER_PERSON_MAX {
            Err(Denial::Full("bridges of one person in a room", PER_PERSON_MAX))
        } else if caller.role < Role::Owner && self.in_room(&caller.room).count() >= PER_ROOM_MAX {
            Err(Denial::Full("bridges in a room", PER_ROOM_MAX))
        } else if self.0.len() >= BRIDGES_MAX {
            Err(Denial::Full("bridges", BRIDGES_MAX))
        } else {
            Ok(())
        }
    }
}

impl Entry {
    fn new(caller: &Caller, now: Instant) -> Self {
        Self {
            run_by: caller.author.clone(),
            only_me: true,
            bridge: Bridge::default(),
            sequence: i64::MIN,
            seen: now,
            pending: Vec::new(),
            waiting: watch::Sender::default(),
        }
    }

    /// Checks the right to see this bridge's devices and stream URLs, and to change them.
    fn expect_control(&self, caller: &Caller) -> Result<(), ApiError> {
        if caller.author == self.run_by {
            Ok(())
        } else if self.only_me {
            Err(refuse!(
                Forbidden::bridge_not_yours,
                "only the person who runs this bridge controls it"
            ))
        } else if caller.role < Role::Owner {
            Err(Denial::NeedsRole(Role::Owner).into())
        } else {
            Ok(())
        }
    }

    /// Passes outcomes on, and drops the changes that nobody waits for.
    fn settle(&mut self, outcomes: &[BridgeOutcome]) {
        for PendingChange { change, done } in std::mem::take(&mut self.pending) {
            if let Some(outcome) = outcomes.iter().find(|outcome| outcome.request == change.request)
            {
                let printable = outcome.error.chars().filter(|letter| !letter.is_control());
                let why = Phrased::other(String::from_iter(printable.take(ERROR_CHARS_MAX)));
                let message = phrase!(bridge_refused, "{why}").because(why);
                let error = ApiError::phrased(ErrorCode::Invalid, message);
                // The caller may have given up.
                let _ = done.send(if outcome.error.is_empty() { Ok(()) } else { Err(error) });
            } else if !done.is_closed() {
                self.pending.push(PendingChange { change, done });
            }
        }

        let changes = self.pending.iter().map(|pending| pending.change.clone());
        self.waiting.send_replace(changes.collect());
    }
}

fn validate(bridge: &Bridge) -> Result<(), ApiError> {
    check_text("a bridge's id", NAME_BYTES_MAX, &bridge.id)?;
    check_text("a bridge's name", NAME_BYTES_MAX, &bridge.name)?;
    if bridge.devices.len() > DEVICES_MAX || bridge.streams.len() > STREAMS_MAX {
        let limit = format!("a bridge has at most {DEVICES_MAX} devices and {STREAMS_MAX} streams");
        return Err(ApiError::oversized(limit));
    }

    // Other people's pages word these phrases, so a bridge may not choose just any.
    let mut phrases = bridge.devices.iter().filter_map(|it| Phrase::from_wire(&it.problem_phrase));
    if phrases.any(|it| !it.id.starts_with("device_") || it.before.is_some() || it.why.is_some()) {
        return Err(ApiError::bad_request("a device's problem has a phrase of another kind"));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
