//! Authenticates a request to `/rest`.

use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::sync::{Mutex, MutexGuard, PoisonError};

use jam_engine::error::api_error::ApiError;
use jam_engine::task::on_runtime::in_own_task;
use jam_people::{Directory, Requester, names};
use jam_proto::ids::DeviceId;
use jam_proto::people::rights::{Claims, Principal};
use jam_proto::people::{Denial, People, Person};
use lru::LruCache;

use super::{AppPasswords, secret};

const RECENT_LOGINS_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");
/// Longer names and salts are wrong without being folded or hashed.
const FIELD_BYTES_MAX: usize = 1024;

/// What an app presents. It has no `Debug`, so that it can't be logged.
pub enum Credentials {
    Token {
        user: String,
        token: String,
        salt: String,
    },
    /// The password is plain, or `enc:` and hex digits.
    Password {
        user: String,
        password: String,
    },
    ApiKey(String),
}

type Logins = LruCache<(Option<IpAddr>, DeviceId), ()>;

/// The passwords that were accepted lately, each with the address that sent it.
pub(super) struct RecentLogins(Mutex<Logins>);

impl Default for RecentLogins {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(RECENT_LOGINS_MAX)))
    }
}

impl RecentLogins {
    fn lock(&self) -> MutexGuard<'_, Logins> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl AppPasswords {
    /// Finds the account of a request. Wrong credentials are [`Denial::WrongPassword`], whether or
    /// not the account exists. `admit` may still refuse the request's connection.
    pub async fn authenticate(
        &self,
        given: &Credentials,
        from: Option<IpAddr>,
        admit: impl FnOnce(&Directory, Principal) -> Result<(), ApiError>,
    ) -> Result<Requester, ApiError> {
        let people = &self.changes.people;
        let admitted = self.log_in(given, from).await.and_then(|principal| {
            admit(people, principal)?;
            Ok(Requester::new(people.clone(), principal))
        });
        admitted.inspect_err(|error| people.count(error))
    }

    /// Finds the app password that matches the credentials, within the rate limits, and returns its
    /// account. If this node lacks the key for the check, it first gets the keys from other nodes.
    async fn log_in(
        &self,
        given: &Credentials,
        from: Option<IpAddr>,
    ) -> Result<Principal, ApiError> {
        self.limit(given, from)?;

        let state = self.changes.read().await;
        let mut found = self.identify(state.people(), given);
        // The token may be that of a password whose key has not reached this node yet.
        if found.is_none() && self.lacks_key(state.people(), given) {
            let keys = self.keys.clone();
            let has_majority = in_own_task(async move { keys.synchronize().await }).await?;
            found = self.identify(state.people(), given);
            if found.is_none() && !has_majority && self.lacks_key(state.people(), given) {
                let message = "this node can't check app passwords until it reaches other nodes";
                return Err(ApiError::Unavailable(message.to_owned()));
            }
        }

        let Some(device) = found else {
            let is_known = |people: &People| self.identify(people, given).is_some();
            self.changes.people.confirm_unknown(is_known).await?;
            return Err(Denial::WrongPassword.into());
        };
        let person = state.people().of_device(device).ok_or(Denial::WrongPassword)?;
        Ok(Principal::Person(Claims {
            person: person.id,
            device,
            generation: person.generation,
            expires_unix: i64::MAX,
        }))
    }

    /// Every attempt counts against its address, and over the limit a right guess is refused like a
    /// wrong one. The exception is a password that the address has used before, so that one app
    /// with a revoked password does not lock out a household.
    fn limit(&self, given: &Credentials, from: Option<IpAddr>) -> Result<(), ApiError> {
        let found = self.changes.group.read(|state| self.identify(state.people(), given));
        let mut recent = self.recent_logins.lock();
        if found.is_none_or(|id| recent.get(&(from, id)).is_none()) {
            self.changes.people.limits.app_logins.take(from)?;
        }
        if let Some(id) = found {
            recent.put((from, id), ());
        }
        Ok(())
    }

    /// The id of the app password that the credentials prove, if any.
    fn identify(&self, people: &People, given: &Credentials) -> Option<DeviceId> {
        let (person, id) = match given {
            Credentials::Token { salt, .. } if salt.len() > FIELD_BYTES_MAX => return None,
            Credentials::Token { user, token, salt } => {
                let own = people.app_passwords_of(account(people, user)?.id);
                let fits = |password: String| secret::is_token_of(&password, token, salt);
                let found = own.iter().find(|stored| self.keys.password(stored).is_some_and(fits));
                return found.map(|stored| stored.id);
            }
            Credentials::Password { user, password } => {
                (account(people, user)?, secret::id(&decode(password)?))
            }
            Credentials::ApiKey(key) => (people.of_device(secret::id(key))?, secret::id(key)),
        };

        people.app_passwords_of(person.id).iter().any(|stored| stored.id == id).then_some(id)
    }

    /// Whether a login by token names an account with a password that this node can't derive.
    fn lacks_key(&self, people: &People, given: &Credentials) -> bool {
        let Credentials::Token { user, .. } = given else { return false };
        account(people, user).is_some_and(|person| {
            people
                .app_passwords_of(person.id)
                .iter()
                .any(|stored| self.keys.password(stored).is_none())
        })
    }
}

fn account<'a>(people: &'a People, user: &str) -> Option<&'a Person> {
    if user.len() > FIELD_BYTES_MAX { None } else { people.named(&names::fold(user)) }
}

/// Returns the plain password, or `None` if its hex form is malformed.
fn decode(password: &str) -> Option<String> {
    match password.strip_prefix("enc:") {
        Some(digits) => String::from_utf8(hex::decode(digits).ok()?).ok(),
        None => Some(password.to_owned()),
    }
}
