//! Nodes that require logins, with an operator and a room.

use std::cell::RefCell;

use jam_link::Bearer;
use jam_proto::command::{Command, RoomCommand};
use jam_proto::error_code::{ErrorCode, ErrorKind};
use jam_proto::ids::{RoomCode, SessionId};
use jam_proto::people::Purpose;
use jam_proto::wire::v1::accounts_client::AccountsClient;
use jam_proto::wire::v1::auth_client::AuthClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{Credentials, InviteRequest, OpenSessionRequest};
use tempfile::NamedTempFile;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tonic::{Response, Status};

use crate::cluster::{Cluster, wait};

pub type Signed = InterceptedService<Channel, Bearer>;

pub struct Site {
    pub cluster: Cluster,
    /// The access token of Olga, who has claimed the cluster.
    pub operator: String,
    pub room: RoomCode,
    _peer_token: NamedTempFile,
}

/// Repeats a call until it succeeds or is refused permanently.
pub async fn settled<T>(
    call: impl AsyncFn() -> Result<Response<T>, Status>,
) -> Result<T, ErrorCode> {
    let last_error = RefCell::new(String::new());
    wait("an answer", async || match call().await {
        Ok(reply) => Some(Ok(reply.into_inner())),
        Err(status) => {
            // This explains a timeout.
            if last_error.replace(status.message().to_owned()) != status.message() {
                println!("a call failed: {}", status.message());
            }
            ErrorCode::of(&status).filter(|code| code.kind() == ErrorKind::Refused).map(Err)
        }
    })
    .await
}

pub fn credentials(name: &str, invite: Vec<u8>) -> Credentials {
    let (name, password, device) = (name.into(), "correct horse".into(), "test".into());
    Credentials { name, password, invite, device, refresh_token: rand::random::<[u8; 48]>().into() }
}

impl Site {
    pub async fn start(size: usize, flags: &[&str]) -> Self {
        let peer_token = NamedTempFile::new().expect("a file");
        std::fs::write(&peer_token, "a-token-that-only-nodes-know").expect("a token");
        let peers = format!("--peer-token-file={}", peer_token.path().display());
        let own = ["--require-login", "--renditions=none", &peers];
        let cluster = Cluster::start_without_waiting(size, &[&own, flags].concat());
        let (operator, room) = (String::new(), RoomCode::from_random(1));
        let mut site = Self { cluster, operator, room, _peer_token: peer_token };
        let claim = hex::decode(site.file(1, "claim").await).expect("hex");
        site.operator =
            site.admit(&Purpose::Claim, credentials("Olga", claim)).await.expect("the claim");
        site.create(&site.room).await;
        site
    }

    /// Waits for a file of a node, and reads it.
    pub async fn file(&self, node: usize, name: &str) -> String {
        let path = self.cluster.data(node).join(name);
        wait(name, async || Some(std::fs::read_to_string(&path).ok()?.trim().to_owned())).await
    }

    pub fn at(&self, node: usize, token: &str) -> Signed {
        InterceptedService::new(
            self.cluster.channel(node),
            Bearer::new(Some(token)).expect("ASCII"),
        )
    }

    /// The secret of a new invite by the operator.
    pub async fn new_invite(&self, purpose: &Purpose, uses: u32) -> Vec<u8> {
        let secret = rand::random::<[u8; 16]>().to_vec();
        let invite = InviteRequest {
            secret,
            purpose: Some(purpose.to_wire()),
            lifetime_secs: 600,
            uses,
            ..Default::default()
        };
        let node = AccountsClient::new(self.at(1, &self.operator));
        settled(async || node.clone().invite(invite.clone()).await).await.expect("an invite");
        invite.secret
    }

    /// Invites a user as the operator, and returns their access token.
    pub async fn invite(&self, name: &str, purpose: Purpose) -> String {
        let secret = self.new_invite(&purpose, 1).await;
        self.admit(&purpose, credentials(name, secret)).await.expect("a login")
    }

    pub async fn admit(&self, purpose: &Purpose, asked: Credentials) -> Result<String, ErrorCode> {
        let node = AuthClient::new(self.cluster.channel(1));
        let login = settled(async || match purpose {
            Purpose::Room(..) => node.clone().enter(asked.clone()).await,
            _ => node.clone().register(asked.clone()).await,
        });
        Ok(login.await?.access_token)
    }

    pub async fn create(&self, room: &RoomCode) {
        let create = Command::Create { name: "Kitchen".into() };
        assert_eq!(self.send(&self.operator, room, create).await, Ok(()));
    }

    /// Sends a command in a new session, which claims to be Mallory's.
    pub async fn send(
        &self,
        token: &str,
        room: &RoomCode,
        command: Command,
    ) -> Result<(), ErrorCode> {
        let (node, session) = (RoomsClient::new(self.at(1, token)), SessionId(rand::random()));
        let open = OpenSessionRequest {
            session: session.to_wire(),
            user: "Mallory".into(),
            deadline_ms: 0,
        };
        settled(async || node.clone().open_session(open.clone()).await).await?;
        let request = RoomCommand { session, number: 1, room: room.clone(), command }.to_request(0);
        let reply = settled(async || node.clone().submit(request.clone()).await).await?;
        reply.rejection.map_or(Ok(()), |rejection| Err(rejection.code.as_str().into()))
    }
}
