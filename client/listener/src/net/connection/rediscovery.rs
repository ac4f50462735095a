//! Finds a login's cluster again after all its addresses have changed.
//!
//! Anybody can answer by mDNS, so such a machine gets no token. It is only asked for the members'
//! addresses, and these count only with a proof that nobody but the login's cluster can make.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use jam_link::Address;
use jam_proto::people::address_proof;
use jam_proto::people::secrets::RefreshToken;
use jam_proto::wire::v1::rediscovery_client::RediscoveryClient;
use jam_proto::wire::v1::{ProveAddressesRequest, ProvenAddresses};
use tokio::time::timeout;

use super::Dialer;
use super::addresses::{add_missing, parse_all};
use crate::net::login::Saved;

/// The pause between two searches.
pub(crate) const SEARCH_PAUSE: Duration = Duration::from_secs(15);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Searches the LAN, and saves the addresses that it finds with the dialer's login. Returns them.
pub(crate) async fn search(dialer: &Dialer) -> Vec<Address> {
    let Some(login) = dialer.login() else { return Vec::new() };
    let ports = client_ports(&login.saved());
    if ports.is_empty() || !dialer.has_lan {
        return Vec::new();
    }

    let machines = jam_lan::find_nodes().await;
    let machines = machines.inspect_err(|error| tracing::debug!(%error, "can't use mDNS"));
    let machines = machines.unwrap_or_default();

    // Another process may have rotated the token. A file that can't be read is reported by the next
    // renewal.
    let Ok(saved) = login.on_disk().await else { return Vec::new() };
    let request = request_for(&saved);
    let mut calls = Vec::new();
    for ip in machines {
        for port in &ports {
            calls.push(ask(dialer.clone(), SocketAddr::new(ip, *port), request.clone()));
        }
    }

    let mut found = Vec::new();
    for reply in join_all(calls).await.into_iter().flatten() {
        add_missing(&mut found, &proven_nodes(&saved, &request, &reply));
    }
    let nodes: Vec<String> = found.iter().map(Address::to_string).collect();
    login.save_nodes(nodes).await;
    found
}

/// The ports at which the login knows nodes by an IP address other than loopback. Nodes announce
/// only their peer ports, and a router changes no port.
fn client_ports(saved: &Saved) -> BTreeSet<u16> {
    let known = saved.reach.servers.iter().chain(&saved.nodes);
    let sockets = known.filter_map(|address| address.parse::<SocketAddr>().ok());
    sockets.filter(|socket| !socket.ip().is_loopback()).map(|socket| socket.port()).collect()
}

fn request_for(saved: &Saved) -> ProveAddressesRequest {
    let device = RefreshToken(saved.refresh).device().to_wire();
    ProveAddressesRequest { device, challenge: rand::random::<[u8; 32]>().to_vec() }
}

/// Returns `None` if the machine does not answer, or refuses, as a node of another cluster does.
async fn ask(
    dialer: Dialer,
    machine: SocketAddr,
    request: ProveAddressesRequest,
) -> Option<ProvenAddresses> {
    let address = Address::parse(&machine.to_string()).ok()?;
    let node = timeout(ANSWER_TIMEOUT, dialer.dial(&address)).await.ok()?.ok()?;
    let mut client = RediscoveryClient::new(node.unsigned());
    let reply = timeout(ANSWER_TIMEOUT, client.prove_addresses(request)).await.ok()?.ok()?;
    Some(reply.into_inner())
}

/// The addresses in a reply, or none if its proof is wrong. If the reply to a rotation was lost,
/// the cluster has the next token already.
fn proven_nodes(
    saved: &Saved,
    request: &ProveAddressesRequest,
    reply: &ProvenAddresses,
) -> Vec<Address> {
    let is_proven_by = |token: RefreshToken| {
        address_proof::prove(token.hash(), &request.challenge, &reply.nodes) == reply.proof
    };
    let is_proven = is_proven_by(RefreshToken(saved.refresh))
        || RefreshToken::from_wire(&saved.next).is_ok_and(is_proven_by);
    if is_proven { parse_all(&reply.nodes) } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use jam_proto::wire::v1 as wire;

    use super::*;
    use crate::net::login::Reach;

    const TOKEN: RefreshToken = RefreshToken([1; 48]);

    fn login(nodes: &[&str]) -> Saved {
        let nodes = nodes.iter().map(ToString::to_string).collect();
        Saved::new(Reach::default(), TOKEN, wire::Login { nodes, ..Default::default() }, 0)
    }

    fn reply(token: RefreshToken, request: &ProveAddressesRequest) -> ProvenAddresses {
        let nodes = vec!["192.0.2.41:7700".to_owned()];
        let proof = address_proof::prove(token.hash(), &request.challenge, &nodes);
        ProvenAddresses { nodes, proof }
    }

    #[test]
    fn only_addresses_that_the_own_cluster_has_just_proven_count() {
        let next = TOKEN.successor([2; 32]);
        let saved = Saved { next: next.0.to_vec(), ..login(&[]) };
        let request = request_for(&saved);
        let count = |reply: ProvenAddresses| proven_nodes(&saved, &request, &reply).len();

        assert_eq!(count(reply(TOKEN, &request)), 1);
        assert_eq!(count(reply(next, &request)), 1);

        let foreign = reply(RefreshToken([3; 48]), &request);
        let replayed = reply(TOKEN, &request_for(&saved));
        let nodes = vec!["192.0.2.66:7700".to_owned()];
        let altered = ProvenAddresses { nodes, ..reply(TOKEN, &request) };
        assert_eq!([foreign, replayed, altered].map(count), [0; 3]);
    }

    #[test]
    fn nodes_on_loopback_or_with_names_need_no_search() {
        let fixed = login(&["127.0.0.1:7700", "[::1]:7701", "jam.example.net:443"]);
        assert!(client_ports(&fixed).is_empty());

        let moving = login(&["192.0.2.1:7700", "192.0.2.2:7700", "[fd00::3]:7710"]);
        assert_eq!(client_ports(&moving), BTreeSet::from([7700, 7710]));
    }
}
