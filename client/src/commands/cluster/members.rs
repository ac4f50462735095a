//! The commands that change a member. Each may be asked for again when an answer is lost.

use jam_link::Address;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::{AddRequest, DrainRequest, MoveRequest, PromoteRequest, RemoveRequest};
use serde_json::json;

use crate::error::Failure;
use crate::net::connection::ClusterConnection;
use crate::print::output::Output;
use crate::print::text::{clean, count};

pub(super) async fn add(
    cluster: &mut ClusterConnection,
    (node, address): (u64, Option<Address>),
    is_edge: bool,
    output: Output,
) -> Result<(), Failure> {
    let address = address.map(|address| address.to_string()).unwrap_or_default();
    let mut maybe_applied = false;
    let asked = cluster.edit("the new node", &mut maybe_applied, async |door, _| {
        door.cluster().add(AddRequest { node, address: address.clone(), is_edge }).await
    });
    let reply = asked.await?;
    if is_edge && !jam_proto::place::is_edge(reply.id) {
        return Err(Failure::refused(
            ErrorCode::LevelNeeded,
            format!(
                "the nodes are too old for edges, and reserved node {node} for a voter; run `jam cluster remove {node}`, and upgrade them"
            ),
        ));
    }
    let (role, then) = match is_edge {
        true => (" --edge", "serves clients once it has the log"),
        false => ("", "votes once it has the log and all songs"),
    };
    let peers = Some(clean(&reply.peers)).filter(|peers| !peers.is_empty());
    let flags =
        peers.as_ref().map_or("all nodes in --peers".to_owned(), |it| format!("--peers {it}"));
    output.show(
        || json!({"node": node, "raft_id": reply.id, "peers": peers}),
        || {
            format!(
                "the cluster waits for node {node}: start jamd{role} --id {node} with an empty data folder, and with {flags}\nit {then}"
            )
        },
    );
    Ok(())
}

pub(super) async fn promote(
    cluster: &mut ClusterConnection,
    node: u64,
    output: Output,
) -> Result<(), Failure> {
    let asked = cluster.ask("the promotion", async |door, _| {
        door.cluster().promote(PromoteRequest { node }).await
    });
    let voters = asked.await?.voters;
    output.show(
        || json!({"node": node, "voters": voters}),
        || format!("node {node} votes; the cluster has {}", count(voters.len(), "voter")),
    );
    Ok(())
}

pub(super) async fn move_to(
    cluster: &mut ClusterConnection,
    node: u64,
    address: &Address,
    output: Output,
) -> Result<(), Failure> {
    let (address, mut maybe_applied) = (address.to_string(), false);
    let asked = cluster.edit("the new address", &mut maybe_applied, async |door, _| {
        door.cluster().r#move(MoveRequest { node, address: address.clone() }).await
    });
    let clients = clean(&asked.await?.client_address);
    output.show(
        || json!({"node": node, "peer_address": address, "address": clients}),
        || format!("nodes reach node {node} at {address}, and clients at {clients}; put that into every --peers"),
    );
    Ok(())
}

pub(super) async fn remove(
    cluster: &mut ClusterConnection,
    request: RemoveRequest,
    output: Output,
) -> Result<(), Failure> {
    let mut maybe_applied = false;
    let asked = cluster.edit("the removal", &mut maybe_applied, async |door, _| {
        door.cluster().remove(request).await
    });
    let (node, reply) = (request.node, asked.await?);
    let mut said = format!(
        "node {node} is removed, and will exit; the cluster has {}",
        count(reply.voters.len(), "voter")
    );
    if reply.voters.len() % 2 == 0 {
        said += ". An even number of voters tolerates no more failures than one voter fewer";
    }
    if reply.lacking > 0 {
        said +=
            &format!(". A remaining node lacks {} of songs", count(reply.lacking as usize, "file"));
    }
    if !reply.lost.is_empty() {
        said += ". No reachable remaining node has these; add their files again once `jam cluster songs` lists them as lost:";
        said.extend(reply.lost.iter().map(|title| format!("\n  {}", clean(title))));
    }
    output.show(|| json!({"node": node, "voters": reply.voters, "lacking": reply.lacking, "lost": reply.lost}), || said);
    Ok(())
}

pub(super) async fn drain(
    cluster: &mut ClusterConnection,
    request: DrainRequest,
    output: Output,
) -> Result<(), Failure> {
    let mut maybe_applied = false;
    let asked = cluster
        .edit("the drain", &mut maybe_applied, async |door, _| door.cluster().drain(request).await);
    let (DrainRequest { node, undo }, leader) =
        (request, Some(asked.await?.leader).filter(|it| *it != 0));
    output.show(
        || json!({"node": node, "drained": !undo, "leader": leader}),
        || match (undo, leader) {
            (true, _) => format!("node {node} accepts clients"),
            (false, Some(leader)) => format!("node {node} is drained, and node {leader} leads"),
            (false, None) => format!("node {node} is drained, and knows no leader"),
        },
    );
    Ok(())
}
