//! What plays, likes, playlists, follows and skips say about tastes.
//!
//! A recommendation and its reason can give away the plays behind them. So private listening counts
//! only in what its listener alone is offered.

use std::collections::BTreeSet;

use jam_proto::author::Author;
use jam_proto::event::Entry;
use jam_proto::library::ItemId;
use jam_proto::playlists::{Mark, Playlist, User, Visibility};
use jam_proto::plays::{History, Play};
use jam_proto::room::Room;
use jam_proto::rules::Access;
use jam_proto::shard::Shard;
use jam_recommend::Taste;

use crate::library::encodings;

/// A followed artist or a saved album counts as this many of its songs.
const SONGS_PER_MARK: usize = 5;

/// The sets of songs that go together: what one person has played in one room, each list of likes,
/// and each playlist.
pub(super) fn of_everybody(state: &Shard) -> Vec<Taste> {
    let mut tastes = Vec::new();
    for listener in BTreeSet::from_iter(state.plays().listeners()) {
        for plays in state.plays().shared_by(state.core(), listener, None) {
            let mut taste = Taste::default();
            add_plays(state, &mut taste, plays.into_iter());
            tastes.push(taste);
        }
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
    let histories = state.plays().of(person).into_iter();
    with_plays(state, person, histories.flat_map(|(_, history)| history.iter()))
}

/// A person's taste as a room may use it, where others may see what is picked.
pub(super) fn in_room(state: &Shard, person: &Author, room: &Room) -> Taste {
    if has_only_its_owner(room) {
        return of_person(state, person);
    }
    let shared = state.plays().shared_by(state.core(), person, Some(room.code()));
    with_plays(state, person, shared.into_iter().flatten())
}

pub(super) fn has_only_its_owner(room: &Room) -> bool {
    room.settings().access == Access::Private && room.members().len() == 1
}

fn with_plays(state: &Shard, person: &Author, plays: impl Iterator<Item = Play>) -> Taste {
    let user = User::of(person);
    let playlists = state.playlists();
    let mut taste = Taste::default();

    add_plays(state, &mut taste, plays);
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

fn add_plays(state: &Shard, taste: &mut Taste, plays: impl Iterator<Item = Play>) {
    for play in plays.filter(Play::counts) {
        taste.play(current_id(state, play.item), play.listeners);
    }
}

fn add_list(state: &Shard, taste: &mut Taste, list: &Playlist) {
    let is_private_mirror = list.source.is_some() && list.visibility == Visibility::Private;
    if is_private_mirror {
        return;
    }

    for song in list.entries.iter().map(|entry| current_id(state, entry.item)) {
        if list.is_likes { taste.like(song) } else { taste.list(song) }
    }
}

fn current_id(state: &Shard, id: ItemId) -> u32 {
    encodings::listed_id(state.library(), id).0
}
