//! Saves where people stop in spoken items, and starts their queue entries there.
//!
//! Players report what they hear. A person's own pause, seek or skip also counts, since their
//! device may be only a remote control.

use super::export::Field;
use super::{Feature, Rooms, Upkeep, episodes};
use crate::author::{Author, User};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind};
use crate::ids::{EntryId, RoomCode};
use crate::level::FeatureLevel;
use crate::library::{Item, ItemId, Positions};
use crate::shard::answers::Proposal;
use crate::shard::{Core, Times};
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1 as log;

const COMMENT_BYTES_MAX: usize = 500;
/// An episode is finished when no more than this is left of it, and no more than a twentieth.
const CREDITS_MS: u32 = 15_000;
/// So long before an entry starts by itself, its seek is scheduled, and listeners fetch the audio
/// there. Commands cannot take effect before a scheduled event, so this also is the longest that
/// they wait for it.
const RESUME_LEAD: Flicks = Flicks::from_millis(1_500);

/// What positions may ask of the rest of the shard.
pub(in crate::shard) trait Context: Rooms {
    /// Their own state, which lies in the library.
    fn positions_mut(&mut self) -> &mut Positions;
}

impl Feature for Positions {
    fn stored_since(&self) -> FeatureLevel {
        FeatureLevel::LIBRARY
    }

    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        if let Some(library) = &mut snapshot.library {
            library.positions = self.to_wire();
        }
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        if let Some(library) = &snapshot.library {
            *self = Self::from_wire(&library.positions)?;
        }
        Ok(())
    }

    fn rename_or_forget(&mut self, was: &Author, now: &Author, _: &mut Upkeep<'_>) {
        if now.is_forgotten() {
            self.forget(was);
        }
    }

    /// The node exports them page by page, with their episodes.
    fn export(&self, _: &Core, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl Positions {
    /// A person's last position in an item. For a spoken one, other items with the same sound count
    /// too.
    #[doc(hidden)]
    pub fn position_in(
        &self,
        core: &Core,
        person: &Author,
        item: &Item,
    ) -> Option<&log::StoredPosition> {
        let own = with_twins(core, item).into_iter().filter_map(|id| self.get(person, id));
        own.max_by_key(|position| position.changed)
    }

    /// For each entry that was to start at a position and is about to start or no longer waiting at
    /// `now`, the change that settles it.
    #[doc(hidden)]
    pub fn due_resumes(&self, core: &Core, now: SharedTime) -> Vec<log::ResumeEntry> {
        let due = self
            .waiting()
            .filter(|it| !is_ahead(core, it, now) || imminent_start(core, it, now).is_some());
        due.map(|it| log::ResumeEntry {
            person_id: it.person_id.clone(),
            person: it.person.clone(),
            item: it.item,
            room: it.room.clone(),
        })
        .collect()
    }
}

pub(in crate::shard) fn set_position(
    cx: &mut dyn Context,
    set: &log::SetPosition,
    proposal: Proposal<'_>,
) -> Result<(), Rejection> {
    let Proposal { sender, times, .. } = proposal;
    let person = &sender.author;
    let id = ItemId(set.item);
    if *person == Author::default() {
        return Err(Denial::NeedsLogin.into());
    }
    if set.clear {
        let twins = cx.library.item(id).map(|item| with_twins(cx, item)).unwrap_or_default();
        twins.into_iter().chain([id]).for_each(|id| cx.positions_mut().remove(person, id));
        return Ok(());
    }
    if set.comment.as_ref().is_some_and(|comment| comment.len() > COMMENT_BYTES_MAX) {
        let message = format!("a comment may have {COMMENT_BYTES_MAX} bytes; shorten it");
        return Err(Rejection::other(ErrorCode::Limit, message));
    }

    // Somebody else's episode, heard in a room.
    let heard = cx.library.item(id).filter(|item| {
        let mut rooms = item.track.into_iter().flat_map(|track| cx.uses.rooms_with(track));
        cx.library.is_spoken(id) && rooms.any(|code| cx.may_enter(person.id(), code).is_ok())
    });

    let item = match heard {
        Some(item) => item,
        None => cx.view().item_for(&cx.view().viewer(person.id(), sender.operates, None), id)?,
    };
    let mut position = moved(cx, person, item, set.position_ms, set.now_unix, times);
    position.reported = true;
    if let Some(comment) = &set.comment {
        position.comment = comment.clone();
        position.bookmark = true;
        position.position_ms = set.position_ms;
        position.finished = false;
    }
    cx.positions_mut().put(person, position)?;
    Ok(())
}

/// Appends the event of a person's command, with what follows from it for spoken entries.
pub(in crate::shard) fn append_command(
    cx: &mut dyn Context,
    code: &RoomCode,
    kind: EventKind,
    by: &Author,
    times: Times,
) -> Vec<Event> {
    if cx.library.spoken().next().is_none() {
        return vec![cx.append(code, kind, by, times)];
    }
    if let Some(position) = position_set_by(cx, code, &kind, by, times) {
        // A limit on positions must not refuse the command.
        cx.positions_mut().put(by, position).ok();
    }

    let episodes = match kind {
        EventKind::Shuffled { .. } => episodes::waiting_episodes(cx, code, times),
        _ => Vec::new(),
    };
    let left = current_entry(cx, code, times);
    let mut events = vec![cx.append(code, kind, by, times)];
    events.extend(episodes::unshuffle(cx, code, &episodes, by, times));
    let current = current_entry(cx, code, times);
    if current != left {
        // After *Previous*, the song that was left is waiting again.
        for entry in left.into_iter().chain(current) {
            events.extend(return_to_position(cx, code, entry, by, times));
        }
    }
    events
}

fn current_entry(core: &Core, code: &RoomCode, times: Times) -> Option<EntryId> {
    let room = core.room(code)?;
    room.at(times.effective_in(room)).entry.map(|entry| entry.id)
}

/// Makes a queued entry start where `by` or the person who added it has stopped, whichever was
/// later.
pub(in crate::shard) fn return_to_position(
    cx: &mut dyn Context,
    code: &RoomCode,
    id: EntryId,
    by: &Author,
    times: Times,
) -> Option<Event> {
    if cx.level < FeatureLevel::RESUME || cx.library.spoken().next().is_none() {
        return None;
    }
    let room = cx.room(code)?;
    room.position_at(id, times.effective_in(room))?;
    let entry = room.entry(id)?;
    let changed = |person: &&Author| {
        let item = cx.spoken_item_of(person, entry.track)?;
        cx.library.positions.position_in(cx, person, item).map(|position| position.changed)
    };
    let person = [&entry.added_by, by].into_iter().max_by_key(changed)?;
    start_at_position(cx, code, id, person, times)
}

/// Makes a new entry start at the position of the person who added it: now if it is current, else
/// when its turn comes.
pub(in crate::shard) fn start_at_position(
    cx: &mut dyn Context,
    code: &RoomCode,
    entry: EntryId,
    by: &Author,
    times: Times,
) -> Option<Event> {
    let item = cx.spoken_item_of(by, cx.room(code)?.entry(entry)?.track)?;
    let saved = cx
        .library
        .positions
        .position_in(cx, by, item)
        .filter(|it| !it.finished && it.position_ms > 0)?;
    let saved = log::StoredPosition {
        room: code.to_string(),
        entry: entry.0,
        reported: false,
        ..saved.clone()
    };

    let id = ItemId(saved.item);
    cx.positions_mut().put(by, saved).ok()?;
    resume(cx, by, id, times).map(|(_, event)| event)
}

pub(in crate::shard) fn resume_entry(
    cx: &mut dyn Context,
    asked: &log::ResumeEntry,
    proposal: Proposal<'_>,
) -> Result<(), Rejection> {
    let Proposal { times, applied, .. } = proposal;
    let person = Author::from_wire(&asked.person_id, &asked.person).map_err(Malformed::from)?;
    let id = ItemId(asked.item);
    let saved = cx.library.positions.get(&person, id);
    let start = saved.and_then(|saved| imminent_start(cx, saved, times.audible));
    let times = Times { audible: start.unwrap_or(times.audible), ..times };
    let resumed = resume(cx, &person, id, times);
    applied.events.extend(resumed.map(|(code, event)| (code, vec![event])));
    Ok(())
}

fn resume(
    cx: &mut dyn Context,
    person: &Author,
    id: ItemId,
    times: Times,
) -> Option<(RoomCode, Event)> {
    let saved = cx.library.positions.get(person, id);
    let saved = saved.filter(|it| !is_ahead(cx, it, times.audible))?.clone();
    let settled = log::StoredPosition { room: String::new(), entry: 0, ..saved.clone() };
    cx.positions_mut().put(person, settled).ok()?;
    if saved.finished {
        return None;
    }

    let code = RoomCode::parse(&saved.room).ok()?;
    let room = cx.room(&code)?;
    let entry = EntryId(saved.entry);
    let by = room.entry(entry)?.added_by.clone();
    let position = Flicks::from_millis(saved.position_ms.into());
    let is_there = room.at(times.effective_in(room)).position == position;
    if is_there && cx.level >= FeatureLevel::RESUME {
        return None;
    }

    let seek = Command::Seek { entry, position };
    let kind = room.judge(cx.level, &seek, &by, None, times.effective_in(room)).ok()??;
    let event = cx.append(&code, kind, &by, times);
    Some((code, event))
}

/// When the entry that is to start at a position follows the current song, if that is within
/// [`RESUME_LEAD`].
fn imminent_start(
    core: &Core,
    position: &log::StoredPosition,
    now: SharedTime,
) -> Option<SharedTime> {
    if core.level < FeatureLevel::CONTROLS {
        return None;
    }
    let room = core.room(&RoomCode::parse(&position.room).ok()?)?;
    let start = room.at(now.max(room.last_effective())).until?;
    let is_next = || room.at(start).entry.is_some_and(|entry| entry.id.0 == position.entry);
    (start <= now + RESUME_LEAD && is_next()).then_some(start)
}

/// Whether the entry that is to start at a position is still waiting.
fn is_ahead(core: &Core, position: &log::StoredPosition, now: SharedTime) -> bool {
    let room = RoomCode::parse(&position.room).ok().and_then(|code| core.room(&code));
    let entry = EntryId(position.entry);
    room.and_then(|room| room.position_at(entry, now.max(room.last_effective())))
        .is_some_and(|index| index > 0)
}

fn position_set_by(
    core: &Core,
    code: &RoomCode,
    kind: &EventKind,
    by: &Author,
    times: Times,
) -> Option<log::StoredPosition> {
    let room = core.room(code)?;
    let current = room.at(times.effective_in(room));
    let entry = current.entry?;
    let item = core.spoken_item_of(by, entry.track)?;
    let has_resumed = core
        .library
        .positions
        .position_in(core, by, item)
        .is_none_or(|it| it.entry != entry.id.0 || it.room != code.as_str());
    let leaves = match kind {
        EventKind::Skipped { .. } | EventKind::Jumped { .. } => true,
        EventKind::WentBack { .. } => core.level >= FeatureLevel::RESUME,
        _ => false,
    };

    let stops = leaves || matches!(kind, EventKind::Paused { .. });
    let at = match kind {
        EventKind::Sought { position, .. } => *position,
        // The room may have played on without them. If their player still runs, it reports the end.
        _ if leaves
            && core.library.positions.position_in(core, by, item).is_some_and(|it| it.reported) =>
        {
            return None;
        }
        // A room that was paused long ago says nothing about where the person is now.
        _ if stops && current.playing && has_resumed => current.position,
        _ => return None,
    };

    let position_ms = ((at.as_nanos() + 500_000) / 1_000_000) as u32;
    // Commands carry no date.
    Some(moved(core, by, item, position_ms, item.added_unix, times))
}

fn moved(
    core: &Core,
    person: &Author,
    item: &Item,
    position_ms: u32,
    now_unix: i64,
    times: Times,
) -> log::StoredPosition {
    let length_ms = item.details().length_ms;
    let new = log::StoredPosition { created_unix: now_unix, ..Default::default() };
    let old = core.library.positions.get(person, item.id).cloned().unwrap_or(new);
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

fn with_twins(core: &Core, item: &Item) -> Vec<ItemId> {
    match item.track {
        Some(track) if core.library.is_spoken(item.id) => {
            core.library.items_of(track).map(|twin| twin.id).collect()
        }
        _ => vec![item.id],
    }
}
