//! Makes the invite that a request asks for: a standing link, a labelled link, or a plain invite.

use jam_engine::error::api_error::ApiError;
use jam_features::links::NewLink;
use jam_people::Requester;
use jam_proto::ids::InviteId;
use jam_proto::people::secrets::InviteSecret;
use jam_proto::people::{Purpose, Role};
use jam_proto::wire::log::v1::NewInvite;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_proto::wire::v1::{InviteRequest, LinkKind};

use super::AccountsService;

pub(super) struct MadeInvite {
    pub id: InviteId,
    /// If the request was for the standing link, whose secret the caller may not know yet.
    pub standing_secret: Option<InviteSecret>,
}

impl AccountsService {
    pub(super) async fn make_invite(
        &self,
        who: &Requester,
        request: InviteRequest,
    ) -> Result<MadeInvite, ApiError> {
        let kind = request.kind();
        let InviteRequest { secret, purpose, lifetime_secs, uses, name, kind: _ } = request;
        let parsed_purpose = Purpose::from_wire(purpose.as_ref());

        if let Ok(Purpose::Room(room, Role::Guest)) = &parsed_purpose
            && (secret.is_empty() || kind == LinkKind::Standing)
        {
            let secret = if secret.is_empty() {
                InviteSecret(rand::random())
            } else {
                InviteSecret::from_wire(&secret)?
            };
            let link = NewLink::standing(room.clone(), secret, lifetime_secs, uses);
            let standing = self.links.standing_or(who.actor(), link).await?;
            return Ok(MadeInvite { id: standing.id(), standing_secret: Some(standing) });
        }
        if kind == LinkKind::Standing {
            return Err(ApiError::bad_request("a standing link is for the guests of a room"));
        }

        let secret = InviteSecret::from_wire(&secret)?;
        let has_label = !name.is_empty() || kind == LinkKind::Wall;
        match parsed_purpose {
            Ok(Purpose::Room(room, role)) if has_label => {
                let link = NewLink { room, role, secret, lifetime_secs, uses, name, kind };
                self.links.create(who.actor(), &link).await?;
            }
            _ => {
                let id = secret.id().to_wire();
                let invite = NewInvite { id, purpose, lifetime_secs, uses, ..Default::default() };
                self.directory.change(who.actor(), Kind::Invite(invite)).await?;
            }
        }
        Ok(MadeInvite { id: secret.id(), standing_secret: None })
    }
}
