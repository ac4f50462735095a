//! The requests that change the people of a cluster, and how they are parsed from the log.

use super::person::Name;
use crate::author::Author;
use crate::convert::{Malformed, check_count};
use crate::ids::{
    DeviceId, InviteId, PersonId, PublicKey, RoomCode, TokenHash, TrackId, check_text,
    check_user_name,
};
use crate::limits;
use crate::rules::Role;
use crate::settings::Cap;
use crate::time::Flicks;
use crate::wire::log::v1 as log;
use crate::wire::log::v1::people_change::Kind;
use crate::wire::v1::{self as wire, purpose};

/// A name has one skeleton as it is written, and one for its case-folded form.
const SKELETONS_MAX: usize = 2;

/// A change, and who asks for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// Who makes the request.
    pub actor: Actor,
    /// The requested change.
    pub change: Change,
}

/// Who makes a request, as authenticated by the node that received it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Actor {
    /// Somebody without a login: a client that is about to get one, or an unverified person.
    Anonymous,
    /// A person who is logged in with this device.
    Device(DeviceId),
    /// A node itself, or somebody with its admin token.
    Admin,
}

/// One change. A `password` is a salted hash.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the types of the fields say what they are")]
pub enum Change {
    /// Creates an account. There is no invite if the node that received the request has open
    /// registration.
    Register {
        person: PersonId,
        name: Name,
        password: String,
        invite: Option<InviteId>,
        device: NewDevice,
    },
    /// Creates a guest.
    Enter { person: PersonId, name: Name, invite: InviteId, device: NewDevice },
    /// Adds a device, if the account still has the password that the node has checked.
    LogIn { person: PersonId, password: String, device: NewDevice },
    /// Gives an account that was reset a password and a device.
    Recover { invite: InviteId, password: String, device: NewDevice },
    /// Rotates a device's refresh token.
    Refresh { device: DeviceId, old: TokenHash, next: TokenHash },
    /// Lets the guest who asks into a further room.
    Accept(InviteId),
    /// Logs out one device of the person who asks.
    EndDevice(DeviceId),
    /// Logs out all of them.
    EndAllDevices,
    /// Sets the password of the person who asks, and logs out their other devices.
    SetPassword(String),
    /// Gives the person who asks another name.
    Rename(Name),
    /// Removes a person.
    Forget(PersonId),
    /// Removes a name that was used without a login.
    ForgetUnverified(Author),
    /// Makes an invite.
    Invite { id: InviteId, purpose: Purpose, lifetime: Flicks, uses: u32 },
    /// Ends an invite.
    Withdraw(InviteId),
    /// Publishes the key of a node.
    SetKey(u64, PublicKey),
    /// Records that the person who asks has sent all bytes of a track.
    Uploaded(TrackId),
    /// Only records the date, as every change does.
    Visit,
    /// Makes an account an operator, or ends that.
    SetOperator { person: PersonId, is_operator: bool },
}

/// The device of a new login.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewDevice {
    /// Its id. It is derived from the refresh token, so a retried request names the same device.
    pub id: DeviceId,
    /// The name that its owner gave it.
    pub name: String,
    /// Its first refresh token.
    pub refresh: TokenHash,
}

/// What an invite is for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// To come into a room as a guest.
    Room(RoomCode, Role),
    /// To register.
    Account,
    /// To register as an operator.
    Operator,
    /// To give this account a new password.
    Reset(PersonId),
    /// To register as the first operator.
    Claim,
}

impl Request {
    /// Parses a request from the log.
    pub fn from_wire(request: &log::PeopleChange) -> Result<Self, Malformed> {
        let actor = match (DeviceId::optional(&request.device)?, request.admin) {
            (Some(device), _) => Actor::Device(device),
            (None, true) => Actor::Admin,
            (None, false) => Actor::Anonymous,
        };

        let kind = request.kind.as_ref().ok_or(Malformed::Missing("what is changed"))?;
        Ok(Self { actor, change: Change::from_wire(kind)? })
    }
}

impl Actor {
    /// Builds the log's message for a change that this actor requests.
    pub fn asks(self, kind: Kind) -> log::PeopleChange {
        let device = if let Self::Device(device) = self { device.to_wire() } else { Vec::new() };
        log::PeopleChange {
            device,
            admin: self == Self::Admin,
            kind: Some(kind),
            ..Default::default()
        }
    }
}

impl Change {
    /// The invite that this change uses.
    pub(crate) fn used_invite(&self) -> Option<InviteId> {
        match *self {
            Self::Register { invite, .. } => invite,
            Self::Enter { invite, .. } | Self::Recover { invite, .. } | Self::Accept(invite) => {
                Some(invite)
            }
            _ => None,
        }
    }

    pub(super) fn new_device(&self) -> Option<&NewDevice> {
        match self {
            Self::Register { device, .. }
            | Self::Enter { device, .. }
            | Self::LogIn { device, .. }
            | Self::Recover { device, .. } => Some(device),
            _ => None,
        }
    }

    fn from_wire(kind: &Kind) -> Result<Self, Malformed> {
        Ok(match kind {
            Kind::Register(admit) => Self::Register {
                person: PersonId::from_wire(&admit.person)?,
                name: Name::from_wire(admit.name.as_ref())?,
                password: password(&admit.password)?,
                invite: InviteId::optional(&admit.invite)?,
                device: NewDevice::from_wire(admit)?,
            },
            Kind::Enter(admit) => Self::Enter {
                person: PersonId::from_wire(&admit.person)?,
                name: Name::from_wire(admit.name.as_ref())?,
                invite: InviteId::from_wire(&admit.invite)?,
                device: NewDevice::from_wire(admit)?,
            },
            Kind::LogIn(admit) => Self::LogIn {
                person: PersonId::from_wire(&admit.person)?,
                // A login ticket also works after a reset, which leaves no hash.
                password: if admit.password.is_empty() {
                    String::new()
                } else {
                    password(&admit.password)?
                },
                device: NewDevice::from_wire(admit)?,
            },
            Kind::Recover(admit) => Self::Recover {
                invite: InviteId::from_wire(&admit.invite)?,
                password: password(&admit.password)?,
                device: NewDevice::from_wire(admit)?,
            },
            Kind::Refresh(rotate) => Self::Refresh {
                device: DeviceId::from_wire(&rotate.device)?,
                old: TokenHash::from_wire(&rotate.old)?,
                next: TokenHash::from_wire(&rotate.next)?,
            },
            Kind::Accept(invite) => Self::Accept(InviteId::from_wire(invite)?),
            Kind::EndDevice(device) => Self::EndDevice(DeviceId::from_wire(device)?),
            Kind::EndAllDevices(wire::Done {}) => Self::EndAllDevices,
            Kind::SetPassword(hash) => Self::SetPassword(password(hash)?),
            Kind::Rename(name) => Self::Rename(Name::from_wire(Some(name))?),
            Kind::Forget(person) => Self::Forget(PersonId::from_wire(person)?),
            Kind::SetOperator(set) => Self::SetOperator {
                person: PersonId::from_wire(&set.person)?,
                is_operator: set.is_operator,
            },
            Kind::ForgetUnverified(name) => {
                check_user_name(name)?;
                Self::ForgetUnverified(name.as_str().into())
            }
            Kind::Invite(invite) => Self::invite(invite)?,
            Kind::Withdraw(invite) => Self::Withdraw(InviteId::from_wire(invite)?),
            Kind::SetKey(set) => Self::SetKey(set.node, PublicKey::from_wire(&set.key)?),
            Kind::Uploaded(track) => Self::Uploaded(TrackId::from_wire(track)?),
            Kind::Visit(wire::Done {}) => Self::Visit,
            Kind::IdentityLogIn(_) | Kind::Link(_) | Kind::Unlink(_) => {
                return Err(Malformed::Contradiction("this change is about an identity"));
            }
        })
    }

    /// Validates a new invite. Only invites to a room or for an account may have more than one use.
    fn invite(invite: &log::NewInvite) -> Result<Self, Malformed> {
        if let Some(label) = &invite.label {
            check_label(label)?;
        }

        let secs =
            check_range("an invite's seconds", invite.lifetime_secs, limits::INVITE_SECS_MAX)?;
        let purpose = Purpose::from_wire(invite.purpose.as_ref())?;
        let uses_max = match purpose {
            Purpose::Room(..) | Purpose::Account => Cap::InviteUses.ceiling() as u32,
            Purpose::Operator | Purpose::Reset(_) | Purpose::Claim => 1,
        };

        Ok(Self::Invite {
            id: InviteId::from_wire(&invite.id)?,
            purpose,
            lifetime: Flicks::from_secs(secs.into()),
            uses: check_range("this invite's uses", invite.uses, uses_max)?,
        })
    }
}

/// Checks that a number is from 1 to `max`, and returns it.
fn check_range(what: &'static str, got: u32, max: u32) -> Result<u32, Malformed> {
    if (1..=max).contains(&got) {
        return Ok(got);
    }
    Err(Malformed::OutOfRange { what, range: format!("1 to {max}"), got: got.into() })
}

/// Validates the hash of a password.
fn password(hash: &str) -> Result<String, Malformed> {
    check_text("a password's hash", limits::DERIVED_TEXT_BYTES_MAX, hash)?;
    Ok(hash.to_owned())
}

impl NewDevice {
    pub(super) fn from_wire(admit: &log::Admit) -> Result<Self, Malformed> {
        check_text("a device's name", limits::USER_NAME_BYTES_MAX, &admit.device_name)?;
        Ok(Self {
            id: DeviceId::from_wire(&admit.device)?,
            name: admit.device_name.clone(),
            refresh: TokenHash::from_wire(&admit.refresh)?,
        })
    }
}

/// A secret in hex, with a nonce and a tag, takes half of this.
const SEALED_BYTES_MAX: usize = 128;

fn check_label(label: &log::InviteLabel) -> Result<(), Malformed> {
    if !label.name.is_empty() {
        check_text("a link's name", limits::USER_NAME_BYTES_MAX, &label.name)?;
    }
    let sealed_bytes = label.secret.as_ref().map_or(0, |secret| secret.sealed.len());
    check_count("the length of a link's secret", sealed_bytes, SEALED_BYTES_MAX)
}

impl Name {
    pub(super) fn from_wire(name: Option<&log::Name>) -> Result<Self, Malformed> {
        let log::Name { shown, folded, skeletons } =
            name.ok_or(Malformed::Missing("the name"))?.clone();
        check_user_name(&shown)?;
        check_count("the number of skeletons", skeletons.len(), SKELETONS_MAX)?;

        let name = Self { shown, folded, skeletons };
        for form in name.forms() {
            check_count("the length of a folded name", form.len(), limits::DERIVED_TEXT_BYTES_MAX)?;
        }
        Ok(name)
    }
}

impl Purpose {
    /// Parses the wire message, which must be present.
    pub fn from_wire(purpose: Option<&wire::Purpose>) -> Result<Self, Malformed> {
        let kind = purpose.and_then(|purpose| purpose.kind.as_ref());
        Ok(match kind.ok_or(Malformed::Missing("what the invite is for"))? {
            purpose::Kind::Room(role) => {
                let (room, role) = Role::from_wire(role)?;
                Self::Room(room, role)
            }
            purpose::Kind::Account(_) => Self::Account,
            purpose::Kind::Operator(_) => Self::Operator,
            purpose::Kind::Reset(person) => Self::Reset(PersonId::from_wire(person)?),
            purpose::Kind::Claim(_) => Self::Claim,
        })
    }

    /// Converts it to the wire message.
    pub fn to_wire(&self) -> wire::Purpose {
        let kind = match self {
            Self::Room(room, role) => purpose::Kind::Room(role.to_wire(room)),
            Self::Account => purpose::Kind::Account(wire::Done {}),
            Self::Operator => purpose::Kind::Operator(wire::Done {}),
            Self::Reset(person) => purpose::Kind::Reset(person.to_wire()),
            Self::Claim => purpose::Kind::Claim(wire::Done {}),
        };
        wire::Purpose { kind: Some(kind) }
    }

    /// Its stable name.
    pub fn as_str(&self) -> &'static str {
        match self {
            Self::Room(_, role) => role.as_str(),
            Self::Account => "account",
            Self::Operator => "operator",
            Self::Reset(_) => "reset",
            Self::Claim => "claim",
        }
    }
}

impl Role {
    pub(super) fn from_wire(wire: &wire::RoomRole) -> Result<(RoomCode, Self), Malformed> {
        let role = Self::parse(&wire.role).filter(|role| Self::INVITED.contains(role));
        let role = role.ok_or(Malformed::Missing("the role"))?;
        Ok((RoomCode::parse(&wire.room)?, role))
    }

    /// The wire message for this role in a room.
    pub fn to_wire(self, room: &RoomCode) -> wire::RoomRole {
        wire::RoomRole { room: room.to_string(), role: self.as_str().to_owned() }
    }
}
