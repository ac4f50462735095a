//! What a room says about an entry besides its song: its note, the votes against it, and why it stands where it does.

use std::collections::BTreeMap;

use jam_proto::event::Entry;
use jam_proto::ids::EntryId;
use jam_proto::room::{Room, Turn};
use serde_json::{Value, json};

use super::{View, entry_json};
use crate::print::text;

/// About all entries of one queue.
pub(super) struct Remarks<'a> {
    room: &'a Room,
    turns: BTreeMap<EntryId, Turn>,
}

impl<'a> Remarks<'a> {
    pub fn of(view: &'a View) -> Self {
        Self { room: &view.room, turns: view.room.turns_at(view.settled()) }
    }

    /// Empty if there is nothing to say.
    pub fn text(&self, entry: EntryId) -> String {
        let votes = self.room.votes(entry);
        let tally = || format!("{} to skip", text::tally(votes.voters.len(), votes.needed));
        let remarks = [
            self.turns.get(&entry).copied().map(text::turn),
            (!votes.voters.is_empty()).then(tally),
            self.room.note(entry).map(|note| format!("“{}”", text::clean(note))),
        ];
        remarks.into_iter().flatten().collect::<Vec<_>>().join("  ")
    }

    /// The entry, with a field for each remark that it has.
    pub fn json(&self, entry: &Entry) -> Value {
        let (mut value, votes) = (entry_json(entry), self.room.votes(entry.id));
        if let Some(note) = self.room.note(entry.id) {
            value["note"] = json!(note);
            if entry.added_by.is_automatic() {
                value["reason"] = json!(note);
            }
        }
        if let Some(turn) = self.turns.get(&entry.id) {
            value["turn"] = json!({"lap": turn.lap().map(|lap| lap + 1), "why": text::turn(*turn)});
        }
        if !votes.voters.is_empty() {
            let voters: Vec<&str> = votes.voters.iter().map(|voter| voter.name()).collect();
            value["votes"] = json!({"by": voters, "needed": votes.needed});
        }
        value
    }
}
