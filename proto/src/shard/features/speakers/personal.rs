//! The personal room follows its owner's speakers: it pauses when the last one stops, and goes on
//! when one takes the sound.
//!
//! A speaker that vanishes may still play from its buffer. So the room plays on, and only later
//! returns to a bookmark.

use super::Context;
use crate::author::Author;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::event::EventKind;
use crate::ids::{EntryId, PersonId, RoomCode};
use crate::level::FeatureLevel;
use crate::room::{Action, Room};
use crate::rules::{Access, Role, Setting, Switch};
use crate::shard::answers::Sender;
use crate::shard::{Applied, Times};
use crate::speakers::Speakers;
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1::speakers_change::Kind;
use crate::wire::log::v1::{AccountSpeakers, Bookmark};

const SETTINGS: [Setting; 3] = [
    Setting::Access(Access::Private),
    Setting::Visitors(Role::Guest),
    Setting::Switch(Switch::Personal, true),
];
const PAUSED: EventKind = EventKind::Paused { nobody_listening: true };

impl Speakers {
    /// Makes the personal room follow a change of speakers. `account` already has the change, and
    /// the stored list does not.
    pub(super) fn follow_in_personal_room(
        &self,
        cx: &mut dyn Context,
        person: PersonId,
        account: &mut AccountSpeakers,
        change: &Kind,
        mut times: Times,
        applied: &mut Applied,
    ) {
        let bookmark = account.bookmark.take();
        let Some(room) = cx.personal_room(person) else { return };
        let code = room.code().clone();
        let sounded = self.of(person).is_some_and(|it| it.sounds_in(code.as_str()));
        let sounding = account.sounding().find(|speaker| speaker.room == code.as_str());
        // Where others may be listening, only the idle pause stops the music.
        let is_alone = room.member_count() == 0 && room.settings().access == Access::Private;
        let is_live = cx.level >= FeatureLevel::ALARMS && room.is_sounding();
        let is_left = sounded && sounding.is_none() && is_alone && (room.is_playing() || is_live);
        let is_new = matches!(change, Kind::Attach(it) if it.revision == 0 && !it.sounds);
        let mut kinds = Vec::new();
        let mut by = Author::default();
        match (change, sounding, bookmark) {
            (Kind::Take(_), Some(speaker), _) if !sounded && is_waiting(room) => {
                times.audible = times.stamp.max(SharedTime::from_millis(speaker.at_ms));
                kinds = vec![EventKind::Played];
                by = room.created_by().clone();
            }
            (_, Some(_), _) => {}
            // Live sound has no position to return to, so the idle pause is enough.
            (Kind::Drop(_), ..) if is_left && !room.is_playing() => {}
            (Kind::Drop(drop), ..) if is_left => account.bookmark = mark(room, drop.seen_ms),
            _ if is_left => kinds.push(room.idle_pause(times.effective_in(room))),
            (_, _, Some(bookmark)) if is_new || matches!(change, Kind::Rewind(_)) => {
                kinds = rewind_events(room, bookmark, times.effective_in(room));
            }
            _ => account.bookmark = bookmark,
        }
        if !kinds.is_empty() {
            let events = kinds.into_iter().map(|kind| cx.append(&code, kind, &by, times)).collect();
            applied.events.push((code, events));
        }
    }
}

pub(super) fn open_personal(
    cx: &mut dyn Context,
    code: &str,
    sender: &Sender,
    times: Times,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    if cx.personal_room(sender.account()?).is_none() {
        let code = RoomCode::parse(code).map_err(Malformed::from)?;
        create_personal(cx, &code, &sender.author, times, applied)?;
    }
    Ok(())
}

/// For an owner who has no personal room.
pub(in crate::shard) fn create_personal(
    cx: &mut dyn Context,
    code: &RoomCode,
    owner: &Author,
    times: Times,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let events = cx.create(code, "My music", &SETTINGS, owner, times)?;
    cx.mark_used(code, times);
    applied.events.push((code.clone(), events));
    Ok(())
}

/// Whether it was paused only for lack of a listener.
fn is_waiting(room: &Room) -> bool {
    room.stopped().is_some_and(|stopped| stopped.what == Action::PausedNobodyListening)
}

fn mark(room: &Room, seen_ms: i64) -> Option<Bookmark> {
    let acted = room.last_action().map_or(SharedTime(0), |last| last.at);
    let seen_ms = seen_ms.max(acted.as_millis() + 1);
    let heard = room.at(SharedTime::from_millis(seen_ms));
    Some(Bookmark { seen_ms, entry: heard.entry?.id.0, position: heard.position.0 })
}

/// The events that pause a room at a bookmark. There are none if somebody has controlled the room
/// since.
fn rewind_events(room: &Room, bookmark: Bookmark, now: SharedTime) -> Vec<EventKind> {
    let by_person = room.last_action().filter(|last| last.what != Action::PausedNobodyListening);
    if by_person.is_some_and(|last| last.at.as_millis() >= bookmark.seen_ms) {
        return Vec::new();
    }
    let mut kinds = Vec::from_iter(room.is_playing().then_some(PAUSED));
    let entry = EntryId(bookmark.entry);
    if room.at(now).entry.is_none_or(|current| current.id != entry) {
        let played = room.history_at(now);
        let Some(index) = played.iter().position(|it| it.id == entry) else { return kinds };
        kinds.extend(played[index..].iter().rev().map(|it| EventKind::WentBack { entry: it.id }));
    }
    kinds.push(EventKind::Sought { entry, position: Flicks(bookmark.position.max(0)) });
    kinds
}
