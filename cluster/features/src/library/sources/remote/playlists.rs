//! Mirrors a server's playlists. An unchanged one proposes nothing.

use std::collections::BTreeMap;
use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_proto::library::{Library, SourceId};
use jam_proto::phrase::Phrased;
use jam_proto::playlists::{
    BATCH_MAX, DESCRIPTION_BYTES_MAX, ENTRIES_MAX, NAME_BYTES_MAX, OWN_PLAYLISTS_MAX, Playlist,
    Visibility,
};
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::playlist_change::Kind;
use jam_proto::wire::log::v1::{MirrorPlaylist, PlaylistChange, PlaylistSettings};
use jam_subsonic::client::{self, Client, Error};

use crate::changes::Changes;
use crate::library::details::hash;

/// A playlist of the server, and its mirror in the replicated state.
struct Mirrored {
    id: u64,
    /// `None`: the playlist is new.
    known: Option<Arc<Playlist>>,
    list: client::Playlist,
}

impl Mirrored {
    fn has_become_private(&self) -> bool {
        let is_public = |mirror: &Playlist| mirror.visibility == Visibility::Public;
        !self.list.is_public && self.known.as_deref().is_some_and(is_public)
    }
}

/// Returns a problem, or an empty text. A playlist that can't be read stays as it was, and does not
/// hold up the others.
pub(super) async fn mirror(
    changes: &Changes,
    server: &Client,
    source: SourceId,
) -> Result<Phrased, ApiError> {
    let lists = match server.playlists().await {
        Ok(lists) if lists.len() <= OWN_PLAYLISTS_MAX => lists,
        Ok(_) => {
            return Ok(Phrased::other(format!(
                "a source may have {OWN_PLAYLISTS_MAX} playlists; use an account that sees fewer"
            )));
        }
        Err(error) => return unreadable("the playlists", &error),
    };

    let state = changes.current().await?;
    let mirrors = state.playlists().iter().filter(|list| list.source == Some(source));
    let mut unseen: BTreeMap<u64, Arc<Playlist>> =
        mirrors.map(|mirror| (mirror.id.0, mirror.clone())).collect();
    let with_mirror = |list: client::Playlist| {
        let id = hash(&[b"mirror", &source.0.to_le_bytes(), list.id.as_bytes()]);
        Mirrored { id, known: unseen.remove(&id), list }
    };
    let lists: Vec<_> = lists.into_iter().map(with_mirror).collect();

    // Deleting and hiding come first, so that no later failure leaves a private playlist visible.
    for id in unseen.into_keys() {
        propose(changes, id, MirrorPlaylist { source: source.0, ..MirrorPlaylist::default() })
            .await?;
    }
    for mirrored in lists.iter().filter(|mirrored| mirrored.has_become_private()) {
        propose(changes, mirrored.id, hiding(source)).await?;
    }

    let library = state.library().clone();
    let items = changes.compute(move || by_remote_id(&library, source)).await?;
    let mut problem = Phrased::default();
    for Mirrored { id, known, list } in lists {
        match server.playlist_songs(&list.id).await {
            Ok(songs) => {
                let songs: Vec<u32> = songs
                    .iter()
                    .filter_map(|id| items.get(id).copied())
                    .take(ENTRIES_MAX)
                    .collect();
                for update in updates(source, known.as_deref(), list, &songs) {
                    propose(changes, id, update).await?;
                }
            }
            Err(error) => problem = unreadable(&format!("the playlist '{}'", list.name), &error)?,
        }
    }
    Ok(problem)
}

/// Only an outage fails the scan.
fn unreadable(what: &str, error: &Error) -> Result<Phrased, ApiError> {
    let problem = format!("{what} can't be read: {error}");
    match error.is_refusal() || matches!(error, Error::TooLarge(_) | Error::Status(500)) {
        true => Ok(Phrased::other(problem)),
        false => Err(ApiError::Unavailable(problem)),
    }
}

fn by_remote_id(library: &Library, source: SourceId) -> BTreeMap<String, u32> {
    let items = library.items().filter(|item| item.source == Some(source) && !item.is_missing);
    items.filter_map(|item| Some((item.details().file?.remote_id, item.id.0))).collect()
}

/// Makes a mirror private, and leaves all else as it is.
fn hiding(source: SourceId) -> MirrorPlaylist {
    let visibility = Some(Visibility::Private.as_str().to_owned());
    let settings = Some(PlaylistSettings { visibility, ..Default::default() });
    MirrorPlaylist { source: source.0, settings, keep: ENTRIES_MAX as u32, items: Vec::new() }
}

/// Entries before the first difference keep their numbers, so a room that plays them keeps its
/// position.
fn updates(
    source: SourceId,
    known: Option<&Playlist>,
    list: client::Playlist,
    songs: &[u32],
) -> Vec<MirrorPlaylist> {
    let name = if list.name.is_empty() { "Untitled".to_owned() } else { list.name };
    let name = cut(name, NAME_BYTES_MAX);
    let description = cut(list.comment, DESCRIPTION_BYTES_MAX);
    let before: Vec<u32> =
        known.iter().flat_map(|mirror| mirror.entries.iter()).map(|entry| entry.item.0).collect();
    let visibility = if list.is_public { Visibility::Public } else { Visibility::Private };
    let has_settings = |mirror: &Playlist| {
        mirror.name == name && mirror.description == description && mirror.visibility == visibility
    };
    if before == songs && known.is_some_and(has_settings) {
        return Vec::new();
    }

    let same = before.iter().zip(songs).take_while(|(old, new)| old == new).count();
    let settings = PlaylistSettings {
        name: Some(name),
        description: Some(description),
        visibility: Some(visibility.as_str().to_owned()),
        ..Default::default()
    };
    let update = |keep: usize| MirrorPlaylist {
        source: source.0,
        settings: Some(settings.clone()),
        keep: keep as u32,
        items: songs[keep..songs.len().min(keep + BATCH_MAX)].to_vec(),
    };
    (same..=songs.len()).step_by(BATCH_MAX).map(update).collect()
}

async fn propose(changes: &Changes, playlist: u64, mirror: MirrorPlaylist) -> Result<(), ApiError> {
    let now_unix = changes.world.clock.unix_secs();
    let kind = Some(Kind::Mirror(mirror));
    let change = PlaylistChange { caller: None, playlist, now_unix, kind };
    changes.propose(Op::Playlists(Box::new(change))).await.map(drop)
}

fn cut(mut text: String, bytes_max: usize) -> String {
    while text.len() > bytes_max {
        text.pop();
    }
    text
}
