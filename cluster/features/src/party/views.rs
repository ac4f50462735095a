//! Recaps and wishes as one caller sees them.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use jam_engine::error::api_error::ApiError;
use jam_proto::author::User;
use jam_proto::ids::{RoomCode, TrackId};
use jam_proto::library::{ItemId, Viewer};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::SetListSong;
use jam_proto::wire::v1::{Recap, RecapSong, Row, Wish};

use crate::library::{rows, titles};

const MOST_UPVOTED: usize = 5;

/// Returns a room's recap with the songs that the caller may see, or `None` if there is no recap
/// for them.
pub(super) fn recap(
    state: &Shard,
    viewer: &Viewer,
    user: &User,
    code: &RoomCode,
) -> Result<Option<Recap>, ApiError> {
    let Some((recap, seen)) = state.evenings().recap_seen_by(state.view(), user, code)? else {
        return Ok(None);
    };

    let person = user.to_string();
    let show = |song: &SetListSong| RecapSong {
        song: Some(row(state, viewer, user, song)),
        by: name(state, &song.by),
        own: song.by == person,
        upvotes: song.upvotes,
    };

    let mut upvoted: Vec<_> = seen.iter().filter(|song| song.upvotes > 0).collect();
    upvoted.sort_by_key(|song| Reverse(song.upvotes));
    // A song that was played several times is listed once, with its most upvotes.
    let mut listed = BTreeSet::new();
    upvoted.retain(|song| listed.insert(song.track.clone()));

    Ok(Some(Recap {
        name: recap.name.clone(),
        name_phrase: titles::of_room(state, code, &recap.name).unwrap_or_default().to_wire(),
        called_unix: recap.called_unix,
        songs: seen.iter().map(show).collect(),
        most_upvoted: upvoted.into_iter().take(MOST_UPVOTED).map(show).collect(),
        since_arrival: seen.len() < recap.songs.len(),
    }))
}

/// Everybody sees the names that the room showed. Ids and covers are for those who can still play
/// the song.
fn row(state: &Shard, viewer: &Viewer, user: &User, song: &SetListSong) -> Row {
    let item = state.item_for(viewer, ItemId(song.item)).ok();
    let upload = || {
        if song.item != 0 {
            return None;
        }
        let id = TrackId::from_wire(&song.track).ok()?;
        let track = state.track(&id)?;
        let may_hear = user.id().is_none_or(|person| state.may_hear(person, &id));
        may_hear.then(|| rows::track(id, track))
    };

    Row {
        r#type: "song".to_owned(),
        title: song.title.clone(),
        artist: song.artist.clone(),
        album: song.album.clone(),
        length_ms: song.length_ms,
        ..item.map(|item| rows::song(state, item)).or_else(upload).unwrap_or_default()
    }
}

/// A host's wish list, with the most wanted first.
pub(super) fn wishes(state: &Shard, host: &User) -> Vec<Wish> {
    let all = state.wishes().wish_list(host).iter().map(|wish| Wish {
        id: wish.id,
        text: wish.text.clone(),
        by: wish.by.iter().map(|person| name(state, person)).collect(),
        added_unix: wish.added_unix,
    });
    let mut all: Vec<Wish> = all.collect();
    all.sort_by_key(|wish| Reverse(wish.by.len().max(1)));
    all
}

fn name(state: &Shard, person: &str) -> String {
    User::parse(person).map(|user| state.name_of(&user).to_owned()).unwrap_or_default()
}
