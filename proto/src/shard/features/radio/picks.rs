//! Automatic songs in a queue. They stay behind all others, and the reason for each is its note.

use crate::author::{AUTOPLAY, Author, RADIO};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind, Repeat};
use crate::ids::{EntryId, RoomCode, check_text, check_user_name};
use crate::library::radio::Station;
use crate::library::{ItemId, Viewer};
use crate::limits::NOTE_CHARS_MAX;
use crate::playlists::User;
use crate::rules::Role;
use crate::shard::answers::{Answer, Sender};
use crate::shard::features::cursors::Position;
use crate::shard::features::orders::Act;
use crate::shard::{Applied, Shard, Times};
use crate::wire::log::v1 as log;

impl Shard {
    /// What a room's automatic songs are chosen from: what the person who started its radio may play there, or else its owner.
    pub fn radio_viewer(&self, code: &RoomCode) -> Option<Viewer> {
        let person = match &self.library.radio.room(code)?.station {
            Some(station) => &station.by,
            None => self.room(code)?.owner()?,
        };
        Some(self.automatic_viewer(person.id(), code))
    }

    /// Answers with the room's revision and the new entry.
    pub(super) fn pick_song(
        &mut self,
        pick: &log::PickSong,
        sender: &Sender,
        times: Times,
        applied: &mut Applied,
    ) -> Result<Answer, Rejection> {
        let code = &RoomCode::parse(&pick.room).map_err(Malformed::from)?;
        let by = &sender.author;
        let text: String = pick.reason.chars().take(NOTE_CHARS_MAX).collect();
        check_text("the reason for a pick", 4 * NOTE_CHARS_MAX, &text).map_err(Malformed::from)?;
        let song = self.item_song(&self.expect_pick(code, pick, by, times)?, ItemId(pick.item))?;
        let author = if pick.start.is_some() { RADIO.into() } else { self.picker(code) };
        let (entry, event) = self.enqueue(code, song, Position::Before(None), &author, times)?;
        let mut events = vec![event];
        // A room at its limit of notes still gets the song.
        let note = Command::Note { entry, text };
        events.extend(self.edit(code, &note, &author, times).unwrap_or_default());
        if let Some(log::StartStation { seed, title, now }) = pick.start.clone() {
            events.extend(self.end_background(code, by, times));
            events.extend(self.end_list(Act { code, by, times }));
            events.extend(self.withdraw_picks(code, Some(entry), times));
            let room = &self.rooms[code];
            let current = room.at(times.effective_in(room)).entry.map(|entry| entry.id);
            let play = if now { Command::Jump { entry } } else { Command::Play { entry: current } };
            events.extend(self.edit(code, &play, by, times).unwrap_or_default());
            self.library.radio.room_mut(code).station =
                Some(Station { id: entry, seed, title, by: by.clone() });
            self.mark_used(code, times);
        }
        let room = &self.rooms[code];
        let radio = self.library.radio.room_mut(code);
        radio.entries.retain(|id| room.position_at(*id, times.effective_in(room)).is_some());
        radio.entries.push(entry);
        radio.picks += 1;
        self.edit_item(ItemId(pick.item), |item| item.used = times.aged);
        let revision = events.last().map_or(0, |event| event.revision.0);
        applied.events.push((code.clone(), events));
        Ok(Answer { revision, value: entry.0 })
    }

    fn expect_pick(
        &self,
        code: &RoomCode,
        pick: &log::PickSong,
        by: &Author,
        times: Times,
    ) -> Result<Viewer, Rejection> {
        if pick.start.is_some() {
            check_user_name(by).map_err(Malformed::from)?;
            self.expect_role(code, by, Role::Dj)?;
            self.expect_requests_open(code)?;
            if self.rooms[code].repeat() == Repeat::All {
                let message = "this room repeats its queue; run `jam repeat off` first";
                return Err(Rejection::other(ErrorCode::Invalid, message));
            }
            return Ok(self.automatic_viewer(by.id(), code));
        }
        self.expect_requests_open(code)?;
        let both = self.library.radio.room(code).zip(self.room(code));
        let (radio, room) = both.ok_or_else(|| Rejection::RoomUnknown(code.clone()))?;
        let is_due = radio.picks == pick.picks && radio.needs_pick(room, times.effective_in(room));
        // A list may have been started while the pick was copied.
        let is_early = radio.station.is_none()
            && self.stored_order(code).is_some()
            && self.has_unqueued_songs(code, times.audible);
        let viewer = self.radio_viewer(code).filter(|_| is_due && !is_early);
        viewer.ok_or(Rejection::Stale { number: pick.picks, last: radio.picks })
    }

    /// Applies the part of a change that concerns automatic songs, around the rest of it.
    pub(in crate::shard::features) fn change_room_and_radio(
        &mut self,
        change: &log::ChangeRoomLibrary,
        sender: &Sender,
        times: Times,
        applied: &mut Applied,
    ) -> Result<Answer, Rejection> {
        let code = &RoomCode::parse(&change.room).map_err(Malformed::from)?;
        let stops = self.station(code).is_some_and(|station| station.id.0 == change.stop_cursor);
        if change.autoplay.is_some() {
            self.expect_role(code, &sender.author, Role::Owner)?;
        } else if stops {
            self.expect_role(code, &sender.author, Role::Dj)?;
        }
        let answer = self.change_room_library(change, sender, times, applied)?;
        if let Some(is_on) = change.autoplay {
            self.library.radio.room_mut(code).autoplay = is_on;
        }
        let mut events = if stops { self.end_station(code, times) } else { Vec::new() };
        events.extend(self.settle_picks(code, times));
        if !events.is_empty() {
            applied.events.push((code.clone(), events));
        }
        Ok(answer)
    }

    /// Restores the rules for automatic songs in the rooms that an operation has changed.
    pub(in crate::shard) fn settle_all_picks(&mut self, applied: &mut Applied, times: Times) {
        for (code, events) in &mut applied.events {
            events.extend(self.settle_picks(code, times.without_lead()));
        }
    }

    /// Withdraws a room's picks if they no longer belong there, or else keeps them last. It moves rather than inserts, because
    /// fair turns leave a moved entry where it is and go on sorting the others.
    fn settle_picks(&mut self, code: &RoomCode, times: Times) -> Vec<Event> {
        if self.station(code).is_some_and(|it| self.expect_role(code, &it.by, Role::Dj).is_err()) {
            return self.end_station(code, times);
        }
        let Some((radio, room)) = self.library.radio.room(code).zip(self.room(code)) else {
            return Vec::new();
        };
        let at = times.effective_in(room);
        if !radio.is_active(room, at) {
            return self.withdraw_picks(code, None, times);
        }
        // An order has its picks last.
        if self.stored_order(code).is_some() {
            return Vec::new();
        }
        let waiting = radio.waiting(room, at);
        let by = self.picker(code);
        if waiting.first().is_none_or(|(first, _)| first + waiting.len() == room.queue_len_at(at)) {
            return Vec::new();
        }
        let moves = waiting.into_iter().map(|(_, entry)| EventKind::Moved { entry, before: None });
        moves.map(|kind| self.append(code, kind, &by, times)).collect()
    }

    /// Ends a room's radio, if it has one, and removes its waiting songs.
    pub(in crate::shard::features) fn end_station(
        &mut self,
        code: &RoomCode,
        times: Times,
    ) -> Vec<Event> {
        if self.station(code).is_none() {
            return Vec::new();
        }
        let events = self.withdraw_picks(code, None, times);
        let radio = self.library.radio.room_mut(code);
        // The new count refuses a pick that is on its way.
        radio.station = None;
        radio.picks += 1;
        events
    }

    fn withdraw_picks(
        &mut self,
        code: &RoomCode,
        kept: Option<EntryId>,
        times: Times,
    ) -> Vec<Event> {
        let both = self.library.radio.room(code).zip(self.room(code));
        let waiting = both.map(|(radio, room)| radio.waiting(room, times.effective_in(room)));
        let removals = waiting.into_iter().flatten().map(|(_, entry)| EventKind::Removed { entry });
        let by = self.picker(code);
        let mut events: Vec<_> = removals.map(|kind| self.append(code, kind, &by, times)).collect();
        events.extend(self.drop_picks(code, kept, times));
        events
    }

    /// Learns from a person's command, just before its event is appended.
    pub(in crate::shard) fn record_feedback(
        &mut self,
        code: &RoomCode,
        kind: &EventKind,
        by: &Author,
        times: Times,
    ) {
        let radio = self.library.radio.room(code);
        let is_pick = |entry| radio.is_some_and(|radio| radio.entries.contains(&entry));
        match *kind {
            EventKind::Skipped { entry } => self.record_skip(code, entry, by, times),
            EventKind::Voted { entry, votes, needed } if votes >= needed => {
                self.record_skip(code, entry, by, times);
            }
            EventKind::Removed { entry } if is_pick(entry) => {
                self.record_skip(code, entry, by, times);
            }
            // A pick that somebody moves becomes their choice.
            EventKind::Moved { entry, .. } if is_pick(entry) => {
                self.library.radio.room_mut(code).entries.retain(|id| *id != entry);
            }
            EventKind::Cleared if radio.is_some() => {
                self.library.radio.room_mut(code).station = None
            }
            _ => {}
        }
    }

    /// A skip in the last quarter of a song says nothing against it.
    fn record_skip(&mut self, code: &RoomCode, id: EntryId, by: &Author, times: Times) {
        let room = &self.rooms[code];
        let Some(entry) = room.entry(id) else { return };
        let item = self.library.items_of(entry.track).find(|it| !it.is_hidden).map(|it| it.id);
        let Some(item) = item else { return };
        let now = room.at(times.effective_in(room));
        if now.entry.is_some_and(|it| it.id == id) && now.position.0 > entry.length().0 / 4 * 3 {
            return;
        }
        let is_recorded = self.plays.privacy(by).history && check_user_name(by).is_ok();
        self.library.radio.add_skip(code, is_recorded.then(|| User::of(by)), item);
    }

    pub(in crate::shard::features) fn station(&self, code: &RoomCode) -> Option<&Station> {
        self.library.radio.room(code)?.station.as_ref()
    }

    fn picker(&self, code: &RoomCode) -> Author {
        Author::from(if self.station(code).is_some() { RADIO } else { AUTOPLAY })
    }
}
