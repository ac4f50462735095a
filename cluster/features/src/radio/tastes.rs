//! What plays, likes, playlists, follows and skips say about tastes.

use jam_proto::author::Author;
use jam_proto::event::Entry;
use jam_proto::library::ItemId;
use jam_proto::playlists::{Mark, Playlist, User};
use jam_proto::plays::{History, Play};
use jam_proto::shard::Shard;
use jam_recommend::Taste;

use crate::library::encodings;

/// A followed artist or a saved album counts as this many of its songs.
const SONGS_PER_MARK: usize = 5;

/// The sets of songs that go together: what one person has played in one room, each list of likes,
/// and each playlist.
pub(super) fn of_everybody(state: &Shard) -> Vec<Taste> {
    let mut tastes = Vec::new();
    for history in state.plays().rooms().flat_map(|(_, room)| room.histories()) {
        let mut taste = Taste::default();
        add_plays(state, &mut taste, history);
        tastes.push(taste);
    }
    for list in state.playlists().iter() {
        let mut taste = Taste::default();
        add_list(state, &mut taste, list);
        tastes.push(taste);
    }
    tastes
}

/// Whether a person has played, liked, listed or followed anything. This is much cheaper than
/// computing their taste.
pub(super) fn is_known(state: &Shard, person: &Author) -> bool {
    let has_plays = |history: &History| history.iter().any(|play| play.counts());
    state.playlists().revision_for(&User::of(person)) > 0
        || state.plays().of(person).into_iter().any(|(_, history)| has_plays(history))
}

/// Builds a person's taste from their plays, playlists, likes, saved albums and artists, and skips.
pub(super) fn of_person(state: &Shard, person: &Author) -> Taste {
    let user = User::of(person);
    let playlists = state.playlists();
    let mut taste = Taste::default();

    for (_, history) in state.plays().of(person) {
        add_plays(state, &mut taste, history);
    }
    for list in playlists.of(&user).into_iter().chain(playlists.likes_of(&user)) {
        add_list(state, &mut taste, list);
    }
    for (mark, _) in playlists.marks_of(&user) {
        if let Mark::Group(group) = mark {
            for item in state.library().items_in(*group).take(SONGS_PER_MARK) {
                taste.list(item.id.0);
            }
        }
    }
    if let Some(profile) = state.library().radio().profile(&user) {
        add_skips(state, &mut taste, &profile.skipped);
    }
    taste
}

pub(super) fn add_skips(state: &Shard, taste: &mut Taste, skipped: &[ItemId]) {
    for item in skipped {
        taste.skip(current_id(state, *item), 1);
    }
}

/// The songs of queue entries. Identical files share a track, so an entry may stand for several.
pub(super) fn songs_of<'a>(state: &Shard, entries: impl Iterator<Item = &'a Entry>) -> Vec<u32> {
    entries.flat_map(|entry| state.library().items_of(entry.track)).map(|item| item.id.0).collect()
}

fn add_plays(state: &Shard, taste: &mut Taste, history: &History) {
    for play in history.iter().filter(Play::counts) {
        taste.play(current_id(state, play.item), play.listeners);
    }
}

fn add_list(state: &Shard, taste: &mut Taste, list: &Playlist) {
    for song in list.entries.iter().map(|entry| current_id(state, entry.item)) {
        if list.is_likes { taste.like(song) } else { taste.list(song) }
    }
}

fn current_id(state: &Shard, id: ItemId) -> u32 {
    encodings::listed_id(state.library(), id).0
}
