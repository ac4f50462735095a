//! The `Auth` service, from which a device gets an access token. Its callers are not authenticated
//! yet.

use std::sync::Arc;

use jam_engine::disk::identity::Id;
use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_engine::task::cpu_share;
use jam_people::ticket::Unproxied;
use jam_people::tokens::{Grant, LIFETIME_SECS};
use jam_people::{Directory, names, ticket};
use jam_proto::ids::{DeviceId, PersonId};
use jam_proto::people::secrets::{InviteSecret, RefreshToken};
use jam_proto::people::{self, Actor, Change, Denial};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_proto::wire::log::v1::{Admit, Rotate};
use jam_proto::wire::v1::auth_server::Auth;
use jam_proto::wire::v1::{Credentials, Login, RefreshRequest};
use tonic::{Request, Response, Status};

use super::origin;

/// The size limit of a request, which holds a password, two names and two secrets.
pub const REQUEST_BYTES_MAX: usize = 4 << 10;

/// The `Auth` service.
pub struct AuthService {
    pub directory: Arc<Directory>,
}

/// How a new device gets its login.
#[derive(Clone, Copy)]
enum LoginMethod {
    /// It creates an account.
    Register,
    /// It shows the password of an account, or a login ticket.
    LogIn,
    /// It joins as a guest, by an invite.
    Enter,
    /// It sets a new password for an account, by an invite.
    Recover,
}

#[tonic::async_trait]
impl Auth for AuthService {
    async fn register(&self, request: Request<Credentials>) -> Result<Response<Login>, Status> {
        self.answer(self.admit(LoginMethod::Register, request).await)
    }

    async fn log_in(&self, request: Request<Credentials>) -> Result<Response<Login>, Status> {
        self.answer(self.admit(LoginMethod::LogIn, request).await)
    }

    async fn enter(&self, request: Request<Credentials>) -> Result<Response<Login>, Status> {
        self.answer(self.admit(LoginMethod::Enter, request).await)
    }

    async fn recover(&self, request: Request<Credentials>) -> Result<Response<Login>, Status> {
        self.answer(self.admit(LoginMethod::Recover, request).await)
    }

    async fn refresh(&self, request: Request<RefreshRequest>) -> Result<Response<Login>, Status> {
        self.answer(self.rotate(request).await)
    }
}

impl AuthService {
    /// Turns a result into a response, and counts a refusal for the metrics.
    fn answer(&self, login: Result<Login, ApiError>) -> Result<Response<Login>, Status> {
        Ok(Response::new(login.inspect_err(|refusal| self.directory.count(refusal))?))
    }

    /// Logs a new device in.
    async fn admit(
        &self,
        method: LoginMethod,
        request: Request<Credentials>,
    ) -> Result<Login, ApiError> {
        // The guests of a party share one address, so a guest with a valid invite counts against
        // the rate limit of that invite. A malformed invite is reported further down.
        let from = origin::address_prefix(&request);
        let invite_id =
            InviteSecret::from_wire(&request.get_ref().invite).ok().map(|secret| secret.id());
        let guest_invite = match method {
            LoginMethod::Enter => invite_id.filter(|id| self.directory.is_invite_open(*id)),
            LoginMethod::Register | LoginMethod::LogIn | LoginMethod::Recover => None,
        };
        self.directory.limits.take_login(guest_invite, from)?;

        let unproxied = request.extensions().get::<Unproxied>().cloned();
        let Credentials { name, password, invite, device, refresh_token } = request.into_inner();
        let token = RefreshToken::from_wire(&refresh_token)?;
        if let Some(id) = guest_invite {
            cpu_share::admit_guest(token.device(), id);
        }
        let invite = if invite.is_empty() { None } else { Some(InviteSecret::from_wire(&invite)?) };

        if let (LoginMethod::Enter, Some(link)) = (method, invite_id)
            && self.directory.is_returning_guest(token, link).await?
        {
            let guest = Actor::Device(token.device());
            return self.grant(guest, Kind::Accept(link.to_wire()), token).await;
        }

        let admit = Admit {
            person: self.person_id(method, token).to_wire(),
            invite: invite.map(|invite| invite.id().to_wire()).unwrap_or_default(),
            device: token.device().to_wire(),
            device_name: device,
            refresh: token.hash().to_wire(),
            ..Admit::default()
        };

        let change = match method {
            LoginMethod::Register
                if invite.is_none() && !self.directory.settings.open_registration =>
            {
                return Err(Denial::NeedsInvite.into());
            }
            LoginMethod::Register => {
                let admit = Admit { name: Some(names::parse(&name)?), ..admit };
                self.with_password(Kind::Register, admit, &password).await?
            }
            LoginMethod::Recover => self.with_password(Kind::Recover, admit, &password).await?,
            LoginMethod::Enter => Kind::Enter(Admit { name: Some(names::parse(&name)?), ..admit }),
            LoginMethod::LogIn => {
                let person = match invite {
                    // A request with an invite and no name redeems a login ticket.
                    Some(secret) if name.is_empty() => {
                        ticket::redeem(&self.directory, secret, token.device(), unproxied).await?
                    }
                    _ => {
                        self.directory.check_password(&names::fold(&name), &password, from).await?
                    }
                };
                Kind::LogIn(Admit {
                    person: person.id.to_wire(),
                    password: person.password,
                    ..admit
                })
            }
        };
        self.grant(Actor::Anonymous, change, token).await
    }

    /// A guest who registers keeps their id, and the audit log must name that one.
    fn person_id(&self, method: LoginMethod, token: RefreshToken) -> PersonId {
        let known_id =
            self.directory.group.read(|shard| Some(shard.people().of_device(token.device())?.id));
        match (method, known_id) {
            (LoginMethod::Register, Some(id)) => id,
            _ => PersonId(rand::random()),
        }
    }

    /// Builds a change that sets a password. Hashing is expensive, so the password is hashed only
    /// if the log would accept the change.
    async fn with_password(
        &self,
        kind: fn(Admit) -> Kind,
        admit: Admit,
        password: &str,
    ) -> Result<Kind, ApiError> {
        let trial = kind(Admit { password: "not hashed yet".to_owned(), ..admit.clone() });
        self.directory.try_out(Actor::Anonymous, &trial).await?;

        // A repeated request sets no password, so it must have the one that was set.
        let device = DeviceId::from_wire(&admit.device)?;
        let stored_hash = self.directory.group.read(|shard| {
            let account = shard
                .people()
                .of_device(device)
                .filter(|person| person.kind != people::Kind::Guest)?;
            Some(account.password.clone())
        });
        if let Some(stored_hash) = stored_hash
            && !self.directory.passwords.verify(password, stored_hash).await?
        {
            return Err(refuse!(
                Invalid::earlier_password,
                "an earlier attempt was applied, with another password; run `jam login` with that one"
            ));
        }

        let hashed = self.directory.passwords.hash(password).await?;
        Ok(kind(Admit { password: hashed, ..admit }))
    }

    /// Replaces a device's refresh token with the next one. A request that has an access token only
    /// extends that.
    async fn rotate(&self, request: Request<RefreshRequest>) -> Result<Login, ApiError> {
        let old = RefreshToken::from_wire(&request.get_ref().refresh_token)?;
        let access_token = &request.get_ref().access_token;
        if !access_token.is_empty() {
            return self.directory.extend(old, access_token).await;
        }

        let next = RefreshToken::from_wire(&request.get_ref().next)?;
        let device = old.device();
        // If both were the same, a thief could use a token without anybody noticing.
        if next.device() != device || next == old {
            return Err(ApiError::bad_request(
                "the next refresh token must have the first 16 bytes of the old one, and 32 new ones",
            ));
        }

        let change = Change::Refresh { device, old: old.hash(), next: next.hash() };
        let trial = people::Request { actor: Actor::Anonymous, change };
        let is_valid = self.directory.group.read(Shard::clone).try_out(trial).is_ok();
        if is_valid {
            self.directory.limits.device.take(device)?;
        } else {
            // This does not count against the device's limit. A thief could use that up, and would
            // then never be detected.
            self.directory.limits.address.take(origin::address_prefix(&request))?;
        }

        let rotate = Rotate {
            device: device.to_wire(),
            old: old.hash().to_wire(),
            next: next.hash().to_wire(),
        };
        self.grant(Actor::Anonymous, Kind::Refresh(rotate), next).await
    }

    /// Makes a change after which `token` is the current one of its device, and gives that device
    /// an access token.
    async fn grant(
        &self,
        actor: Actor,
        change: Kind,
        token: RefreshToken,
    ) -> Result<Login, ApiError> {
        let directory = &self.directory;
        let sign = directory.signer().await?;
        directory.change(actor, change).await?;

        let device = token.device();
        let found = directory.group.read(|shard| {
            let person = shard.people().of_device(device)?;
            let grant = Grant::Login {
                sub: Id(person.id.0),
                dev: Id(device.0),
                generation: person.generation,
                at: shard.last_stamp().0,
            };
            Some((person.summary(), grant))
        });
        let (person, grant) = found.ok_or(Denial::LoggedOut)?;

        let members = directory.group.status().members.into_iter();
        Ok(Login {
            access_token: sign(grant, directory.now_unix() + i64::from(LIFETIME_SECS)),
            lifetime_secs: LIFETIME_SECS,
            person: Some(person),
            nodes: members.map(|member| member.addresses.clients).collect(),
        })
    }
}
