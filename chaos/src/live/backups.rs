//! Takes backups throughout a run, restores each into a new cluster, and records what that cluster
//! contains.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use jam_world::World;
use serde_json::Value;
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::machine::journal::{Journal, MARK};
use super::managed_node::{ManagedNode, NodeOptions};
use crate::harness::cluster::{free_ports, program};
use crate::history::{Restore, Restored, What};
use crate::promises::sometimes;
use crate::workload::fetch::kept;
use crate::workload::{WorkloadContext, restored};

/// The pause before each backup.
const PAUSE: Duration = Duration::from_secs(1);
/// The size of a restored cluster.
const NODES: usize = 3;

/// The operator who takes the backups.
pub struct Backups {
    /// The context of the run.
    pub context: WorkloadContext,
    /// The value of `jam --connect-to`, which routes backups over the links that faults break.
    pub detours: String,
    /// The folder for the backups and the new clusters.
    pub dir: PathBuf,
    /// The folder of `jam` and `jamd`.
    pub bin: PathBuf,
    /// Records what must be undone after the run.
    pub journal: Arc<Journal>,
}

impl Backups {
    /// Takes and restores backups until the clients stop. It rotates through the destinations (a
    /// file, a folder and an object store) and through the nodes.
    ///
    /// # Errors
    /// If a process can't be started.
    pub async fn run(self) -> anyhow::Result<()> {
        let recorder = &self.context.recorder;
        let servers = &self.context.addresses;
        std::fs::create_dir_all(self.dir.join("store"))?;
        let root = self.dir.display();
        let destinations =
            [format!("{root}/file.jam"), format!("{root}/folder/"), format!("file://{root}/store")];

        for round in 0_usize.. {
            if recorder.now_ns() >= self.context.until_ns {
                break;
            }
            sleep(PAUSE).await;

            let destination = &destinations[round % destinations.len()];
            let server = &servers[round / destinations.len() % servers.len()];
            let began_ns = recorder.now_ns();
            let songs = recorder.look(kept);

            let flags = ["--servers", server, "--connect-to", &self.detours, "--deadline", "3"];
            let reply =
                self.jam(&[&["backup", destination, "--songs"], &flags[..]].concat()).await?;
            let Some(index) = reply["index"].as_u64() else {
                recorder.sometimes(sometimes::BACKUP_FAILED);
                continue;
            };

            // The folder of a failed restore is kept for inspection.
            let dir = self.dir.join(round.to_string());
            let restored = self.restore(destination, &dir, &songs).await;
            let restored = restored.map_err(|error| format!("{error:#}; see {}", dir.display()));
            if restored.is_ok() {
                recorder.sometimes(sometimes::BACKUP_RESTORED);
                std::fs::remove_dir_all(dir)?;
            }
            recorder.note(What::Restore(Box::new(Restore { began_ns, index, restored })));
        }
        Ok(())
    }

    /// Runs `jam cluster …`, and returns its last line of JSON.
    async fn jam(&self, words: &[&str]) -> anyhow::Result<Value> {
        let mut jam = program(self.bin.join("jam"));
        jam.args(["--json", "cluster"]).args(words).arg("--state-dir").arg(self.dir.join("home"));
        jam.env(MARK, self.journal.mark());

        let output = spawn_blocking(move || jam.output()).await?.context("can't start jam")?;
        let text = String::from_utf8_lossy(&output.stdout);
        serde_json::from_str(text.lines().last().unwrap_or_default())
            .with_context(|| format!("jam {words:?}: {}", String::from_utf8_lossy(&output.stderr)))
    }

    /// Restores a backup into a new cluster in `dir`, starts that cluster, and inspects it.
    async fn restore(
        &self,
        backup: &str,
        dir: &Path,
        songs: &BTreeSet<Vec<u8>>,
    ) -> anyhow::Result<Restored> {
        let addresses: Vec<String> =
            free_ports(NODES)?.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        let mut nodes = self.create_nodes(dir, &addresses)?;

        let data = nodes[0].data();
        let reply = self.jam(&["restore", backup, "--data", &data.to_string_lossy()]).await?;
        ensure!(reply["error"].is_null(), "{}", reply["error"]["message"]);

        for node in &mut nodes {
            node.start()?;
        }
        restored::inspect(&World::real(), &addresses, songs).await
    }

    /// Creates one node for each address, without starting it.
    fn create_nodes(&self, dir: &Path, addresses: &[String]) -> anyhow::Result<Vec<ManagedNode>> {
        let options = NodeOptions {
            dir,
            bin: &self.bin,
            volumes: false,
            clocks: false,
            planted: None,
            journal: &self.journal,
        };
        let peers: Vec<String> = (1_u64..)
            .zip(addresses)
            .map(|(node_id, address)| format!("{node_id}={address}"))
            .collect();

        let mut nodes = Vec::new();
        for (node_id, address) in (1_u64..).zip(addresses) {
            let flags = vec![
                format!("--id={node_id}"),
                format!("--listen={address}"),
                format!("--peers={}", peers.join(",")),
                "--renditions=none".to_owned(),
                "--election-ms=250..400".to_owned(),
            ];
            nodes.push(ManagedNode::new(node_id, flags, &options)?);
        }
        Ok(nodes)
    }
}
