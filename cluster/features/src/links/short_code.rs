//! The short code on a wall, which guests can type instead of the standing link.
//!
//! It is a keyed hash of the link's secret and the time, so every node knows it without storing
//! anything, and it ends with the link.

use std::collections::BTreeSet;
use std::net::IpAddr;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_people::{code_from_hash, parse_code};
use jam_proto::ids::RoomCode;
use jam_proto::people::secrets::InviteSecret;
use jam_proto::people::{Actor, Purpose};
use jam_proto::shard::Shard;
use jam_proto::wire::v1::LinkKind;

use super::Links;

/// A code is shown for one period, and works for one more, so that nobody is cut off while typing.
const PERIOD_SECS: i64 = 10 * 60;

impl Links {
    /// The code that a wall shows now for this standing link.
    pub fn short_code(&self, secret: InviteSecret) -> String {
        code_in_period(secret, self.period())
    }

    /// The standing link that a typed code stands for.
    pub async fn redeem(
        &self,
        typed: &str,
        from: Option<IpAddr>,
    ) -> Result<InviteSecret, ApiError> {
        let code = parse_code(typed)?;
        self.changes.people.limits.take_wall_code(from)?;

        let state = self.changes.read().await;
        let now_unix = self.changes.people.now_unix();
        let period = self.period();
        for room in rooms_with_walls(&state, now_unix) {
            let Some(secret) = self.stored_standing(&room).await? else { continue };
            if code == code_in_period(secret, period) || code == code_in_period(secret, period - 1)
            {
                return Ok(secret);
            }
        }

        Err(refuse!(
            InviteVoid::wall_code,
            "this code is wrong or has expired; type the one that the wall shows now"
        ))
    }

    fn period(&self) -> i64 {
        self.changes.people.now_unix() / PERIOD_SECS
    }
}

/// Only these have a code, so a guess can hit no other room.
fn rooms_with_walls(state: &Shard, now_unix: i64) -> BTreeSet<RoomCode> {
    let people = state.people();
    let mut rooms = BTreeSet::new();
    for (id, invite) in people.invites_of(Actor::Admin) {
        let is_wall = people.invite_label(*id).is_some_and(|label| label.kind() == LinkKind::Wall);
        // A ban ends a wall's link, but the wall goes on.
        let is_in_use = invite.uses_left > 0 || people.invite_uses_at_ban(*id) > 0;
        let has_expired = people.invite_expires_unix(*id).is_some_and(|end| end <= now_unix);

        if let Purpose::Room(room, _) = &invite.purpose
            && is_wall
            && is_in_use
            && !has_expired
        {
            rooms.insert(room.clone());
        }
    }
    rooms
}

fn code_in_period(secret: InviteSecret, period: i64) -> String {
    let key = blake3::derive_key("jam wall code", &secret.0);
    code_from_hash(&blake3::keyed_hash(&key, &period.to_le_bytes()))
}
