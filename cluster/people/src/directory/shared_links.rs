//! A room's shared guest link, which replaces the links that a ban has ended.
//!
//! The sender of the ban, `jam host` and each wall all ask for it. The first request creates it,
//! and the others get its secret. The log has only hashes, so the secret stays in this node's
//! memory.

use std::collections::BTreeMap;

use jam_engine::error::api_error::ApiError;
use jam_proto::ids::RoomCode;
use jam_proto::level::FeatureLevel;
use jam_proto::people::secrets::InviteSecret;
use jam_proto::people::{Actor, Purpose, Role};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::NewInvite;
use jam_proto::wire::log::v1::people_change::Kind;

use super::Directory;

/// The secret of each room's shared link. The table is locked while a link is created.
pub(super) type Table = tokio::sync::Mutex<BTreeMap<RoomCode, InviteSecret>>;

impl Directory {
    /// Returns the room's shared link if that is open, or else creates one with `secret`. Either
    /// way, `actor` needs the right to create it.
    pub async fn shared_link(
        &self,
        actor: Actor,
        room: &RoomCode,
        secret: InviteSecret,
        lifetime_secs: u32,
        uses: u32,
    ) -> Result<InviteSecret, ApiError> {
        let purpose = Some(Purpose::Room(room.clone(), Role::Guest).to_wire());
        let invite =
            Kind::Invite(NewInvite { id: secret.id().to_wire(), purpose, lifetime_secs, uses });

        // A ban may have been committed through another node.
        self.catch_up().await?;
        self.try_out(actor, &invite).await?;

        let mut links = self.shared_links.lock().await;
        if let Some(open) = links.get(room).filter(|link| self.is_invite_open(link.id())) {
            return Ok(*open);
        }

        self.change(actor, invite).await?;
        // Below this level, a ban may leave the link open.
        if self.group.read(Shard::level) >= FeatureLevel::CONTROLS {
            self.group.read(|shard| links.retain(|code, _| shard.room(code).is_some()));
            links.insert(room.clone(), secret);
        }
        Ok(secret)
    }

    /// Whether the room's shared link was withdrawn, was used up or has expired.
    pub async fn has_shared_link_lapsed(&self, room: &RoomCode) -> bool {
        let link = self.shared_links.lock().await.get(room).map(InviteSecret::id);
        link.is_some_and(|id| {
            !self.is_invite_open(id)
                && self.group.read(|shard| shard.people().invite_uses_at_ban(id)) == 0
        })
    }
}
