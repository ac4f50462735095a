//! Reads the rooms and songs of a cluster that was restored from a backup.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, ensure};
use jam_link::Options;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::watch_message::Kind;
use jam_proto::wire::v1::{ListRoomsRequest, WatchRequest};
use jam_world::World;
use prost::Message;
use tokio::time::{Instant, sleep, timeout};
use tonic::transport::Channel;

use super::fetch::fetch_all;
use crate::harness::reach;
use crate::history::{Hex, Restored, RestoredRoom, What};

/// The time allowed for a new cluster to form and to answer.
const TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Reads all rooms from the nodes at `addresses`, and fetches `songs` from each. The first address
/// must be that of the founding node.
///
/// # Errors
/// If the nodes don't form a cluster that answers.
pub async fn inspect(
    world: &World,
    addresses: &[String],
    songs: &BTreeSet<Vec<u8>>,
) -> anyhow::Result<Restored> {
    let inspected = timeout(TIMEOUT, rooms_and_songs(world, addresses, songs)).await;
    inspected.context("the new cluster does not answer")?
}

/// Reads the rooms of a restored cluster, and finds those of the `songs` that no node serves
/// wrongly.
async fn rooms_and_songs(
    world: &World,
    addresses: &[String],
    songs: &BTreeSet<Vec<u8>>,
) -> anyhow::Result<Restored> {
    // Nodes return errors until the cluster has formed and they have caught up.
    let give_up = Instant::now() + TIMEOUT / 2;
    let rooms = loop {
        match rooms(world, addresses).await {
            Err(_) if Instant::now() < give_up => sleep(POLL_INTERVAL).await,
            rooms => break rooms?,
        }
    };

    let mut intact = songs.clone();
    for (node, address) in (1..).zip(addresses) {
        for fetched in fetch_all(world, node, address, songs).await {
            if let What::Fetched { track, wrong: Some(_), .. } = fetched {
                intact.remove(&track.0);
            }
        }
    }
    Ok(Restored { rooms, songs: intact.into_iter().map(Hex).collect() })
}

/// Reads each room: its snapshot from every node, and the events that the first node still has.
async fn rooms(world: &World, addresses: &[String]) -> anyhow::Result<Vec<RestoredRoom>> {
    let client = |at: &String| RoomsClient::new(reach::node(world, at, Options::default()));
    let mut nodes: Vec<_> = addresses.iter().map(client).collect();

    let mut rooms = Vec::new();
    let summaries = nodes[0].list_rooms(ListRoomsRequest {}).await?.into_inner().rooms;
    for summary in summaries {
        let code = summary.code;
        let mut snapshots = Vec::new();
        let mut revision = 0;
        for node in &mut nodes {
            if let Kind::Snapshot(room) = first_after(node, &code, 0).await? {
                revision = revision.max(room.revision);
                snapshots.push(Hex(room.encode_to_vec()));
            }
        }
        ensure!(snapshots.len() == nodes.len(), "a node sends no snapshot of room {code}");

        // The founding node keeps only the events that it has applied itself, and sends a snapshot
        // for anything older. So this walks back until it gets a snapshot.
        let mut events = Vec::new();
        while let Kind::Events(batch) = first_after(&mut nodes[0], &code, revision - 1).await? {
            events.splice(..0, batch.events.iter().map(|event| Hex(event.encode_to_vec())));
            revision -= 1;
        }
        rooms.push(RestoredRoom { code, snapshots, events });
    }
    Ok(rooms)
}

/// The first snapshot or batch of events that a watcher at `after_revision` receives.
async fn first_after(
    node: &mut RoomsClient<Channel>,
    room: &str,
    after_revision: u64,
) -> anyhow::Result<Kind> {
    let request = WatchRequest {
        cluster_id: Vec::new(),
        room: room.to_owned(),
        after_revision,
        level: FeatureLevel::CURRENT.0,
    };
    let mut stream = node.watch(request).await?.into_inner();
    loop {
        let message = stream.message().await?.context("the node ended the stream")?;
        if let Some(kind @ (Kind::Snapshot(_) | Kind::Events(_))) = message.kind {
            return Ok(kind);
        }
    }
}
