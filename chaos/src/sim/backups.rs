//! Takes a backup of the simulated cluster, founds a new cluster on it, and writes down what that
//! cluster has.
//!
//! All three new nodes run in one process on a spare machine, which nobody breaks. The backup is
//! written by the code that `jam` uses. That works on real files, so they are copied to the
//! simulated disk afterwards.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use futures_util::future::select_all;
use jam_backup::{State, StateReader, seed_writer};
use jam_cluster::config::Config;
use jam_cluster::node::observer::NodeObserver;
use jam_cluster::raft::handle::Timing;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::{BackupSongsRequest, BackupStateRequest};
use jam_world::World;
use tempfile::TempDir;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;

use super::disk::Disk;
use super::hosts::SimHosts;
use super::machine::Machine;
use super::node::{PORT, base_config};
use crate::history::{Restore, Restored, What};
use crate::promises::sometimes::{BACKUP_FAILED, BACKUP_RESTORED};
use crate::workload::fetch::kept;
use crate::workload::{Nodes, WorkloadContext, restored};

/// The name of the spare machine.
pub const SPARE: &str = "spare";
const NODES: u16 = 3;
/// Before each backup.
const PAUSE: Duration = Duration::from_secs(1);
const BACKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// The operator who takes the backups.
pub struct Backups {
    machine: Machine,
    context: WorkloadContext,
    timing: Timing,
    rounds: usize,
}

impl Backups {
    /// One who works at `machine`, and gives the new nodes this `timing`.
    pub fn new(machine: Machine, context: WorkloadContext, timing: Timing) -> Self {
        Self { machine, context, timing, rounds: 0 }
    }

    /// Begins the next round on an empty disk, if the last one is over and the clients don't rest
    /// yet. The nodes take turns.
    ///
    /// # Errors
    /// If the process can't be started.
    pub fn go_on(&mut self, sim_hosts: &mut SimHosts) -> anyhow::Result<()> {
        if sim_hosts.is_running(SPARE) || self.context.recorder.now_ns() >= self.context.until_ns {
            return Ok(());
        }
        self.machine.disk().wipe();
        self.rounds += 1;
        let (machine, context) = (self.machine.clone(), self.context.clone());
        let round = Round { world: machine.world(), machine, context, timing: self.timing };
        sim_hosts.start(SPARE, round.run(self.rounds))
    }
}

/// One backup and its restore.
struct Round {
    machine: Machine,
    world: World,
    context: WorkloadContext,
    timing: Timing,
}

impl Round {
    async fn run(self, turn: usize) {
        sleep(PAUSE).await;
        let recorder = &self.context.recorder;
        let (began_ns, songs) = (recorder.now_ns(), recorder.look(kept));
        let node = Nodes::new(&self.world, &self.context.addresses, turn).current();
        let backed_up = timeout(BACKUP_TIMEOUT, back_up(node, self.machine.disk())).await;
        let index = match backed_up.context("no answer in time").flatten() {
            Ok(index) => index,
            Err(error) => {
                tracing::warn!("a backup failed: {error:#}");
                return recorder.sometimes(BACKUP_FAILED);
            }
        };
        let restored = self.restore(&songs).await.map_err(|error| format!("{error:#}"));
        if restored.is_ok() {
            recorder.sometimes(BACKUP_RESTORED);
        }
        recorder.note(What::Restore(Box::new(Restore { began_ns, index, restored })));
    }

    async fn restore(&self, songs: &BTreeSet<Vec<u8>>) -> anyhow::Result<Restored> {
        let ports: BTreeMap<u64, u16> = (1..).zip(PORT..PORT + NODES).collect();
        let address = |port| format!("{SPARE}:{port}");
        let peers: BTreeMap<_, _> = ports.iter().map(|(at, port)| (*at, address(*port))).collect();
        let node = |(&place, &port)| {
            self.machine.disk().install_folder(&data(place));
            let config = Config {
                listen: SocketAddr::from(([0, 0, 0, 0], port)),
                advertise: address(port),
                ..base_config(place, data(place), peers.clone(), self.timing)
            };
            let for_ever = Box::pin(std::future::pending());
            let world = self.world.clone();
            jam_cluster::node::run(config, world, NodeObserver::default(), None, for_ever)
        };
        let addresses: Vec<String> = peers.values().cloned().collect();
        tokio::select! {
            biased;
            (ended, ..) = select_all(ports.iter().map(node)) => bail!("a new node ended: {ended:?}"),
            restored = restored::inspect(&self.world, &addresses, songs) => restored,
        }
    }
}

fn data(place: u64) -> PathBuf {
    PathBuf::from(format!("/jam/{place}"))
}

/// Makes the first node's data folder of a backup with songs. Answers the backup's log index.
async fn back_up(node: Channel, disk: &Disk) -> anyhow::Result<u64> {
    let mut cluster = ClusterClient::new(node);
    let state = download_state(&mut cluster).await?;
    // Its name is drawn from the seed, and two runs of one seed must not meet.
    let folder = TempDir::with_prefix(format!("jam-sim-{}-", std::process::id()))?;
    let (index, mut writer) = (state.head.index, seed_writer(folder.path())?);
    let songs = writer.lacking(&state).iter().map(|(id, _)| id.to_wire()).collect();
    let mut pieces = cluster.backup_songs(BackupSongsRequest { songs }).await?.into_inner();
    while let Some(piece) = pieces.message().await? {
        writer.add(&piece)?;
    }
    ensure!(writer.lacking(&state).is_empty(), "the node did not give all songs");
    writer.finish(state)?;
    install(folder.path(), disk, &data(1))?;
    Ok(index)
}

async fn download_state(cluster: &mut ClusterClient<Channel>) -> anyhow::Result<State> {
    let request = BackupStateRequest { whole_log: false };
    let mut pieces = cluster.backup_state(request).await?.into_inner();
    let mut reader = StateReader::default();
    loop {
        let piece = pieces.message().await?.context("the state has no end")?;
        if let Some(state) = reader.add(piece)? {
            return Ok(state);
        }
    }
}

/// Copies a real folder to a simulated disk, in the same order on every machine.
fn install(folder: &Path, disk: &Disk, to: &Path) -> std::io::Result<()> {
    disk.install_folder(to);
    let names = std::fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name()));
    for name in names.collect::<std::io::Result<BTreeSet<_>>>()? {
        let (from, to) = (folder.join(&name), to.join(&name));
        match from.is_dir() {
            true => install(&from, disk, &to)?,
            false => disk.install_file(&to, &std::fs::read(from)?),
        }
    }
    Ok(())
}
