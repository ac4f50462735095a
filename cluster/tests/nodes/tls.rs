//! Nodes that authenticate each other by certificates, and clients that connect over TLS.

use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use jam_certs::{Authority, certificates};
use jam_link::tls::{Connector, Trust};
use jam_link::{Address, Options, connect};
use jam_proto::command::Command;
use jam_proto::wire::v1::ClusterStatusRequest;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_world::World;
use rustix::process::Signal;
use tempfile::TempDir;

use crate::cluster::{Cluster, Session, create, wait};
use crate::jam::Jam;
use crate::peer_ports;
use crate::ports::free_ports;

pub const DAY: Duration = Duration::from_secs(24 * 3600);

/// The files of a private cluster.
pub struct Files {
    folder: TempDir,
    authority: Authority,
}

impl Files {
    pub fn new() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let name = "home".parse().expect("a name");
        let (authority, kept) = Authority::make(name, SystemTime::now()).expect("a CA");
        std::fs::write(folder.path().join("ca"), kept.certificate).expect("a file");
        std::fs::write(folder.path().join("token"), "a-token-that-only-nodes-know")
            .expect("a file");
        Self { folder, authority }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Issues a certificate for a node, replacing its current one.
    pub fn issue(&self, node: usize, lifetime: Duration) {
        let hosts = ["127.0.0.1".to_owned()];
        let issued = self.authority.issue(node as u64, &hosts, lifetime, SystemTime::now());
        let pair = issued.expect("a certificate").pair;
        std::fs::write(self.path(&format!("{node}.key")), pair.key).expect("a file");
        std::fs::write(self.path(&format!("{node}.cert")), pair.certificate).expect("a file");
    }

    /// A world for this machine that uses TLS and trusts the CA.
    pub fn world(&self) -> World {
        let authority = std::fs::read(self.path("ca")).expect("a file");
        let trust = Trust::Authorities(certificates(&authority).expect("a CA"));
        let trusting = trust.config(World::real().clock).expect("a CA");
        Connector::new(trusting, false).apply_to(World::real())
    }

    fn peer_flags(&self, node: usize) -> Vec<String> {
        let at = |name: &str| self.path(name).display().to_string();
        vec![
            format!("--peer-cert={}", at(&format!("{node}.cert"))),
            format!("--peer-key={}", at(&format!("{node}.key"))),
            format!("--peer-ca={}", at("ca")),
            "--cluster-name=home".to_owned(),
        ]
    }

    pub fn token_flag(&self) -> String {
        format!("--peer-token-file={}", self.path("token").display())
    }
}

fn set(cluster: &mut Cluster, node: usize, flags: &[Vec<String>]) {
    let flags = flags.concat();
    cluster.set_flags(node, &flags.iter().map(String::as_str).collect::<Vec<_>>());
}

/// The seconds until a node's certificate expires, according to its metrics.
fn left_secs(cluster: &Cluster, node: usize) -> Option<f64> {
    let page = cluster.page(node, "/metrics");
    let line = page
        .lines()
        .find(|line| line.starts_with("jam_tls_certificate_expires_seconds{kind=\"node\"}"))?;
    line.rsplit(' ').next()?.parse().ok()
}

#[tokio::test]
async fn a_cluster_changes_from_a_token_to_certificates_and_renews_one() {
    let (files, ports) = (Files::new(), free_ports(3));
    let mut cluster = Cluster::of_nodes(3, &[]);
    for node in 1..=3 {
        files.issue(node, 5 * DAY);
        set(&mut cluster, node, &[peer_ports::flags(node, &ports), vec![files.token_flag()]]);
        cluster.run(node);
    }
    let mut session = Session::open(&cluster, cluster.leader().await.0, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let optional = vec![files.token_flag(), "--peer-tls=optional".to_owned()];
    for flags in [optional, Vec::new()] {
        for node in 1..=3 {
            cluster.wait_until_all_ready().await;
            assert!(cluster.stop(node), "node {node} ends well");
            let certificates = files.peer_flags(node);
            set(
                &mut cluster,
                node,
                &[peer_ports::flags(node, &ports), certificates, flags.clone()],
            );
            cluster.run(node);
            cluster.wait_until_ready(node).await;
            let reply =
                session.send_until_known(&cluster, &room, Command::Play { entry: None }).await;
            assert_eq!(reply.rejection, None);
        }
    }
    cluster.wait_until_all_ready().await;

    // A certificate that does not match its key is ignored, and a valid one takes effect without a
    // restart.
    let before = left_secs(&cluster, 1).expect("a figure");
    assert!((1.0..=5.0 * 86_400.0).contains(&before), "{before}");
    let whole = std::fs::read(files.path("1.cert")).expect("a file");
    std::fs::write(files.path("1.cert"), &whole[..whole.len() / 4]).expect("a file");
    wait("a sentence in the log", async || {
        cluster.log(1).contains("keeping the previous one").then_some(())
    })
    .await;
    files.issue(1, 50 * DAY);
    wait("the new certificate", async || {
        left_secs(&cluster, 1).filter(|left| *left > 40.0 * 86_400.0)
    })
    .await;
    let reply = session.send_until_known(&cluster, &room, Command::Play { entry: None }).await;
    assert_eq!(reply.rejection, None);
}

#[tokio::test]
async fn a_node_with_a_certificate_of_another_ca_stays_out() {
    let (files, others, ports) = (Files::new(), Files::new(), free_ports(2));
    let mut cluster = Cluster::of_nodes(2, &[]);
    for (node, files) in [(1, &files), (2, &others)] {
        files.issue(node, DAY);
        set(&mut cluster, node, &[peer_ports::flags(node, &ports), files.peer_flags(node)]);
        cluster.run(node);
    }
    wait("a sentence in the log", async || {
        let log = cluster.log(1) + &cluster.log(2);
        log.contains("a CA that is not trusted here").then_some(())
    })
    .await;
    assert!(cluster.page(1, "/readyz").starts_with("HTTP/1.1 503"), "no cluster has formed");
}

#[tokio::test]
async fn clients_are_served_only_over_tls() {
    let (files, ports) = (Files::new(), free_ports(1));
    files.issue(1, DAY);
    let mut cluster = Cluster::of_nodes(1, &[]);
    let pair = vec![
        format!("--cert={}", files.path("1.cert").display()),
        format!("--key={}", files.path("1.key").display()),
    ];
    set(&mut cluster, 1, &[peer_ports::flags(1, &ports), pair]);
    cluster.run(1);

    let world = files.world();
    let address = Address::parse(&cluster.address(1)).expect("an address");
    wait("a leader", async || {
        let channel = connect(&world, &address, Options::default()).await.ok()?;
        let status = ClusterClient::new(channel).status(ClusterStatusRequest {}).await.ok()?;
        (status.get_ref().leader == 1).then_some(())
    })
    .await;

    assert!(cluster.status(1).await.is_err(), "without TLS nothing is answered");
    let page = cluster.page(1, "/");
    assert!(page.starts_with("HTTP/1.1 400") && page.contains("use https://"), "{page}");

    let jam = Jam::at(&cluster, &[1]);
    std::fs::write(jam.path("password"), "correct horse").expect("a file");
    for words in [&["rooms"][..], &["login", "ann", "--password-file", "password"]] {
        let (_, message) = jam.refusal(words);
        assert!(message.contains("use https://"), "{message}");
    }
}

/// A node does not poll its certificates before its cluster has formed, so only the signal can
/// explain the reload.
#[tokio::test]
async fn sighup_reloads_certificates_and_never_stops_a_node() {
    let (files, ports) = (Files::new(), free_ports(2));
    let mut cluster = Cluster::of_nodes(2, &[]);
    for node in 1..=2 {
        files.issue(node, DAY);
        set(&mut cluster, node, &[peer_ports::flags(node, &ports), files.peer_flags(node)]);
    }
    let hang_up = async |cluster: &Cluster, count| {
        cluster.signal(1, Signal::HUP);
        wait("a reload", async || {
            (cluster.log(1).matches("SIGHUP").count() == count).then_some(())
        })
        .await;
    };
    cluster.run(1);
    wait("a start", async || cluster.page(1, "/livez").starts_with("HTTP").then_some(())).await;
    files.issue(1, 50 * DAY);
    hang_up(&cluster, 1).await;
    std::fs::write(files.path("1.cert"), "not a certificate").expect("a file");
    cluster.run(2);
    cluster.wait_until_ready(1).await;
    hang_up(&cluster, 2).await;
    assert!(left_secs(&cluster, 1) > Some(40.0 * 86_400.0));
    assert!(cluster.stop(1), "it ran until SIGTERM");
}
