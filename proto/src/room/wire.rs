//! Conversion of rooms to and from snapshots.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::rules::Rules;
use super::timeline::{Piece, Timeline};
use super::{Action, LastAction, LeftOut, Played, Room};
use crate::author::Author;
use crate::convert::{self, Malformed};
use crate::event::{Entry, Repeat};
use crate::fade::Fade;
use crate::ids::{EntryId, Revision, RoomCode};
use crate::limits;
use crate::live::Live;
use crate::wire::v1 as wire;

/// All entries of a snapshot by id, for resolving the ids in pieces and for detecting duplicates.
type Entries = BTreeMap<EntryId, Entry>;

/// A function that decodes one entry of a snapshot.
type Read<'a> = &'a mut dyn FnMut(&wire::Entry) -> Result<Entry, Malformed>;

/// The highest revision and entry id that a snapshot may have. Both increase by one at a time, so
/// only a forged snapshot exceeds it.
const COUNTER_MAX: u64 = u64::MAX / 2;

impl Room {
    /// Returns a snapshot of the room.
    pub fn to_wire(&self) -> wire::RoomSnapshot {
        self.write(Entry::to_wire)
    }

    /// Like [`Self::to_wire`], but encodes each entry with `write`.
    pub(crate) fn write(&self, write: impl Fn(&Entry) -> wire::Entry) -> wire::RoomSnapshot {
        wire::RoomSnapshot {
            upcoming: self.upcoming.iter().map(|entry| write(&entry)).collect(),
            history: self.history.iter().map(|played| played.write(&write)).collect(),
            leaving: self.leaving().map(&write).collect(),
            rules: self.rules.write(self.rules.items()),
            ..self.write_without_entries(&write)
        }
    }

    /// Writes a snapshot without the items of the rules, and with no entry but the current one.
    pub(super) fn write_without_entries(
        &self,
        write: impl Fn(&Entry) -> wire::Entry,
    ) -> wire::RoomSnapshot {
        let last = self.timeline.last();
        wire::RoomSnapshot {
            code: self.code.as_str().to_owned(),
            name: self.name.clone(),
            created_by: self.created_by.to_string(),
            created_by_id: self.created_by.id_to_wire(),
            revision: self.revision.0,
            last_effective: self.last_effective.0,
            next_entry: self.next_entry,
            playing: last.playing,
            current: last.entry.as_ref().map(write),
            upcoming: Vec::new(),
            history: Vec::new(),
            pieces: self.timeline.pieces().map(Piece::to_wire).collect(),
            leaving: Vec::new(),
            last_action: self.last_action.as_ref().map(LastAction::to_wire),
            stopped: self.stopped.as_ref().map(LastAction::to_wire),
            repeat: self.repeat.to_wire(),
            round: self.round.map_or(0, |round| round.0),
            rules: self.rules.write(0),
            live: self.live().map(|live| Box::new(live.to_wire())),
            planned_fade: self.timeline.planned.map(|fade| Box::new(fade.to_wire())),
            left_out: self.left_out.iter().copied().map(LeftOut::to_wire).collect(),
        }
    }

    /// Restores a room from a snapshot. An inconsistent snapshot is rejected.
    pub fn from_wire(snapshot: &wire::RoomSnapshot) -> Result<Self, Malformed> {
        Self::read(snapshot, &mut Entry::from_wire)
    }

    /// Like [`Self::from_wire`], but decodes each entry with `read`.
    pub(crate) fn read(snapshot: &wire::RoomSnapshot, read: Read<'_>) -> Result<Self, Malformed> {
        let mut entries = Entries::new();
        let current = read_entries(&snapshot.current, &mut entries, read)?.pop();
        let upcoming = read_entries(&snapshot.upcoming, &mut entries, read)?;
        let history = read_entries(&snapshot.history, &mut entries, read)?;
        read_entries(&snapshot.leaving, &mut entries, read)?;

        if history.len() > limits::HISTORY_ENTRIES_MAX {
            return Err(Malformed::Contradiction("the history is longer than it can be"));
        }
        if entries.last_key_value().is_some_and(|(id, _)| id.0 >= snapshot.next_entry) {
            return Err(Malformed::Contradiction("an entry has an id that was not given yet"));
        }
        if current.is_none() && !upcoming.is_empty() {
            return Err(Malformed::Contradiction("entries wait and none is current"));
        }

        let timeline = read_pieces(&snapshot.pieces, &entries)?;
        let last = timeline.last();
        let current_id = current.map(|entry| entry.id);
        let last_id = last.entry.as_ref().map(|entry| entry.id);
        if last.playing != snapshot.playing || last_id != current_id {
            return Err(Malformed::Contradiction("the last piece is not what is current"));
        }

        let repeat = Repeat::from_wire(snapshot.repeat)?;
        let round = read_round(snapshot, &entries)?;
        if round.is_some() != (repeat != Repeat::Off && current_id.is_some()) {
            return Err(Malformed::Contradiction("what comes again is not what is repeated"));
        }

        let next_rounds = snapshot.history.iter().map(|played| optional_id(played.again));
        let history = history
            .into_iter()
            .zip(next_rounds)
            .map(|(entry, next_round)| Played { entry, next_round });
        let left_out = snapshot.left_out.iter().take(limits::LEFT_OUT_MAX);
        let mut room = Self {
            code: RoomCode::parse(&snapshot.code)?,
            name: snapshot.name.clone(),
            created_by: Author::from_wire(&snapshot.created_by_id, &snapshot.created_by)?,
            revision: Revision(check_counter("the revision", snapshot.revision)?),
            last_effective: convert::instant("last_effective", snapshot.last_effective)?,
            next_entry: check_counter("the next entry's id", snapshot.next_entry)?,
            timeline,
            left_out: left_out.map(LeftOut::from_wire).collect(),
            upcoming: upcoming.into_iter().collect(),
            history: history.collect(),
            repeat,
            round,
            last_action: snapshot.last_action.as_ref().map(LastAction::from_wire).transpose()?,
            stopped: snapshot.stopped.as_ref().map(LastAction::from_wire).transpose()?,
            rules: snapshot.rules.as_deref().map(Rules::read).transpose()?.unwrap_or_default(),
            live: snapshot.live.as_deref().map(Live::from_wire).transpose()?.map(Arc::new),
        };

        // A snapshot does not say which upcoming entries have returned, so the timeline does.
        let begun: Vec<EntryId> = room.begun().collect();
        room.upcoming.set_returned(begun.into_iter());

        room.timeline.planned =
            snapshot.planned_fade.as_deref().map(Fade::from_wire).transpose()?;
        room.settle_fade(room.last_effective);
        Ok(room)
    }

    /// Returns the entries that only timeline pieces still refer to.
    pub(super) fn leaving(&self) -> impl Iterator<Item = &Entry> {
        let pieces = self.timeline.pieces().filter_map(|piece| piece.entry.as_ref());
        let mut listed = BTreeSet::new();
        pieces.filter(move |entry| {
            let is_current = self.current_id() == Some(entry.id);
            !is_current
                && !self.upcoming.contains(entry.id)
                && listed.insert(entry.id)
                && !self.history().any(|played| played.id == entry.id)
        })
    }
}

impl Played {
    /// Encodes the entry with `write`, and adds the id of its next round.
    pub(super) fn write(&self, write: impl Fn(&Entry) -> wire::Entry) -> wire::Entry {
        wire::Entry { again: self.next_round.map_or(0, |id| id.0), ..write(&self.entry) }
    }
}

/// Reads the id of the current song's next round. It must have been issued, and no entry may have
/// it.
fn read_round(
    snapshot: &wire::RoomSnapshot,
    entries: &Entries,
) -> Result<Option<EntryId>, Malformed> {
    let round = optional_id(snapshot.round);
    if round.is_some_and(|id| id.0 >= snapshot.next_entry || entries.contains_key(&id)) {
        return Err(Malformed::Contradiction("the id of the next round is not its own"));
    }
    Ok(round)
}

/// On the wire, 0 stands for no entry.
fn optional_id(id: u64) -> Option<EntryId> {
    (id != 0).then_some(EntryId(id))
}

/// Checks that a counter is far enough from overflow.
fn check_counter(what: &'static str, number: u64) -> Result<u64, Malformed> {
    if number <= COUNTER_MAX {
        return Ok(number);
    }
    let range = format!("at most {COUNTER_MAX}");
    Err(Malformed::OutOfRange { what, range, got: number.into() })
}

/// Decodes a list of entries, and also adds them to `entries`. Fails if an id is there already.
fn read_entries<'a>(
    wire: impl IntoIterator<Item = &'a wire::Entry>,
    entries: &mut Entries,
    read: Read<'_>,
) -> Result<Vec<Entry>, Malformed> {
    let mut decoded = Vec::new();
    for encoded in wire {
        let entry = read(encoded)?;
        if entries.insert(entry.id, entry.clone()).is_some() {
            return Err(Malformed::Contradiction("an entry stands twice"));
        }
        decoded.push(entry);
    }
    Ok(decoded)
}

fn read_pieces(wire: &[wire::Piece], entries: &Entries) -> Result<Timeline, Malformed> {
    let (first, rest) = wire.split_first().ok_or(Malformed::Missing("the timeline"))?;
    let mut timeline = Timeline::new(Piece::from_wire(first, entries)?);
    for encoded in rest {
        let piece = Piece::from_wire(encoded, entries)?;
        if piece.from <= timeline.last().from {
            return Err(Malformed::Contradiction("the timeline is out of order"));
        }
        timeline.push(piece);
    }
    Ok(timeline)
}

impl Piece {
    fn from_wire(piece: &wire::Piece, entries: &Entries) -> Result<Self, Malformed> {
        let entry_id = optional_id(piece.entry);
        let entry = entry_id.and_then(|id| entries.get(&id)).cloned();
        let position = convert::position(piece.position)?;
        match &entry {
            None if entry_id.is_some() => {
                return Err(Malformed::Missing("an entry that a piece names"));
            }
            Some(entry) if position >= entry.length() => {
                return Err(Malformed::Contradiction("a piece begins after the end of its song"));
            }
            _ => {}
        }

        Ok(Self {
            from: convert::instant("a piece's start", piece.from)?,
            entry,
            position,
            playing: piece.playing,
            fade: piece.fade.as_ref().map(Fade::from_wire).transpose()?,
            fade_out: convert::position(piece.fade_out)?,
        })
    }

    fn to_wire(&self) -> wire::Piece {
        wire::Piece {
            from: self.from.0,
            entry: self.entry.as_ref().map_or(0, |entry| entry.id.0),
            position: self.position.0,
            playing: self.playing,
            fade: self.fade.map(Fade::to_wire),
            fade_out: self.fade_out.0,
        }
    }
}

impl LastAction {
    fn from_wire(action: &wire::LastAction) -> Result<Self, Malformed> {
        let what = Action::parse(&action.what).ok_or(Malformed::Missing("what was done last"))?;
        Ok(Self {
            by: Author::from_wire(&action.by_id, &action.by)?,
            what,
            at: convert::instant("an action's time", action.at)?,
        })
    }

    fn to_wire(&self) -> wire::LastAction {
        wire::LastAction {
            by: self.by.to_string(),
            by_id: self.by.id_to_wire(),
            what: self.what.as_str().to_owned(),
            at: self.at.0,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::{Event, EventKind};
    use crate::time::SharedTime;

    #[test]
    fn a_snapshot_with_a_counter_near_overflow_is_rejected() {
        let code = RoomCode::from_random(7);
        let created = Event {
            revision: Revision(1),
            stamp: SharedTime(1),
            effective_at: SharedTime(1),
            by: "ann".into(),
            kind: EventKind::Created { code, name: "Kitchen".to_owned() },
        };
        let room = Room::begin(&created).expect("it begins a room").to_wire();

        assert!(Room::from_wire(&room).is_ok());
        assert!(
            Room::from_wire(&wire::RoomSnapshot { revision: u64::MAX, ..room.clone() }).is_err()
        );
        assert!(Room::from_wire(&wire::RoomSnapshot { next_entry: u64::MAX, ..room }).is_err());
    }
}
