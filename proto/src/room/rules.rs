//! A room's settings, members, votes, turns and notes, and their encoding in snapshots.

use std::ops::Range;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use super::{Room, Votes};
use crate::author::Author;
use crate::convert::Malformed;
use crate::event::{Event, EventKind};
use crate::ids::{EntryId, Revision};
use crate::rules::{Role, Setting, Settings};
use crate::wire::v1 as wire;

// These are rounded upper bounds on the size of each item, both in memory and in a snapshot.
const SETTINGS_BYTES: usize = 512;
const ITEM_BYTES: usize = 256;
const NOTE_TEXT_BYTES: usize = 512;
const PIN_BYTES: usize = 32;

/// The state of a room other than its queue and playback. Clones share their collections.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Rules {
    pub settings: Settings,
    /// `None` means that the room's creator owns it.
    pub owner: Option<Author>,
    /// The members other than the owner.
    pub members: OrdMap<Author, Member>,
    pub banned: OrdSet<Author>,
    pub votes: Votes,
    /// Who has played a song in this lap of fair turns.
    pub had_turn: OrdSet<Author>,
    /// Entries that fair turns leave where they are.
    pub pinned: OrdSet<EntryId>,
    pub notes: OrdMap<EntryId, Arc<str>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Member {
    pub role: Role,
    /// The revision of the event by which the person joined.
    pub since: Revision,
}

impl Room {
    /// The settings that the owner has chosen.
    pub fn settings(&self) -> &Settings {
        &self.rules.settings
    }

    /// Applies an event that changes only the rules.
    pub(super) fn change_rules(&mut self, event: &Event) {
        match event.kind {
            EventKind::Voted { entry, needed, .. } => self.add_vote(entry, &event.by, needed),
            EventKind::VoteWithdrawn { entry } => self.withdraw_vote(entry, &event.by),
            EventKind::Noted { entry, ref text } => self.set_note(entry, text),
            EventKind::Configured(setting) => {
                self.rules.settings = self.settings().with(setting);
                if let Setting::Crossfade(_) = setting {
                    self.timeline.planned = None;
                }
            }
            EventKind::MemberChanged { ref person, change } => {
                self.change_member(person, change, event.revision)
            }
            _ => {}
        }
    }
}

impl Rules {
    /// The number of people and notes in all lists.
    pub fn items(&self) -> usize {
        let people =
            self.members.len() + self.banned.len() + self.votes.voters.len() + self.had_turn.len();
        people + self.notes.len()
    }

    /// The bytes that the rules add to the accounted size of a room.
    pub fn bytes(&self) -> u64 {
        let is_customized = self.settings != Settings::default() || self.owner.is_some();
        let settings = if is_customized { SETTINGS_BYTES } else { 0 };
        let lists = self.items() * ITEM_BYTES
            + self.notes.len() * NOTE_TEXT_BYTES
            + self.pinned.len() * PIN_BYTES;
        (settings + lists) as u64
    }

    /// Encodes the rules with only their first `items` items. Returns `None` if the result would be
    /// empty.
    pub fn write(&self, items: usize) -> Option<Box<wire::RoomRules>> {
        let default = Settings::default();
        // These three have fields of their own.
        let is_listed = |setting: &Setting| {
            !matches!(setting, Setting::Crossfade(_) | Setting::Admit(_) | Setting::GuestsUpload(_))
        };
        let listed = self.settings.each().filter(is_listed);
        let changed = listed.filter(|setting| default.with(*setting) != default);
        let wire = wire::RoomRules {
            settings: changed.map(Setting::to_wire).collect(),
            owner: self.owner.as_ref().map(Author::to_ref),
            votes_needed: self.votes.needed,
            crossfade_secs: self.settings.crossfade().map_or(0, u32::from),
            admits_nobody: !self.settings.admits(),
            refuses_guest_uploads: !self.settings.guests_upload(),
            pinned: self.pinned.iter().map(|entry| entry.0).collect(),
            ..self.write_items(0..items)
        };
        (wire != wire::RoomRules::default()).then(|| Box::new(wire))
    }

    /// Encodes a range of the items, which are numbered consecutively across all lists.
    pub fn write_items(&self, mut range: Range<usize>) -> wire::RoomRules {
        let member = |(person, member): (&Author, &Member)| wire::RoomMember {
            person: Some(person.to_ref()),
            role: member.role.as_str().to_owned(),
            since: member.since.0,
        };
        let note = |(entry, text): (&EntryId, &Arc<str>)| wire::Note {
            entry: entry.0,
            text: text.to_string(),
        };

        wire::RoomRules {
            members: write_list(&mut range, self.members.iter(), member),
            banned: write_list(&mut range, self.banned.iter(), Author::to_ref),
            voters: write_list(&mut range, self.votes.voters.iter(), Author::to_ref),
            had_turn: write_list(&mut range, self.had_turn.iter(), Author::to_ref),
            notes: write_list(&mut range, self.notes.iter(), note),
            ..Default::default()
        }
    }

    /// Decodes the rules of a snapshot.
    pub fn read(wire: &wire::RoomRules) -> Result<Self, Malformed> {
        let person = |person: &wire::PersonRef| Author::from_ref(Some(person));
        let people =
            |all: &[wire::PersonRef]| all.iter().map(person).collect::<Result<OrdSet<Author>, _>>();

        let notes = wire.notes.iter().map(|note| (EntryId(note.entry), note.text.as_str()));

        let mut rules = Self {
            owner: wire.owner.as_ref().map(person).transpose()?,
            banned: people(&wire.banned)?,
            votes: Votes { voters: people(&wire.voters)?, needed: wire.votes_needed },
            had_turn: people(&wire.had_turn)?,
            pinned: wire.pinned.iter().copied().map(EntryId).collect(),
            notes: notes.collect(),
            ..Self::default()
        };

        for setting in &wire.settings {
            rules.settings = rules.settings.with(Setting::from_wire(setting)?);
        }
        if wire.crossfade_secs != 0 {
            let name = Setting::Crossfade(None).name();
            let crossfade = Setting::parse(name, &wire.crossfade_secs.to_string())?;
            rules.settings = rules.settings.with(crossfade);
        }
        rules.settings = rules.settings.with(Setting::Admit(!wire.admits_nobody));
        rules.settings = rules.settings.with(Setting::GuestsUpload(!wire.refuses_guest_uploads));

        for wire::RoomMember { person, role, since } in &wire.members {
            let role = Role::parse(role).ok_or(Malformed::Missing("the role of a member"))?;
            let person = Author::from_ref(person.as_ref())?;
            rules.members.insert(person, Member { role, since: Revision(*since) });
        }
        Ok(rules)
    }
}

/// Encodes the items of a list whose indexes are in `range`, and shifts the range so that it
/// applies to the next list.
fn write_list<T, W>(
    range: &mut Range<usize>,
    list: impl ExactSizeIterator<Item = T>,
    write: impl Fn(T) -> W,
) -> Vec<W> {
    let Range { start, end } = range.clone();
    let length = list.len();
    *range = start.saturating_sub(length)..end.saturating_sub(length);
    list.skip(start).take(end.min(length).saturating_sub(start)).map(write).collect()
}
