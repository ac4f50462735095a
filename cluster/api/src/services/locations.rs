//! Where a player that can't log in finds songs: in their music folder, or at a node with a ticket.

use http::HeaderMap;
use jam_engine::error::api_error::ApiError;
use jam_features::changes::{Changes, viewer};
use jam_features::library::rows;
use jam_people::Requester;
use jam_proto::library::Selection;
use jam_proto::people::rights::Principal;
use jam_proto::wire::v1::{LocateReply, SongLocation};

use super::admission::token::{bearer, presented};

/// The limit on the songs of one request, because each costs a signature.
const SONGS_MAX: usize = 100;

/// Returns the location of each song. The path of the music folder itself is never revealed.
pub(super) async fn locate(
    changes: &Changes,
    who: &Requester,
    headers: &HeaderMap,
    ids: &[String],
) -> Result<LocateReply, ApiError> {
    if ids.len() > SONGS_MAX {
        return Err(ApiError::oversized(format!("name {SONGS_MAX} songs at most")));
    }

    let state = changes.read().await;
    let own = viewer(&state, who, "")?;
    let anonymous = Requester::new(changes.people.clone(), Principal::Unverified);
    let public = viewer(&state, &anonymous, "")?;
    // Only a caller with a login gets tickets.
    let token = if who.person().is_some() { presented(headers).and_then(bearer) } else { None };

    let mut songs = Vec::new();
    for id in ids {
        let mut location = SongLocation::default();
        let selection = Selection::parse(id);
        if let Some(Selection::Song(song)) = selection
            && let Ok(item) = state.item_for(&own, song)
        {
            location.path = rows::path(&state, &own, item);
            location.is_public = state.may_use(&public, item);
        }

        // A ticket grants no rights of its own: a request with it is checked as one of its login.
        if let Some(token) = token
            && matches!(selection, Some(Selection::Song(_) | Selection::Track(_)))
        {
            location.ticket = changes.people.song_ticket(token, id).await?;
        }
        songs.push(location);
    }
    Ok(LocateReply { songs })
}
