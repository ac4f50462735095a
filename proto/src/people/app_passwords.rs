//! The passwords of Subsonic apps. Each acts as a device of its account, but can get no token.

use imbl::OrdMap;

use super::People;
use super::api_tokens::ApiTokens;
use super::person::Kind;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::ids::{DeviceId, PersonId, check_text};
use crate::limits::USER_NAME_BYTES_MAX;
use crate::reject;
use crate::wire::log::v1::StoredAppPassword;

/// App passwords of one account. A login by token is compared with each of them.
const APP_PASSWORDS_MAX: usize = 20;

/// The stored data of an app password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppPassword {
    /// A hash of the password.
    pub id: DeviceId,
    /// The name that its owner gave it.
    pub name: String,
    /// The password is a keyed hash of this.
    pub salt: [u8; 16],
    /// The id of that key, which nodes hold outside the log.
    pub key: u64,
    /// When it was created.
    pub created_unix: i64,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct AppPasswords {
    /// No list is empty.
    by_person: OrdMap<PersonId, Vec<AppPassword>>,
    owners: OrdMap<DeviceId, PersonId>,
    /// They are kept here, because whatever ends a person's app passwords must end these too.
    pub tokens: ApiTokens,
}

impl AppPassword {
    /// The id that people see. The change that creates the password returns it.
    pub fn short_id(&self) -> u64 {
        self.id.0[..6].iter().fold(0, |id, byte| (id << 8) | u64::from(*byte))
    }

    fn from_wire(wire: &StoredAppPassword) -> Result<Self, Malformed> {
        check_text("an app password's name", USER_NAME_BYTES_MAX, &wire.name)?;
        Ok(Self {
            id: DeviceId::from_wire(&wire.id)?,
            name: wire.name.clone(),
            salt: wire.salt.as_slice().try_into().map_err(|_| Malformed::Missing("the salt"))?,
            key: wire.key,
            created_unix: wire.created_unix,
        })
    }
}

impl AppPasswords {
    pub fn owner(&self, id: DeviceId) -> Option<PersonId> {
        self.owners.get(&id).copied().or_else(|| self.tokens.owner(id))
    }

    fn insert(&mut self, person: PersonId, password: AppPassword) {
        self.owners.insert(password.id, person);
        self.by_person.entry(person).or_default().push(password);
    }

    /// Ends a person's app passwords and API tokens.
    pub fn remove_all(&mut self, person: PersonId) {
        self.take_passwords(person);
        self.tokens.remove_all(person);
    }

    /// Ends everybody's app passwords. API tokens stay, since no key reveals them.
    pub fn end_passwords(&mut self) {
        self.by_person.clear();
        self.owners.clear();
    }

    fn take_passwords(&mut self, person: PersonId) -> Vec<AppPassword> {
        let all = self.by_person.remove(&person).unwrap_or_default();
        for password in &all {
            self.owners.remove(&password.id);
        }
        all
    }

    pub fn to_wire(&self) -> Vec<StoredAppPassword> {
        let mut stored = Vec::new();
        for (person, passwords) in &self.by_person {
            stored.extend(passwords.iter().map(|password| StoredAppPassword {
                id: password.id.to_wire(),
                person: person.to_wire(),
                name: password.name.clone(),
                salt: password.salt.to_vec(),
                key: password.key,
                created_unix: password.created_unix,
            }));
        }
        stored
    }

    pub fn from_wire(stored: &[StoredAppPassword]) -> Result<Self, Malformed> {
        let mut all = Self::default();
        for password in stored {
            all.insert(PersonId::from_wire(&password.person)?, AppPassword::from_wire(password)?);
        }
        Ok(all)
    }
}

impl People {
    /// A person's app passwords, oldest first.
    pub fn app_passwords_of(&self, person: PersonId) -> &[AppPassword] {
        self.app_passwords.by_person.get(&person).map(Vec::as_slice).unwrap_or_default()
    }

    /// The app passwords of all people.
    pub fn app_passwords(&self) -> impl Iterator<Item = &AppPassword> {
        self.app_passwords.by_person.values().flatten()
    }

    /// Creates an app password for an account, and returns its short id.
    pub(crate) fn create_app_password(
        &mut self,
        person: Option<PersonId>,
        new: &StoredAppPassword,
    ) -> Result<u64, Rejection> {
        let person = person.and_then(|id| self.get(id)).ok_or(Denial::NeedsLogin)?;
        if person.kind == Kind::Guest {
            return Err(Denial::NeedsAccount.into());
        }

        let person = person.id;
        let new = AppPassword::from_wire(new)?;
        let own = self.app_passwords_of(person);
        if own.iter().any(|old| old.name == new.name) || self.of_device(new.id).is_some() {
            return Err(reject!(
                NameTaken::app_password_name,
                "you already have an app password of this name; revoke it, or choose another name"
            ));
        }
        if own.len() >= APP_PASSWORDS_MAX {
            return Err(Denial::Full("app passwords", APP_PASSWORDS_MAX).into());
        }

        let short_id = new.short_id();
        self.app_passwords.insert(person, new);
        Ok(short_id)
    }

    /// Revokes the person's app password with this short id, if there is one. Returns the short id
    /// in either case.
    pub(crate) fn revoke_app_password(
        &mut self,
        person: Option<PersonId>,
        short_id: u64,
    ) -> Result<u64, Rejection> {
        let person = person.ok_or(Denial::NeedsLogin)?;
        for password in self.app_passwords.take_passwords(person) {
            if password.short_id() != short_id {
                self.app_passwords.insert(person, password);
            }
        }
        Ok(short_id)
    }
}
