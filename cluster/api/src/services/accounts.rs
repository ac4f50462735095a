//! Accounts, devices and invites, for admitted clients. The replicated state checks who may change
//! what.

mod export;
mod invites;

use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_features::links::Links;
use jam_people::{Directory, Requester, names};
use jam_proto::ids::{InviteId, TrackId};
use jam_proto::people::secrets::InviteSecret;
use jam_proto::people::{Actor, Denial, Invite, Person, Purpose};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_proto::wire::v1::accounts_server::Accounts;
use jam_proto::wire::v1::forget_request::Who;
use jam_proto::wire::v1::{self as wire, Done};
use tonic::{Request, Response, Status};

use self::invites::MadeInvite;
use super::large::AnswerEncoder;
use super::origin;

type Reply<T> = Result<Response<T>, Status>;

/// The `Accounts` service.
#[derive(Clone)]
pub struct AccountsService {
    /// The accounts, with their rate limits and passwords.
    pub directory: Arc<Directory>,
    /// Prepares the replies that need a scan of all rooms or all people.
    pub encoder: AnswerEncoder,
    /// The links to rooms that can be shown again.
    pub links: Arc<Links>,
}

#[tonic::async_trait]
impl Accounts for AccountsService {
    async fn me(&self, request: Request<wire::MeRequest>) -> Reply<wire::MeReply> {
        let (who, request) = self.rate_limit(request)?;
        if request.with_rooms {
            self.rate_limit_room_scan(&who)?;
        }

        let directory = self.directory.clone();
        let state = self.current().await?;
        let export = move || export::of(&directory, &state, who.actor(), &request);
        let prepared = self.encoder.prepare(export).await;
        let reply = prepared.map_err(|error| ApiError::Unavailable(error.to_string()))??;
        Ok(Response::new(reply))
    }

    async fn rename(&self, request: Request<wire::RenameRequest>) -> Reply<Done> {
        let (who, request) = self.rate_limit(request)?;
        self.change_rooms(&who, Kind::Rename(names::parse(&request.name)?)).await
    }

    async fn set_password(&self, request: Request<wire::SetPasswordRequest>) -> Reply<Done> {
        let from = origin::address_prefix(&request);
        let (who, request) = self.rate_limit(request)?;

        // Hashing is expensive, so first check that the log would accept the change.
        let trial = Kind::SetPassword("not hashed yet".to_owned());
        self.directory.try_out(who.actor(), &trial).await?;

        let own_account = |shard: &Shard| shard.people().get(who.person()?).cloned();
        let person =
            self.directory.group.read(own_account).ok_or(ApiError::from(Denial::LoggedOut))?;
        if person.password.is_empty() {
            return Err(refuse!(
                WrongPassword::no_password,
                "this account has no password yet; set one on the web app's account page"
            )
            .into());
        }

        match self.directory.check_password(&person.name.folded, &request.old, from).await {
            // A repeated request finds that its new password is already set.
            Err(ApiError::Denied(Denial::WrongPassword))
                if self.directory.passwords.verify(&request.password, person.password).await? => {}
            Err(error) => return Err(error.into()),
            // The name may have passed to another account in the meantime.
            Ok(named) if named.id != person.id => {
                return Err(ApiError::from(Denial::WrongPassword).into());
            }
            Ok(_) => {}
        }

        let hashed = self.directory.passwords.hash(&request.password).await?;
        self.change(&who, Kind::SetPassword(hashed)).await
    }

    async fn log_out(&self, request: Request<wire::LogOutRequest>) -> Reply<Done> {
        let who = Requester::of(request.extensions());
        let Actor::Device(own_device) = who.actor() else {
            return Err(ApiError::from(Denial::NeedsLogin).into());
        };

        // A logout that includes the caller's own device has no rate limit, because a thief could
        // use that up.
        let request = request.into_inner();
        let change = if request.everywhere {
            Kind::EndAllDevices(Done {})
        } else if request.device.is_empty() {
            Kind::EndDevice(own_device.to_wire())
        } else {
            self.directory.limits.device.take(own_device)?;
            Kind::EndDevice(request.device)
        };
        self.change(&who, change).await
    }

    async fn forget(&self, request: Request<wire::ForgetRequest>) -> Reply<Done> {
        let (who, request) = self.rate_limit(request)?;
        let change = match request.who {
            Some(Who::Person(person)) => Kind::Forget(person),
            Some(Who::Unverified(name)) => Kind::ForgetUnverified(name),
            None => return Err(ApiError::bad_request("name the person to delete").into()),
        };
        self.change_rooms(&who, change).await
    }

    async fn set_operator(&self, request: Request<wire::SetOperatorRequest>) -> Reply<Done> {
        let (who, request) = self.rate_limit(request)?;
        self.change(&who, Kind::SetOperator(request)).await
    }

    async fn list_people(
        &self,
        request: Request<wire::ListPeopleRequest>,
    ) -> Reply<wire::ListPeopleReply> {
        let (who, request) = self.rate_limit(request)?;
        let state = self.current().await?;
        let folded_name = names::fold(&request.name);
        if !state.people().is_operator(who.actor()) {
            return Err(ApiError::from(Denial::NeedsOperator).into());
        }

        let list = move || {
            let people = state
                .people()
                .iter()
                .filter(|person| folded_name.is_empty() || person.name.folded == folded_name);
            let locked =
                state.people().locked_accounts().map(|account| account.id.to_wire()).collect();
            let is_wall = |person: &&Person| {
                person.rooms.keys().any(|room| state.people().is_wall(person.id, room))
            };
            let walls =
                state.people().iter().filter(is_wall).map(|wall| wall.id.to_wire()).collect();
            wire::ListPeopleReply { people: people.map(Person::summary).collect(), locked, walls }
        };
        let prepared = self.encoder.prepare(list).await;
        let reply = prepared.map_err(|error| ApiError::Unavailable(error.to_string()))?;
        Ok(Response::new(reply))
    }

    async fn invite(&self, request: Request<wire::InviteRequest>) -> Reply<wire::InviteReply> {
        let (who, request) = self.rate_limit(request)?;
        let MadeInvite { id, standing_secret } = Box::pin(self.make_invite(&who, request)).await?;
        let secret = standing_secret.map(|secret| secret.0.to_vec()).unwrap_or_default();

        let state = self.directory.group.read(Shard::clone);
        let invite = state.people().invite(id).map(|invite| self.describe(&state, id, invite));
        let public_url = self.directory.settings.public_url.clone().unwrap_or_default();
        Ok(Response::new(wire::InviteReply { invite, public_url, secret }))
    }

    async fn list_invites(
        &self,
        request: Request<wire::ListInvitesRequest>,
    ) -> Reply<wire::ListInvitesReply> {
        let (who, _) = self.rate_limit(request)?;
        let state = self.current().await?;

        // The setup code is refused once there is an operator.
        let is_claimed = state.people().has_operator();
        let open = state
            .people()
            .invites_of(who.actor())
            .filter(|(_, invite)| !is_claimed || invite.purpose != Purpose::Claim)
            .filter(|(id, _)| self.directory.is_invite_open(**id));
        let open: Vec<_> = open.collect();

        let mut invites = Vec::new();
        for (id, invite) in open {
            let mut described = self.describe(&state, *id, invite);
            // It admits nobody, and its absence tells `jam host` to ask for a new one.
            if described.kind() == wire::LinkKind::Standing && !state.is_invite_backed(*id) {
                continue;
            }

            // An operator sees the links of others, but cannot use them.
            let is_own = invite.by == who.person() && who.actor() != Actor::Anonymous;
            if is_own && !described.name.is_empty() {
                let secret = self.links.secret_of(*id).await?;
                described.secret = secret.map(|secret| secret.0.to_vec()).unwrap_or_default();
            }
            invites.push(described);
        }

        let may_invite_accounts = state.may_invite_accounts(who.actor());
        Ok(Response::new(wire::ListInvitesReply { invites, may_invite_accounts }))
    }

    async fn withdraw(&self, request: Request<wire::WithdrawRequest>) -> Reply<Done> {
        let (who, request) = self.rate_limit(request)?;
        self.change(&who, Kind::Withdraw(request.invite)).await
    }

    async fn accept(&self, request: Request<wire::AcceptRequest>) -> Reply<Done> {
        let (who, request) = self.rate_limit(request)?;
        let invite = InviteSecret::from_wire(&request.invite).map_err(ApiError::from)?;
        self.change(&who, Kind::Accept(invite.id().to_wire())).await
    }

    async fn sign_track(
        &self,
        request: Request<wire::SignTrackRequest>,
    ) -> Reply<wire::SignTrackReply> {
        let (who, request) = self.rate_limit(request)?;
        let track = TrackId::from_wire(&request.track).map_err(ApiError::from)?;
        if self.directory.settings.cdn_url.is_none() {
            let message = "this node has no --cdn-url; fetch the song from it, with your token";
            return Err(ApiError::bad_caller(message).into());
        }
        who.expect_hear(track).await?;

        // This publishes the node's signing key if necessary, which `signed_url` does not wait for.
        self.directory.signer().await.map(drop)?;
        let cannot_sign =
            || ApiError::Unavailable("this node can't sign; ask another one".to_owned());
        let (url, expires_unix) = self.directory.signed_url(track).ok_or_else(cannot_sign)?;
        Ok(Response::new(wire::SignTrackReply { url, expires_unix }))
    }
}

impl AccountsService {
    /// Counts a request against its account's rate limit, and returns its sender and its message.
    fn rate_limit<T>(&self, request: Request<T>) -> Result<(Requester, T), ApiError> {
        let who = Requester::of(request.extensions());
        if who.actor() != Actor::Admin {
            self.directory.limits.account.take(who.person())?;
        }
        Ok((who, request.into_inner()))
    }

    /// Counts a scan of all rooms against its rate limits. Operators are exempt, so that nobody can
    /// lock them out by using up the limits.
    fn rate_limit_room_scan(&self, who: &Requester) -> Result<(), ApiError> {
        let is_operator =
            self.directory.group.read(|shard| shard.people().is_operator(who.actor()));
        if is_operator {
            return Ok(());
        }

        self.directory.limits.own_walks.take(who.person())?;
        // A guest has few rooms.
        if who.is_guest()? { Ok(()) } else { self.directory.limits.walks.take(()) }
    }

    /// Returns a state that includes all acknowledged changes.
    async fn current(&self) -> Result<Shard, ApiError> {
        self.directory.catch_up().await?;
        Ok(self.directory.group.read(Shard::clone))
    }

    async fn change(&self, who: &Requester, change: Kind) -> Reply<Done> {
        self.directory.change(who.actor(), change).await?;
        Ok(Response::new(Done {}))
    }

    /// Commits a change for which every node has to scan its rooms.
    async fn change_rooms(&self, who: &Requester, change: Kind) -> Reply<Done> {
        self.directory.try_out(who.actor(), &change).await?;
        self.rate_limit_room_scan(who)?;
        self.change(who, change).await
    }

    fn describe(&self, state: &Shard, id: InviteId, invite: &Invite) -> wire::Invite {
        let label = state.people().invite_label(id).cloned().unwrap_or_default();
        wire::Invite {
            name: label.name,
            kind: label.kind,
            secret: Vec::new(),
            id: id.to_wire(),
            purpose: Some(invite.purpose.to_wire()),
            uses_left: invite.uses_left,
            expires_unix: state
                .people()
                .invite_expires_unix(id)
                .unwrap_or_else(|| self.directory.to_unix(state, invite.expires)),
        }
    }
}
