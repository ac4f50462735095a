//! A node inside the test, whose catalog and disk the test can reach, and calls that suit any node.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use clap::Parser;
use jam_api::config::CommandLine;
use jam_cluster::node::observer::NodeObserver;
use jam_engine::group::shard::Group;
use jam_proto::library::{Item, Library};
use jam_proto::shard::Shard;
use jam_proto::wire::v1::sources_client::SourcesClient;
use jam_proto::wire::v1::{LibraryStatus, LibraryStatusRequest, ScanRequest};
use jam_world::World;
use tempfile::TempDir;

use super::disk::{Fault, Share};
use crate::cluster::{channel, wait};

pub struct Node {
    pub address: String,
    pub disk: Arc<Share>,
    group: Group,
    _data: TempDir,
}

impl Node {
    /// Returns after the first scan.
    pub async fn start(flags: &[&str]) -> Self {
        let node = Self::start_with(Fault::None, flags).await;
        until(&node.address, |status| !status.scanning).await;
        node
    }

    pub async fn start_with(fault: Fault, flags: &[&str]) -> Self {
        let (data, disk) = (tempfile::tempdir().expect("a folder"), Arc::<Share>::default());
        disk.set(fault);
        let address = format!("127.0.0.1:{}", jam_testkit::free_ports(1).expect("a port")[0]);
        let (peers, folder) = (format!("1={address}"), data.path().to_str().expect("UTF-8"));
        let line = ["jamd", "--id=1", "--listen", &address, "--peers", &peers, "--data", folder];
        let line = CommandLine::try_parse_from(line.iter().chain(flags)).expect("valid flags");
        let startup = line.check(&*disk).expect("valid settings");
        let started = Arc::new(OnceLock::<Group>::new());
        let set = started.clone();
        let observer = NodeObserver {
            started: Arc::new(move |group, _| drop(set.set(group.clone()))),
            ..NodeObserver::default()
        };
        let (world, never) =
            (World { disk: disk.clone(), ..World::real() }, Box::pin(std::future::pending()));
        tokio::spawn(jam_cluster::node::run(startup, world, observer, None, None, never));
        let group = wait("a started node", async || started.get().cloned()).await;
        Self { address, disk, group, _data: data }
    }

    pub async fn scan(&self) -> LibraryStatus {
        scan(&self.address).await
    }

    pub fn state(&self) -> Shard {
        self.group.read(Shard::clone)
    }

    pub fn library(&self) -> Library {
        self.group.read(|state| state.library().clone())
    }

    /// The items that have a file, by its path.
    pub fn items(&self) -> BTreeMap<String, Arc<Item>> {
        let path = |item: &Item| {
            String::from_utf8_lossy(&item.details().file.expect("a file").path).into_owned()
        };
        self.library()
            .items()
            .filter(|it| !it.is_missing)
            .map(|it| (path(it), it.clone()))
            .collect()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.disk.set(Fault::None);
    }
}

pub async fn until(address: &str, holds: impl Fn(&LibraryStatus) -> bool) -> LibraryStatus {
    let client = SourcesClient::new(channel(address));
    wait("a status of the library", async || {
        Some(client.clone().status(LibraryStatusRequest {}).await.ok()?.into_inner()).filter(&holds)
    })
    .await
}

pub async fn scan(address: &str) -> LibraryStatus {
    SourcesClient::new(channel(address)).scan(ScanRequest::default()).await.expect("a scan");
    until(address, |status| !status.scanning).await
}

/// The reasons by path.
pub fn skipped(status: &LibraryStatus) -> BTreeMap<&str, &str> {
    let files = status.sources.iter().flat_map(|source| &source.skipped_files);
    files.map(|file| (file.path.as_str(), file.reason.as_str())).collect()
}
