//! The first part of an export: all that needs no paging. Its records look like those that
//! `jam --json` lists.

use jam_features::playlists::social;
use jam_people::Requester;
use jam_proto::author::User;
use jam_proto::people::Purpose;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::accounts_server::Accounts;
use jam_proto::wire::v1::app_passwords_server::AppPasswords;
use jam_proto::wire::v1::plays_server::Plays;
use jam_proto::wire::v1::radio_server::Radio;
use serde_json::{Value, json};
use tonic::Status;

use super::{Caller, ExportService};

impl ExportService {
    /// Opens the document, and ends with a comma.
    pub(super) async fn account(&self, caller: &Caller) -> Result<String, Status> {
        let (who, user) = (Requester::of(&caller.extensions), || caller.name.clone());
        let asked = wire::MeRequest { user: user(), with_rooms: true };
        let me = self.accounts.me(caller.request(asked)).await?.into_inner();
        let asked = caller.request(wire::ListInvitesRequest {});
        let mut invites = self.accounts.list_invites(asked).await?.into_inner().invites;
        invites.sort_by_key(|invite| invite.expires_unix);
        let asked = wire::PrivacyRequest { user: user(), ..Default::default() };
        let privacy = self.plays.privacy(caller.request(asked)).await?.into_inner();
        let asked = wire::MixesRequest { user: user(), export: true, ..Default::default() };
        let radio = Radio::mixes(&self.radio, caller.request(asked)).await?.into_inner();
        let asked = caller.request(wire::AppPasswordsRequest::default());
        let passwords = match who.person() {
            Some(_) => self.app_passwords.manage(asked).await?.into_inner().passwords,
            None => Vec::new(),
        };
        let state = self.changes.read().await;
        let whose = User::new(who.person(), &caller.name);
        let account = if who.is_guest()? { None } else { who.person() };
        let speakers = account.map(|person| state.speakers().speaker_list(state.core(), person));
        let name = user();
        let identity = account.and_then(|person| state.people().identity_of(person));
        let identity = identity.map(|it| json!({"issuer": it.issuer, "subject": it.subject}));
        let smart = self.playlists.smart.clone();
        let encode = move || {
            let mut fields = person(me);
            let features = state.export_features(&whose).into_iter();
            fields.extend(features.map(|(name, value)| (name, json!(value))));
            fields.extend([
                ("privacy", json!(privacy)),
                ("app_passwords", passwords.iter().map(app_password).collect()),
                ("invites", invites.iter().map(invite).collect()),
                ("mixes", json!(radio.mixes)),
                ("skips", json!(radio.skipped)),
                ("social", social::export(state, &smart, &who, &name)),
            ]);
            fields.extend(identity.map(|identity| ("identity", identity)));
            fields.extend(speakers.map(|list| {
                let house = list.house.iter().map(house_speaker);
                let house = house.chain(list.sleep.iter().map(sleep_timer));
                ("speakers", list.speakers.iter().map(speaker).chain(house).collect())
            }));
            format!("{{\n{}", fields.into_iter().map(field).collect::<String>())
        };
        Ok(self.changes.compute(encode).await?)
    }
}

fn field((name, value): (&str, Value)) -> String {
    let Value::Array(records) = value else { return format!("\"{name}\":{value},\n") };
    let lines: Vec<_> = records.iter().map(|record| format!("\n{record}")).collect();
    format!("\"{name}\":[{}],\n", lines.join(","))
}

fn person(me: wire::MeReply) -> Vec<(&'static str, Value)> {
    let wire::MeReply { person, devices, roles, uploads, rooms, is_cut, play_queue } = me;
    let person = person.unwrap_or_default();
    let devices = devices.iter().map(|it| {
        json!({"device": hex::encode(&it.id), "name": it.name, "seen_unix": it.seen_unix, "this": it.is_this})
    });
    let rooms = rooms.iter().map(|it| {
        json!({"room": it.room, "name": it.name, "created": it.created, "added": it.added, "last_action": it.last_action})
    });
    vec![
        ("person", json!(hex::encode(&person.id))),
        ("name", json!(person.name)),
        ("kind", json!(person.kind)),
        ("complete", json!(!is_cut)),
        ("devices", devices.collect()),
        ("guest_of", roles.iter().map(|it| json!({"room": it.room, "role": it.role})).collect()),
        ("rooms", rooms.collect()),
        ("uploads", uploads.iter().map(hex::encode).collect()),
        ("play_queue", json!(play_queue)),
    ]
}

fn app_password(it: &wire::AppPassword) -> Value {
    json!({"type": "app_password", "id": it.id, "title": it.name, "name": it.name, "created_unix": it.created_unix})
}

fn invite(it: &wire::Invite) -> Value {
    let (purpose, room) = match Purpose::from_wire(it.purpose.as_ref()) {
        Ok(Purpose::Room(room, role)) => (role.as_str(), Some(room.to_string())),
        Ok(purpose) => (purpose.as_str(), None),
        Err(_) => ("unknown", None),
    };
    json!({"invite": hex::encode(&it.id), "as": purpose, "room": room, "uses": it.uses_left, "expires_unix": it.expires_unix})
}

fn house_speaker(it: &wire::HouseSpeaker) -> Value {
    json!({
        "type": "house_speaker", "id": it.id, "title": it.name, "name": it.name, "owner": it.owner,
        "shared_with": it.shared_with,
    })
}

fn sleep_timer(it: &wire::SleepTimer) -> Value {
    json!({
        "type": "sleep_timer", "id": it.room, "title": "Sleep timer", "room": it.room, "at_ms": it.at_ms,
        "after_song": it.after_song, "mutes": it.mutes,
    })
}

fn speaker(it: &wire::Speaker) -> Value {
    json!({
        "type": "speaker", "id": it.id, "title": it.name, "name": it.name, "device": it.device, "room": it.room,
        "sounds": it.sounds, "since_ms": it.at_ms, "volume": it.volume, "muted": it.muted,
    })
}
