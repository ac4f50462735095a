//! Turns requests into changes for the log.

use jam_engine::error::api_error::ApiError;
use jam_proto::command::Rejection;
use jam_proto::library::{PlaylistId, Selection};
use jam_proto::playlists::{BATCH_MAX, LIKES, User};
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1 as wire;
use log::playlist_change::Kind;

use super::reader::{Reader, not_an_id, playlist_id};
use super::room_songs;
use crate::library::catalog::check_rules;

/// The playlist, and what to do with it.
pub(super) type ForLog = Result<(PlaylistId, Kind), ApiError>;

/// A request that changes something.
pub(super) trait Change: Send + 'static {
    /// The request's `user` and `request` fields: the name of a caller without a login, and the
    /// request id.
    fn sender(&self) -> (&str, &str);

    /// Resolves the request's ids and names as the caller sees them.
    fn for_log(self: Box<Self>, reader: &Reader, now: SharedTime) -> ForLog;
}

impl Change for wire::CreatePlaylistRequest {
    fn sender(&self) -> (&str, &str) {
        (&self.user, &self.request)
    }

    fn for_log(self: Box<Self>, reader: &Reader, now: SharedTime) -> ForLog {
        let songs = match (self.room.is_empty(), self.ids.is_empty()) {
            (true, _) if !self.evening => songs(reader, &self.ids)?,
            (false, true) => room_songs::of(reader, &self.room, self.evening, now)?,
            _ => {
                return Err(ApiError::bad_request(
                    "give either ids or a room; an evening needs a room",
                ));
            }
        };

        let settings = log::PlaylistSettings {
            name: Some(self.name.trim().to_owned()),
            description: Some(self.description.replace("\r\n", "\n")),
            visibility: if self.visibility.is_empty() { None } else { Some(self.visibility) },
            ..Default::default()
        };
        let create = log::CreatePlaylist { settings: Some(settings), songs: Some(songs) };
        Ok((PlaylistId(rand::random()), Kind::Create(create)))
    }
}

impl Change for wire::SaveSmartPlaylistRequest {
    fn sender(&self) -> (&str, &str) {
        (&self.user, &self.request)
    }

    fn for_log(self: Box<Self>, _: &Reader, _: SharedTime) -> ForLog {
        let Self { playlist, name, description, visibility, rules, .. } = *self;
        let rules = rules.ok_or_else(|| ApiError::bad_request("a smart playlist needs `rules`"))?;
        check_rules(&rules)?;

        let is_new = playlist.is_empty();
        let id = if is_new { PlaylistId(rand::random()) } else { playlist_id(&playlist)? };
        let settings = log::PlaylistSettings {
            name: name.map(|name| name.trim().to_owned()),
            description: description.map(|text| text.replace("\r\n", "\n")),
            visibility,
            ..Default::default()
        };
        let save = log::SaveSmartPlaylist { is_new, settings: Some(settings), rules: Some(rules) };
        Ok((id, Kind::SaveSmart(save)))
    }
}

impl Change for wire::ChangePlaylistRequest {
    fn sender(&self) -> (&str, &str) {
        (&self.user, &self.request)
    }

    fn for_log(self: Box<Self>, reader: &Reader, _: SharedTime) -> ForLog {
        let list = reader.playlist(&self.playlist)?;
        // An editor without a login can be removed by name, even if an account has taken that name
        // since.
        let editor_id = |text: &String| {
            let is_meant =
                |user: &&User| reader.state.name_of(user) == text || user.to_string() == *text;
            let editor = list.editors.iter().find(is_meant).cloned();
            editor.map_or_else(|| reader.person(text), Ok).map(|user| user.to_string())
        };
        let person_id = |text: &String| reader.person(text).map(|user| user.to_string());

        let settings = log::PlaylistSettings {
            name: self.name.map(|name| name.trim().to_owned()),
            description: self.description.map(|text| text.replace("\r\n", "\n")),
            visibility: self.visibility,
            add_editors: self.add_editors.iter().map(person_id).collect::<Result<_, _>>()?,
            remove_editors: self.remove_editors.iter().map(editor_id).collect::<Result<_, _>>()?,
        };
        Ok((playlist_id(&self.playlist)?, Kind::Configure(settings)))
    }
}

impl Change for wire::DeletePlaylistRequest {
    fn sender(&self) -> (&str, &str) {
        (&self.user, &self.request)
    }

    fn for_log(self: Box<Self>, _: &Reader, _: SharedTime) -> ForLog {
        Ok((playlist_id(&self.playlist)?, Kind::Delete(log::DeletePlaylist {})))
    }
}

impl Change for wire::AddToPlaylistRequest {
    fn sender(&self) -> (&str, &str) {
        (&self.user, &self.request)
    }

    fn for_log(self: Box<Self>, reader: &Reader, _: SharedTime) -> ForLog {
        let add = log::AddEntries { songs: Some(songs(reader, &self.ids)?), before: self.before };
        Ok((playlist_id(&self.playlist)?, Kind::Add(add)))
    }
}

impl Change for wire::RemoveFromPlaylistRequest {
    fn sender(&self) -> (&str, &str) {
        (&self.user, &self.request)
    }

    fn for_log(self: Box<Self>, _: &Reader, _: SharedTime) -> ForLog {
        Ok((
            playlist_id(&self.playlist)?,
            Kind::Remove(log::RemoveEntries { entries: self.entries, is_import: self.is_import }),
        ))
    }
}

impl Change for wire::MoveInPlaylistRequest {
    fn sender(&self) -> (&str, &str) {
        (&self.user, &self.request)
    }

    fn for_log(self: Box<Self>, _: &Reader, _: SharedTime) -> ForLog {
        Ok((
            playlist_id(&self.playlist)?,
            Kind::Move(log::MoveEntries { entries: self.entries, before: self.before }),
        ))
    }
}

/// The songs that ids stand for, in order.
pub(super) fn songs(reader: &Reader, ids: &[String]) -> Result<log::SongList, ApiError> {
    let mut songs = log::SongList::default();
    for id in ids {
        match Selection::parse(id) {
            None if id != LIKES => {
                return Err(not_an_id(id, "a song, an album, an artist or a playlist"));
            }
            None | Some(Selection::Playlist(_)) => {
                let list = reader.filled(&reader.playlist(id)?);
                let items = list.entries.iter().map(|entry| entry.item);
                let usable = items.filter(|id| reader.state.song_for(&reader.viewer, *id).is_ok());
                songs.items.extend(usable.map(|id| id.0));
            }
            Some(Selection::Song(item)) if item.0 != 0 => songs.items.push(item.0),
            Some(Selection::Track(track)) => {
                // Item 0 stands for the next of `tracks`.
                songs.items.push(0);
                songs.tracks.push(track.to_wire());
            }
            Some(many) => {
                let is_ordered = true;
                let members = reader.state.members(&reader.viewer, many, is_ordered);
                if members.is_empty() {
                    return Err(Rejection::item_unknown(&many).into());
                }
                songs.items.extend(members.iter().map(|member| member.item.id.0));
            }
        }

        if songs.items.len() > BATCH_MAX {
            return Err(Rejection::batch_too_large().into());
        }
    }
    Ok(songs)
}
