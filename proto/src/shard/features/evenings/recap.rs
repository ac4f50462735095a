//! A recap is the set list as of the last song. A guest's part of it begins with their arrival, as
//! their history does.

use super::{Evenings, set_list};
use crate::author::User;
use crate::denial::Denial;
use crate::ids::{PersonId, RoomCode};
use crate::shard::features::View;
use crate::shard::features::orders::RoomOrders;
use crate::shard::{Core, Times};
use crate::wire::log::v1::{RecapReader, SetListSong, StoredEvening, StoredRecap};

impl Evenings {
    /// When the last song of a room's recap was called, in Unix seconds. Returns `None` if the room
    /// has no recap.
    pub fn recap_unix(&self, code: &RoomCode) -> Option<i64> {
        self.recap(code).map(|recap| recap.called_unix)
    }

    /// A room's recap, and those of its songs that a person may see. Returns `None` if there is no
    /// recap, or if they may see none of its songs.
    ///
    /// # Errors
    /// The person may not enter the room, or was not a member when it was closed.
    pub fn recap_seen_by(
        &self,
        view: View<'_>,
        user: &User,
        code: &RoomCode,
    ) -> Result<Option<(&StoredRecap, &[SetListSong])>, Denial> {
        let recap = self.recap(code);
        let person = user.to_string();

        // Only the recap of a closed room has readers. For an open room, the right to enter counts.
        let reader =
            recap.and_then(|recap| recap.readers.iter().find(|reader| reader.person == person));
        if reader.is_none() {
            view.may_enter(user.id(), code)?;
            view.room(code).ok_or(Denial::RoomUnknown)?;
        }

        let Some(recap) = recap else { return Ok(None) };
        let first = match reader {
            Some(reader) => reader.first_song as usize,
            None => songs_before_arrival(view, user.id(), code, recap),
        };
        let visible = recap.songs.get(first..).filter(|songs| !songs.is_empty());
        Ok(visible.map(|songs| (recap, songs)))
    }

    /// Corrects the end times of the recap's songs that were cut short. A recap assumes that its
    /// last song plays to the end, and would otherwise show it to a guest who arrives now.
    pub(in crate::shard) fn end_recap_songs(&mut self, core: &Core, code: &RoomCode, times: Times) {
        let Some(room) = core.room(code) else { return };
        let Some(evening) = self.get(code) else { return };

        let now = times.effective_in(room);
        let current = room.at(now).entry.map(|entry| entry.id.0);
        let is_cut = |song: &SetListSong| song.ended > Some(now.0) && Some(song.entry) != current;
        let recaps = evening.recap.iter().chain(&evening.earlier_recap);
        if !recaps.flat_map(|recap| &recap.songs).any(is_cut) {
            return;
        }

        self.edit_evening(core, code, |evening| {
            let recaps = evening.recap.iter_mut().chain(&mut evening.earlier_recap);
            for song in recaps.flat_map(|recap| &mut recap.songs).filter(|song| is_cut(song)) {
                song.ended = Some(now.0);
            }
        });
    }

    /// Each room whose set list or recap names a person, with the songs that they requested there.
    /// This looks at all rooms, and is meant for a data export.
    pub fn evenings_of(&self, user: &User) -> Vec<(&RoomCode, Vec<&SetListSong>)> {
        let person = user.to_string();
        let mut found = Vec::new();
        for (code, evening) in self.iter() {
            let recaps = || evening.recap.iter().chain(&evening.earlier_recap);
            let songs = recaps().flat_map(|recap| &recap.songs).chain(&evening.songs);

            let mut own: Vec<_> = songs.filter(|song| song.by == person).collect();
            own.sort_by_key(|song| song.entry);
            own.dedup_by_key(|song| song.entry);

            let mut readers = recaps().flat_map(|recap| &recap.readers);
            if !own.is_empty() || readers.any(|reader| reader.person == person) {
                found.push((code, own));
            }
        }
        found
    }

    /// Builds a recap from the room's set list. The current song counts as played to its end.
    pub(super) fn make_recap(
        &mut self,
        core: &Core,
        orders: &RoomOrders,
        code: &RoomCode,
        called_unix: i64,
        times: Times,
    ) -> StoredRecap {
        self.extend_set_list(core, orders, code, times.audible);

        let room = &core.rooms[code];
        let at = times.effective_in(room);
        let now = room.at(at);
        let mut songs = self.get(code).map(|evening| evening.songs.clone()).unwrap_or_default();

        // The set list may or may not have the current song yet.
        let mut last = None;
        if let Some(entry) = &now.entry
            && !entry.added_by.is_announcement()
        {
            let listed = songs.pop_if(|song| song.entry == entry.id.0 && song.ended.is_none());
            let song =
                listed.unwrap_or_else(|| set_list::set_list_song(core, orders, code, entry, at));
            let ended = Some((at + (entry.length() - now.position)).0);
            last = Some(SetListSong { ended, ..song });
        }

        for song in &mut songs {
            song.ended = song.ended.or(Some(at.0));
        }
        songs.extend(last);
        recap_of(room.name(), called_unix, songs)
    }

    /// Reduces the evening of a room that is closing to its recap. Its members can still read the
    /// part that they could see.
    pub(super) fn keep_only_recap(&mut self, view: View<'_>, code: &RoomCode) {
        let Some(evening) = self.remove(code) else { return };
        let Some(mut recap) = view.rules.evenings.final_recap(view.core, code, &evening) else {
            return;
        };

        for (member, _) in view.rooms[code].members() {
            let first_song = songs_before_arrival(view, member.id(), code, &recap) as u32;
            recap.readers.push(RecapReader { person: User::of(member).to_string(), first_song });
        }
        if !recap.readers.is_empty() {
            self.edit_evening(view.core, code, |evening| evening.recap = Some(recap));
        }
    }
}

/// How many songs of a recap had ended when a guest arrived. This is 0 for anybody else.
fn songs_before_arrival(
    view: View<'_>,
    person: Option<PersonId>,
    code: &RoomCode,
    recap: &StoredRecap,
) -> usize {
    let Some(arrival) = view.guest_access.arrival_time(view.core, person, code) else { return 0 };
    recap.songs.iter().take_while(|song| song.ended.is_some_and(|end| end <= arrival.0)).count()
}

/// The song that follows the current entry, with the times that it has if both play to their ends.
pub(super) fn next_song(
    core: &Core,
    orders: &RoomOrders,
    code: &RoomCode,
    times: Times,
) -> Option<SetListSong> {
    let room = &core.rooms[code];
    let at = times.effective_in(room);
    let queue = room.queue_head_at(at, 2);
    let [current, next] = queue.as_slice() else { return None };

    let began = at + (room.end_of(current) - room.at(at).position);
    let ended = Some((began + (next.length() - room.start_after(current))).0);
    Some(SetListSong { ended, ..set_list::set_list_song(core, orders, code, next, began) })
}

/// A recap may outlast the playlists that were played, so it does not name them.
fn recap_of(name: &str, called_unix: i64, mut songs: Vec<SetListSong>) -> StoredRecap {
    for song in &mut songs {
        song.list.clear();
        song.list_phrase.clear();
    }
    StoredRecap { name: name.to_owned(), called_unix, songs, readers: Vec::new() }
}

/// The recap of a room that is closing. If the music went on after the last song, it has the whole
/// set list.
pub(in crate::shard) fn final_recap(
    core: &Core,
    code: &RoomCode,
    evening: &StoredEvening,
) -> Option<StoredRecap> {
    let recap = evening.recap.as_ref()?;
    let latest = |songs: &[SetListSong]| songs.last().map(|song| song.began);
    if latest(&evening.songs) <= latest(&recap.songs) {
        return Some(recap.clone());
    }

    // Closing carries no date, but the reports of plays do.
    let ended_unix = recap.called_unix.max(evening.heard_unix);
    Some(recap_of(core.rooms[code].name(), ended_unix, evening.songs.clone()))
}
