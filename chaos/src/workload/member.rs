//! A person with an account, who repeatedly logs in, rotates the token, tries a forged token, and
//! ends the login in one of three ways.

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
/// The pause before each call, which keeps the calls within a node's rate limits.
const PAUSE: Duration = Duration::from_millis(120);
/// The most token rotations in one login.
const ROTATIONS_MAX: u64 = 8;
/// The number of the login that never ends. The others count from 1.
const LASTING_LOGIN: u64 = 0;
/// The pause between the token rotations of that login.
const LASTING_PAUSE: Duration = Duration::from_secs(1);

/// The workload of one person. It switches nodes between calls.
pub struct Member {
    context: WorkloadContext,
    nodes: Nodes,
    random: Stream,
    /// The number of the current login.
    login: u64,
    access: String,
    refresh: RefreshToken,
}

impl Member {
    /// Creates the member on the machine of `world`.
    pub fn new(world: &World, context: WorkloadContext) -> Self {
        Self::with_stream(world, context, "member")
    }

    /// Creates a person who draws from the random stream of this name.
    fn with_stream(world: &World, context: WorkloadContext, stream: &str) -> Self {
        let mut random = Stream::new(context.seed, stream);
        let nodes = Nodes::of(world, &context, &mut random);
        Self {
            context,
            nodes,
            random,
            login: 0,
            access: String::new(),
            refresh: RefreshToken([0; 48]),
        }
    }

    /// Runs until the workload ends.
    pub async fn run(mut self) {
        let time_left = self.context.time_left();
        // The cycle never stops, so the timeout is its normal end.
        let _ = timeout(time_left, self.cycle_logins()).await;
    }

    /// Runs a second person, who keeps one login until the workload ends. The first person may be
    /// between two logins when the quorum is lost, and then has no token that could expire.
    pub(crate) async fn stay_logged_in(world: World, context: WorkloadContext) {
        let time_left = context.time_left();
        let mut person = Self::with_stream(&world, context, "resident");
        // The rotations never stop, so the timeout is their normal end.
        let _ = timeout(time_left, person.keep_rotating()).await;
    }

    async fn keep_rotating(&mut self) {
        let credentials = self.register("Resident").await;
        self.log_in(&credentials).await;
        self.login = LASTING_LOGIN;

        loop {
            sleep(LASTING_PAUSE).await;
            self.rotate().await;
        }
    }

    /// Registers, and then repeats for ever: log in, rotate the tokens, end the login, and try its
    /// tokens again. A login ends by the reuse of an old token, a logout, or a logout everywhere.
    async fn cycle_logins(&mut self) {
        let credentials = self.register("Member").await;
        loop {
            self.log_in(&credentials).await;
            let first = self.refresh;
            for _ in 0..2 + self.random.below(ROTATIONS_MAX - 1) {
                self.rotate().await;
                self.check_access().await;
                self.try_forged_token().await;
            }

            self.note(LoginStep::Ending);
            match self.random.below(3) {
                0 => self.reuse_old_token(first).await,
                way => self.log_out(way == 1).await,
            }

            // Neither the access token nor the refresh token may be accepted any more.
            self.check_access().await;
            self.rotate().await;
        }
    }

    /// Creates the account, and returns its credentials.
    async fn register(&mut self, name: &str) -> Credentials {
        let (invite, credentials) = invitation(name, &Purpose::Account, &mut self.random);
        let credentials = Credentials { password: "chaos password".to_owned(), ..credentials };

        loop {
            let mut node = AccountsClient::new(self.next_node().await);
            if with_timeout(node.invite(invite.clone())).await.is_ok() {
                break;
            }
        }

        loop {
            let mut node = AuthClient::new(self.next_node().await);
            if with_timeout(node.register(credentials.clone())).await.is_ok() {
                return credentials;
            }
        }
    }

    async fn log_in(&mut self, credentials: &Credentials) {
        self.login += 1;
        self.refresh = RefreshToken(drawn(&mut self.random));

        let request = Credentials { refresh_token: self.refresh.0.to_vec(), ..credentials.clone() };
        self.access = loop {
            let mut node = AuthClient::new(self.next_node().await);
            if let Ok(login) = with_timeout(node.log_in(request.clone())).await {
                break login.access_token;
            }
        };
    }

    /// Rotates the refresh token. Repeats the same request until it succeeds or the login has
    /// ended.
    async fn rotate(&mut self) {
        let next = self.refresh.successor(drawn(&mut self.random));
        let mut was_lost = false;

        loop {
            match self.refresh(self.refresh, next).await {
                Ok(access) => {
                    self.access = access;
                    self.refresh = next;
                    if was_lost {
                        self.context.recorder.sometimes(sometimes::ROTATION_REPEATED);
                    }
                    return self.note(LoginStep::Taken);
                }
                Err(status) if self.record_if_ended(&status) => return,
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
        let mut node = AuthClient::new(self.next_node().await);
        let reply = with_timeout(node.refresh(request)).await?;
        Ok(reply.access_token)
    }

    /// Uses the access token, and records whether the node accepts it or reports the login as
    /// ended.
    async fn check_access(&mut self) {
        let channel = self.next_node().await;
        let mut node = AccountsClient::new(with_bearer(channel, &self.access));
        match with_timeout(node.me(MeRequest::default())).await {
            Ok(_) => self.note(LoginStep::Taken),
            Err(status) => {
                self.record_if_ended(&status);
            }
        }
    }

    /// Counts the case that a node without a quorum allows a read with an expired token. An empty
    /// command fails as `invalid` unless its token has expired, so it reveals how the node sees the
    /// token.
    async fn read_without_quorum(&self) {
        let mut node = RoomsClient::new(with_bearer(self.nodes.current(), &self.access));
        let written =
            with_timeout(node.submit(jam_proto::wire::v1::SubmitRequest::default())).await;
        let has_expired =
            written.is_err_and(|status| ErrorCode::of(&status) == Some(ErrorCode::NoQuorum));
        if has_expired && with_timeout(node.stale_rooms(ListRoomsRequest {})).await.is_ok() {
            self.context.recorder.sometimes(sometimes::READ_IN_GRACE);
        }
    }

    /// Changes one character anywhere in the access token: in its algorithm, one of its claims or
    /// its signature.
    async fn try_forged_token(&mut self) {
        let mut token = self.access.clone();
        let at = self.random.below(self.access.len() as u64) as usize;
        token.replace_range(at..=at, if token[at..].starts_with('A') { "Q" } else { "A" });

        let channel = self.next_node().await;
        let mut node = AccountsClient::new(with_bearer(channel, &token));
        // The request has no name, so it also fails if the node treats the caller as unverified.
        if with_timeout(node.me(MeRequest::default())).await.is_ok() {
            self.note(LoginStep::Deceived(format!("an access token that was changed at {at}")));
        }
    }

    /// Presents a refresh token that was already replaced, as a thief would. That must end the
    /// login.
    async fn reuse_old_token(&mut self, old: RefreshToken) {
        let next = old.successor(drawn(&mut self.random));
        loop {
            match self.refresh(old, next).await {
                Ok(_) => return self.note(LoginStep::Deceived("an old refresh token".to_owned())),
                Err(status) if self.record_if_ended(&status) => {
                    return self.context.recorder.sometimes(sometimes::THEFT_NOTICED);
                }
                // Any other error is retried at the next node.
                Err(_) => {}
            }
        }
    }

    /// Retries a logout until the login has ended, and renews an expired access token if that is
    /// needed.
    async fn log_out(&mut self, everywhere: bool) {
        loop {
            let channel = self.next_node().await;
            let mut node = AccountsClient::new(with_bearer(channel, &self.access));
            match with_timeout(node.log_out(LogOutRequest { everywhere, device: Vec::new() })).await
            {
                Ok(_) => return self.note(LoginStep::Ended),
                Err(status) if self.record_if_ended(&status) => return,
                Err(status) if ErrorCode::of(&status) == Some(ErrorCode::TokenExpired) => {
                    self.rotate().await
                }
                // Any other error is retried at the next node.
                Err(_) => {}
            }
        }
    }

    /// Returns whether an error says that the login has ended, and records it if so.
    fn record_if_ended(&self, status: &Status) -> bool {
        let has_ended = matches!(
            ErrorCode::of(status),
            Some(ErrorCode::LoggedOut | ErrorCode::Unauthenticated)
        );
        if has_ended {
            self.note(LoginStep::Refused(status.message().to_owned()));
        }
        has_ended
    }

    /// Pauses, and then switches to another node.
    async fn next_node(&mut self) -> Channel {
        sleep(PAUSE).await;

        // It advances by one or two nodes, so that no kind of call always meets the same node.
        for _ in 0..=self.random.below(2) {
            self.nodes.go_on();
        }
        self.nodes.current()
    }

    fn note(&self, step: LoginStep) {
        self.context.recorder.note(What::Login(self.login, step));
    }
}

/// Sends `token` with each call. A token that is not a valid header is left out.
fn with_bearer(channel: Channel, token: &str) -> InterceptedService<Channel, Bearer> {
    InterceptedService::new(channel, Bearer::new(Some(token)).unwrap_or_default())
}

async fn with_timeout<T>(
    call: impl Future<Output = Result<Response<T>, Status>>,
) -> Result<T, Status> {
    let answer = timeout(TIMEOUT, call).await;
    Ok(answer.map_err(|_| Status::deadline_exceeded("no answer"))??.into_inner())
}
