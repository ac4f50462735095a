//! A page's calls about invites, and their QR codes.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use http::Extensions;
use jam_api::calls::http_error::HttpError;
use jam_api::calls::json::{call, parse, respond};
use jam_engine::error::api_error::ApiError;
use jam_people::Requester;
use jam_proto::wire::v1::accounts_server::Accounts;
use jam_proto::wire::v1::{AcceptRequest, InviteRequest, LinkKind, Purpose, RoomRole, purpose};
use qrcode::{Color, QrCode};
use serde::Deserialize;
use serde_json::{Value, json};

use super::Web;

/// Enough for any link, and a code that a phone still reads from across a table.
const QR_BYTES_MAX: usize = 300;

#[derive(Deserialize)]
struct NewInvite {
    room: String,
    role: String,
    #[serde(with = "hex")]
    secret: Vec<u8>,
    lifetime_secs: u32,
    uses: u32,
    #[serde(default)]
    name: String,
    #[serde(default)]
    is_wall: bool,
}

#[derive(Deserialize)]
struct Accept {
    #[serde(with = "hex")]
    invite: Vec<u8>,
}

#[derive(Deserialize)]
struct Qr {
    text: String,
}

/// Makes an invite to a room, with a secret that the page has drawn. An empty one asks for the
/// room's standing guest link.
pub async fn invite(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    body: Bytes,
) -> Result<Response, HttpError> {
    let NewInvite { room, role, secret, lifetime_secs, uses, name, is_wall } = parse(&body)?;
    let purpose = Some(Purpose { kind: Some(purpose::Kind::Room(RoomRole { room, role })) });
    let kind = if is_wall { LinkKind::Wall } else { LinkKind::Ordinary };
    let request = InviteRequest { secret, purpose, lifetime_secs, uses, name, kind: kind.into() };
    let reply = web.accounts.invite(call(&extensions, request)).await?.into_inner();
    let public_url = Some(reply.public_url).filter(|url| !url.is_empty());
    let invite = reply.invite.as_ref();
    let mut answer = json!({
        "public_url": public_url,
        "id": invite.map(|invite| hex::encode(&invite.id)),
        "uses_left": invite.map(|invite| invite.uses_left),
        "expires_unix": invite.map(|invite| invite.expires_unix),
    });
    if !reply.secret.is_empty() {
        answer["secret"] = hex::encode(reply.secret).into();
    }
    Ok(respond(&answer))
}

/// Somebody who has a login follows a link.
pub async fn accept(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    body: Bytes,
) -> Result<Response, HttpError> {
    let Accept { invite } = parse(&body)?;
    web.accounts.accept(call(&extensions, AcceptRequest { invite })).await?;
    Ok(respond(&json!({})))
}

/// The modules of a text's QR code, row by row: `1` is dark.
pub async fn qr(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    body: Bytes,
) -> Result<Response, HttpError> {
    web.accounts.directory.limits.account.take(Requester::of(&extensions).person())?;
    let Qr { text } = parse(&body)?;

    let too_long = || ApiError::bad_request(format!("a QR code may have {QR_BYTES_MAX} bytes"));
    if text.len() > QR_BYTES_MAX {
        return Err(too_long().into());
    }
    let code = QrCode::new(text).map_err(|_| too_long())?;

    let modules = code.to_colors();
    let rows = modules.chunks(code.width()).map(|row| {
        row.iter().map(|module| if *module == Color::Dark { '1' } else { '0' }).collect::<String>()
    });
    Ok(respond(&json!({"rows": Value::from_iter(rows)})))
}
