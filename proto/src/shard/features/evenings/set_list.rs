//! The set list: the songs that a room has played this evening. The room's history is too short for
//! that, and has neither times nor upvotes.
//!
//! Songs begin without an event, so the set list catches up just before the room or its order
//! changes.

use super::{BREAK_SECS, Evenings};
use crate::author::User;
use crate::event::{Entry, EventKind};
use crate::ids::{EntryId, RoomCode};
use crate::order::List;
use crate::room::Span;
use crate::shard::features::View;
use crate::shard::features::orders::RoomOrders;
use crate::shard::{Core, Times};
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1::{RecordPlays, SetListSong};

/// The maximum length of a set list, which is more than a day of music.
const SONGS_MAX: usize = 500;
/// Longer titles and names are truncated.
const TEXT_BYTES_MAX: usize = 200;
/// Every listener reports its plays, but one report in this interval is enough to date the set
/// list.
const DATED_EVERY_SECS: i64 = 60;

impl Evenings {
    /// Describes an entry as a song of the set list, which says who requested it or which list it
    /// came from. Both are empty if the set list has not recorded that.
    pub fn origin_of(
        &self,
        core: &Core,
        orders: &RoomOrders,
        code: &RoomCode,
        entry: &Entry,
    ) -> SetListSong {
        let evening = self.get(code);
        let listed =
            evening.and_then(|evening| evening.songs.iter().rfind(|song| song.entry == entry.id.0));
        // The stored order still has the songs that have ended since the last event.
        listed.cloned().unwrap_or_else(|| set_list_song(core, orders, code, entry, SharedTime(0)))
    }

    /// Updates a room's evening for an event, just before the event is appended.
    pub(in crate::shard) fn follow_evening(
        &mut self,
        view: View<'_>,
        orders: &RoomOrders,
        code: &RoomCode,
        kind: &EventKind,
        times: Times,
    ) {
        let until = match *kind {
            EventKind::EpochBumped { floor, .. } => floor.min(times.audible),
            _ => times.audible,
        };
        view.rules.evenings.extend_set_list(self, view.core, orders, code, until);

        match *kind {
            // A removed song leaves the set list, as it leaves the history. It may have been
            // removed because it is not meant for guests.
            EventKind::Removed { entry } if self.is_open_in_set_list(code, entry) => {
                self.edit_evening(view.core, code, |evening| {
                    evening.songs.pop();
                });
            }
            EventKind::Closed => self.keep_only_recap(view, code),
            _ => {}
        }
    }

    /// Adds the songs that begin between the room's last event and `until`. This is idempotent.
    pub(in crate::shard) fn extend_set_list(
        &mut self,
        core: &Core,
        orders: &RoomOrders,
        code: &RoomCode,
        until: SharedTime,
    ) {
        let Some(room) = core.room(code) else { return };
        let is_idle = !room.is_playing() && self.last_listed(code).is_none();
        if is_idle || until <= room.last_effective() {
            return;
        }

        // Songs that somebody hears alone are not listed. They belong to that person's history,
        // which can be turned off.
        let is_alone = room.member_count() == 0 && core.is_personal(code);
        let spans = room.spans(room.last_effective()).take_while(|span| span.from < until);
        for span in spans.take(SONGS_MAX).collect::<Vec<_>>() {
            let span = Span { playing: span.playing && !is_alone, ..span };
            self.list_span(core, orders, code, &span);
        }
    }

    /// Whether a room's current entry has sounded, as far as its set list knows.
    pub(in crate::shard) fn has_sounded(
        &mut self,
        core: &Core,
        orders: &RoomOrders,
        code: &RoomCode,
        entry: EntryId,
        times: Times,
    ) -> bool {
        self.extend_set_list(core, orders, code, times.audible);
        self.is_open_in_set_list(code, entry)
    }

    /// Whether an entry is the last song of the set list, and has no end time yet.
    fn is_open_in_set_list(&self, code: &RoomCode, entry: EntryId) -> bool {
        self.last_listed(code).is_some_and(|song| song.entry == entry.0 && song.ended.is_none())
    }

    /// Records the calendar date of a set list, and drops its earlier songs if the cluster was off
    /// for a long break.
    ///
    /// Shared time stands still while all nodes are off. Reports of plays carry the date, and so
    /// reveal such a break.
    pub(in crate::shard) fn date_set_list(
        &mut self,
        core: &Core,
        report: &RecordPlays,
        now: SharedTime,
    ) {
        let Ok(code) = RoomCode::parse(&report.room) else { return };
        let Some(evening) = self.get(&code) else { return };

        let heard = evening.heard;
        let passed_secs = report.now_unix.saturating_sub(evening.heard_unix);
        if passed_secs < DATED_EVERY_SECS || evening.songs.is_empty() {
            return;
        }

        let running_secs = (now.as_millis() - SharedTime(heard).as_millis()) / 1000;
        let was_off =
            evening.heard_unix != 0 && passed_secs.saturating_sub(running_secs) >= BREAK_SECS;

        self.edit_evening(core, &code, |evening| {
            if was_off {
                evening.songs.retain(|song| song.began > heard);
            }
            evening.heard = now.0;
            evening.heard_unix = report.now_unix;
        });
    }

    /// Adds one span of the room's timeline to the set list. The span ends the last song and begins
    /// a new one, unless it continues that song.
    fn list_span(&mut self, core: &Core, orders: &RoomOrders, code: &RoomCode, span: &Span) {
        let last = self.last_listed(code);
        let is_listed = last.is_some_and(|song| span.from.0 < song.ended.unwrap_or(song.began));
        if is_listed {
            return;
        }

        let long_break = Flicks::from_secs(BREAK_SECS);
        let is_after_break =
            last.is_some_and(|song| span.from.since(SharedTime(song.began)) >= long_break);
        let open = last.filter(|song| song.ended.is_none()).map(|song| song.entry);
        if open == span.entry.as_ref().map(|entry| entry.id.0) && !is_after_break {
            return;
        }

        let heard =
            span.entry.as_ref().filter(|entry| span.playing && !entry.added_by.is_announcement());
        let song = heard.map(|entry| set_list_song(core, orders, code, entry, span.from));
        if open.is_none() && song.is_none() {
            return;
        }

        self.edit_evening(core, code, |evening| {
            if let Some(last) = evening.songs.last_mut() {
                if let Some(song) = &song
                    && !is_after_break
                    && core.rules.evenings.resumes(span, last)
                {
                    last.entry = song.entry;
                    last.ended = None;
                    return;
                }
                last.ended = last.ended.or(Some(span.from.0));
            }

            let Some(song) = song else { return };
            if is_after_break {
                evening.songs = Vec::new();
            } else if evening.songs.len() >= SONGS_MAX {
                evening.songs.remove(0);
            }
            evening.songs.push(song);
        });
    }
}

/// Whether a span goes on with a song after an interruption, which has given it a new entry.
pub(in crate::shard) fn resumes(span: &Span, song: &SetListSong) -> bool {
    let is_same = span.entry.as_ref().is_some_and(|entry| entry.track.to_wire() == song.track);
    let follows_gap = song.ended.is_some_and(|ended| ended < span.from.0);
    is_same && follows_gap && span.position > Flicks::ZERO
}

/// Describes an entry that began at `began`, for a set list.
pub(super) fn set_list_song(
    core: &Core,
    orders: &RoomOrders,
    code: &RoomCode,
    entry: &Entry,
    began: SharedTime,
) -> SetListSong {
    let order = orders.stored_order(code);
    let row = order.and_then(|order| {
        let id = order.row_of(entry.id)?;
        order.current.clone().filter(|row| row.id == id).or_else(|| order.row(id))
    });

    // In an order, an entry without a row has come again by repeat.
    let is_request =
        row.as_ref().map_or(order.is_none(), |row| row.id.key().is_none() && !row.is_from_list);
    let by = Some(&entry.added_by).filter(|by| is_request && !by.is_automatic());

    let is_of_list = order.and_then(|order| order.row_of(entry.id)?.key()).is_some();
    let list = if is_of_list { order.and_then(|order| order.list()) } else { None };

    let of_track = || core.library.items_of(entry.track).next().map(|item| item.id);
    let song = SetListSong {
        entry: entry.id.0,
        began: began.0,
        ended: None,
        item: row.as_ref().and_then(|row| row.item).or_else(of_track).map_or(0, |id| id.0),
        track: entry.track.to_wire(),
        title: shortened(&entry.title),
        artist: shortened(&entry.artist),
        album: shortened(&entry.album),
        length_ms: (entry.length().as_nanos() / 1_000_000) as u64,
        by: by.map(|by| User::of(by).to_string()).unwrap_or_default(),
        upvotes: row.map_or(0, |row| row.upvotes.len() as u32),
        ..SetListSong::default()
    };
    match list {
        Some(list) => core.rules.evenings.with_list(song, list),
        None => song,
    }
}

/// Names the list that a song came from.
pub(in crate::shard) fn with_list(song: SetListSong, list: &List) -> SetListSong {
    SetListSong {
        list: shortened(&list.plan.title),
        list_phrase: list.plan.title_phrase.clone(),
        is_client_list: list.plan.selection.is_empty(),
        ..song
    }
}

/// Truncates a text to [`TEXT_BYTES_MAX`], at a character boundary.
fn shortened(text: &str) -> String {
    let mut ends = (0..=text.len().min(TEXT_BYTES_MAX)).rev();
    ends.find_map(|end| text.get(..end)).unwrap_or_default().to_owned()
}
