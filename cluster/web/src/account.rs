//! `/web/account`: the `Accounts` service in JSON. The service checks all rights.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use http::Extensions;
use jam_api::calls::http_error::HttpError;
use jam_api::calls::json::{call, parse, respond};
use jam_proto::wire::v1::accounts_server::Accounts;
use jam_proto::wire::v1::forget_request::Who;
use jam_proto::wire::v1::{self as wire, Done, purpose};
use serde::Deserialize;
use serde_json::{Value, json};

use super::Web;
use super::session::phrase_of_device;

#[derive(Default, Deserialize)]
struct Hex(#[serde(with = "hex")] Vec<u8>);

#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
enum Action {
    Show,
    Export,
    Rename { name: String },
    SetPassword { old: String, password: String },
    LogOut { device: Hex },
    Delete { person: Hex },
    SetOperator { person: Hex, is_operator: bool },
    People,
    Invites,
    Invite { purpose: Purpose, secret: Hex, lifetime_secs: u32 },
    Withdraw { invite: Hex },
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Purpose {
    Account,
    Operator,
    Reset(Hex),
}

/// Passes a page's action to the matching call of `Accounts`, and returns the reply as JSON.
pub async fn account(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    body: Bytes,
) -> Result<Response, HttpError> {
    let accounts = &web.accounts;
    let from = &extensions;
    let done = |_: tonic::Response<Done>| json!({});

    let answer = match parse(&body)? {
        action @ (Action::Show | Action::Export) => {
            let with_rooms = matches!(action, Action::Export);
            let request = wire::MeRequest { with_rooms, ..Default::default() };
            me(accounts.me(call(from, request)).await?.get_ref())
        }
        Action::Rename { name } => {
            done(accounts.rename(call(from, wire::RenameRequest { name })).await?)
        }
        Action::SetPassword { old, password } => {
            let request = wire::SetPasswordRequest { old, password };
            done(accounts.set_password(call(from, request)).await?)
        }
        Action::LogOut { device } => {
            let request = wire::LogOutRequest { device: device.0, everywhere: false };
            done(accounts.log_out(call(from, request)).await?)
        }
        Action::Delete { person } => {
            let request = wire::ForgetRequest { who: Some(Who::Person(person.0)) };
            done(accounts.forget(call(from, request)).await?)
        }

        Action::SetOperator { person, is_operator } => {
            let request = wire::SetOperatorRequest { person: person.0, is_operator };
            done(accounts.set_operator(call(from, request)).await?)
        }
        Action::People => {
            let reply = accounts.list_people(call(from, Default::default())).await?;
            let wire::ListPeopleReply { people, walls, .. } = reply.get_ref();
            json!({
                "people": Value::from_iter(people.iter().map(person)),
                "walls": Value::from_iter(walls.iter().map(hex::encode)),
            })
        }

        Action::Invites => {
            let reply = accounts.list_invites(call(from, Default::default())).await?;
            let wire::ListInvitesReply { invites, may_invite_accounts } = reply.get_ref();
            json!({
                "invites": Value::from_iter(invites.iter().map(invite)),
                "may_invite_accounts": may_invite_accounts,
            })
        }
        Action::Invite { purpose, secret, lifetime_secs } => {
            let purpose = Some(wire::Purpose { kind: Some(purpose.into()) });
            let request = wire::InviteRequest {
                secret: secret.0,
                purpose,
                lifetime_secs,
                uses: 1,
                ..Default::default()
            };
            let reply = accounts.invite(call(from, request)).await?;
            json!({"invite": reply.get_ref().invite.as_ref().map(invite)})
        }
        Action::Withdraw { invite } => {
            done(accounts.withdraw(call(from, wire::WithdrawRequest { invite: invite.0 })).await?)
        }
    };

    Ok(respond(&answer))
}

impl From<Purpose> for purpose::Kind {
    fn from(purpose: Purpose) -> Self {
        match purpose {
            Purpose::Account => Self::Account(Done {}),
            Purpose::Operator => Self::Operator(Done {}),
            Purpose::Reset(person) => Self::Reset(person.0),
        }
    }
}

fn me(me: &wire::MeReply) -> Value {
    let devices = me.devices.iter().map(|device| {
        json!({
            "id": hex::encode(&device.id),
            "name": device.name,
            "name_phrase": phrase_of_device(&device.name),
            "seen_unix": device.seen_unix,
            "is_this": device.is_this,
        })
    });
    let rooms = me.rooms.iter().map(|room| {
        json!({
            "room": room.room,
            "name": room.name,
            "created": room.created,
            "added": room.added,
            "last_action": room.last_action,
        })
    });
    let roles = me.roles.iter().map(|role| json!({"room": role.room, "role": role.role}));

    json!({
        "person": me.person.as_ref().map(person),
        "devices": Value::from_iter(devices),
        "roles": Value::from_iter(roles),
        "uploads": Value::from_iter(me.uploads.iter().map(hex::encode)),
        "rooms": Value::from_iter(rooms),
        "play_queue": me.play_queue,
        "is_cut": me.is_cut,
    })
}

fn person(person: &wire::Person) -> Value {
    json!({"id": hex::encode(&person.id), "name": person.name, "kind": person.kind})
}

fn invite(invite: &wire::Invite) -> Value {
    let room = match invite.purpose.as_ref().and_then(|purpose| purpose.kind.as_ref()) {
        Some(purpose::Kind::Room(room)) => Some(room),
        _ => None,
    };
    let purpose = jam_proto::people::Purpose::from_wire(invite.purpose.as_ref()).ok();
    let kind = match invite.kind() {
        wire::LinkKind::Ordinary => "ordinary",
        wire::LinkKind::Standing => "standing",
        wire::LinkKind::Wall => "wall",
    };
    json!({
        "id": hex::encode(&invite.id),
        "name": invite.name,
        "kind": kind,
        "secret": hex::encode(&invite.secret),
        "purpose": purpose.map(|purpose| purpose.as_str()),
        "room": room.map(|it| &it.room),
        "role": room.map(|it| &it.role),
        "uses_left": invite.uses_left,
        "expires_unix": invite.expires_unix,
    })
}
