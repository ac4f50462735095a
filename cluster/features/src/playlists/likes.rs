//! What a caller likes, has saved and follows.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jam_engine::error::api_error::ApiError;
use jam_proto::ids::TrackId;
use jam_proto::library::{ItemId, PlaylistId, Selection};
use jam_proto::playlists::{LIKES, Mark, Marked};
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::{self as wire, Row};

use super::edits::{Change, ForLog, songs};
use super::reader::{Reader, expect_one_page, not_an_id, page_size};
use crate::library::catalog::group_row;
use crate::library::encodings::shown_entries;

/// A caller's marks by their current ids. Renames can make one album or artist out of several that
/// were saved.
type Marks<'a> = BTreeMap<Mark, Vec<StoredMark<'a>>>;

/// A mark under the id that it had when it was set.
struct StoredMark<'a> {
    mark: &'a Mark,
    marked: &'a Marked,
}

impl Change for wire::LikeRequest {
    fn sender(&self) -> (&str, &str) {
        (&self.user, &self.request)
    }

    fn for_log(self: Box<Self>, reader: &Reader, _: SharedTime) -> ForLog {
        let is_song = |id: &String| {
            matches!(Selection::parse(id), Some(Selection::Song(_) | Selection::Track(_)))
        };
        let (song_ids, others): (Vec<_>, Vec<_>) = self.ids.into_iter().partition(is_song);
        let own = if others.is_empty() { Marks::new() } else { marks(reader) };

        let mut named = songs(reader, &song_ids)?;
        if self.undo {
            add_liked_encodings(reader, &mut named);
        } else {
            prefer_liked_encodings(reader, &mut named);
        }

        let liked_unix = self.liked_unix;
        if !liked_unix.is_empty() && (liked_unix.len() != song_ids.len() || !others.is_empty()) {
            let message = "`liked_unix` needs one date for each id, and only songs";
            return Err(ApiError::bad_request(message));
        }

        let mut set =
            log::SetLikes { songs: Some(named), marks: Vec::new(), undo: self.undo, liked_unix };
        for id in &others {
            let mark = parse_mark(reader, id)?;
            match own.get(&mark) {
                Some(stored) => {
                    set.marks.extend(stored.iter().map(|stored| stored.mark.to_string()))
                }
                None => set.marks.push(mark.to_string()),
            }
        }
        // The id is used only if this change creates the caller's list of likes.
        Ok((PlaylistId(rand::random()), log::playlist_change::Kind::Like(set)))
    }
}

/// Adds the other liked encodings of the songs to unlike, because a song stays liked for as long as
/// one of its encodings is.
fn add_liked_encodings(reader: &Reader, named: &mut log::SongList) {
    let tracks = named.tracks.iter().filter_map(|track| TrackId::from_wire(track).ok());
    let copied =
        tracks.flat_map(|track| reader.state.library().items_of(track)).map(|item| item.id);
    let ids = named.items.iter().copied().map(ItemId).chain(copied);
    let others: Vec<_> =
        ids.flat_map(|id| reader.liked_encodings(id).filter(move |other| *other != id)).collect();
    named.items.extend(others.into_iter().map(|id| id.0));
}

/// Replaces each song to like by an encoding that is liked already, unless that can't be played.
/// This keeps a song from being listed twice.
fn prefer_liked_encodings(reader: &Reader, named: &mut log::SongList) {
    let is_playable = |id: &ItemId| {
        let song = reader.state.song_for(&reader.viewer, *id);
        song.is_ok_and(|item| reader.state.state_of(item).is_playable())
    };
    for id in named.items.iter_mut().filter(|id| reader.usable(ItemId(**id)).is_some()) {
        if let Some(liked) = reader.liked_encodings(ItemId(*id)).find(is_playable) {
            *id = liked.0;
        }
    }
}

/// A page of the caller's likes of one type.
pub(super) fn list(reader: &Reader, asked: wire::LikesRequest) -> Result<wire::Listing, ApiError> {
    let offset = asked.offset as usize;
    let limit = page_size(asked.limit);

    match asked.r#type.as_str() {
        "" | "song" => {
            let likes = reader.playlist(LIKES)?;
            let shown: Vec<_> = shown_entries(&reader.state, &reader.viewer, &likes).collect();
            let page = shown.iter().skip(offset).take(limit);
            let rows = page
                .map(|entry| Row { added_unix: entry.added_unix, ..reader.song(entry.item) })
                .collect();
            Ok(wire::Listing { rows, total: shown.len() as u32 })
        }
        kind @ ("album" | "artist" | "playlist" | "person") => {
            let all = marks(reader).into_iter().filter(|(mark, _)| mark.kind() == kind);
            // Of several marks that were merged, the one that is stored first gives the date.
            let mut all: Vec<_> = all.map(|(mark, stored)| (mark, stored[0].marked)).collect();
            all.sort_by_key(|(_, marked)| Reverse(marked.revision));
            let page = all.iter().skip(offset).take(limit);
            let rows = page
                .map(|(mark, marked)| Row { added_unix: marked.added_unix, ..row(reader, mark) })
                .collect();
            Ok(wire::Listing { rows, total: all.len() as u32 })
        }
        _ => Err(ApiError::bad_request("the type must be song, album, artist, playlist or person")),
    }
}

/// Those of the request's ids that the caller likes.
pub(super) fn among(
    reader: &Reader,
    mut asked: wire::LikedRequest,
) -> Result<wire::LikedReply, ApiError> {
    expect_one_page(asked.ids.len())?;

    // The marks are collected only if an id needs them.
    let mut own = None;
    asked.ids.retain(|id| match Selection::parse(id) {
        Some(Selection::Song(item)) => reader.likes_song(item),
        Some(Selection::Track(track)) => {
            reader.state.library().items_of(track).any(|item| reader.likes_song(item.id))
        }
        _ => parse_mark(reader, id)
            .is_ok_and(|mark| own.get_or_insert_with(|| marks(reader)).contains_key(&mark)),
    });
    Ok(wire::LikedReply { ids: asked.ids })
}

fn marks(reader: &Reader) -> Marks<'_> {
    let mut all = Marks::new();
    for (mark, marked) in reader.state.playlists().marks_of(&reader.user) {
        all.entry(current(reader, mark.clone())).or_default().push(StoredMark { mark, marked });
    }
    all
}

/// A mark under its current id, which follows renames of albums and artists.
fn current(reader: &Reader, mark: Mark) -> Mark {
    if let Mark::Group(group) = mark {
        Mark::Group(reader.state.library().resolve(group))
    } else {
        mark
    }
}

/// Parses an id into a mark under its current id. A person is looked up only if the caller does not
/// follow them yet, so that somebody who is gone can still be unfollowed.
fn parse_mark(reader: &Reader, id: &str) -> Result<Mark, ApiError> {
    match Mark::parse(id) {
        Some(mark @ Mark::Person(_)) if !reader.state.playlists().has_mark(&reader.user, &mark) => {
            reader.person(id).map(Mark::Person)
        }
        Some(mark) => Ok(current(reader, mark)),
        None => Err(not_an_id(id, "a song, an album, an artist, a playlist or a person")),
    }
}

/// The row of a mark. Something that is gone or hidden stays in the list without its name, so that
/// it can be removed.
pub(super) fn row(reader: &Reader, mark: &Mark) -> Row {
    let bare = Row { r#type: mark.kind().to_owned(), id: mark.to_string(), ..Row::default() };
    let row = match mark {
        Mark::Person(user) => {
            Some(Row { title: reader.state.name_of(user).to_owned(), ..bare.clone() })
        }
        Mark::Group(group) => group_row(&reader.state, &reader.viewer, *group),
        _ => reader.playlist(&bare.id).ok().map(|list| reader.playlist_row(&list)),
    };
    row.unwrap_or_else(|| Row {
        title: format!("Unavailable {}", mark.kind()),
        state: "missing".to_owned(),
        ..bare
    })
}
