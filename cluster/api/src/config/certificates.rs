//! The certificates of a node's ports, loaded from the files that the flags name.
//!
//! The files are polled, so that a certificate can be renewed without a restart. If a new
//! certificate can't be used, the previous one stays in use and an error is logged.

mod files;

use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, anyhow};
use jam_certs::{Contents, NodeName, Pair, certificates};
use jam_engine::metrics::Page;
use jam_link::tls::{Acceptor, Connector, NodeConfigs, NodeIdentity, server_config};
use jam_trust::{Trust, peer_configs};
use jam_world::World;
use jam_world::system::Signal;
use prometheus::{GaugeVec, Opts};
use rustls::ServerConfig;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::config::{Config, NodeTlsFiles, PairFiles};
use files::{Files, LoadedCertificate, Validity};

/// How often the files are checked for changes.
const RELOAD_EVERY: Duration = Duration::from_secs(10);

/// The certificates of a node. Without any, nothing is encrypted.
#[derive(Default)]
pub struct Certificates {
    clients: Option<ClientPort>,
    nodes: Option<PeerPort>,
}

/// The TLS state of the port for clients.
struct ClientPort {
    files: Files,
    acceptor: Arc<Acceptor>,
}

/// The TLS state of the port for other nodes, and of the connections to them.
struct PeerPort {
    files: Files,
    rule: PeerRule,
    acceptor: Arc<Acceptor>,
    connector: Arc<Connector>,
}

/// How a node checks its own certificate and those of its peers.
struct PeerRule {
    flags: NodeTlsFiles,
    node_id: u64,
    /// Of a node that was set up by `--found` or `--join`. Any other trusts `--peer-ca`.
    trust: Option<Arc<Trust>>,
}

impl Certificates {
    /// Reads the files that the flags name.
    ///
    /// # Errors
    /// One of the files can't be used.
    pub fn open(world: &World, config: &Config, trust: Option<Arc<Trust>>) -> anyhow::Result<Self> {
        let tls = &config.access.tls;
        let clients = tls.clients.as_ref().map(|pair| ClientPort::open(world, pair));
        let rule =
            tls.nodes.clone().map(|flags| PeerRule { flags, node_id: config.node_id, trust });
        let nodes = rule.map(|rule| PeerPort::open(world, rule));
        Ok(Self { clients: clients.transpose()?, nodes: nodes.transpose()? })
    }

    /// Reads the files as [`Self::open`] does. That needs no trust in other machines.
    pub fn check(world: &World, config: &Config) -> anyhow::Result<()> {
        Self::open(world, config, None).map(drop)
    }

    /// The TLS acceptor for clients, if their port is encrypted.
    pub fn for_clients(&self) -> Option<Arc<Acceptor>> {
        self.clients.as_ref().map(|port| port.acceptor.clone())
    }

    /// The TLS acceptor for other nodes, if their port is encrypted.
    pub fn for_nodes(&self) -> Option<Arc<Acceptor>> {
        self.nodes.as_ref().map(|port| port.acceptor.clone())
    }

    /// Makes `world` encrypt its connections to other nodes, if this node has a peer certificate.
    #[must_use]
    pub fn apply_to(&self, world: World) -> World {
        match &self.nodes {
            Some(port) => port.connector.clone().apply_to(world),
            None => world,
        }
    }

    /// Reloads changed files periodically, for as long as the node runs.
    pub async fn run(self: Arc<Self>, world: World) {
        loop {
            sleep(RELOAD_EVERY).await;
            self.reload(&world).await;
        }
    }

    /// Also reloads the files at each signal, until the result is dropped.
    pub fn reload_on(self: Arc<Self>, mut hangups: Signal, world: World) -> JoinSet<()> {
        JoinSet::from_iter([async move {
            while hangups.recv().await.is_some() {
                self.reload(&world).await;
                tracing::info!(
                    "SIGHUP: checked for new certificates; other settings need a restart"
                );
            }
        }])
    }

    /// Loads the files that have changed, off the threads that serve clients.
    pub async fn reload(self: &Arc<Self>, world: &World) {
        let certificates = self.clone();
        let task_world = world.clone();
        let reloaded = world.blocking(move || certificates.reload_blocking(&task_world)).await;
        if let Err(error) = reloaded {
            tracing::warn!(%error, "could not check the certificates");
        }
    }

    fn reload_blocking(&self, world: &World) {
        if let Some(port) = &self.clients {
            port.reload(world);
        }
        if let Some(port) = &self.nodes {
            port.reload(world);
        }
    }

    /// The seconds until the first certificate expires, or `None` if the node has no certificates.
    pub fn secs_until_first_expiry(&self) -> Option<i64> {
        self.validities().map(|validity| validity.left_secs).min()
    }

    /// Whether no certificate expires soon.
    pub(crate) fn are_fresh(&self) -> bool {
        !self.validities().any(|validity| validity.expires_soon())
    }

    fn validities(&self) -> impl Iterator<Item = Validity> {
        let client_files = self.clients.as_ref().map(|port| &port.files);
        let peer_files = self.nodes.as_ref().map(|port| &port.files);
        client_files.into_iter().chain(peer_files).flat_map(Files::validities)
    }

    /// Adds the lifetime and the remaining validity of each certificate to the metrics page.
    pub fn write_metrics(&self, page: &mut Page) {
        let gauge = |name: &str, help: &str| {
            GaugeVec::new(Opts::new(name, help), &["kind"])
                .expect("the name and the label are valid")
        };
        let left = gauge(
            "jam_tls_certificate_expires_seconds",
            "Seconds until a certificate of this node ends; negative: since then.",
        );
        let lifetime = gauge(
            "jam_tls_certificate_lifetime_seconds",
            "Seconds from the start to the end of a certificate of this node.",
        );

        for Validity { kind, left_secs, lifetime_secs } in self.validities() {
            left.with_label_values(&[kind]).set(left_secs as f64);
            lifetime.with_label_values(&[kind]).set(lifetime_secs as f64);
        }

        page.add(&lifetime);
        page.add(&left);
    }
}

impl ClientPort {
    fn open(world: &World, pair: &PairFiles) -> anyhow::Result<Self> {
        let files = Files::open(world, "clients", [&pair.certificate, &pair.key])?;
        let parsed = parse_client_files(world, &files.texts());
        let (config, loaded) = files.name_in_error(parsed)?;
        files.set_loaded(loaded);

        let allows_plaintext = false;
        Ok(Self { files, acceptor: Arc::new(Acceptor::new(config, allows_plaintext)) })
    }

    fn reload(&self, world: &World) {
        self.files.reload(world, |texts| {
            let (config, loaded) = parse_client_files(world, texts)?;
            self.acceptor.replace(config);
            Ok(loaded)
        });
    }
}

impl PeerPort {
    fn open(world: &World, rule: PeerRule) -> anyhow::Result<Self> {
        let flags = &rule.flags;
        let paths = [&flags.pair.certificate, &flags.pair.key, &flags.authorities];
        let files = Files::open(world, "nodes", paths)?;
        let parsed = parse_peer_files(world, &rule, &files.texts());
        let (NodeConfigs { server, client }, loaded) = files.name_in_error(parsed)?;
        files.set_loaded(loaded);

        Ok(Self {
            files,
            acceptor: Arc::new(Acceptor::new(server, flags.allows_plaintext)),
            connector: Connector::new(client, flags.allows_plaintext),
            rule,
        })
    }

    fn reload(&self, world: &World) {
        self.files.reload(world, |texts| {
            let (NodeConfigs { server, client }, loaded) =
                parse_peer_files(world, &self.rule, texts)?;
            self.acceptor.replace(server);
            self.connector.replace(client);
            Ok(loaded)
        });
    }
}

/// Parses a certificate and its key, whether or not the certificate is valid today.
pub fn parse_at_any_date(certificate: &[u8], key: &[u8]) -> anyhow::Result<Pair> {
    let contents = Contents::parse(&certificates(certificate)?[0]);
    let last_secs = contents.map_or(0, |contents| contents.expires_unix.unsigned_abs());
    Ok(Pair::parse(certificate, key, UNIX_EPOCH + Duration::from_secs(last_secs))?)
}

/// Builds the TLS configuration of the client port. `texts` are the certificate and its key.
fn parse_client_files(
    world: &World,
    texts: &[Vec<u8>],
) -> anyhow::Result<(ServerConfig, Vec<LoadedCertificate>)> {
    let pair = Pair::parse(&texts[0], &texts[1], world.clock.wall())?;
    let loaded = vec![LoadedCertificate { kind: "client", contents: pair.contents.clone() }];
    Ok((server_config(&pair, world.clock.clone())?, loaded))
}

/// Builds the TLS configurations for connections between nodes. `texts` are the certificate, its
/// key and the CAs.
fn parse_peer_files(
    world: &World,
    rule: &PeerRule,
    texts: &[Vec<u8>],
) -> anyhow::Result<(NodeConfigs, Vec<LoadedCertificate>)> {
    let PeerRule { flags, node_id, trust } = rule;
    let pair = match trust {
        Some(_) => parse_at_any_date(&texts[0], &texts[1])?,
        None => Pair::parse(&texts[0], &texts[1], world.clock.wall())?,
    };
    let name = NodeName::validate(&flags.cluster, &pair.contents.uris)?;
    if name.node_id != *node_id {
        return Err(anyhow!("the certificate is for {name}, and this node is --id {node_id}"));
    }

    let mut loaded = vec![LoadedCertificate { kind: "node", contents: pair.contents.clone() }];
    if let Some(trust) = trust {
        return Ok((peer_configs(&pair, trust.clone())?, loaded));
    }

    // Of several CAs, only the one that expires first is monitored.
    let authorities = certificates(&texts[2]).context("the file with the CA")?;
    let parsed_authorities = authorities.iter().filter_map(|authority| Contents::parse(authority));
    if let Some(contents) = parsed_authorities.min_by_key(|authority| authority.expires_unix) {
        loaded.push(LoadedCertificate { kind: "node_ca", contents });
    }

    let identity = NodeIdentity { pair, authorities, cluster: flags.cluster.clone() };
    let configs = identity.configs(world.clock.clone()).context(
        "other nodes would refuse the certificate; it must be signed by a CA in --peer-ca",
    )?;
    Ok((configs, loaded))
}
