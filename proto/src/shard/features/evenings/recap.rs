//! A recap is the set list as of the last song. A guest's part of it begins with their arrival, as
//! their history does.

use super::{Evenings, set_list};
use crate::author::User;
use crate::denial::Denial;
use crate::ids::{PersonId, RoomCode};
use crate::level::FeatureLevel;
use crate::shard::features::View;
use crate::shard::features::orders::RoomOrders;
use crate::shard::{Core, Times};
use crate::wire::log::v1::{RecapReader, SetListSong, StoredEvening, StoredRecap};

impl Evenings {
    /// When the last song of a room's recap was called, in Unix seconds. `None`: it has no recap.
    pub fn recap_unix(&self, code: &RoomCode) -> Option<i64> {
        self.recap(code).map(|recap| recap.called_unix)
    }

    /// A room's recap, and the songs of it that a person may see. `None`: it has none for them.
    ///
    /// # Errors
    /// They may not enter the room, or were no member when it was closed.
    pub fn recap_seen_by(
        &self,
        view: View<'_>,
        user: &User,
        code: &RoomCode,
    ) -> Result<Option<(&StoredRecap, &[SetListSong])>, Denial> {
        let recap = self.recap(code);
        let person = user.to_string();
        let reader = recap.and_then(|recap| recap.readers.iter().find(|it| it.person == person));
        if reader.is_none() {
            view.may_enter(user.id(), code)?;
            view.room(code).ok_or(Denial::RoomUnknown)?;
        }
        let Some(recap) = recap else { return Ok(None) };
        let first = match reader {
            Some(reader) => reader.first_song as usize,
            None => songs_before_arrival(view, user.id(), code, recap),
        };
        Ok(recap.songs.get(first..).filter(|songs| !songs.is_empty()).map(|songs| (recap, songs)))
    }

    /// A recap expects its last song to play to the end. If that was cut short, a guest who arrives
    /// now has not heard it.
    pub(in crate::shard) fn end_recap_songs(&mut self, core: &Core, code: &RoomCode, times: Times) {
        if core.level < FeatureLevel::TRUST {
            return;
        }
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

    /// For an export: each room whose set list or recap names a person, with their requests there.
    /// Looks at all rooms.
    pub fn evenings_of(&self, user: &User) -> Vec<(&RoomCode, Vec<&SetListSong>)> {
        let person = user.to_string();
        let mut found = Vec::new();
        for (code, evening) in self.iter() {
            let recaps = || evening.recap.iter().chain(&evening.earlier_recap);
            let songs = recaps().flat_map(|recap| &recap.songs).chain(&evening.songs);
            let mut own: Vec<_> = songs.filter(|song| song.by == person).collect();
            own.sort_by_key(|song| song.entry);
            own.dedup_by_key(|song| song.entry);
            if !own.is_empty() || recaps().flat_map(|it| &it.readers).any(|it| it.person == person)
            {
                found.push((code, own));
            }
        }
        found
    }

    /// The current song counts as played to its end.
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
        let mut songs = self.get(code).map(|it| it.songs.clone()).unwrap_or_default();
        let last = now.entry.as_ref().filter(|it| !it.added_by.is_announcement()).map(|entry| {
            let listed = songs.pop_if(|it| it.entry == entry.id.0 && it.ended.is_none());
            let ended = Some((at + (entry.length() - now.position)).0);
            SetListSong {
                ended,
                ..listed.unwrap_or_else(|| set_list::set_list_song(core, orders, code, entry, at))
            }
        });

        songs.iter_mut().for_each(|song| song.ended = song.ended.or(Some(at.0)));
        songs.extend(last);
        recap_of(room.name(), called_unix, songs)
    }

    /// Reduces the evening of a room that is closing to its recap. Its members can still read the
    /// part that they could see.
    pub(super) fn keep_only_recap(&mut self, view: View<'_>, code: &RoomCode) {
        let Some(evening) = self.remove(code) else { return };
        let Some(mut recap) = final_recap(view.core, code, &evening) else { return };
        for (member, _) in view.rooms[code].members() {
            let first_song = songs_before_arrival(view, member.id(), code, &recap) as u32;
            recap.readers.push(RecapReader { person: User::of(member).to_string(), first_song });
        }
        if !recap.readers.is_empty() {
            self.edit_evening(view.core, code, |evening| evening.recap = Some(recap));
        }
    }
}

fn songs_before_arrival(
    view: View<'_>,
    person: Option<PersonId>,
    code: &RoomCode,
    recap: &StoredRecap,
) -> usize {
    let Some(arrival) = view.guest_access.arrival_time(view.core, person, code) else { return 0 };
    recap.songs.iter().take_while(|it| it.ended.is_some_and(|end| end <= arrival.0)).count()
}

/// The song behind the current entry, as if both played to their ends.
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
    let began = at + (current.length() - room.at(at).position);
    let ended = Some((began + next.length()).0);
    Some(SetListSong { ended, ..set_list::set_list_song(core, orders, code, next, began) })
}

/// A recap may outlast the playlists that were played, so it does not name them.
fn recap_of(name: &str, called_unix: i64, mut songs: Vec<SetListSong>) -> StoredRecap {
    songs.iter_mut().for_each(|song| song.list.clear());
    StoredRecap { name: name.to_owned(), called_unix, songs, readers: Vec::new() }
}

/// The recap of a room that is closing. If the music went on after the last song, it has the whole
/// set list.
fn final_recap(core: &Core, code: &RoomCode, evening: &StoredEvening) -> Option<StoredRecap> {
    let recap = evening.recap.as_ref()?;
    let latest = |songs: &[SetListSong]| songs.last().map(|song| song.began);
    if core.level < FeatureLevel::CONTROLS || latest(&evening.songs) <= latest(&recap.songs) {
        return Some(recap.clone());
    }
    // Closing carries no date, but the reports of plays do.
    let ended_unix = recap.called_unix.max(evening.heard_unix);
    Some(recap_of(core.rooms[code].name(), ended_unix, evening.songs.clone()))
}
