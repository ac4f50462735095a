//! The certificates of a node's doors, by the files that its operator gave.
//!
//! The files are read again and again, so that a certificate is renewed without a restart. What
//! can't be used changes nothing: the one before stays, and the log says so.

mod files;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use jam_certs::{Contents, NodeName, Pair, certificates};
use jam_engine::metrics::Page;
use jam_link::tls::{Acceptor, Connector, NodeConfigs, NodeIdentity, server_config};
use jam_world::World;
use jam_world::system::Signal;
use prometheus::{GaugeVec, Opts};
use rustls::ServerConfig;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::config::{Config, NodeTlsFiles};
use files::{Ends, Files, Validity};

/// Between two looks at the files.
const LOOK_EVERY: Duration = Duration::from_secs(10);

/// The certificates of a node. Without any, nothing is encrypted.
#[derive(Default)]
pub struct Certificates {
    clients: Option<ClientDoor>,
    nodes: Option<NodeDoor>,
}

struct ClientDoor {
    files: Files,
    acceptor: Arc<Acceptor>,
}

struct NodeDoor {
    files: Files,
    flags: NodeTlsFiles,
    place: u64,
    acceptor: Arc<Acceptor>,
    connector: Arc<Connector>,
}

impl Certificates {
    /// Reads the files that the flags name.
    ///
    /// # Errors
    /// One of them can't be used.
    pub fn open(world: &World, config: &Config) -> anyhow::Result<Self> {
        let flags = &config.access.tls;
        let clients = flags.clients.as_ref().map(|pair| {
            let files = Files::open(world, "clients", [&pair.certificate, &pair.key])?;
            let (served, ends) = files.used(for_clients(world, &files.texts()))?;
            files.count(ends);
            Ok::<_, anyhow::Error>(ClientDoor {
                files,
                acceptor: Arc::new(Acceptor::new(served, false)),
            })
        });
        let nodes = flags.nodes.as_ref().map(|flags| {
            let names = [&flags.pair.certificate, &flags.pair.key, &flags.authorities];
            let files = Files::open(world, "nodes", names)?;
            let made = for_nodes(world, flags, config.place, &files.texts());
            let (NodeConfigs { server, client }, ends) = files.used(made)?;
            files.count(ends);
            Ok::<_, anyhow::Error>(NodeDoor {
                files,
                flags: flags.clone(),
                place: config.place,
                acceptor: Arc::new(Acceptor::new(server, flags.allows_plaintext)),
                connector: Connector::new(client, flags.allows_plaintext),
            })
        });
        Ok(Self { clients: clients.transpose()?, nodes: nodes.transpose()? })
    }

    /// What clients must speak.
    pub fn for_clients(&self) -> Option<Arc<Acceptor>> {
        self.clients.as_ref().map(|door| door.acceptor.clone())
    }

    /// What other nodes must speak.
    pub fn for_nodes(&self) -> Option<Arc<Acceptor>> {
        self.nodes.as_ref().map(|door| door.acceptor.clone())
    }

    /// The same machine, whose connections to other nodes are encrypted if theirs to this one are.
    #[must_use]
    pub fn apply_to(&self, world: World) -> World {
        match &self.nodes {
            Some(door) => door.connector.clone().apply_to(world),
            None => world,
        }
    }

    /// Looks at the files for as long as the node runs.
    pub async fn run(self: Arc<Self>, world: World) {
        loop {
            sleep(LOOK_EVERY).await;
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

    pub async fn reload(self: &Arc<Self>, world: &World) {
        let (certificates, machine) = (self.clone(), world.clone());
        if let Err(error) = world.blocking(move || certificates.look(&machine)).await {
            tracing::warn!(%error, "could not check the certificates");
        }
    }

    fn look(&self, world: &World) {
        if let Some(ClientDoor { files, acceptor }) = &self.clients {
            files.look(world, |texts| {
                let (served, ends) = for_clients(world, texts)?;
                acceptor.replace(served);
                Ok(ends)
            });
        }
        if let Some(NodeDoor { files, flags, place, acceptor, connector }) = &self.nodes {
            files.look(world, |texts| {
                let (NodeConfigs { server, client }, ends) =
                    for_nodes(world, flags, *place, texts)?;
                acceptor.replace(server);
                connector.replace(client);
                Ok(ends)
            });
        }
    }

    /// Seconds until the first of them ends; `None`: there are none.
    pub fn first_end_secs(&self) -> Option<i64> {
        self.left().map(|it| it.left_secs).min()
    }

    /// Whether none of them is near its end.
    pub(crate) fn are_fresh(&self) -> bool {
        !self.left().any(|it| it.ends_soon())
    }

    fn left(&self) -> impl Iterator<Item = Validity> {
        let doors = [
            self.clients.as_ref().map(|door| &door.files),
            self.nodes.as_ref().map(|door| &door.files),
        ];
        doors.into_iter().flatten().flat_map(Files::left)
    }

    /// Writes how long they hold.
    pub fn tell(&self, page: &mut Page) {
        let help = "Seconds until a certificate of this node ends; negative: since then.";
        let left = GaugeVec::new(Opts::new("jam_tls_certificate_expires_seconds", help), &["kind"]);
        let left = left.expect("the name and the label are valid");
        let help = "Seconds from the start to the end of a certificate of this node.";
        let lifetime =
            GaugeVec::new(Opts::new("jam_tls_certificate_lifetime_seconds", help), &["kind"]);
        let lifetime = lifetime.expect("the name and the label are valid");
        for Validity { kind, left_secs, lifetime_secs } in self.left() {
            left.with_label_values(&[kind]).set(left_secs as f64);
            lifetime.with_label_values(&[kind]).set(lifetime_secs as f64);
        }
        page.add(&lifetime);
        page.add(&left);
    }
}

/// From the texts of the certificate and its key.
fn for_clients(world: &World, texts: &[Vec<u8>]) -> anyhow::Result<(ServerConfig, Ends)> {
    let pair = Pair::parse(&texts[0], &texts[1], world.clock.wall())?;
    let ends = vec![("client", pair.contents.clone())];
    Ok((server_config(&pair, world.clock.clone())?, ends))
}

/// From the texts of the certificate, its key, and the CAs.
fn for_nodes(
    world: &World,
    flags: &NodeTlsFiles,
    place: u64,
    texts: &[Vec<u8>],
) -> anyhow::Result<(NodeConfigs, Ends)> {
    let pair = Pair::parse(&texts[0], &texts[1], world.clock.wall())?;
    let name = NodeName::judge(&flags.cluster, &pair.contents.uris)?;
    if name.place != place {
        return Err(anyhow!("the certificate is for {name}, and this node is --id {place}"));
    }
    let authorities = certificates(&texts[2]).context("the file with the CA")?;
    let mut ends = vec![("node", pair.contents.clone())];
    let known = authorities.iter().filter_map(|authority| Contents::parse(authority));
    ends.extend(known.min_by_key(|it| it.expires_unix).map(|it| ("node_ca", it)));
    let identity = NodeIdentity { pair, authorities, cluster: flags.cluster.clone() };
    let configs = identity.configs(world.clock.clone()).context(
        "other nodes would refuse the certificate; it must be signed by a CA in --peer-ca",
    )?;
    Ok((configs, ends))
}
