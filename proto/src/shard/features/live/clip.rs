//! An announcement that plays at once, such as a doorbell.
//!
//! The clip is an ordinary queue entry, so every player plays it in step and needs no leader for
//! that. The room remembers what the clip has interrupted, and returns to it in the same way as a
//! station returns after its requests.

use super::resume::keep_latest;
use super::settle::Happened;
use super::{Context, LiveRooms};
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::event::{Event, EventKind, Repeat};
use crate::ids::{RoomCode, TrackId, check_text};
use crate::limits::TAG_BYTES_MAX;
use crate::live::Kind;
use crate::order::RowId;
use crate::reject;
use crate::shard::features::Act;
use crate::wire::log::v1::{AfterClip, PlayClip};

/// An unused clip is stored for a week. This covers a spoken message every hour of that.
const ANNOUNCED_MAX: usize = 256;
/// Beyond this many interrupted songs that still wait, the oldest starts from its beginning.
const DEFERRED_MAX: usize = 16;

impl LiveRooms {
    /// The tracks of the latest clips that a room has played at once.
    pub fn announced_tracks(&self, code: &RoomCode) -> Vec<TrackId> {
        let tracks = self.0.get(code).into_iter().flat_map(|stored| &stored.announced);
        tracks.filter_map(|track| TrackId::from_wire(track).ok()).collect()
    }

    /// The row of the song that a room's clip has interrupted.
    pub(in crate::shard) fn interrupted_row(&self, code: &RoomCode) -> Option<RowId> {
        RowId::parse(&self.0.get(code)?.after_clip.as_ref()?.song.as_ref()?.row)
    }

    /// Interrupts a room with a clip. The caller has checked the role. A station is put on hold
    /// when the room is settled.
    pub(super) fn play_clip(
        &mut self,
        cx: &mut dyn Context,
        asked: &PlayClip,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let track = TrackId::from_wire(&asked.track).map_err(Malformed::from)?;
        if !asked.title.is_empty() {
            check_text("a title", TAG_BYTES_MAX, &asked.title).map_err(Malformed::from)?;
        }
        let clip = cx.view().clip_song(track, &asked.title, act)?;
        clip.expect_instant_clip()?;

        let room = cx.room(act.code).ok_or_else(|| Rejection::RoomUnknown(act.code.clone()))?;
        if room.live().is_some_and(|live| live.kind != Kind::Station) {
            return Err(reject!(
                Invalid::clip_during_live,
                "an announcement can't interrupt live sound from a computer; end that first"
            ));
        }

        // A clip that replaces another one returns to what the first has interrupted.
        let earlier = self.after_clip(act).unwrap_or_default();
        let pauses = earlier.pauses || !room.is_sounding();
        let repeats_one = earlier.repeats_one || room.repeat() == Repeat::One;
        let repeated_all = room.repeat() == Repeat::All;
        let order = cx.orders().order_at(cx.view(), act.code, act.times.audible);
        let had_list = order.is_some_and(|order| order.list().is_some());

        // The changes are upkeep, so listeners are not told that somebody has skipped or played.
        let cluster = Author::default();
        let (mut events, song) = cx.defer_for_clip(&clip, Act { by: &cluster, ..act })?;
        if !cx.rooms[act.code].is_playing() {
            events.push(cx.append(act.code, EventKind::Played, &Author::upkeep(), act.times));
        }

        let has_stopped_repeating = repeated_all && cx.rooms[act.code].repeat() == Repeat::Off;
        let repeats_all = earlier.repeats_all || has_stopped_repeating;
        let repeats_list = earlier.repeats_list || (has_stopped_repeating && had_list);
        let current = cx.orders().stored_order(act.code).and_then(|order| order.current.clone());
        let row = current.map(|row| row.id.to_string()).unwrap_or_default();
        let song = song.or(earlier.song);
        let after = AfterClip { song, pauses, repeats_one, repeats_all, repeats_list, row };
        self.edit_live(cx, act.code, |stored| {
            stored.after_clip = Some(after);
            stored.announced.retain(|earlier| *earlier != asked.track);
            stored.announced.push(asked.track.clone());
            keep_latest(&mut stored.announced, ANNOUNCED_MAX);
        });
        cx.mark_used(act.code, act.times);
        Ok(events)
    }

    /// Lets a command that a room has accepted during a clip outlast that clip. It may have made no
    /// event, because a clip plays even in a paused room, and may have turned repeat off.
    pub(in crate::shard) fn follow_command(&mut self, code: &RoomCode, command: &Command) {
        let after = self.0.get_mut(code).and_then(|stored| stored.after_clip.as_mut());
        let Some(after) = after else { return };

        if matches!(command, Command::Play { .. }) {
            after.pauses = false;
        }
        if matches!(command, Command::Repeat { .. }) {
            after.repeats_one = false;
            after.repeats_all = false;
        }
    }

    /// Returns a room to what its clip has interrupted, if the clip is over. A pause ends the clip,
    /// so that none is left standing in front of the music.
    pub(super) fn settle_clip(
        &mut self,
        cx: &mut dyn Context,
        happened: Happened,
        act: Act<'_>,
    ) -> Vec<Event> {
        self.follow_interrupted_song(cx, act);
        let Some(after) = self.after_clip(act) else { return Vec::new() };

        let mut events = Vec::new();
        let room = &cx.rooms[act.code];
        if !room.is_playing()
            && is_announcing(cx, act)
            && let Some(clip) = room.at(act.times.effective_in(room)).entry
        {
            events.extend(send(cx, &Command::Skip { entry: clip.id }, act));
        }
        if cx.rooms[act.code].is_playing() && is_announcing(cx, act) {
            return events;
        }

        // The order catches up with the end of the clip, which has come without an event.
        events.extend(cx.ensure_order(act));
        // *Previous* and a scheduled start put it back, but a doorbell must not ring again later.
        events.extend(cx.withdraw_clip(&after.row, act));
        if (after.repeats_one || after.repeats_all) && cx.rooms[act.code].repeat() == Repeat::Off {
            let repeat = if after.repeats_one { Repeat::One } else { Repeat::All };
            events.extend(send(cx, &Command::Repeat { repeat }, act));
        }
        if after.repeats_list && cx.rooms[act.code].repeat() == Repeat::All {
            events.extend(cx.reopen_list(act));
        }

        // Somebody who has chosen other music meanwhile wants to hear that.
        let mut song = if happened.has_jumped { None } else { after.song };
        events.extend(self.resume_song(cx, &mut song, act));
        if after.pauses && !happened.has_jumped {
            events.extend(pause_again(cx, act));
        }

        // If a request has got ahead of the song, it goes on from its position after that.
        self.edit_live(cx, act.code, |stored| {
            stored.after_clip = None;
            if let Some(song) = song {
                stored.deferred_earlier.extend(stored.deferred.replace(song));
                keep_latest(&mut stored.deferred_earlier, DEFERRED_MAX);
            }
        });
        events
    }

    /// A clear, a shuffle and the last song turn an interrupted song of the list into a request.
    fn follow_interrupted_song(&mut self, cx: &dyn Context, act: Act<'_>) {
        if !self.interrupted_row(act.code).is_some_and(RowId::is_list_song) {
            return;
        }

        let order = cx.orders().stored_order(act.code);
        let next = order.and_then(|order| order.song_after_announcement());
        let after = self.0.get_mut(act.code).and_then(|stored| stored.after_clip.as_mut());
        if let Some(request) = next.filter(|row| row.is_from_list)
            && let Some(song) = after.and_then(|after| after.song.as_mut())
        {
            song.row = request.id.to_string();
        }
    }

    fn after_clip(&self, act: Act<'_>) -> Option<AfterClip> {
        self.0.get(act.code)?.after_clip.clone()
    }
}

/// Restores the pause that a clip has interrupted.
fn pause_again(cx: &mut dyn Context, act: Act<'_>) -> Option<Event> {
    let room = &cx.rooms[act.code];
    let by = if room.is_playing() {
        Author::upkeep()
    } else if room.is_paused_for_no_listener() {
        // The next listener would end that pause, and upkeep does not replace its reason.
        Author::default()
    } else {
        return None;
    };

    let paused = EventKind::Paused { nobody_listening: false };
    Some(cx.append(act.code, paused, &by, act.times))
}

fn is_announcing(cx: &dyn Context, act: Act<'_>) -> bool {
    let order = cx.orders().order_at(cx.view(), act.code, act.times.audible);
    order.is_some_and(|order| order.is_at_announcement())
}

/// Applies a command as upkeep. If the room refuses it, as it refuses repeat after the last song
/// was called, the room stays as it is.
fn send(cx: &mut dyn Context, command: &Command, act: Act<'_>) -> Vec<Event> {
    cx.edit(act.code, command, &Author::upkeep(), act.times).unwrap_or_default()
}
