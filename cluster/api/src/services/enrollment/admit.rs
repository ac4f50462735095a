//! Exchanges a join token for a node id and a certificate.

use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_proto::level::FeatureLevel;
use jam_proto::limits::NODE_ID_MAX;
use jam_proto::shard::{Outcome, Shard};
use jam_proto::wire::log::v1::MachineKey;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::peer::v1::{EnrollReply, EnrollRequest, EnrolledPeer};
use jam_proto::wire::v1::AddRequest;
use jam_proto::wire::v1::cluster_server::Cluster;
use jam_trust::{FOUNDER, Key};
use tonic::{Request, Status};

use super::issuer::{Enrolled, Issuer, LIFETIME, Ledger};
use super::{EnrollmentService, LOG_TIMEOUT, hash, invalid, unavailable};

/// The length of the secret by which a node repeats its call.
const CREDENTIAL_BYTES: usize = 32;
/// Without a quorum the founder can't rule out that a node was removed. But nodes without an
/// authority need valid certificates to form a quorum, so they get short ones.
const UNCONFIRMED_LIFETIME: Duration = Duration::from_secs(3600);

impl EnrollmentService {
    /// Answers a node that this machine has admitted before, or a new one with a valid join token.
    pub(super) async fn admit(self, request: EnrollRequest) -> Result<EnrollReply, Status> {
        let group = &self.cluster.group;
        let issuer = self.issuer()?;
        let authority = issuer.authority().ok_or_else(|| invalid("this node admits no others"))?;
        let mut ledger = issuer.ledger.lock().await;
        let mut node = self.identify(issuer, &mut ledger, &request).await?;

        let is_current = self.cluster.forwarder.catch_up(LOG_TIMEOUT).await.is_ok();
        self.refuse_if_removed(node.id)?;

        // Members renew their certificates here also before the raise, which needs their quorum.
        let has_own_authority =
            !request.authority_key.is_empty() && group.read(Shard::level) >= FeatureLevel::MACHINES;
        if has_own_authority {
            node = self.record_key(issuer, &mut ledger, node, &request).await?;
        }
        if node.raft_id.is_none() {
            let add = AddRequest { node: node.id, address: String::new(), is_edge: node.is_edge };
            node.raft_id = Some(self.cluster.add(Request::new(add)).await?.into_inner().id);
            remember(issuer, &mut ledger, &request, node).await?;
        }

        let mut reply = EnrollReply { node: node.id, peers: self.peers(), ..Default::default() };
        reply.roster_json = serde_json::to_string(&issuer.trust.roster()).map_err(unavailable)?;
        if has_own_authority {
            let key = Key(request.authority_key.to_vec());
            reply.ca_pem = authority.endorse(node.id, &key).map_err(unavailable)?;
        } else {
            let lifetime = if is_current { LIFETIME } else { UNCONFIRMED_LIFETIME };
            let issued = authority.issue(node.id, &[], lifetime, issuer.now());
            reply.identity_pem = issued.map_err(unavailable)?;
            reply.ca_pem = authority.chain_pem().to_owned();
        }
        tracing::info!(node = node.id, "issued a certificate");
        Ok(reply)
    }

    /// Finds the caller in the ledger, or enters it there by its token.
    async fn identify(
        &self,
        issuer: &Issuer,
        ledger: &mut Ledger,
        request: &EnrollRequest,
    ) -> Result<Enrolled, Status> {
        if let Some(known) = ledger.nodes.get(&hash(&request.credential)) {
            return Ok(*known);
        }
        if request.node == 0 {
            return self.redeem(issuer, ledger, request).await;
        }

        // Another machine has admitted this node, which only asks whether it is still a member.
        // Without a quorum, the answer is what this node knows.
        drop(self.cluster.forwarder.catch_up(LOG_TIMEOUT).await);
        self.refuse_if_removed(request.node)?;
        Err(invalid(
            "another machine has admitted this node; if it has lost its keys, remove it and join with a new token",
        ))
    }

    /// No other refusal of a node that has an id may be `forbidden`, because that node then moves
    /// its data aside.
    fn refuse_if_removed(&self, node: u64) -> Result<(), ApiError> {
        if !self.cluster.group.read(|shard| shard.is_removed(node)) {
            return Ok(());
        }
        Err(ApiError::bad_caller(format!(
            "node {node} was removed from the cluster; to join again, pass a new token to --join"
        )))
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
            return Err(ApiError::bad_caller(message).into());
        }
        if request.credential.len() != CREDENTIAL_BYTES {
            return Err(invalid("a node's credential has 32 bytes"));
        }
        if request.assumes_plaintext && self.is_https {
            return Err(invalid(
                "this cluster serves its clients by HTTPS; add --domain, or --cert and --key, or --insecure-listen behind a proxy",
            ));
        }

        self.cluster.forwarder.catch_up(LOG_TIMEOUT).await?;
        let has_control = |shard: &Shard| {
            let maker = ledger.makers.get(&invite);
            !shard.is_removed(group.node_id()) && maker.is_none_or(|maker| maker.has_control(shard))
        };
        if !group.read(has_control) {
            let message = "the join token has ended with the login or the machine that made it; get a new one with `jam cluster invite`";
            return Err(ApiError::bad_caller(message).into());
        }
        if request.level < group.read(Shard::level).0 {
            return Err(invalid(
                "this version of Jam is too old for the cluster; install the one that the other machines run",
            ));
        }

        let node =
            Enrolled { id: self.unused_id(ledger)?, raft_id: None, is_edge: request.is_edge };
        let redeem = |ledger: &mut Ledger| {
            ledger.invites.remove(&invite);
            ledger.nodes.insert(hash(&request.credential), node);
        };
        issuer.record(ledger, redeem).await?;
        Ok(node)
    }

    /// Ids are never reused: a removed node may still hold a certificate for its id.
    fn unused_id(&self, ledger: &Ledger) -> Result<u64, Status> {
        let is_unused = |id: &u64| {
            let is_unknown = |shard: &Shard| {
                shard.replacement(*id).is_none() && shard.machine_key(*id).is_none()
            };
            self.cluster.group.read(is_unknown)
                && ledger.nodes.values().all(|known| known.id != *id)
        };
        (FOUNDER + 1..=NODE_ID_MAX).find(is_unused).ok_or_else(|| {
            invalid("this cluster has used all node ids; restore a backup and start it with `jamd --found`")
        })
    }

    /// Commits the key of a node's authority. A new node gets another id if a different machine has
    /// given out the same one meanwhile.
    async fn record_key(
        &self,
        issuer: &Issuer,
        ledger: &mut Ledger,
        mut node: Enrolled,
        request: &EnrollRequest,
    ) -> Result<Enrolled, Status> {
        let key = request.authority_key.to_vec();
        loop {
            let is_own = |shard: &Shard| shard.machine_key(node.id).map(|known| known == key);
            match self.cluster.group.read(is_own) {
                Some(true) => return Ok(node),
                Some(false) if node.raft_id.is_some() => {
                    return Err(invalid(
                        "this node has lost its keys; remove it, and join with a new token",
                    ));
                }
                Some(false) => {
                    node.id = self.unused_id(ledger)?;
                    remember(issuer, ledger, request, node).await?;
                }
                None => self.commit_key(MachineKey { node: node.id, key: key.clone() }).await?,
            }
        }
    }

    /// Commits a key, unless its node id has one, and waits until this node has applied that.
    pub(super) async fn commit_key(&self, key: MachineKey) -> Result<(), ApiError> {
        let forwarder = &self.cluster.forwarder;
        match forwarder.propose(Op::SetMachineKey(key), LOG_TIMEOUT).await? {
            Outcome::Node(_) => forwarder.catch_up(LOG_TIMEOUT).await,
            _ => Err(ApiError::bad_request("the key of the node's authority is malformed")),
        }
    }

    fn peers(&self) -> Vec<EnrolledPeer> {
        let group = &self.cluster.group;
        let members = group.status().members.into_iter().filter(|member| !member.is_edge());
        members
            .map(|member| EnrolledPeer {
                node: member.node_id,
                address: group.peer_address(&member),
            })
            .collect()
    }
}

async fn remember(
    issuer: &Issuer,
    ledger: &mut Ledger,
    request: &EnrollRequest,
    node: Enrolled,
) -> Result<(), ApiError> {
    let insert = |ledger: &mut Ledger| {
        ledger.nodes.insert(hash(&request.credential), node);
    };
    issuer.record(ledger, insert).await
}
