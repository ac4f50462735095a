//! A cluster with clients at its leader, ready to be measured.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use futures_util::future::try_join_all;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::command::Kind;
use jam_proto::wire::v1::{
    ClusterStatusReply, ClusterStatusRequest, CreateRoom, Enqueue, SnapshotRequest,
};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::load::{Client, Job, dial, distribute};
use crate::harness::cluster::{LocalCluster, Wires};

const NODES: usize = 3;
/// A node that is at most this many log entries behind has caught up, as new ones arrive all the
/// time.
const CAUGHT_UP_ENTRIES: u64 = 1000;
/// The time that the nodes get to finish background work.
const SETTLE: Duration = Duration::from_secs(2);

/// Three nodes, a song, and clients.
pub struct Stage {
    /// The nodes. Declared before `dir`, so that they stop before their folder is deleted.
    pub cluster: LocalCluster,
    /// Where they keep their data.
    dir: TempDir,
    /// The node that was leader when the clients connected.
    pub leader: usize,
    /// A song that can be queued.
    pub track: Vec<u8>,
    /// The clients, each with a session at the leader. A run takes them and puts them back.
    pub clients: Vec<Client>,
    term: u64,
    rooms: u64,
}

impl Stage {
    /// Starts three nodes with `flags` and opens the clients' sessions.
    pub async fn start(song: &Path, clients: usize, flags: &[&str]) -> anyhow::Result<Self> {
        Self::start_on(Wires::OnePort, song, clients, flags).await
    }

    /// Like [`Self::start`], with a choice of ports and encryption.
    pub async fn start_on(
        wires: Wires,
        song: &Path,
        clients: usize,
        flags: &[&str],
    ) -> anyhow::Result<Self> {
        let dir = tempfile::tempdir().context("can't make a temporary folder")?;
        let mut cluster = LocalCluster::start_on(wires, dir.path(), NODES, flags)?;
        let leader = cluster.wait_for_leader()?;

        let room = cluster.jam(&["create", "Songs"])?;
        let room = room["room"].as_str().context("`jam create` names the room")?;
        let song = song.to_str().context("the song's path is not UTF-8")?;
        let added = cluster.jam(&["add", room, song])?;
        let track = added["track"].as_str().context("`jam add` names the track")?;
        let track = hex::decode(track).context("`jam add` names the track by its hash")?;

        let address = cluster.address(leader);
        let opened = (1..=clients).map(|id| Client::open(&cluster.world, &address, id as u128));
        let clients = try_join_all(opened).await?;

        let mut stage = Self { cluster, dir, leader, track, clients, term: 0, rooms: 0 };
        stage.term = stage.status().await?.term;
        Ok(stage)
    }

    /// Makes rooms that are paused and have one song each.
    pub async fn make_rooms(&mut self, count: usize) -> anyhow::Result<Vec<String>> {
        let first = self.rooms;
        self.rooms += count as u64;
        // An odd factor maps different numbers to different codes, far apart in the nodes' maps.
        let code = |number: u64| RoomCode::from_random(number.wrapping_mul(0x9E37_79B9_7F4A_7C15));
        let rooms: Vec<String> =
            (first..self.rooms).map(|number| code(number).as_str().to_owned()).collect();

        let create = || Kind::Create(CreateRoom { name: "Bench".into() });
        let jobs = rooms
            .iter()
            .map(|room| Job { room: room.clone(), commands: vec![create(), self.enqueue()] })
            .collect();
        self.distribute(jobs).await?;
        Ok(rooms)
    }

    /// Queues songs until `room`, which has one, has `entries`.
    pub async fn fill(&mut self, room: &str, entries: usize) -> anyhow::Result<()> {
        let jobs = (1..entries)
            .map(|_| Job { room: room.to_owned(), commands: vec![self.enqueue()] })
            .collect();
        self.distribute(jobs).await
    }

    /// Runs the jobs, spread over the clients.
    pub(super) async fn distribute(&mut self, jobs: Vec<Job>) -> anyhow::Result<()> {
        self.clients = distribute(std::mem::take(&mut self.clients), jobs).await?;
        Ok(())
    }

    fn enqueue(&self) -> Kind {
        Kind::Enqueue(Enqueue { track: self.track.clone(), next: false, ..Default::default() })
    }

    /// Builds a snapshot on every node and waits for the nodes to go idle, so that memory can be
    /// compared. It also waits beforehand, because a node that is building a snapshot ignores a
    /// request for another.
    pub async fn settle(&self) -> anyhow::Result<()> {
        tokio::time::sleep(SETTLE).await;
        for node in self.cluster.running() {
            let channel = dial(&self.cluster.world, &self.cluster.address(node)).await?;
            let mut cluster = ClusterClient::new(channel);
            cluster.snapshot(SnapshotRequest {}).await.context("no snapshot")?;
        }
        tokio::time::sleep(SETTLE).await;
        Ok(())
    }

    /// The cluster's status according to the initial leader.
    pub async fn status(&self) -> anyhow::Result<ClusterStatusReply> {
        let channel = dial(&self.cluster.world, &self.cluster.address(self.leader)).await?;
        let mut cluster = ClusterClient::new(channel);
        Ok(cluster.status(ClusterStatusRequest {}).await?.into_inner())
    }

    /// The number of new terms since the start, which includes elections that nobody won.
    pub async fn leader_changes(&self) -> anyhow::Result<u64> {
        let now = self.status().await?.term;
        ensure!(now >= self.term, "the term went from {} to {now}", self.term);
        Ok(now - self.term)
    }

    /// The number of nodes, whether up or down.
    pub fn nodes(&self) -> usize {
        NODES
    }

    /// Whether a node is up and has applied nearly all that the leader has.
    pub async fn has_caught_up(&self, node: usize) -> anyhow::Result<bool> {
        let on_node = self.applied(node).await?;
        // If the leader does not say what it has applied, no node counts as caught up.
        let on_leader = self.applied(self.leader).await?.unwrap_or(u64::MAX);
        Ok(on_node.is_some_and(|applied| applied + CAUGHT_UP_ENTRIES >= on_leader))
    }

    /// The last log index that a node has applied, if it is up.
    pub async fn applied(&self, node: usize) -> anyhow::Result<Option<u64>> {
        let status = self.status().await?;
        let found = status.nodes.iter().find(|found| found.place == node as u64 && found.alive);
        Ok(found.map(|found| found.applied))
    }

    /// The last log index that the initial leader has purged, and so can only send in a snapshot.
    pub async fn purged(&self) -> anyhow::Result<u64> {
        self.gauge("jam_purged_index").await
    }

    /// Reads a metric without labels from the initial leader.
    pub async fn gauge(&self, name: &str) -> anyhow::Result<u64> {
        let mut stream = TcpStream::connect(self.cluster.address(self.leader)).await?;
        stream
            .write_all(b"GET /metrics HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: close\r\n\r\n")
            .await?;

        let mut page = String::new();
        stream.read_to_string(&mut page).await?;
        let figure = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        Ok(figure.with_context(|| format!("/metrics lacks {name}"))?.trim().parse()?)
    }

    /// Where a node keeps its data.
    pub fn data(&self, node: usize) -> PathBuf {
        self.dir.path().join(format!("node{node}"))
    }

    /// What a node has logged so far.
    pub fn log(&self, node: usize) -> anyhow::Result<String> {
        let path = self.dir.path().join(format!("node{node}.log"));
        std::fs::read_to_string(&path).with_context(|| format!("can't read {}", path.display()))
    }
}
