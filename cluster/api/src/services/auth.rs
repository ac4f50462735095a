//! How a device gets an access token. Strangers call this.

use std::sync::Arc;

use jam_engine::disk::identity::Id;
use jam_engine::error::api_error::ApiError;
use jam_engine::task::cpu_share;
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

/// Bytes of a request: a password, two names and two secrets.
pub const REQUEST_BYTES_MAX: usize = 4 << 10;

/// The `Auth` service.
pub struct AuthService(pub Arc<Directory>);

/// How a new device comes in.
#[derive(Clone, Copy)]
enum Way {
    Register,
    LogIn,
    Enter,
    Recover,
}

#[tonic::async_trait]
impl Auth for AuthService {
    async fn register(&self, request: Request<Credentials>) -> Result<Response<Login>, Status> {
        self.answer(self.admit(Way::Register, request).await)
    }

    async fn log_in(&self, request: Request<Credentials>) -> Result<Response<Login>, Status> {
        self.answer(self.admit(Way::LogIn, request).await)
    }

    async fn enter(&self, request: Request<Credentials>) -> Result<Response<Login>, Status> {
        self.answer(self.admit(Way::Enter, request).await)
    }

    async fn recover(&self, request: Request<Credentials>) -> Result<Response<Login>, Status> {
        self.answer(self.admit(Way::Recover, request).await)
    }

    async fn refresh(&self, request: Request<RefreshRequest>) -> Result<Response<Login>, Status> {
        self.answer(self.rotate(request).await)
    }
}

impl AuthService {
    fn answer(&self, login: Result<Login, ApiError>) -> Result<Response<Login>, Status> {
        Ok(Response::new(login.inspect_err(|refusal| self.0.count(refusal))?))
    }

    async fn admit(&self, way: Way, request: Request<Credentials>) -> Result<Login, ApiError> {
        let from = origin::line(&request);
        let link = InviteSecret::from_wire(&request.get_ref().invite).ok().map(|it| it.id());
        let link = link.filter(|id| matches!(way, Way::Enter) && self.0.is_invite_open(*id));
        self.0.limits.take_login(link, from)?;
        let Credentials { name, password, invite, device, refresh_token } = request.into_inner();
        let token = RefreshToken::from_wire(&refresh_token)?;
        link.into_iter().for_each(|link| cpu_share::admit_guest(token.device(), link));
        let invite = (!invite.is_empty()).then(|| InviteSecret::from_wire(&invite)).transpose()?;
        // A guest who registers keeps their id, and the audit log must name that one.
        let known = self.0.group.read(|shard| Some(shard.people().of_device(token.device())?.id));
        let known = known.filter(|_| matches!(way, Way::Register));
        let admit = Admit {
            person: known.unwrap_or_else(|| PersonId(rand::random())).to_wire(),
            invite: invite.map(|invite| invite.id().to_wire()).unwrap_or_default(),
            device: token.device().to_wire(),
            device_name: device,
            refresh: token.hash().to_wire(),
            ..Admit::default()
        };
        let change = match way {
            Way::Register if invite.is_none() && !self.0.settings.open_registration => {
                return Err(Denial::NeedsInvite.into());
            }
            Way::Register => {
                let admit = Admit { name: Some(names::parse(&name)?), ..admit };
                self.with_password(Kind::Register, admit, &password).await?
            }
            Way::Recover => self.with_password(Kind::Recover, admit, &password).await?,
            Way::Enter => Kind::Enter(Admit { name: Some(names::parse(&name)?), ..admit }),
            Way::LogIn => {
                let person = match invite.filter(|_| name.is_empty()) {
                    Some(secret) => ticket::redeem(&self.0, secret, token.device()).await?,
                    None => self.0.check_password(&names::fold(&name), &password, from).await?,
                };
                Kind::LogIn(Admit {
                    person: person.id.to_wire(),
                    password: person.password,
                    ..admit
                })
            }
        };
        self.grant(change, token).await
    }

    /// The password is hashed only for a change that would be taken.
    async fn with_password(
        &self,
        kind: fn(Admit) -> Kind,
        admit: Admit,
        password: &str,
    ) -> Result<Kind, ApiError> {
        let trial = kind(Admit { password: "not hashed yet".to_owned(), ..admit.clone() });
        self.0.try_out(Actor::Anonymous, &trial).await?;
        let device = DeviceId::from_wire(&admit.device)?;
        // A repeated request sets no password, so it must have the one that was set.
        let set = self.0.group.read(|shard| {
            let account =
                shard.people().of_device(device).filter(|it| it.kind != people::Kind::Guest);
            Some(account?.password.clone())
        });
        if let Some(set) = set
            && !self.0.passwords.verify(password, set).await?
        {
            let earlier = "an earlier attempt was applied, with another password; run `jam login` with that one";
            return Err(ApiError::Invalid(earlier.to_owned()));
        }
        Ok(kind(Admit { password: self.0.passwords.hash(password).await?, ..admit }))
    }

    async fn rotate(&self, request: Request<RefreshRequest>) -> Result<Login, ApiError> {
        let old = RefreshToken::from_wire(&request.get_ref().refresh_token)?;
        let access_token = &request.get_ref().access_token;
        if !access_token.is_empty() {
            return self.0.extend(old, access_token).await;
        }
        let next = RefreshToken::from_wire(&request.get_ref().next)?;
        let device = old.device();
        // Were they the same, a thief could use a token without anybody noticing.
        if next.device() != device || next == old {
            return Err(ApiError::Invalid(
                "the next refresh token must have the first 16 bytes of the old one, and 32 new ones"
                    .to_owned(),
            ));
        }
        let change = Change::Refresh { device, old: old.hash(), next: next.hash() };
        match self
            .0
            .group
            .read(Shard::clone)
            .try_out(people::Request { actor: Actor::Anonymous, change })
        {
            Ok(()) => self.0.limits.device.take(device)?,
            // Not by the device's limit: a thief could use that up, and would never be found out.
            Err(_) => self.0.limits.address.take(origin::line(&request))?,
        }
        let rotate = Rotate {
            device: device.to_wire(),
            old: old.hash().to_wire(),
            next: next.hash().to_wire(),
        };
        self.grant(Kind::Refresh(rotate), next).await
    }

    /// Makes a change after which `token` is the current one of its device, and gives that device
    /// an access token.
    async fn grant(&self, change: Kind, token: RefreshToken) -> Result<Login, ApiError> {
        let directory = &self.0;
        let sign = directory.signer().await?;
        directory.change(Actor::Anonymous, change).await?;
        let device = token.device();
        let found = directory.group.read(|shard| {
            let person = shard.people().of_device(device)?;
            let (sub, dev) = (Id(person.id.0), Id(device.0));
            let (generation, at) = (person.generation, shard.last_stamp().0);
            Some((person.summary(), Grant::Login { sub, dev, generation, at }))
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
