//! Join tokens: an operator gets one from the founder, and a new node exchanges it there for an id
//! and a certificate.

pub mod issuer;
mod maker;

use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::group::split;
use jam_engine::net::peers::{self, is_forwarded};
use jam_engine::net::prefix::RemoteAddress;
use jam_proto::limits::PLACE_MAX;
use jam_proto::shard::{Shard, VACANT};
use jam_proto::wire::peer::v1::enrollment_server::Enrollment;
use jam_proto::wire::peer::v1::{EnrollReply, EnrollRequest, EnrolledPeer, LineageClaim};
use jam_proto::wire::v1::cluster_server::Cluster;
use jam_proto::wire::v1::machines_client::MachinesClient;
use jam_proto::wire::v1::machines_server::Machines;
use jam_proto::wire::v1::{AddRequest, InviteMachineReply, InviteMachineRequest};
use tonic::{Request, Response, Status};

use self::issuer::{Enrolled, Issuer, LIFETIME, Ledger};
use self::maker::Maker;
use super::cluster::ClusterService;
use crate::config::JoinToken;
use crate::config::node_file::FOUNDER;

/// The size limit of a request. It is small because anybody can send one, and it holds only two
/// secrets.
pub const REQUEST_BYTES_MAX: usize = 256;
/// The length of the secret by which an enrolled node renews its certificate.
const CREDENTIAL_BYTES: usize = 32;
const TOKEN_SECS_MAX: u32 = 24 * 3600;
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);
/// Without a quorum the founder can't rule out that a node was removed. But nodes whose
/// certificates have expired need new ones to form a quorum, so they get short ones.
const UNCONFIRMED_LIFETIME: Duration = Duration::from_secs(3600);

/// How a node was set up.
#[derive(Clone)]
pub enum Setup {
    /// By `--id` and `--peers`.
    Manual,
    /// As the first node of a managed cluster, which holds its CA.
    Founder(Arc<Issuer>),
    /// By a join token.
    Joined,
}

/// The `Machines` and `Enrollment` services.
#[derive(Clone)]
pub struct EnrollmentService {
    pub cluster: ClusterService,
    pub setup: Setup,
    /// Whether clients reach this node by HTTPS.
    pub is_https: bool,
}

#[tonic::async_trait]
impl Machines for EnrollmentService {
    /// Creates a join token on the founder. Any other node forwards the request there, once.
    async fn invite(
        &self,
        request: Request<InviteMachineRequest>,
    ) -> Result<Response<InviteMachineReply>, Status> {
        let message = *request.get_ref();
        if !(1..=TOKEN_SECS_MAX).contains(&message.lifetime_secs) {
            return Err(invalid("a join token lasts from 1 second to 24 hours"));
        }

        let maker = Maker::of(&request);
        let reply = match self.setup.clone() {
            Setup::Founder(issuer) => {
                let address = self.founder_address()?;
                uncancelled(new_token(issuer, address, message.lifetime_secs, maker)).await?
            }
            // Only the founder has the ledger of tokens, so the request is forwarded to it.
            Setup::Joined if !is_forwarded(&request) => {
                let links = self.cluster.forwarder.links();
                let mut founder = MachinesClient::new(links.to(&self.founder_address()?)?);
                let request = maker.pass_on(self.cluster.group.status().id, links.request(message));
                let reply = founder.invite(request).await.map_err(|status| {
                    ApiError::NodeSilent(format!(
                        "only the founder, node {FOUNDER}, can create a join token ({}); start it and try again",
                        status.message()
                    ))
                });
                reply?.into_inner()
            }
            _ => {
                return Err(invalid(
                    "join tokens need a cluster that was started by `jam host` or `jamd --found`; use `jam cluster add` for this one",
                ));
            }
        };
        Ok(Response::new(reply))
    }
}

#[tonic::async_trait]
impl Enrollment for EnrollmentService {
    async fn enroll(
        &self,
        request: Request<EnrollRequest>,
    ) -> Result<Response<EnrollReply>, Status> {
        let Setup::Founder(issuer) = self.setup.clone() else {
            return Err(invalid("this node is not the founder of a cluster"));
        };

        let host = host_of(&request);
        let reply = uncancelled(self.clone().certify(issuer, request.into_inner())).await?;

        // The machine now belongs to this cluster, so any warning of a split with it ends.
        if let Some(host) = host {
            split::forget(&self.cluster.group, &host);
        }
        Ok(Response::new(reply))
    }

    async fn compare_lineage(
        &self,
        request: Request<LineageClaim>,
    ) -> Result<Response<LineageClaim>, Status> {
        let group = &self.cluster.group;
        let Some(host) = host_of(&request) else {
            return Ok(Response::new(LineageClaim::default()));
        };

        let is_split = split::note(group, request.get_ref(), &host, None);
        let claim = if is_split { split::own_claim(group) } else { LineageClaim::default() };
        Ok(Response::new(claim))
    }
}

impl EnrollmentService {
    fn founder_address(&self) -> Result<String, Status> {
        let founder =
            self.cluster.group.status().members.into_iter().find(|member| member.place == FOUNDER);
        founder.map(|member| self.cluster.group.peer_address(&member)).ok_or_else(|| {
            invalid("the founder, which held the CA, was removed; to add machines, restore a backup and start it with `jamd --found`")
        })
    }

    /// Issues a certificate to a known node, or to a new one that has a valid join token.
    async fn certify(
        self,
        issuer: Arc<Issuer>,
        request: EnrollRequest,
    ) -> Result<EnrollReply, Status> {
        let mut ledger = issuer.ledger.lock().await;
        let credential = hash(&request.credential);
        let group = &self.cluster.group;
        let mut node = match ledger.nodes.get(&credential) {
            Some(known) => *known,
            None => self.redeem(&issuer, &mut ledger, &request).await?,
        };

        let is_current = self.cluster.forwarder.catch_up(CATCH_UP_TIMEOUT).await.is_ok();
        let is_removed = group.read(|shard| {
            shard.replacement(node.id) == Some(VACANT)
                || node.raft_id.is_some_and(|id| shard.is_superseded(id))
        });
        if is_removed {
            let message = format!(
                "node {} was removed from the cluster; to join again, pass a new token to --join",
                node.id
            );
            return Err(ApiError::Forbidden(message).into());
        }

        // A new node needs its id reserved in the log.
        if node.raft_id.is_none() {
            let add = Request::new(AddRequest {
                node: node.id,
                address: String::new(),
                is_edge: node.is_edge,
            });
            let added = self.cluster.add(add).await?;
            node.raft_id = Some(added.into_inner().id);
            let update = |ledger: &mut Ledger| {
                ledger.nodes.insert(credential, node);
            };
            issuer.record(&mut ledger, update).await?;
        }

        let lifetime = if is_current { LIFETIME } else { UNCONFIRMED_LIFETIME };
        let identity_pem = issuer
            .issue(node.id, lifetime)
            .map_err(|error| ApiError::Unavailable(error.to_string()))?;
        tracing::info!(node = node.id, "issued a certificate");

        let members = group.status().members.into_iter();
        let peers = members
            .filter(|member| !member.is_edge())
            .map(|member| EnrolledPeer { node: member.place, address: group.peer_address(&member) })
            .collect();
        Ok(EnrollReply { node: node.id, identity_pem, ca_pem: issuer.ca_pem.clone(), peers })
    }

    /// Uses a token up, and assigns a node id to the request's credential.
    async fn redeem(
        &self,
        issuer: &Issuer,
        ledger: &mut Ledger,
        request: &EnrollRequest,
    ) -> Result<Enrolled, Status> {
        let invite = hash(&request.invite);
        let group = &self.cluster.group;
        if ledger.invites.get(&invite).is_none_or(|expires| *expires <= issuer.now_unix()) {
            let message = "the join token has expired or was already used; get a new one with `jam cluster invite`";
            return Err(ApiError::Forbidden(message.to_owned()).into());
        }
        if request.credential.len() != CREDENTIAL_BYTES {
            return Err(invalid("a node's credential has 32 bytes"));
        }
        if request.assumes_plaintext && self.is_https {
            return Err(invalid(
                "this cluster serves its clients by HTTPS; add --domain, or --cert and --key, or --insecure-listen behind a proxy",
            ));
        }

        self.cluster.forwarder.catch_up(CATCH_UP_TIMEOUT).await?;
        if let Some(maker) = ledger.makers.get(&invite)
            && !group.read(|shard| maker.has_control(shard))
        {
            let message = "the join token has ended with the login or the machine that made it; get a new one with `jam cluster invite`";
            return Err(ApiError::Forbidden(message.to_owned()).into());
        }
        if request.level < group.read(Shard::level).0 {
            return Err(invalid(
                "this version of Jam is too old for the cluster; install the one that the other machines run",
            ));
        }
        if request.is_edge {
            self.cluster.expect_edge_level().await?;
        }

        // Ids are never reused: a removed node may still hold a certificate for its id.
        let is_new = |id: &u64| {
            group.read(|shard| shard.replacement(*id).is_none())
                && ledger.nodes.values().all(|known| known.id != *id)
        };
        let id = (FOUNDER + 1..=PLACE_MAX).find(is_new).ok_or_else(|| {
            invalid("this cluster has used all node ids; restore a backup and start it with `jamd --found`")
        })?;

        let node = Enrolled { id, raft_id: None, is_edge: request.is_edge };
        let redeem = |ledger: &mut Ledger| {
            ledger.invites.remove(&invite);
            ledger.nodes.insert(hash(&request.credential), node);
        };
        issuer.record(ledger, redeem).await?;
        Ok(node)
    }
}

/// The IP address of a request's sender, as text.
fn host_of<T>(request: &Request<T>) -> Option<String> {
    RemoteAddress::of(request.extensions()).map(|address| address.ip().to_canonical().to_string())
}

/// Creates a join token for the founder at `address`, and records it in the ledger.
async fn new_token(
    issuer: Arc<Issuer>,
    address: String,
    lifetime_secs: u32,
    maker: Maker,
) -> Result<InviteMachineReply, Status> {
    let token = JoinToken {
        founder: peers::parse(&address)?,
        ca: issuer.fingerprint,
        secret: rand::random(),
    };

    let mut ledger = issuer.ledger.lock().await;
    let expires_unix = issuer.now_unix() + i64::from(lifetime_secs);
    let add = |ledger: &mut Ledger| {
        ledger.invites.insert(hash(&token.secret), expires_unix);
        ledger.makers.insert(hash(&token.secret), maker);
    };
    issuer.record(&mut ledger, add).await?;

    let room = issuer.hosted_room().await?;
    Ok(InviteMachineReply { token: token.reveal(), expires_unix, address, room })
}

/// Runs `work` in a task of its own. A caller that disconnects must not release the ledger's lock
/// while its file is being written.
async fn uncancelled<T: Send + 'static>(
    work: impl Future<Output = Result<T, Status>> + Send + 'static,
) -> Result<T, Status> {
    tokio::spawn(work).await.map_err(|error| ApiError::Unavailable(error.to_string()))?
}

fn hash(secret: &[u8]) -> String {
    blake3::hash(secret).to_string()
}

fn invalid(message: &str) -> Status {
    ApiError::Invalid(message.to_owned()).into()
}
