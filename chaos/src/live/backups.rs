//! Takes backups all through a run, founds a new cluster on each, and writes down what that cluster
//! has.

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

const PAUSE: Duration = Duration::from_secs(1);
const NODES: usize = 3;

/// The operator who takes the backups.
pub struct Backups {
    /// The run.
    pub context: WorkloadContext,
    /// As `jam --connect-to`: backups go over the links that break.
    pub detours: String,
    /// For the backups and the new clusters.
    pub dir: PathBuf,
    /// Where `jam` and `jamd` are.
    pub bin: PathBuf,
    /// What must be undone.
    pub journal: Arc<Journal>,
}

impl Backups {
    /// Goes on until the clients rest. A file, a folder and a store take turns, and so do the
    /// nodes.
    ///
    /// # Errors
    /// If a process can't be started.
    pub async fn run(self) -> anyhow::Result<()> {
        let (recorder, servers) = (&self.context.recorder, &self.context.addresses);
        std::fs::create_dir_all(self.dir.join("store"))?;
        let here = self.dir.display();
        let places =
            [format!("{here}/file.jam"), format!("{here}/folder/"), format!("file://{here}/store")];
        for round in (0..).take_while(|_| recorder.now_ns() < self.context.until_ns) {
            sleep(PAUSE).await;
            let (place, server) = (&places[round % 3], &servers[round / 3 % servers.len()]);
            let (began_ns, songs) = (recorder.now_ns(), recorder.look(kept));
            let reach = ["--servers", server, "--connect-to", &self.detours, "--deadline", "3"];
            let said = self.jam(&[&["backup", place, "--songs"], &reach[..]].concat()).await?;
            let Some(index) = said["index"].as_u64() else {
                recorder.sometimes(sometimes::BACKUP_FAILED);
                continue;
            };
            let dir = self.dir.join(round.to_string());
            let restored = self.restore(place, &dir, &songs).await;
            let restored = restored.map_err(|error| format!("{error:#}; see {}", dir.display()));
            if restored.is_ok() {
                recorder.sometimes(sometimes::BACKUP_RESTORED);
                std::fs::remove_dir_all(dir)?;
            }
            recorder.note(What::Restore(Box::new(Restore { began_ns, index, restored })));
        }
        Ok(())
    }

    /// The last line of `jam cluster …`.
    async fn jam(&self, words: &[&str]) -> anyhow::Result<Value> {
        let mut jam = program(self.bin.join("jam"));
        jam.args(["--json", "cluster"]).args(words).arg("--state-dir").arg(self.dir.join("home"));
        jam.env(MARK, self.journal.mark());
        let output = spawn_blocking(move || jam.output()).await?.context("can't start jam")?;
        let text = String::from_utf8_lossy(&output.stdout);
        serde_json::from_str(text.lines().last().unwrap_or_default())
            .with_context(|| format!("jam {words:?}: {}", String::from_utf8_lossy(&output.stderr)))
    }

    async fn restore(
        &self,
        place: &str,
        dir: &Path,
        songs: &BTreeSet<Vec<u8>>,
    ) -> anyhow::Result<Restored> {
        let addresses: Vec<String> =
            free_ports(NODES)?.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        let mut nodes = self.nodes(dir, &addresses)?;
        let said =
            self.jam(&["restore", place, "--data", &nodes[0].data().to_string_lossy()]).await?;
        ensure!(said["error"].is_null(), "{}", said["error"]["message"]);
        nodes.iter_mut().try_for_each(ManagedNode::start)?;
        restored::inspect(&World::real(), &addresses, songs).await
    }

    fn nodes(&self, dir: &Path, addresses: &[String]) -> anyhow::Result<Vec<ManagedNode>> {
        let (bin, journal) = (self.bin.as_path(), &self.journal);
        let options =
            NodeOptions { dir, bin, volumes: false, clocks: false, planted: None, journal };
        let peers: Vec<String> =
            (1..).zip(addresses).map(|(place, at): (u64, _)| format!("{place}={at}")).collect();
        let node = |(place, address): (u64, &String)| {
            let flags = vec![
                format!("--id={place}"),
                format!("--listen={address}"),
                format!("--peers={}", peers.join(",")),
                "--renditions=none".to_owned(),
                "--election-ms=250..400".to_owned(),
            ];
            ManagedNode::new(place, flags, &options)
        };
        (1..).zip(addresses).map(node).collect()
    }
}
