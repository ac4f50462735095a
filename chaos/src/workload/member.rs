//! Somebody with an account, who logs in, rotates the token, forges it, and ends the login in one
//! of three ways, again and again.

use std::time::Duration;

use jam_link::Bearer;
use jam_proto::error_code::{ErrorCode, ErrorKind};
use jam_proto::people::Purpose;
use jam_proto::people::secrets::RefreshToken;
use jam_proto::wire::v1::accounts_client::AccountsClient;
use jam_proto::wire::v1::auth_client::AuthClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{
    Credentials, ListRoomsRequest, LogOutRequest, MeRequest, RefreshRequest,
};
use jam_world::World;
use tokio::time::{sleep, timeout};
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Response, Status};

use super::guest::{drawn, invitation};
use super::{Nodes, WorkloadContext};
use crate::history::seed::Stream;
use crate::history::{LoginStep, What};
use crate::promises::sometimes;

const TIMEOUT: Duration = Duration::from_millis(1500);
/// Before each call: a node's limits leave room for that.
const PAUSE: Duration = Duration::from_millis(120);
/// Of one login, at most.
const ROTATIONS_MAX: u64 = 8;

/// One person. Each call goes to another node than the one before.
pub struct Member {
    context: WorkloadContext,
    nodes: Nodes,
    draws: Stream,
    /// The number of the current login.
    login: u64,
    access: String,
    refresh: RefreshToken,
}

impl Member {
    /// On a machine.
    pub fn new(world: &World, context: WorkloadContext) -> Self {
        let mut draws = Stream::new(context.seed, "member");
        let nodes = Nodes::of(world, &context, &mut draws);
        Self {
            context,
            nodes,
            draws,
            login: 0,
            access: String::new(),
            refresh: RefreshToken([0; 48]),
        }
    }

    /// Until it is time to rest.
    pub async fn run(mut self) {
        let left_ns = self.context.until_ns - self.context.recorder.now_ns();
        let _ = timeout(Duration::from_nanos(left_ns.max(0) as u64), self.live()).await;
    }

    async fn live(&mut self) {
        let (invite, own) = invitation("Member", &Purpose::Account, &mut self.draws);
        let own = Credentials { password: "chaos password".to_owned(), ..own };
        while within(AccountsClient::new(self.next().await).invite(invite.clone())).await.is_err() {
        }
        while within(AuthClient::new(self.next().await).register(own.clone())).await.is_err() {}
        loop {
            self.log_in(&own).await;
            let first = self.refresh;
            for _ in 0..2 + self.draws.below(ROTATIONS_MAX - 1) {
                self.rotate().await;
                self.look().await;
                self.forge().await;
            }
            self.note(LoginStep::Ending);
            match self.draws.below(3) {
                0 => self.steal(first).await,
                way => self.log_out(way == 1).await,
            }
            self.look().await;
            self.rotate().await;
        }
    }

    async fn log_in(&mut self, own: &Credentials) {
        (self.login, self.refresh) = (self.login + 1, RefreshToken(drawn(&mut self.draws)));
        let asked = Credentials { refresh_token: self.refresh.0.to_vec(), ..own.clone() };
        self.access = loop {
            if let Ok(login) =
                within(AuthClient::new(self.next().await).log_in(asked.clone())).await
            {
                break login.access_token;
            }
        };
    }

    /// Sends the same request until it is settled.
    async fn rotate(&mut self) {
        let (next, mut was_lost) = (self.refresh.successor(drawn(&mut self.draws)), false);
        loop {
            match self.refresh(self.refresh, next).await {
                Ok(access) => {
                    (self.access, self.refresh) = (access, next);
                    if was_lost {
                        self.context.recorder.sometimes(sometimes::ROTATION_REPEATED);
                    }
                    return self.note(LoginStep::Taken);
                }
                Err(status) if self.is_over(&status) => return,
                Err(status) => {
                    was_lost |=
                        ErrorCode::of(&status).is_none_or(|code| code.kind() == ErrorKind::Unknown)
                }
            }
            self.read_without_quorum().await;
        }
    }

    async fn refresh(&mut self, old: RefreshToken, next: RefreshToken) -> Result<String, Status> {
        let request = RefreshRequest {
            refresh_token: old.0.to_vec(),
            next: next.0.to_vec(),
            ..Default::default()
        };
        Ok(within(AuthClient::new(self.next().await).refresh(request)).await?.access_token)
    }

    async fn look(&mut self) {
        let mut node = AccountsClient::new(signed(self.next().await, &self.access));
        match within(node.me(MeRequest::default())).await {
            Ok(_) => self.note(LoginStep::Taken),
            Err(status) => drop(self.is_over(&status)),
        }
    }

    /// A command that names nothing is `invalid`, unless its token has expired: so this learns what
    /// the node thinks of the token.
    async fn read_without_quorum(&self) {
        let mut node = RoomsClient::new(signed(self.nodes.current(), &self.access));
        let written = within(node.submit(jam_proto::wire::v1::SubmitRequest::default())).await;
        let has_expired =
            written.is_err_and(|status| ErrorCode::of(&status) == Some(ErrorCode::NoQuorum));
        if has_expired && within(node.stale_rooms(ListRoomsRequest {})).await.is_ok() {
            self.context.recorder.sometimes(sometimes::READ_IN_GRACE);
        }
    }

    /// Changes one character anywhere in the access token: in its algorithm, one of its claims or
    /// its signature.
    async fn forge(&mut self) {
        let (mut token, at) =
            (self.access.clone(), self.draws.below(self.access.len() as u64) as usize);
        token.replace_range(at..=at, if token[at..].starts_with('A') { "Q" } else { "A" });
        let mut node = AccountsClient::new(signed(self.next().await, &token));
        // Without a name, this fails for whoever is taken for an unverified person.
        if within(node.me(MeRequest::default())).await.is_ok() {
            self.note(LoginStep::Deceived(format!("an access token that was changed at {at}")));
        }
    }

    async fn steal(&mut self, old: RefreshToken) {
        let next = old.successor(drawn(&mut self.draws));
        loop {
            match self.refresh(old, next).await {
                Ok(_) => return self.note(LoginStep::Deceived("an old refresh token".to_owned())),
                Err(status) if self.is_over(&status) => {
                    return self.context.recorder.sometimes(sometimes::THEFT_NOTICED);
                }
                Err(_) => {}
            }
        }
    }

    async fn log_out(&mut self, everywhere: bool) {
        loop {
            let mut node = AccountsClient::new(signed(self.next().await, &self.access));
            match within(node.log_out(LogOutRequest { everywhere, device: Vec::new() })).await {
                Ok(_) => return self.note(LoginStep::Ended),
                Err(status) if self.is_over(&status) => return,
                Err(status) if ErrorCode::of(&status) == Some(ErrorCode::TokenExpired) => {
                    self.rotate().await
                }
                Err(_) => {}
            }
        }
    }

    /// Whether an error says that the login has ended. That is written down.
    fn is_over(&self, status: &Status) -> bool {
        let is_over = matches!(
            ErrorCode::of(status),
            Some(ErrorCode::LoggedOut | ErrorCode::Unauthenticated)
        );
        if is_over {
            self.note(LoginStep::Refused(status.message().to_owned()));
        }
        is_over
    }

    async fn next(&mut self) -> Channel {
        sleep(PAUSE).await;
        // By one or two, so that no kind of call always meets the same node.
        (0..=self.draws.below(2)).for_each(|_| self.nodes.go_on());
        self.nodes.current()
    }

    fn note(&self, step: LoginStep) {
        self.context.recorder.note(What::Login(self.login, step));
    }
}

fn signed(channel: Channel, token: &str) -> InterceptedService<Channel, Bearer> {
    InterceptedService::new(channel, Bearer::new(Some(token)).unwrap_or_default())
}

async fn within<T>(call: impl Future<Output = Result<Response<T>, Status>>) -> Result<T, Status> {
    let answer = timeout(TIMEOUT, call).await;
    Ok(answer.map_err(|_| Status::deadline_exceeded("no answer"))??.into_inner())
}
