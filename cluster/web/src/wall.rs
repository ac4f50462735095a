//! `/web/wall`: the guest link on a wall screen.
//!
//! The cluster stores only hashes of invites, so it cannot hand a new link to a wall. Instead, the wall and its owner share a
//! random key, and each link's secret is a keyed hash of the minute in which it was made. The wall finds the open one. A guest
//! who knows one link cannot compute the next, and the key gives no right to make one.
//!
//! A link that a ban has ended is replaced as soon as a wall asks. The new one has the same maker, uses and end, so the key
//! still grants no more than that maker did.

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
use jam_proto::wire::log::v1::NewInvite;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_proto::wire::v1::InviteRequest;
use jam_proto::wire::v1::accounts_server::Accounts;
use serde::Deserialize;
use serde_json::json;

use super::Web;
use super::links::admits_guests;

const LIFETIME_MINUTES: i64 = 24 * 60;
/// Further links in one minute borrow later minutes. Ended invites are remembered for an hour, so no secret is used twice.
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
    let (Wall { room, key, create }, who) = (parse(&body)?, Requester::of(&extensions));
    let room = RoomCode::parse(&room).map_err(ApiError::from)?;
    let directory = web.accounts.directory.clone();
    directory.limits.account.take(who.person())?;
    who.expect_enter(&room).await?;
    if create {
        directory.catch_up().await?;
    }
    let (purpose, now) = (Purpose::Room(room, Role::Guest), directory.now_unix() / 60);
    let (wanted, state) = (purpose.clone(), directory.group.read(Shard::clone));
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
    let [mut open, unused, latest] =
        search.await.map_err(|error| ApiError::Unavailable(error.to_string()))?;
    if open.is_none()
        && let (Some((ended, _)), Some((next, _))) = (&latest, &unused)
        && replace_after_ban(&web, *ended, *next).await?
    {
        open.clone_from(&unused);
    }
    let mut open = open.map(|(_, secret)| secret);
    if create && open.is_none() {
        let (_, secret) =
            unused.ok_or(ApiError::RateLimited { what: "new wall links", wait_ms: 60_000 })?;
        open = Some(secret.clone());
        let (purpose, lifetime_secs) = (Some(purpose.to_wire()), 60 * LIFETIME_MINUTES as u32);
        let request = InviteRequest { secret, purpose, lifetime_secs, uses };
        web.accounts.invite(call(&extensions, request)).await?;
    }
    Ok(respond(&json!({"secret": open.map(hex::encode)})))
}

/// Makes the invite `next` if a ban has ended the other one, and its maker may still invite. Returns whether it did.
async fn replace_after_ban(web: &Web, ended: InviteId, next: InviteId) -> Result<bool, ApiError> {
    let directory = &web.accounts.directory;
    let now_unix = directory.now_unix();
    let replacement = directory.group.read(|state| {
        let people = state.people();
        let invite = people.invite(ended)?;
        let maker = Actor::Device(*people.get(invite.by?)?.devices.keys().next()?);
        let new = NewInvite {
            id: next.to_wire(),
            purpose: Some(invite.purpose.to_wire()),
            lifetime_secs: u32::try_from(people.invite_expires_unix(ended)? - now_unix).ok()?,
            uses: people.invite_uses_at_ban(ended),
        };
        (new.uses > 0 && new.lifetime_secs > 0).then_some((maker, new))
    });
    let Some((maker, new)) = replacement else { return Ok(false) };
    match directory.change(maker, Kind::Invite(new)).await {
        Err(ApiError::Denied(_)) => Ok(false),
        made => made.map(|()| true),
    }
}
