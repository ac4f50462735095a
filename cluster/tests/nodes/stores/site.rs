//! A cluster with small caches, and its song store: a folder or MinIO.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::calls::metric_value;
use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, Ran, Running};
use crate::stored_songs::{CACHE_BYTES, song, song_file};

pub const SECRET: &str = "dummy-secret";

pub struct Store {
    minio: Option<Running>,
    folder: TempDir,
    pub flag: String,
    variables: Vec<String>,
}

impl Store {
    pub fn folder() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        fs::create_dir(folder.path().join("bucket")).expect("a folder");
        let flag = format!("--songs-store=file://{}/bucket", folder.path().display());
        Self { minio: None, folder, flag, variables: Vec::new() }
    }

    pub async fn minio() -> Self {
        let mut store = Self::folder();
        // Only for its free port and its HTTP client.
        let port = Cluster::of_nodes(1, &[]);
        let address = port.address(1);
        let mut minio = Command::new("minio");
        minio.args(["server", "--quiet", "--address", &address]).arg(store.folder.path());
        minio.env("HOME", store.folder.path()).stdout(Stdio::null());
        minio.envs([("MINIO_ROOT_USER", "dummy"), ("MINIO_ROOT_PASSWORD", SECRET)]);
        minio
            .envs(["MINIO_UPDATE", "MINIO_BROWSER", "MINIO_CALLHOME_ENABLE"].map(|it| (it, "off")));
        store.minio = Some(Running(minio.spawn().expect("minio; scripts/test installs it")));
        let is_ready = || port.page(1, "/minio/health/cluster").starts_with("HTTP/1.1 200");
        wait("MinIO", async || is_ready().then_some(())).await;
        store.flag = "--songs-store=s3://bucket".to_owned();
        store.variables = vec![
            "--ignore-environment".to_owned(),
            format!("AWS_ENDPOINT=http://{address}"),
            "AWS_ACCESS_KEY_ID=dummy".to_owned(),
            format!("AWS_SECRET_ACCESS_KEY={SECRET}"),
        ];
        store
    }

    /// MinIO hangs.
    pub fn set_down(&self, is_down: bool) {
        let minio = self.minio.as_ref().expect("MinIO");
        let signal = if is_down { Signal::STOP } else { Signal::CONT };
        kill_process(Pid::from_child(&minio.0), signal).expect("it runs");
    }

    pub fn object(&self, number: u32) -> PathBuf {
        song_file(&self.folder.path().join("bucket"), number)
    }

    /// Starts a node with this store.
    pub fn run(&self, cluster: &mut Cluster, node: usize) {
        cluster.set_launcher(node, &Vec::from_iter(self.variables.iter().map(String::as_str)));
        cluster.set_flags(node, &[&self.flag]);
        cluster.run(node);
    }

    pub async fn cluster(&self, size: usize, flags: &[&str]) -> (Cluster, Jam) {
        let mut cluster =
            Cluster::of_nodes(size, &[&["--songs-cache-mb=1", "--packs-mb=1"], flags].concat());
        (1..=size).for_each(|node| self.run(&mut cluster, node));
        let jam = Jam::at(&cluster, &cluster.up());
        jam.all_ready().await;
        (cluster, jam)
    }
}

/// Writes a song where `jam` runs, and returns the file's name.
pub fn file(jam: &Jam, number: u32) -> String {
    let name = format!("{number}.wav");
    fs::write(jam.path(&name), song(number)).expect("a file");
    name
}

/// Repeats the command while the mirror is incomplete or the nodes elect.
pub async fn set_home(jam: &Jam, home: &str) {
    wait("the setting", async || {
        let Ran { code, stderr, .. } = jam.run(&["cluster", "settings", "songs-home", home]);
        eprint!("{stderr}");
        (code == 0).then_some(())
    })
    .await;
}

pub fn metric(cluster: &Cluster, node: usize, name: &str) -> f64 {
    metric_value(&cluster.page(node, "/metrics"), name).expect("the metric")
}

pub async fn until(what: &str, holds: &dyn Fn() -> bool) {
    wait(what, async || holds().then_some(())).await;
}

pub async fn expect_small_caches(cluster: &Cluster, nodes: &[usize]) {
    let is_small = |node: &usize| metric(cluster, *node, "jam_songs_bytes") <= CACHE_BYTES;
    until("evictions", &|| nodes.iter().all(is_small)).await;
}

/// Waits until `jam cluster check` reports a problem with the store for so many nodes.
pub async fn expect_problems(jam: &Jam, count: usize) {
    let found =
        || jam.lines(&["cluster", "check"]).iter().filter(|it| it["kind"] == "store_fails").count();
    until("the findings", &|| found() == count).await;
}
