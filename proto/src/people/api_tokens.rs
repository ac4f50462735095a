//! API tokens: the lasting credentials of scripts and other programs. Each acts as a device of its
//! account. Only its hash is stored, and nodes admit it to a few calls.

use imbl::OrdMap;

use super::People;
use super::person::Kind;
use super::rights::Claims;
use super::secrets;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::ids::{DeviceId, PersonId, check_text};
use crate::limits::USER_NAME_BYTES_MAX;
use crate::reject;
use crate::wire::log::v1::StoredApiToken;
use crate::wire::v1 as wire;

/// API tokens of one account.
const TOKENS_MAX: usize = 20;

/// The tokens of all accounts, by their hashes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ApiTokens(OrdMap<DeviceId, ApiToken>);

#[derive(Clone, Debug, PartialEq)]
struct ApiToken {
    owner: PersonId,
    name: String,
    created_unix: i64,
}

impl ApiTokens {
    pub fn owner(&self, id: DeviceId) -> Option<PersonId> {
        self.0.get(&id).map(|token| token.owner)
    }

    pub fn remove_all(&mut self, person: PersonId) {
        self.remove_if(person, |_| true);
    }

    pub fn to_wire(&self) -> Vec<StoredApiToken> {
        let stored = self.0.iter().map(|(id, token)| StoredApiToken {
            id: id.to_wire(),
            person: token.owner.to_wire(),
            name: token.name.clone(),
            created_unix: token.created_unix,
        });
        stored.collect()
    }

    pub fn from_wire(stored: &[StoredApiToken]) -> Result<Self, Malformed> {
        let mut all = Self::default();
        for token in stored {
            all.insert(PersonId::from_wire(&token.person)?, token)?;
        }
        Ok(all)
    }

    fn insert(&mut self, owner: PersonId, wire: &StoredApiToken) -> Result<(), Malformed> {
        check_text("an API token's name", USER_NAME_BYTES_MAX, &wire.name)?;
        let token = ApiToken { owner, name: wire.name.clone(), created_unix: wire.created_unix };
        self.0.insert(DeviceId::from_wire(&wire.id)?, token);
        Ok(())
    }

    fn remove_if(&mut self, person: PersonId, is_removed: impl Fn(DeviceId) -> bool) {
        let own = self.0.iter().filter(|(_, token)| token.owner == person);
        let removed: Vec<DeviceId> = own.map(|(id, _)| *id).filter(|id| is_removed(*id)).collect();
        for id in removed {
            self.0.remove(&id);
        }
    }
}

impl People {
    /// A person's API tokens, oldest first. Looks at the tokens of all people.
    pub fn api_tokens_of(&self, person: PersonId) -> Vec<wire::ApiToken> {
        let own = self.app_passwords.tokens.0.iter().filter(|(_, token)| token.owner == person);
        let described = own.map(|(id, token)| wire::ApiToken {
            id: secrets::shown_api_token_id(*id),
            name: token.name.clone(),
            created_unix: token.created_unix,
        });

        let mut tokens: Vec<wire::ApiToken> = described.collect();
        tokens.sort_by_key(|token| token.created_unix);
        tokens
    }

    /// What an API token proves, unless it is unknown or revoked.
    pub fn api_token_claims(&self, token: &[u8]) -> Option<Claims> {
        let device = secrets::api_token_id(token);
        let person = self.get(self.app_passwords.tokens.owner(device)?)?;
        Some(Claims {
            person: person.id,
            device,
            generation: person.generation,
            expires_unix: i64::MAX,
        })
    }

    /// Adds an API token to an account. Adding the same one again changes nothing.
    pub(crate) fn create_api_token(
        &mut self,
        person: Option<PersonId>,
        new: &StoredApiToken,
    ) -> Result<(), Rejection> {
        let person = person.and_then(|id| self.get(id)).ok_or(Denial::NeedsLogin)?;
        if person.kind == Kind::Guest {
            return Err(Denial::NeedsAccount.into());
        }

        let person = person.id;
        let id = DeviceId::from_wire(&new.id).map_err(Malformed::from)?;
        if self.app_passwords.tokens.owner(id) == Some(person) {
            return Ok(());
        }

        let own = self.api_tokens_of(person);
        if own.iter().any(|old| old.name == new.name) || self.of_device(id).is_some() {
            return Err(reject!(
                NameTaken::api_token_name,
                "you already have an API token of this name; revoke it, or choose another name"
            ));
        }
        if own.len() >= TOKENS_MAX {
            return Err(Denial::Full("API tokens", TOKENS_MAX).into());
        }
        Ok(self.app_passwords.tokens.insert(person, new)?)
    }

    /// Revokes the person's API token that is shown with this id, if there is one.
    pub(crate) fn revoke_api_token(
        &mut self,
        person: Option<PersonId>,
        shown_id: &str,
    ) -> Result<(), Rejection> {
        let person = person.ok_or(Denial::NeedsLogin)?;
        let is_named = |id: DeviceId| secrets::shown_api_token_id(id) == shown_id;
        self.app_passwords.tokens.remove_if(person, is_named);
        Ok(())
    }
}
