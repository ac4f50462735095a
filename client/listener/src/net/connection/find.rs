//! Looks for a node to talk to.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use jam_link::{Address, NoAnswer};
use jam_proto::error_code::ErrorKind;
use jam_proto::node_id;
use jam_proto::wire::v1::{ClusterStatusReply, ClusterStatusRequest};
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use super::{Dialer, NodeClient};
use crate::error::Failure;
use crate::error::call_error::{CallError, USE_HTTPS, is_not_http2};

/// How long a node may take to report the cluster's status. It needs no other node for that, but
/// may be far away.
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);
/// The servers are asked this far apart, so that a healthy first one spares the others the work.
const PROBE_STAGGER: Duration = Duration::from_millis(40);
/// How long answers that name no leader wait for one that does.
const LEADERLESS_TIMEOUT: Duration = Duration::from_millis(200);
/// The least time that the leader gets to answer once another node has. It is short, since any node
/// forwards requests.
const LEADER_TIMEOUT: Duration = Duration::from_millis(250);
/// A voter that does not answer within this time does not count as reachable.
const VOTER_TIMEOUT: Duration = Duration::from_secs(1);

/// Which node a connection chooses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Settles {
    /// The leader, at any address, if it can be reached. An edge that answers first is kept
    /// instead.
    OnLeader,
    /// A node at one of the given addresses. It forwards requests that need the leader.
    WhereTold,
}

/// A node that answered, and the status that it reported.
pub(super) struct Answer {
    pub node: NodeClient,
    pub status: ClusterStatusReply,
}

/// Why no node was found.
pub(super) enum NotFound {
    /// No node answered. It holds the error at each address.
    Silent(Vec<NoAnswer>),
    /// A server answered and refused this client, for example because the token is wrong or it is
    /// another program.
    Refused(Failure),
}

impl From<NotFound> for Failure {
    fn from(not_found: NotFound) -> Self {
        match not_found {
            NotFound::Silent(tried) => Failure::Unreachable { tried: each_once(&tried) },
            NotFound::Refused(failure) => failure,
        }
    }
}

enum ProbeError {
    Silent(NoAnswer),
    Refused(Failure),
}

/// Asks all servers, with staggered starts. The first that knows a leader wins. After an answer
/// without a leader, or from a drained node, it waits a moment for a better one. With
/// [`Settles::OnLeader`], it moves on to the leader if that can be reached. Ends at the deadline at
/// the latest.
pub(super) async fn best_answer(
    dialer: &Dialer,
    servers: &[Address],
    settles: Settles,
    deadline: Instant,
) -> Result<Answer, NotFound> {
    let mut asking: FuturesUnordered<_> = (0u32..)
        .zip(servers)
        .map(|(position, server)| async move {
            sleep(PROBE_STAGGER * position).await;
            let began = Instant::now();
            (server, began, probe(dialer, server).await)
        })
        .collect();

    let mut leaderless: Option<Answer> = None;
    let mut silent: Vec<NoAnswer> = Vec::new();
    let mut refused = None;
    let mut until = deadline;
    while let Ok(Some((server, began, answer))) = timeout_at(until, asking.next()).await {
        let answer = match answer {
            Ok(answer)
                if node_id::from_wire(answer.status.leader).is_some()
                    && settles == Settles::OnLeader =>
            {
                let patience = LEADER_TIMEOUT.max(3 * began.elapsed());
                let until = deadline.min(Instant::now() + patience);
                Ok(to_leader(dialer, answer, until).await)
            }
            answer => answer,
        };

        match answer {
            Ok(answer)
                if node_id::from_wire(answer.status.leader).is_some()
                    && (settles == Settles::WhereTold || takes_clients(&answer.status)) =>
            {
                return Ok(answer);
            }
            Ok(answer) => {
                if leaderless.replace(answer).is_none() {
                    until = deadline.min(Instant::now() + LEADERLESS_TIMEOUT);
                }
            }
            Err(ProbeError::Silent(no_answer)) => {
                silent.push(NoAnswer { address: server.clone(), ..no_answer });
            }
            Err(ProbeError::Refused(failure)) => refused = Some(failure),
        }
    }

    match (leaderless, refused) {
        (Some(answer), _) => Ok(answer),
        (None, Some(failure)) => Err(NotFound::Refused(failure)),
        (None, None) => Err(NotFound::Silent(in_order(servers, silent))),
    }
}

/// The first node of a cluster that answers, takes clients, and is not one of the `excluded` ids.
pub(super) async fn other_answer(
    dialer: &Dialer,
    addresses: &[Address],
    cluster: &[u8],
    excluded: &BTreeSet<u64>,
) -> Option<Answer> {
    let mut asking: FuturesUnordered<_> =
        addresses.iter().map(|address| probe(dialer, address)).collect();
    loop {
        if let Ok(answer) = asking.next().await?
            && answer.status.cluster_id == cluster
            && takes_clients(&answer.status)
            && !excluded.contains(&answer.status.answered_by)
        {
            return Some(answer);
        }
    }
}

/// Whether the node that gave a status takes clients. A drained one does only while it has to lead.
fn takes_clients(status: &ClusterStatusReply) -> bool {
    let is_drained =
        status.nodes.iter().any(|node| node.id == status.answered_by && node.is_drained);
    !is_drained || status.leader == status.answered_by
}

/// Lists each address once, grouped by its error: "a:1, b:1: nothing listens there; c:1: no
/// answer".
pub fn each_once(tried: &[NoAnswer]) -> String {
    let mut groups: Vec<(&str, Vec<String>)> = Vec::new();
    for NoAnswer { address, why, .. } in tried {
        match groups.iter_mut().find(|(reason, _)| reason == why) {
            Some((_, addresses)) => addresses.push(address.to_string()),
            None => groups.push((why, vec![address.to_string()])),
        }
    }

    let groups = groups.iter().map(|(why, addresses)| format!("{}: {why}", addresses.join(", ")));
    groups.collect::<Vec<_>>().join("; ")
}

/// One error for each distinct server, in the order in which the servers were given.
fn in_order(servers: &[Address], mut silent: Vec<NoAnswer>) -> Vec<NoAnswer> {
    let mut all: Vec<NoAnswer> = Vec::new();
    for server in servers {
        if all.iter().any(|no_answer| no_answer.address == *server) {
            continue;
        }
        let no_answer = match silent.iter().position(|no_answer| no_answer.address == *server) {
            Some(index) => silent.swap_remove(index),
            None => NoAnswer::silent(server.clone()),
        };
        all.push(no_answer);
    }

    all
}

/// Connects to a node and asks it for the cluster's status.
async fn probe(dialer: &Dialer, address: &Address) -> Result<Answer, ProbeError> {
    let node = dialer.dial(address).await.map_err(ProbeError::Silent)?;
    match timeout(STATUS_TIMEOUT, node.cluster().status(ClusterStatusRequest {})).await {
        Ok(Ok(reply)) => Ok(Answer { node, status: reply.into_inner() }),
        Ok(Err(status)) if is_not_http2(&status) => {
            let address = address.clone();
            let why = USE_HTTPS.to_owned();
            Err(ProbeError::Silent(NoAnswer { address, why, is_definite: true }))
        }
        Ok(Err(status)) => {
            let error = CallError::of(&status);
            Err(match error.kind() {
                ErrorKind::Refused => ProbeError::Refused(error.into()),
                ErrorKind::Retryable | ErrorKind::Unknown => {
                    let silent = NoAnswer::silent(address.clone());
                    ProbeError::Silent(NoAnswer { why: error.message, ..silent })
                }
            })
        }
        Err(_) => Err(ProbeError::Silent(NoAnswer::silent(address.clone()))),
    }
}

/// The leader's own answer, or `first` if the leader can't be reached before `until`. An edge keeps
/// its clients.
async fn to_leader(dialer: &Dialer, first: Answer, until: Instant) -> Answer {
    let status = &first.status;
    let is_at_edge = jam_proto::node_id::is_edge(status.answered_by) && takes_clients(status);
    if is_at_edge || status.leader == status.answered_by {
        return first;
    }

    let leader = status.nodes.iter().find(|node| node.id == status.leader);
    if let Some(Ok(address)) = leader.map(|leader| Address::parse(&leader.address))
        && let Ok(Ok(newer)) = timeout_at(until, probe(dialer, &address)).await
        && newer.status.cluster_id == status.cluster_id
        && newer.status.leader == newer.status.answered_by
    {
        return newer;
    }
    first
}

/// Whether a majority of the voters that `status` names answers at `addresses`, so that they can
/// elect a leader if they reach each other. Takes no longer than [`VOTER_TIMEOUT`], and ends at the
/// deadline.
pub(super) async fn majority_answers(
    dialer: &Dialer,
    status: &ClusterStatusReply,
    addresses: &[Address],
    deadline: Instant,
) -> bool {
    let voters: BTreeSet<u64> =
        status.nodes.iter().filter(|node| node.role != "learner").map(|node| node.id).collect();

    let mut asking: FuturesUnordered<_> =
        addresses.iter().map(|address| probe(dialer, address)).collect();
    let mut over = std::pin::pin!(sleep_until(deadline.min(Instant::now() + VOTER_TIMEOUT)));
    let mut answered = BTreeSet::new();

    loop {
        let answer = tokio::select! {
            answer = asking.next() => answer,
            () = &mut over => None,
        };
        let Some(answer) = answer else { return false };
        if let Ok(Answer { status: reply, .. }) = answer
            && reply.cluster_id == status.cluster_id
            && voters.contains(&reply.answered_by)
        {
            answered.insert(reply.answered_by);
        }
        if 2 * answered.len() > voters.len() {
            return true;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::net::SocketAddr;
    use std::sync::Arc;

    use futures_util::FutureExt;
    use futures_util::future::{BoxFuture, pending};
    use jam_link::Bearer;
    use jam_world::{Listener, Net, Stream, World};

    use super::*;
    use crate::net::connection::ClusterConnection;

    /// A network that drops every packet.
    #[derive(Debug)]
    struct BlackHole;

    impl Net for BlackHole {
        fn dial(&self, _: String) -> BoxFuture<'static, io::Result<Stream>> {
            pending().boxed()
        }
        fn listen(&self, _: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
            pending().boxed()
        }
    }

    #[tokio::test(start_paused = true)]
    async fn no_search_goes_on_after_its_deadline() {
        let world = World { net: Arc::new(BlackHole), ..World::real() };
        let servers = vec![Address::parse("a:1").expect("an address"); 2];
        for patience in [1, 4, 10].map(Duration::from_secs) {
            let began = Instant::now();
            let dialer = Dialer::new(world.clone(), Bearer::default());
            let Err(failure) = ClusterConnection::find(dialer, servers.clone(), patience).await
            else {
                panic!("nobody is there")
            };
            assert!(began.elapsed() <= patience, "{:?} of {patience:?}", began.elapsed());
            assert!(failure.to_string().contains("(a:1: no answer)"), "{failure}");
        }
    }
}
