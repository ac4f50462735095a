//! App passwords: the logins of Subsonic apps, which are valid only at `/rest`.
//!
//! A login by token sends `md5(password + salt)`, so a node must be able to recover the password.
//! It derives it from a salt in the log and a key that is outside the log (`keys`). The log's hash
//! of the password is enough for the other ways to log in (`login`).

mod api_tokens;
mod keys;
mod login;
mod secret;

use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_people::Requester;
use jam_proto::answer::Id;
use jam_proto::ids::check_text;
use jam_proto::limits::USER_NAME_BYTES_MAX;
use jam_proto::people::{self, AppPassword, Denial};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::{Caller, StoredAppPassword};
use jam_proto::wire::v1::{self as wire, AppPasswordsReply, AppPasswordsRequest};
use tonic::{Request, Response, Status};

pub use self::keys::Keys;
pub use self::login::Credentials;
pub(crate) use self::secret::Key;
use crate::changes::{Changes, operation};

/// The `AppPasswords` service, and the authentication of `/rest`.
pub struct AppPasswords {
    changes: Changes,
    pub keys: Arc<Keys>,
    /// Nodes exchange these by the same call as `keys`.
    pub feed_keys: Arc<Keys>,
    recent_logins: login::RecentLogins,
}

#[tonic::async_trait]
impl wire::app_passwords_server::AppPasswords for AppPasswords {
    async fn manage(
        &self,
        request: Request<AppPasswordsRequest>,
    ) -> Result<Response<AppPasswordsReply>, Status> {
        let who = Requester::of(request.extensions());
        let reply = self.answer(&who, request.into_inner()).await?;
        Ok(Response::new(reply))
    }

    async fn manage_tokens(
        &self,
        request: Request<wire::ApiTokensRequest>,
    ) -> Result<Response<wire::ApiTokensReply>, Status> {
        let who = Requester::of(request.extensions());
        let reply = self.answer_for_tokens(&who, request.into_inner()).await?;
        Ok(Response::new(reply))
    }
}

impl AppPasswords {
    pub fn new(changes: &Changes, keys: Arc<Keys>, feed_keys: Arc<Keys>) -> Arc<Self> {
        Arc::new(Self {
            changes: changes.clone(),
            keys,
            feed_keys,
            recent_logins: login::RecentLogins::default(),
        })
    }

    /// Creates or revokes a password if the request asks for it, and lists the caller's passwords.
    async fn answer(
        &self,
        who: &Requester,
        asked: AppPasswordsRequest,
    ) -> Result<AppPasswordsReply, ApiError> {
        let no_account = || {
            refuse!(
                Forbidden::needs_account,
                "app passwords belong to an account; run `jam login` or `jam register`"
            )
        };
        let id = who.person().ok_or_else(no_account)?;
        self.changes.people.limits.account.take(Some(id))?;

        self.changes.people.catch_up().await?;
        let state = self.changes.group.read(Shard::clone);
        let person = state.people().get(id).ok_or(Denial::LoggedOut)?;
        let caller = self.changes.caller(who, "", &asked.request)?;

        let created = match (asked.create, asked.revoke) {
            (None, None) => None,
            (Some(_), None) if person.kind == people::Kind::Guest => return Err(no_account()),
            (Some(name), None) => Some(self.create(who, caller, name.trim()).await?),
            // A repeated request has revoked it already.
            (None, Some(_)) if state.answer_to(&caller).is_some() => None,
            (None, Some(named)) => {
                let short_id = find(state.people().app_passwords_of(id), &named)?;
                let revoke = Kind::RevokeAppPassword(short_id);
                self.commit(who, "revoke_app_password", caller, revoke).await?;
                None
            }
            (Some(_), Some(_)) => {
                return Err(ApiError::bad_request("send either `create` or `revoke`"));
            }
        };

        let own = self.changes.group.read(|state| state.people().app_passwords_of(id).to_vec());
        let mut reply = AppPasswordsReply {
            passwords: own.iter().map(describe).collect(),
            user: person.name.shown.clone(),
            public_url: self.changes.people.settings.public_url.clone().unwrap_or_default(),
            ..AppPasswordsReply::default()
        };

        if let Some(short_id) = created {
            let new = own.iter().find(|password| password.short_id() == short_id);
            let new = new.ok_or_else(|| {
                refuse!(
                    Invalid::gone,
                    "this app password has been revoked since; create another one"
                )
            })?;
            reply.password = self.keys.password(new).ok_or(ApiError::Unknown)?;
            reply.id = describe(new).id;
        }
        Ok(reply)
    }

    /// Creates a password with a random salt, and returns its short id.
    async fn create(&self, who: &Requester, caller: Caller, name: &str) -> Result<u64, ApiError> {
        check_text("an app password's name", USER_NAME_BYTES_MAX, name)?;
        let key = self.keys.replicated_key().await?;

        let salt: [u8; 16] = rand::random();
        let new = StoredAppPassword {
            id: secret::id(&key.password(&salt)).to_wire(),
            person: Vec::new(),
            name: name.to_owned(),
            salt: salt.to_vec(),
            key: key.id(),
            created_unix: self.changes.people.now_unix(),
        };
        self.commit(who, "create_app_password", caller, Kind::CreateAppPassword(new)).await
    }

    /// Commits a change of an account's credentials, and writes it to the audit log.
    pub(crate) async fn commit(
        &self,
        who: &Requester,
        action: &str,
        caller: Caller,
        change: Kind,
    ) -> Result<u64, ApiError> {
        let people = &self.changes.people;
        let record = people.record(who.actor(), action);
        people.audit.write(&record, "asked").await;

        let committed = self.changes.commit(operation(Some(caller), change)).await;

        let code = committed.as_ref().err().map(ApiError::code);
        people.audit.write(&record, code.as_ref().map_or("ok", |code| code.as_str())).await;
        Ok(committed?.decode::<Id>().0)
    }
}

/// The short id of the password with this id or name.
fn find(own: &[AppPassword], named: &str) -> Result<u64, ApiError> {
    let by_id = own.iter().find(|password| describe(password).id == named);
    let found = by_id.or_else(|| own.iter().find(|password| password.name == named.trim()));
    found.map(AppPassword::short_id).ok_or_else(|| {
        refuse!(
            Invalid::gone,
            "you have no app password of this name or id; `jam app-password list` shows them"
        )
    })
}

fn describe(password: &AppPassword) -> wire::AppPassword {
    wire::AppPassword {
        id: format!("app-{:012x}", password.short_id()),
        name: password.name.clone(),
        created_unix: password.created_unix,
    }
}
