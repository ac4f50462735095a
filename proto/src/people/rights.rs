//! Authorization in a cluster. Nodes check each request here. [`crate::room::may`] authorizes the
//! commands of a room.

use super::People;
use super::person::{Kind, Person};
use crate::denial::Denial;
use crate::ids::{DeviceId, PersonId};
use crate::room::Room;
use crate::rules::Role;

/// The seconds by which the wall clocks of two nodes may differ.
pub const LEEWAY_SECS: i64 = 60;
/// The seconds for which a node without a quorum lets an expired token listen and read.
pub const GRACE_SECS: i64 = 24 * 3600;

/// The claims of an access token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claims {
    /// The person whom it belongs to.
    pub person: PersonId,
    /// The login that it was given to.
    pub device: DeviceId,
    /// The person's generation when it was made.
    pub generation: u64,
    /// Seconds since 1970, by the wall clock of the node that made it.
    pub expires_unix: i64,
}

/// Who makes a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Principal {
    /// Has the cluster's token, or needs none, and may use any name.
    Unverified,
    /// Has the node's admin token, on a port that accepts it.
    Admin,
    /// Has an access token with a valid signature.
    Person(Claims),
}

/// The permission that a request needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// To listen or to look.
    Read,
    /// To change a room or one's own account.
    Write,
    /// To read the metrics.
    Monitor,
    /// To change the cluster.
    Operate,
}

/// The state of a node that matters when it authorizes a request.
#[derive(Clone, Copy, Debug)]
pub struct Circumstances {
    /// Its wall clock, in seconds since 1970.
    pub now_unix: i64,
    /// Whether it is in contact with a leader. Without one, nobody can get a new token from it.
    pub has_quorum: bool,
}

impl People {
    /// The owner of a token, as long as its login lasts. Open streams are checked by this alone,
    /// regardless of the token's expiry.
    pub fn holder(&self, claims: &Claims) -> Result<&Person, Denial> {
        self.of_device(claims.device)
            .filter(|person| person.id == claims.person && person.generation == claims.generation)
            .ok_or(Denial::LoggedOut)
    }

    /// Authorizes a request.
    pub fn allows(
        &self,
        principal: &Principal,
        need: Need,
        node: Circumstances,
    ) -> Result<(), Denial> {
        let is_allowed = match principal {
            Principal::Admin => true,
            // Until somebody claims a cluster, anybody who may listen may also operate it.
            Principal::Unverified => need != Need::Operate || !self.has_operator(),
            Principal::Person(claims) => {
                let person = self.holder(claims)?;

                let has_grace = !node.has_quorum && matches!(need, Need::Read | Need::Monitor);
                let late_max = if has_grace { GRACE_SECS } else { LEEWAY_SECS };
                if node.now_unix.saturating_sub(claims.expires_unix) > late_max {
                    return Err(Denial::TokenExpired);
                }

                matches!(need, Need::Read | Need::Write) || person.kind == Kind::Operator
            }
        };
        if is_allowed { Ok(()) } else { Err(Denial::NeedsOperator) }
    }
}

impl Person {
    /// The person's role in a room, or why they may not enter.
    pub(crate) fn role_in(&self, room: &Room) -> Result<Role, Denial> {
        let as_member = room.member_role(&self.author);
        let role = room.role_given(&self.author, as_member);
        match self.kind {
            Kind::Operator if !room.has_verified_owner() => Ok(Role::Owner),
            Kind::Guest if as_member != Some(Role::Owner) && self.has_closed_stay_in(room) => {
                role.and(Err(Denial::NotInvited))
            }
            // A link to one room opens no other one.
            Kind::Guest => role.and(as_member.ok_or(Denial::NotInvited)),
            Kind::Account | Kind::Operator => role,
        }
    }

    fn has_closed_stay_in(&self, room: &Room) -> bool {
        self.stay_in(room.code()).is_some_and(|stay| stay.is_closed)
    }
}
