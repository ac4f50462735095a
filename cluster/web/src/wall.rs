//! `/web/wall`: the guest link and the recap's totals on a wall screen.
//!
//! A wall is only a listener, and may not ask for the room's standing link. So its owner makes a
//! permit for it: an invite whose secret is a keyed hash of the minute in which it was made. The
//! wall and its owner share the key, which finds that invite but gives no right to make one. While
//! its permit is open, a wall gets the standing link. A permit without a label was stored before
//! there were standing links, and is itself the guest link.
//!
//! A ban ends the permit too. The wall then gets a new one, for as long as the first would have
//! lasted and its maker may invite.
//!
//! An open permit also gives the totals of the whole recap. They name no song and no person.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use http::Extensions;
use jam_api::calls::http_error::HttpError;
use jam_api::calls::json::{parse, respond};
use jam_engine::error::api_error::ApiError;
use jam_features::links::NewLink;
use jam_people::{Directory, Requester};
use jam_proto::author::User;
use jam_proto::ids::{InviteId, RoomCode};
use jam_proto::people::secrets::InviteSecret;
use jam_proto::people::{Actor, Purpose, Role};
use jam_proto::settings::Cap;
use jam_proto::shard::Shard;
use jam_proto::wire::v1::LinkKind;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::Web;

const PERMIT_MINUTES: i64 = 24 * 60;
/// Further permits in one minute borrow later minutes. Ended invites are remembered for an hour, so
/// no secret is used twice.
const AHEAD_MINUTES: i64 = 30;
/// As for the link of `jam host`.
const STANDING_LINK_SECS: u32 = 30 * 24 * 3600;

#[derive(Deserialize)]
struct Wall {
    room: String,
    #[serde(with = "hex")]
    key: [u8; 32],
    /// Makes a permit and a link if there are none.
    #[serde(default)]
    create: bool,
}

/// What is known of the permits that one key stands for.
struct Permits {
    open: Option<InviteSecret>,
    /// The last one that was made, whether it is open or not.
    latest: Option<InviteId>,
    /// The secret for the next one.
    unused: Option<InviteSecret>,
}

/// The figures of a recap, including the songs from before the wall's arrival.
#[derive(Serialize)]
struct Totals {
    songs: usize,
    requests: usize,
    upvotes: u64,
}

pub async fn link(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    body: Bytes,
) -> Result<Response, HttpError> {
    let Wall { room, key, create } = parse(&body)?;
    let room = RoomCode::parse(&room).map_err(ApiError::from)?;
    let who = Requester::of(&extensions);
    let directory = web.accounts.directory.clone();
    directory.limits.account.take(who.person())?;
    who.expect_enter(&room).await?;
    if create {
        directory.catch_up().await?;
    }

    let searched_room = room.clone();
    let search = web.rooms.encoder.prepare(move || find_permits(&directory, &searched_room, &key));
    let permits = search.await.map_err(|error| ApiError::Unavailable(error.to_string()))?;

    let mut link = Box::pin(current_link(&web, &room, &permits)).await?;
    if create && link.is_none() {
        link = Some(Box::pin(create_link(&web, who.actor(), &room, &permits)).await?);
    }

    // A short code stands for the standing link, and needs a permit that is known as a wall's.
    let is_known_wall = create || permits.latest.is_some_and(|permit| is_labelled(&web, permit));
    let links = &web.accounts.links;
    let standing = links.stored_standing(&room).await?;
    let code = match link {
        Some(secret) if is_known_wall && standing == Some(secret) => Some(links.short_code(secret)),
        _ => None,
    };

    let user = User::new(who.person(), "");
    let totals = match permits.open {
        Some(_) => web.rooms.group.read(|state| recap_totals(state, &user, &room)),
        None => None,
    };

    let secret = link.map(|secret| secret.reveal());
    Ok(respond(&json!({"secret": secret, "code": code, "totals": totals})))
}

/// `None` if the room has no recap for this user.
fn recap_totals(state: &Shard, user: &User, room: &RoomCode) -> Option<Totals> {
    let (recap, _) = state.evenings().recap_seen_by(state.view(), user, room).ok()??;
    Some(Totals {
        songs: recap.songs.len(),
        requests: recap.songs.iter().filter(|song| !song.by.is_empty()).count(),
        upvotes: recap.songs.iter().map(|song| u64::from(song.upvotes)).sum(),
    })
}

fn find_permits(directory: &Directory, room: &RoomCode, key: &[u8; 32]) -> Permits {
    let state = directory.group.read(Shard::clone);
    let purpose = Purpose::Room(room.clone(), Role::Guest);
    let now = directory.now_unix() / 60;

    let mut permits = Permits { open: None, latest: None, unused: None };
    for minute in now - PERMIT_MINUTES..=now + AHEAD_MINUTES {
        let secret = permit_secret(key, minute);
        let id = secret.id();
        match state.people().invite(id) {
            Some(invite) if invite.purpose == purpose => {
                permits.latest = Some(id);
                if directory.is_invite_open(id) && state.is_invite_backed(id) {
                    permits.open = Some(secret);
                }
            }
            None if minute >= now && permits.unused.is_none() => permits.unused = Some(secret),
            _ => {}
        }
    }
    permits
}

fn permit_secret(key: &[u8; 32], minute: i64) -> InviteSecret {
    let mut secret = InviteSecret([0; 16]);
    let mut hasher = blake3::Hasher::new_keyed(key);
    hasher.update(&minute.to_le_bytes()).finalize_xof().fill(&mut secret.0);
    secret
}

/// The link that the wall may show now.
async fn current_link(
    web: &Web,
    room: &RoomCode,
    permits: &Permits,
) -> Result<Option<InviteSecret>, ApiError> {
    let Some(permit) = permits.open else { return link_after_ban(web, room, permits).await };

    if !is_labelled(web, permit.id()) {
        return Ok(Some(permit));
    }

    let links = &web.accounts.links;
    if let Some(standing) = links.stored_standing(room).await? {
        return Ok(Some(standing));
    }
    // The link is void because its maker may no longer invite, or its key is lost.
    let Some(maker) = web.rooms.group.read(|state| maker_of(state, permit.id())) else {
        return Ok(None);
    };
    let secret = InviteSecret(rand::random());
    let link = NewLink::standing(room.clone(), secret, STANDING_LINK_SECS, u32::MAX);
    replace_unless_lapsed(web, maker, link).await
}

fn is_labelled(web: &Web, permit: InviteId) -> bool {
    web.rooms.group.read(|state| state.people().invite_label(permit).is_some())
}

/// Gets or makes the standing link in the name of the permit's maker. One that was withdrawn, was
/// used up or has expired is left for a person to replace.
async fn replace_unless_lapsed(
    web: &Web,
    maker: Actor,
    link: NewLink,
) -> Result<Option<InviteSecret>, ApiError> {
    let links = &web.accounts.links;
    if links.has_standing_link_lapsed(&link.room) {
        return Ok(None);
    }

    match links.standing_or(maker, link).await {
        Err(ApiError::Denied(_)) => Ok(None),
        made => made.map(Some),
    }
}

/// Makes whichever is missing of the permit and the standing link.
async fn create_link(
    web: &Web,
    actor: Actor,
    room: &RoomCode,
    permits: &Permits,
) -> Result<InviteSecret, ApiError> {
    let links = &web.accounts.links;
    let uses = web.rooms.group.read(|state| state.settings().cap(Cap::InviteUses)) as u32;

    if permits.open.is_none() {
        let too_many = ApiError::RateLimited { what: "new wall links", wait_ms: 60_000 };
        let permit = NewLink {
            room: room.clone(),
            role: Role::Guest,
            secret: permits.unused.ok_or(too_many)?,
            lifetime_secs: 60 * PERMIT_MINUTES as u32,
            uses,
            name: String::new(),
            kind: LinkKind::Wall,
        };
        links.create(actor, &permit).await?;
    }

    let secret = InviteSecret(rand::random());
    links
        .standing_or(actor, NewLink::standing(room.clone(), secret, STANDING_LINK_SECS, uses))
        .await
}

/// The room's standing link, if a ban has ended the last permit and its maker may still invite.
async fn link_after_ban(
    web: &Web,
    room: &RoomCode,
    permits: &Permits,
) -> Result<Option<InviteSecret>, ApiError> {
    let Some(ended) = permits.latest else { return Ok(None) };
    let Some(unused) = permits.unused else { return Ok(None) };
    let now_unix = web.accounts.directory.now_unix();
    let Some(terms) = web.rooms.group.read(|state| terms_at_ban(state, ended, now_unix)) else {
        return Ok(None);
    };

    // The owner can withdraw only an open permit, so the wall gets a new one.
    let mut link = NewLink::standing(room.clone(), unused, terms.lifetime_secs, terms.uses);
    link.kind = LinkKind::Wall;
    match web.accounts.links.create(terms.maker, &link).await {
        Err(ApiError::Denied(_)) => return Ok(None),
        created => created?,
    }

    let secret = InviteSecret(rand::random());
    let standing = NewLink::standing(room.clone(), secret, STANDING_LINK_SECS, terms.uses);
    replace_unless_lapsed(web, terms.maker, standing).await
}

/// What was left of an invite when a ban ended it.
struct Terms {
    maker: Actor,
    lifetime_secs: u32,
    uses: u32,
}

/// `None` if no ban has ended the invite, or it would have expired by now.
fn terms_at_ban(state: &Shard, invite: InviteId, now_unix: i64) -> Option<Terms> {
    let people = state.people();
    let uses = people.invite_uses_at_ban(invite);
    let lifetime_secs = u32::try_from(people.invite_expires_unix(invite)? - now_unix).ok()?;
    if uses == 0 || lifetime_secs == 0 {
        return None;
    }

    Some(Terms { maker: maker_of(state, invite)?, lifetime_secs, uses })
}

/// A device of the person who made an invite.
fn maker_of(state: &Shard, invite: InviteId) -> Option<Actor> {
    let people = state.people();
    let maker = people.get(people.invite(invite)?.by?)?;
    maker.devices.keys().next().copied().map(Actor::Device)
}
