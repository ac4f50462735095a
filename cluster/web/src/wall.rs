//! `/web/wall`: the guest link on a wall screen.
//!
//! The cluster stores only hashes of invites, so it cannot hand a new link to a wall. Instead, the
//! wall and its owner share a random key, and each link's secret is a keyed hash of the minute in
//! which it was made. The wall finds the open one. A guest who knows one link cannot compute the
//! next, and the key gives no right to make one.
//!
//! After a ban has ended its link, a wall shows the room's shared link, for as long as its own
//! would have lasted and its maker may invite. If there is none yet, it is made with the same
//! maker, uses and end.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use http::Extensions;
use jam_api::calls::json::{call, parse, respond};
use jam_engine::error::api_error::ApiError;
use jam_engine::error::http_error::HttpError;
use jam_people::Requester;
use jam_proto::ids::{InviteId, RoomCode};
use jam_proto::people::secrets::InviteSecret;
use jam_proto::people::{Actor, Purpose, Role};
use jam_proto::settings::Cap;
use jam_proto::shard::Shard;
use jam_proto::wire::v1::InviteRequest;
use jam_proto::wire::v1::accounts_server::Accounts;
use serde::Deserialize;
use serde_json::json;

use super::Web;
use super::links::admits_guests;

const LIFETIME_MINUTES: i64 = 24 * 60;
/// Further links in one minute borrow later minutes. Ended invites are remembered for an hour, so
/// no secret is used twice.
const AHEAD_MINUTES: i64 = 30;

#[derive(Deserialize)]
struct Wall {
    room: String,
    #[serde(with = "hex")]
    key: [u8; 32],
    /// Makes a link if there is none.
    #[serde(default)]
    create: bool,
}

pub async fn link(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    body: Bytes,
) -> Result<Response, HttpError> {
    let Wall { room, key, create } = parse(&body)?;
    let who = Requester::of(&extensions);
    let room = RoomCode::parse(&room).map_err(ApiError::from)?;
    let directory = web.accounts.directory.clone();
    directory.limits.account.take(who.person())?;
    who.expect_enter(&room).await?;
    if create {
        directory.catch_up().await?;
    }

    let purpose = Purpose::Room(room.clone(), Role::Guest);
    let now = directory.now_unix() / 60;
    let wanted = purpose.clone();
    let state = directory.group.read(Shard::clone);
    let uses = state.settings().cap(Cap::InviteUses) as u32;
    let search = web.rooms.encoder.prepare(move || {
        let links = |from: i64| {
            (from..=now + AHEAD_MINUTES).filter_map(move |minute| {
                let secret =
                    blake3::keyed_hash(&key, &minute.to_le_bytes()).as_bytes()[..16].to_vec();
                Some((InviteSecret::from_wire(&secret).ok()?.id(), secret))
            })
        };
        let is_for_room =
            |id: InviteId| state.people().invite(id).is_some_and(|invite| invite.purpose == wanted);
        let open = links(now - LIFETIME_MINUTES).rfind(|(id, _)| {
            is_for_room(*id) && directory.is_invite_open(*id) && admits_guests(&state, *id)
        });
        let unused = links(now).find(|(id, _)| state.people().invite(*id).is_none());
        let latest = links(now - LIFETIME_MINUTES).rfind(|(id, _)| is_for_room(*id));
        [open, unused, latest]
    });
    let [open, unused, latest] =
        search.await.map_err(|error| ApiError::Unavailable(error.to_string()))?;

    let mut open = open.map(|(_, secret)| secret);
    if open.is_none()
        && let (Some((ended, _)), Some((_, next))) = (&latest, &unused)
    {
        let next = InviteSecret::from_wire(next).map_err(ApiError::from)?;
        open = Box::pin(link_after_ban(&web, &room, *ended, next)).await?.map(|it| it.0.to_vec());
    }

    if create && open.is_none() {
        let (_, secret) =
            unused.ok_or(ApiError::RateLimited { what: "new wall links", wait_ms: 60_000 })?;
        open = Some(secret.clone());
        let purpose = Some(purpose.to_wire());
        let lifetime_secs = 60 * LIFETIME_MINUTES as u32;
        let request = InviteRequest { secret, purpose, lifetime_secs, uses };
        web.accounts.invite(call(&extensions, request)).await?;
    }
    Ok(respond(&json!({"secret": open.map(hex::encode)})))
}

/// The room's shared link, if a ban has ended the other one, and its maker may still invite. A new
/// one gets the secret `next`.
async fn link_after_ban(
    web: &Web,
    room: &RoomCode,
    ended: InviteId,
    next: InviteSecret,
) -> Result<Option<InviteSecret>, ApiError> {
    let directory = &web.accounts.directory;
    let now_unix = directory.now_unix();
    let terms = directory.group.read(|state| {
        let people = state.people();
        let maker = Actor::Device(*people.get(people.invite(ended)?.by?)?.devices.keys().next()?);
        let secs = u32::try_from(people.invite_expires_unix(ended)? - now_unix).ok()?;
        let uses = people.invite_uses_at_ban(ended);
        (uses > 0 && secs > 0).then_some((maker, secs, uses))
    });
    let Some((maker, secs, uses)) = terms else { return Ok(None) };
    if directory.has_shared_link_lapsed(room).await {
        return Ok(None);
    }
    match directory.shared_link(maker, room, next, secs, uses).await {
        Err(ApiError::Denied(_)) => Ok(None),
        link => link.map(Some),
    }
}
