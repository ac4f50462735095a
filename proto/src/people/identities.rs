//! Links between accounts and the identities of an OpenID Connect provider. The proposing node has
//! verified the ID token.

use imbl::OrdMap;

use super::People;
use super::change::{Actor, Change, NewDevice, Request};
use super::person::{Kind, Name, Person};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::ids::{DeviceId, PersonId, check_text};
use crate::limits::DERIVED_TEXT_BYTES_MAX;
use crate::wire::log::v1 as log;

/// A person's identity at a provider. Only the pair of issuer and subject is stable and unique
/// (OpenID Connect Core 1.0, section 5.7).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Identity {
    /// The provider's URL.
    pub issuer: String,
    /// The provider's id for the person.
    pub subject: String,
}

/// A login by an identity, or a change of an account's link. Repeating it has the same effect.
#[derive(Clone, Debug)]
pub struct IdentityRequest(Action);

#[derive(Clone, Debug)]
enum Action {
    LogIn { identity: Identity, device: NewDevice, new_account: Option<NewAccount> },
    Link(DeviceId, Identity),
    Unlink(DeviceId),
}

/// The account to register if no account is linked to the identity yet.
#[derive(Clone, Debug)]
struct NewAccount {
    person: PersonId,
    name: Name,
}

/// An account has at most one identity, so the cap on accounts bounds their number.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Identities {
    by_person: OrdMap<PersonId, Identity>,
    owners: OrdMap<Identity, PersonId>,
}

impl Identity {
    fn from_wire(wire: Option<&log::Identity>) -> Result<Self, Malformed> {
        let log::Identity { issuer, subject } =
            wire.ok_or(Malformed::Missing("the identity"))?.clone();
        check_text("an issuer", DERIVED_TEXT_BYTES_MAX, &issuer)?;
        check_text("a subject", DERIVED_TEXT_BYTES_MAX, &subject)?;
        Ok(Self { issuer, subject })
    }
}

impl IdentityRequest {
    /// Parses a change from the log. Returns `None` if the change is a [`Request`] instead.
    pub fn from_wire(change: &log::PeopleChange) -> Result<Option<Self>, Malformed> {
        use log::people_change::Kind;

        let caller = || DeviceId::from_wire(&change.device);
        let action = match &change.kind {
            Some(Kind::IdentityLogIn(login)) => {
                let admit = login.admit.as_ref().ok_or(Malformed::Missing("the device"))?;
                let new_account = match admit.name.as_ref() {
                    None => None,
                    name => Some(NewAccount {
                        person: PersonId::from_wire(&admit.person)?,
                        name: Name::from_wire(name)?,
                    }),
                };
                let identity = Identity::from_wire(login.identity.as_ref())?;
                Action::LogIn { identity, device: NewDevice::from_wire(admit)?, new_account }
            }
            Some(Kind::Link(identity)) => {
                Action::Link(caller()?, Identity::from_wire(Some(identity))?)
            }
            Some(Kind::Unlink(_)) => Action::Unlink(caller()?),
            _ => return Ok(None),
        };
        Ok(Some(Self(action)))
    }
}

impl Identities {
    fn insert(&mut self, person: PersonId, identity: Identity) {
        self.remove(person);
        self.owners.insert(identity.clone(), person);
        self.by_person.insert(person, identity);
    }

    pub fn remove(&mut self, person: PersonId) {
        if let Some(identity) = self.by_person.remove(&person) {
            self.owners.remove(&identity);
        }
    }

    pub fn to_wire(&self) -> Vec<log::LinkedIdentity> {
        let links = self.by_person.iter().map(|(person, identity)| {
            let Identity { issuer, subject } = identity.clone();
            let identity = Some(log::Identity { issuer, subject });
            log::LinkedIdentity { person: person.to_wire(), identity }
        });
        links.collect()
    }

    pub fn from_wire(links: &[log::LinkedIdentity]) -> Result<Self, Malformed> {
        let mut all = Self::default();
        for link in links {
            let identity = Identity::from_wire(link.identity.as_ref())?;
            if all.owners.contains_key(&identity) {
                return Err(Malformed::Contradiction("an identity is linked twice"));
            }
            all.insert(PersonId::from_wire(&link.person)?, identity);
        }
        Ok(all)
    }
}

impl People {
    /// The identity that an account is linked to.
    pub fn identity_of(&self, person: PersonId) -> Option<&Identity> {
        self.identities.by_person.get(&person)
    }

    /// Checks a request, and returns the login or registration that must succeed before
    /// [`Self::record_identity`].
    pub(crate) fn plan_identity(
        &self,
        request: &IdentityRequest,
    ) -> Result<Option<Request>, Denial> {
        match &request.0 {
            Action::LogIn { identity, device, new_account } => {
                let change = self.plan_login(identity, device.clone(), new_account.clone())?;
                Ok(Some(Request { actor: Actor::Anonymous, change }))
            }
            Action::Link(device, identity) => {
                let caller = self.account_of(*device)?.id;
                let is_taken = self.identities.owners.get(identity).is_some_and(|id| *id != caller);
                if is_taken { Err(Denial::NameTaken) } else { Ok(None) }
            }
            // The account would have no way to log in.
            Action::Unlink(device) if self.account_of(*device)?.password.is_empty() => {
                Err(Denial::WrongPassword)
            }
            Action::Unlink(_) => Ok(None),
        }
    }

    /// Turns a login with an external identity into an ordinary change: a login to the linked
    /// account, or else the registration of `new_account`.
    fn plan_login(
        &self,
        identity: &Identity,
        device: NewDevice,
        new_account: Option<NewAccount>,
    ) -> Result<Change, Denial> {
        let Some(owner) = self.identities.owners.get(identity).and_then(|id| self.get(*id)) else {
            let NewAccount { person, name } = new_account.ok_or(Denial::NeedsInvite)?;
            // Otherwise the identity would be linked to the owner of that device.
            if self.of_device(device.id).is_some() {
                return Err(Denial::Superseded);
            }

            let password = String::new();
            return Ok(Change::Register { person, name, password, invite: None, device });
        };

        // The removal of its machine has locked the account, and no operator has reset it since.
        let was_removed = self.joined_hosts.get(&owner.id).is_some_and(|host| host.is_removed());
        if was_removed && owner.password.is_empty() {
            return Err(Denial::WrongPassword);
        }

        Ok(Change::LogIn { person: owner.id, password: owner.password.clone(), device })
    }

    /// Links or unlinks the identity, once [`Self::plan_identity`] and its request have succeeded.
    pub(crate) fn record_identity(&mut self, request: IdentityRequest) {
        let (device, identity) = match request.0 {
            Action::LogIn { identity, device, .. } => (device.id, Some(identity)),
            Action::Link(device, identity) => (device, Some(identity)),
            Action::Unlink(device) => (device, None),
        };

        let Some(person) = self.of_device(device).map(|person| person.id) else { return };
        match identity {
            Some(identity) => self.identities.insert(person, identity),
            None => self.identities.remove(person),
        }
    }

    fn account_of(&self, device: DeviceId) -> Result<&Person, Denial> {
        let person = self.of_device(device).ok_or(Denial::LoggedOut)?;
        if person.kind == Kind::Guest { Err(Denial::NeedsAccount) } else { Ok(person) }
    }
}
