//! The personal room follows its owner's speakers: it pauses when the last one stops, and resumes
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
use crate::phrase::titles;
use crate::room::{Action, Room};
use crate::rules::{Access, Role, Setting, Switch};
use crate::shard::Core;
use crate::shard::answers::Sender;
use crate::shard::{Applied, Times};
use crate::speakers::Speakers;
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1::speakers_change::Kind;
use crate::wire::log::v1::{AccountSpeakers, Bookmark};
use crate::wire::v1::Speaker;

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

        let was_sounding = self.of(person).is_some_and(|stored| stored.sounds_in(code.as_str()));
        let sounding = account.sounding().find(|speaker| speaker.room == code.as_str());
        // Where others may be listening, only the idle pause stops the music.
        let is_alone = room.member_count() == 0 && room.settings().access == Access::Private;
        let is_abandoned =
            was_sounding && sounding.is_none() && is_alone && cx.rules.speakers.is_sounding(room);
        let is_new_and_silent =
            matches!(change, Kind::Attach(attach) if attach.revision == 0 && !attach.sounds);

        // A speaker that returns from an outage is listed as sounding in the room that has paused.
        let takes_again = cx
            .rules
            .speakers
            .new_taker(self, person, account, change)
            .is_some_and(|it| it.room == code.as_str());

        let mut kinds = Vec::new();
        let mut by = Author::default();
        match (change, sounding, bookmark) {
            // The first speaker takes the sound, so the room resumes when that speaker begins.
            (Kind::Take(_), Some(speaker), _)
                if (!was_sounding || takes_again) && room.is_paused_for_no_listener() =>
            {
                times.audible = times.stamp.max(SharedTime::from_millis(speaker.at_ms));
                kinds = vec![EventKind::Played];
                by = room.created_by().clone();
            }
            // A speaker still sounds, so any bookmark is obsolete.
            (_, Some(_), _) => {}
            // Live sound has no position to return to, so the idle pause is enough.
            (Kind::Drop(_), ..) if is_abandoned && !room.is_playing() => {}
            // The last speaker has vanished, and may still play from its buffer.
            (Kind::Drop(drop), ..) if is_abandoned => {
                account.bookmark = bookmark_at(cx, room, drop.seen_ms)
            }
            // The last speaker has stopped on purpose.
            _ if is_abandoned => kinds.push(room.idle_pause(times.effective_in(room))),
            (_, _, Some(bookmark)) if is_new_and_silent || matches!(change, Kind::Rewind(_)) => {
                kinds = rewind_events(room, bookmark, times.effective_in(room));
            }
            _ => account.bookmark = bookmark,
        }
        if kinds.is_empty() {
            return;
        }

        let mut events = Vec::new();
        for kind in kinds {
            events.push(cx.append(&code, kind, &by, times));
        }
        applied.events.push((code, events));
    }

    /// The speaker that has taken the sound with this change. A repeat has none.
    pub(in crate::shard) fn new_taker<'a>(
        &self,
        person: PersonId,
        account: &'a AccountSpeakers,
        change: &Kind,
    ) -> Option<&'a Speaker> {
        let Kind::Take(take) = change else { return None };
        let before = self.of(person)?.get(&take.speaker)?;
        account.get(&take.speaker).filter(|taker| taker.sounds && taker.take > before.take)
    }
}

/// Creates the sender's personal room with this code, unless they already have one.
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

/// Creates a personal room. The caller has checked that the owner has none.
pub(in crate::shard) fn create_personal(
    cx: &mut dyn Context,
    code: &RoomCode,
    owner: &Author,
    times: Times,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let events = cx.create(code, &titles::my_music().english, &SETTINGS, owner, times)?;
    cx.mark_used(code, times);
    applied.events.push((code.clone(), events));
    Ok(())
}

/// Where a room was when its last speaker was last seen, or just after the room's last action if
/// that is later. An announcement gets none: it would play again, and the song that it has
/// interrupted would lose its position.
fn bookmark_at(core: &Core, room: &Room, seen_ms: i64) -> Option<Bookmark> {
    let acted = room.last_action().map_or(SharedTime(0), |last| last.at);
    let seen_ms = seen_ms.max(acted.as_millis() + 1);
    let heard = room.at(SharedTime::from_millis(seen_ms));
    let entry = heard.entry?;
    if core.rules.speakers.is_announcement(&entry) {
        return None;
    }
    Some(Bookmark { seen_ms, entry: entry.id.0, position: heard.position.0 })
}

/// The events that pause a room at a bookmark. There are none if somebody has controlled the room
/// since.
fn rewind_events(room: &Room, bookmark: Bookmark, now: SharedTime) -> Vec<EventKind> {
    let by_person = room.last_action().filter(|last| last.what != Action::PausedNobodyListening);
    if by_person.is_some_and(|last| last.at.as_millis() >= bookmark.seen_ms) {
        return Vec::new();
    }

    let mut kinds = Vec::new();
    if room.is_playing() {
        kinds.push(PAUSED);
    }

    // If the room has moved on, it goes back song by song.
    let entry = EntryId(bookmark.entry);
    if room.at(now).entry.is_none_or(|current| current.id != entry) {
        let history = room.history_at(now);
        let Some(index) = history.iter().position(|played| played.id == entry) else {
            return kinds;
        };
        kinds.extend(
            history[index..].iter().rev().map(|played| EventKind::WentBack { entry: played.id }),
        );
    }
    kinds.push(EventKind::Sought { entry, position: Flicks(bookmark.position.max(0)) });
    kinds
}
