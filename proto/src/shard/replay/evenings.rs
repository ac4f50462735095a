//! The replaced rules of set lists, last songs and recaps.

use crate::command::Command;
use crate::event::Event;
use crate::ids::RoomCode;
use crate::order::{List, Row};
use crate::replay::rules;
use crate::room::Span;
use crate::shard::features::Act;
use crate::shard::features::evenings::{Context, Evenings, recap, set_list};
use crate::shard::features::orders::RoomOrders;
use crate::shard::{Core, Times};
use crate::time::SharedTime;
use crate::wire::log::v1::{SetListSong, StoredEvening, StoredRecap};

rules! {
    pub(in crate::shard) struct Rules;

    /// Rooms had no set list.
    fn extend_set_list(
        evenings: &mut Evenings,
        core: &Core,
        orders: &RoomOrders,
        code: &RoomCode,
        until: SharedTime,
    ) {
        ..DAILY => (),
        _ => evenings.extend_set_list(core, orders, code, until),
    }

    /// A recap assumed that its last song played to the end.
    fn end_recap_songs(evenings: &mut Evenings, core: &Core, code: &RoomCode, times: Times) {
        ..TRUST => (),
        _ => evenings.end_recap_songs(core, code, times),
    }

    /// A closed room kept the recap of its last song, even if the music had gone on.
    fn final_recap(core: &Core, code: &RoomCode, evening: &StoredEvening) -> Option<StoredRecap> {
        ..CONTROLS => evening.recap.clone(),
        _ => recap::final_recap(core, code, evening),
    }

    /// Cancelling the last song left a paused room paused.
    fn play_on(evenings: &mut Evenings, cx: &mut dyn Context, act: Act<'_>) -> Option<Event> {
        ..CONTROLS => None,
        _ => evenings.play_on(cx, act),
    }

    /// A song named no list, and later did not say whether a client had made that list.
    fn with_list(song: SetListSong, list: &List) -> SetListSong {
        ..CONTROLS => song,
        ..PHRASES => SetListSong { is_client_list: false, ..set_list::with_list(song, list) },
        _ => set_list::with_list(song, list),
    }

    /// An announcement that was playing became the last song.
    fn clear_after_announced_song(
        cx: &mut dyn Context,
        evenings: &mut Evenings,
        act: Act<'_>,
    ) -> Option<Vec<Event>> {
        ..SCHEDULED => None,
        _ => cx.clear_after_announced_song(evenings, act),
    }

    /// The last song cleared the waiting announcements.
    fn keep_announcements(
        cx: &mut dyn Context,
        evenings: &mut Evenings,
        rows: Vec<Row>,
        act: Act<'_>,
    ) -> Vec<Event> {
        ..ALARMS => Vec::new(),
        _ => cx.keep_announcements(evenings, rows, act),
    }

    /// A new evening skipped only the unfinished song.
    fn end_evening(evenings: &mut Evenings, cx: &mut dyn Context, act: Act<'_>) -> Vec<Event> {
        ..ALARMS => skip_unfinished(evenings, cx, act),
        _ => evenings.end_evening(cx, act),
    }

    /// An interrupted song was listed twice.
    fn resumes(span: &Span, song: &SetListSong) -> bool {
        ..DOORBELL => false,
        _ => set_list::resumes(span, song),
    }
}

fn skip_unfinished(evenings: &mut Evenings, cx: &mut dyn Context, act: Act<'_>) -> Vec<Event> {
    let Act { code, by, times } = act;
    let Some(unfinished) = cx.rooms[code].at(times.audible).entry else { return Vec::new() };

    // Requests open even if the room refuses the skip.
    let skip = Command::Skip { entry: unfinished.id };
    cx.edit(evenings, code, &skip, by, times).unwrap_or_default()
}
