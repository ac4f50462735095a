//! Saves where people stop in spoken items, and starts their queue entries there.
//!
//! Players report what they hear. A person's own pause, seek or skip also counts, since their device may be only a remote control.

use super::export::Field;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind};
use crate::ids::{EntryId, RoomCode};
use crate::level::FeatureLevel;
use crate::library::{Item, ItemId, Positions};
use crate::shard::answers::{Answer, Sender};
use crate::shard::{Applied, Shard, Times};
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1 as log;

const COMMENT_BYTES_MAX: usize = 500;
/// An episode is finished when no more than this is left of it, and no more than a twentieth.
const CREDITS_MS: u32 = 15_000;
/// So long before an entry starts by itself, its seek is scheduled, and listeners fetch the audio there. Commands cannot take
/// effect before a scheduled event, so this also is the longest that they wait for it.
const RESUME_LEAD: Flicks = Flicks::from_millis(1_500);

#[derive(Clone, Copy)]
pub(in crate::shard) enum Change<'a> {
    Set(&'a log::SetPosition),
    Resume(&'a log::ResumeEntry),
}

impl Feature for Positions {
    type Change<'a> = Change<'a>;

    const STORED_SINCE: FeatureLevel = FeatureLevel::LIBRARY;

    fn level(change: Self::Change<'_>) -> FeatureLevel {
        match change {
            Change::Set(_) | Change::Resume(_) => FeatureLevel::LIBRARY,
        }
    }

    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        let times = proposal.times;
        proposal.answer_once(shard, |shard, sender, applied| match change {
            Change::Set(set) => shard.set_position(set, sender, times),
            Change::Resume(resume) => shard.resume_entry(resume, times, applied),
        })
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        if let Some(library) = &mut snapshot.library {
            library.positions = shard.library.positions.to_wire();
        }
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        let Some(library) = &snapshot.library else { return Ok(()) };
        shard.library.positions = Self::from_wire(&library.positions)?;
        Ok(())
    }

    fn rename_or_forget(shard: &mut Shard, was: &Author, now: &Author) {
        if now.is_forgotten() {
            shard.library.positions.forget(was);
        }
    }

    /// The node exports them page by page, with their episodes.
    fn export(_: &Shard, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl Shard {
    /// A person's last position in an item. For a spoken one, other items with the same sound count too.
    pub fn position_in(&self, person: &Author, item: &Item) -> Option<&log::StoredPosition> {
        let positions = self.library.positions();
        let own = self.with_twins(item).into_iter().filter_map(|id| positions.get(person, id));
        own.max_by_key(|position| position.changed)
    }

    /// For each entry that was to start at a position and is about to start or no longer waiting at `now`, the change that
    /// settles it.
    pub fn due_resumes(&self, now: SharedTime) -> Vec<log::ResumeEntry> {
        let due = self
            .library
            .positions()
            .waiting()
            .filter(|it| !self.is_ahead(it, now) || self.imminent_start(it, now).is_some());
        due.map(|it| log::ResumeEntry {
            person_id: it.person_id.clone(),
            person: it.person.clone(),
            item: it.item,
            room: it.room.clone(),
        })
        .collect()
    }

    fn set_position(
        &mut self,
        set: &log::SetPosition,
        sender: &Sender,
        times: Times,
    ) -> Result<Answer, Rejection> {
        let person = &sender.author;
        let id = ItemId(set.item);
        if *person == Author::default() {
            return Err(Denial::NeedsLogin.into());
        }
        if set.clear {
            let twins = self.library.item(id).map(|item| self.with_twins(item)).unwrap_or_default();
            twins.into_iter().chain([id]).for_each(|id| self.library.positions.remove(person, id));
            return Ok(Answer::default());
        }
        if set.comment.as_ref().is_some_and(|comment| comment.len() > COMMENT_BYTES_MAX) {
            let message = format!("a comment may have {COMMENT_BYTES_MAX} bytes; shorten it");
            return Err(Rejection::other(ErrorCode::Limit, message));
        }
        // Somebody else's episode, heard in a room.
        let heard = self.library.item(id).filter(|item| {
            let mut rooms = item.track.into_iter().flat_map(|track| self.uses.rooms_with(track));
            self.library.is_spoken(id)
                && rooms.any(|code| self.may_enter(person.id(), code).is_ok())
        });
        let item = match heard {
            Some(item) => item,
            None => self.item_for(&self.viewer(person.id(), sender.operates, None), id)?,
        };
        let mut position = self.moved(person, item, set.position_ms, set.now_unix, times);
        position.reported = true;
        if let Some(comment) = &set.comment {
            position.comment = comment.clone();
            position.bookmark = true;
            position.position_ms = set.position_ms;
            position.finished = false;
        }
        self.library.positions.put(person, position)?;
        Ok(Answer::default())
    }

    /// Appends the event of a person's command, with what follows from it for spoken entries.
    pub(in crate::shard) fn append_command(
        &mut self,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Vec<Event> {
        if self.library.spoken().next().is_none() {
            return vec![self.append(code, kind, by, times)];
        }
        if let Some(position) = self.position_set_by(code, &kind, by, times) {
            // A limit on positions must not refuse the command.
            self.library.positions.put(by, position).ok();
        }
        let episodes = match kind {
            EventKind::Shuffled { .. } => self.waiting_episodes(code, times),
            _ => Vec::new(),
        };
        let left = self.current_entry(code, times);
        let mut events = vec![self.append(code, kind, by, times)];
        events.extend(self.unshuffle(code, &episodes, by, times));
        let current = self.current_entry(code, times);
        if current != left {
            // After *Previous*, the song that was left is waiting again.
            for entry in left.into_iter().chain(current) {
                events.extend(self.return_to_position(code, entry, by, times));
            }
        }
        events
    }

    fn current_entry(&self, code: &RoomCode, times: Times) -> Option<EntryId> {
        let room = self.room(code)?;
        room.at(times.effective_in(room)).entry.map(|entry| entry.id)
    }

    /// Makes a queued entry start where `by` or the person who added it has stopped, whichever was later.
    pub(super) fn return_to_position(
        &mut self,
        code: &RoomCode,
        id: EntryId,
        by: &Author,
        times: Times,
    ) -> Option<Event> {
        if self.level < FeatureLevel::RESUME || self.library.spoken().next().is_none() {
            return None;
        }
        let room = self.room(code)?;
        room.position_at(id, times.effective_in(room))?;
        let entry = room.entry(id)?;
        let changed = |person: &&Author| {
            let item = self.spoken_item_of(person, entry.track)?;
            self.position_in(person, item).map(|position| position.changed)
        };
        let person = [&entry.added_by, by].into_iter().max_by_key(changed)?;
        self.start_at_position(code, id, person, times)
    }

    /// Makes a new entry start at the position of the person who added it: now if it is current, else when its turn comes.
    pub(super) fn start_at_position(
        &mut self,
        code: &RoomCode,
        entry: EntryId,
        by: &Author,
        times: Times,
    ) -> Option<Event> {
        let item = self.spoken_item_of(by, self.room(code)?.entry(entry)?.track)?;
        let saved = self.position_in(by, item).filter(|it| !it.finished && it.position_ms > 0)?;
        let saved = log::StoredPosition {
            room: code.to_string(),
            entry: entry.0,
            reported: false,
            ..saved.clone()
        };
        let id = ItemId(saved.item);
        self.library.positions.put(by, saved).ok()?;
        self.resume(by, id, times).map(|(_, event)| event)
    }

    fn resume_entry(
        &mut self,
        resume: &log::ResumeEntry,
        times: Times,
        applied: &mut Applied,
    ) -> Result<Answer, Rejection> {
        let person =
            Author::from_wire(&resume.person_id, &resume.person).map_err(Malformed::from)?;
        let id = ItemId(resume.item);
        let saved = self.library.positions.get(&person, id);
        let start = saved.and_then(|saved| self.imminent_start(saved, times.audible));
        let times = Times { audible: start.unwrap_or(times.audible), ..times };
        let resumed = self.resume(&person, id, times);
        applied.events.extend(resumed.map(|(code, event)| (code, vec![event])));
        Ok(Answer::default())
    }

    fn resume(&mut self, person: &Author, id: ItemId, times: Times) -> Option<(RoomCode, Event)> {
        let saved = self.library.positions.get(person, id);
        let saved = saved.filter(|it| !self.is_ahead(it, times.audible))?.clone();
        let settled = log::StoredPosition { room: String::new(), entry: 0, ..saved.clone() };
        self.library.positions.put(person, settled).ok()?;
        let code = RoomCode::parse(&saved.room).ok().filter(|_| !saved.finished)?;
        let room = self.room(&code)?;
        let entry = EntryId(saved.entry);
        let by = room.entry(entry)?.added_by.clone();
        let position = Flicks::from_millis(saved.position_ms.into());
        let is_there = room.at(times.effective_in(room)).position == position;
        if is_there && self.level >= FeatureLevel::RESUME {
            return None;
        }
        let seek = Command::Seek { entry, position };
        let kind = room.judge(self.level, &seek, &by, None, times.effective_in(room)).ok()??;
        let event = self.append(&code, kind, &by, times);
        Some((code, event))
    }

    /// When the entry that is to start at a position follows the current song, if that is within [`RESUME_LEAD`].
    fn imminent_start(
        &self,
        position: &log::StoredPosition,
        now: SharedTime,
    ) -> Option<SharedTime> {
        if self.level < FeatureLevel::CONTROLS {
            return None;
        }
        let room = self.room(&RoomCode::parse(&position.room).ok()?)?;
        let start = room.at(now.max(room.last_effective())).until?;
        let is_next = || room.at(start).entry.is_some_and(|entry| entry.id.0 == position.entry);
        (start <= now + RESUME_LEAD && is_next()).then_some(start)
    }

    /// Whether the entry that is to start at a position is still waiting.
    fn is_ahead(&self, position: &log::StoredPosition, now: SharedTime) -> bool {
        let room = RoomCode::parse(&position.room).ok().and_then(|code| self.room(&code));
        let entry = EntryId(position.entry);
        room.and_then(|room| room.position_at(entry, now.max(room.last_effective())))
            .is_some_and(|index| index > 0)
    }

    fn position_set_by(
        &self,
        code: &RoomCode,
        kind: &EventKind,
        by: &Author,
        times: Times,
    ) -> Option<log::StoredPosition> {
        let room = self.room(code)?;
        let current = room.at(times.effective_in(room));
        let entry = current.entry?;
        let item = self.spoken_item_of(by, entry.track)?;
        let has_resumed = self
            .position_in(by, item)
            .is_none_or(|it| it.entry != entry.id.0 || it.room != code.as_str());
        let leaves = match kind {
            EventKind::Skipped { .. } | EventKind::Jumped { .. } => true,
            EventKind::WentBack { .. } => self.level >= FeatureLevel::RESUME,
            _ => false,
        };
        let stops = leaves || matches!(kind, EventKind::Paused { .. });
        let at = match kind {
            EventKind::Sought { position, .. } => *position,
            // The room may have played on without them. If their player still runs, it reports the end.
            _ if leaves && self.position_in(by, item).is_some_and(|it| it.reported) => return None,
            // A room that was paused long ago says nothing about where the person is now.
            _ if stops && current.playing && has_resumed => current.position,
            _ => return None,
        };
        let position_ms = ((at.as_nanos() + 500_000) / 1_000_000) as u32;
        // Commands carry no date.
        Some(self.moved(by, item, position_ms, item.added_unix, times))
    }

    fn moved(
        &self,
        person: &Author,
        item: &Item,
        position_ms: u32,
        now_unix: i64,
        times: Times,
    ) -> log::StoredPosition {
        let length_ms = item.details().length_ms;
        let new = log::StoredPosition { created_unix: now_unix, ..Default::default() };
        let old = self.library.positions.get(person, item.id).cloned().unwrap_or(new);
        log::StoredPosition {
            item: item.id.0,
            position_ms: position_ms.min(length_ms),
            finished: position_ms >= length_ms - CREDITS_MS.min(length_ms / 20),
            reported: false,
            changed: times.stamp.0,
            changed_unix: now_unix.max(old.changed_unix),
            ..old
        }
    }

    fn with_twins(&self, item: &Item) -> Vec<ItemId> {
        match item.track.filter(|_| self.library.is_spoken(item.id)) {
            Some(track) => self.library.items_of(track).map(|twin| twin.id).collect(),
            None => vec![item.id],
        }
    }
}
