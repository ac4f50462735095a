//! `/web/session/wait` and `/web/session/approval`: a browser waits to be let in, and a logged-in
//! one approves it.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use http::{Extensions, HeaderMap};
use jam_api::calls::http_error::HttpError;
use jam_api::calls::json::{call, parse, respond};
use jam_api::services::origin;
use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_people::{Directory, WaitingDevice};
use jam_proto::ids::PersonId;
use jam_proto::people::secrets::InviteSecret;
use jam_proto::people::{Purpose, Role};
use jam_proto::wire::peer::v1::approval_step::Kind;
use serde::Deserialize;
use serde_json::json;

use super::Web;
use super::cookie::Caller;
use super::session::{device_name, first_token, phrase_of_device, start_login};

#[derive(Deserialize)]
struct Waiting {
    #[serde(with = "hex")]
    attempt: [u8; 32],
    /// The secret of a QR code.
    #[serde(default)]
    offer: String,
    #[serde(default)]
    is_wall: bool,
}

#[derive(Deserialize)]
struct Request {
    /// A typed code, or the secret of a QR code.
    key: String,
    #[serde(flatten)]
    action: Action,
}

#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
enum Action {
    Open,
    Show,
    Decline,
    /// Repeats the name and the code that the person saw.
    Approve {
        name: String,
        code: String,
        wall: Option<Wall>,
    },
}

#[derive(Deserialize)]
struct Wall {
    #[serde(with = "hex")]
    invite: [u8; 16],
    #[serde(with = "hex")]
    key: [u8; 32],
}

/// Needs no login.
pub async fn wait(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, HttpError> {
    let Waiting { attempt, offer, is_wall } = parse(&body)?;
    let directory = &web.accounts.directory;
    let token = first_token(attempt);
    let from = origin::address_prefix(&call(&extensions, ()));

    let device = WaitingDevice { name: device_name(&headers), is_wall, offer };
    let Some(pending) = directory.poll_approval(token, device, from).await? else {
        return start_login(&web, &extensions, &headers, attempt).await;
    };

    let id = hex::decode(&pending.person).ok().and_then(|id| PersonId::from_wire(&id).ok());
    let approver = directory.group.read(|shard| Some(shard.people().get(id?)?.name.shown.clone()));
    let wall = Some(pending.wall).filter(|path| !path.is_empty());
    Ok(respond(&json!({"login": null, "code": pending.code, "approver": approver, "wall": wall})))
}

/// Opens, shows, approves or declines a waiting device. An approval needs the login's cookie, and
/// must repeat the device's name and code. It logs the device in, or sends a wall its link.
pub async fn approval(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, HttpError> {
    let Request { key, action } = parse(&body)?;
    let directory = &web.accounts.directory;
    let caller = Caller::of(&web, &extensions, &headers).await?;

    let kind = match action {
        Action::Open => Kind::Open(true),
        Action::Decline => Kind::Decline(true),
        Action::Show | Action::Approve { .. } => Kind::Show(true),
    };
    let entry = directory.step_approval_as(&caller.account, &key, kind).await?;

    if let Action::Approve { name, code, wall } = action {
        caller.expect_cookie()?;
        let confirmed = entry.applicant.as_ref().filter(|applicant| {
            applicant.name == name && entry.code == code && applicant.is_wall == wall.is_some()
        });
        let mismatch = || {
            refuse!(
                Invalid::code_mismatch,
                "the confirmation does not match the device that is waiting; start again"
            )
        };
        let applicant = confirmed.ok_or_else(mismatch)?;

        if let Some(wall) = wall {
            let path = wall_path(directory, &wall)?;
            directory.step_approval_as(&caller.account, &key, Kind::SendWall(path)).await?;
        } else {
            directory.approve(&caller.account, applicant).await?;
        }
    }

    let device = entry.applicant.as_ref().map(|applicant| {
        json!({
            "name": applicant.name,
            // The page sends `name` back, and shows this in its own language.
            "label": applicant.name,
            "label_phrase": phrase_of_device(&applicant.name),
            "code": entry.code,
            "is_wall": applicant.is_wall,
            "address": applicant.address,
        })
    });
    Ok(respond(&json!({"device": device})))
}

fn wall_path(directory: &Directory, wall: &Wall) -> Result<String, ApiError> {
    let secret = InviteSecret(wall.invite);
    match directory.group.read(|shard| Some(shard.people().invite(secret.id())?.purpose.clone())) {
        Some(Purpose::Room(room, Role::Listener)) => {
            Ok(format!("/j/{room}/screen#{}&wall={}", secret.reveal(), hex::encode(wall.key)))
        }
        _ => Err(ApiError::bad_request("a wall needs an invite with the role listener")),
    }
}
