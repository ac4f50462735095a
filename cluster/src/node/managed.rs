//! A node started with `--found` or `--join`: it gets its id and certificate before it opens its
//! ports, and then keeps its certificate and its addresses current.

mod neighbors;
mod rejoin;
mod split_probe;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use jam_api::config::Config;
use jam_api::config::certificates::Certificates;
use jam_api::config::managed::{Managed, loopback};
use jam_api::config::node_file::{CA, FOUNDER, IDENTITY, NODE, NodeFile, load, save};
use jam_api::services::enrollment::Setup;
use jam_api::services::enrollment::issuer::{Issuer, LIFETIME};
use jam_certs::Pair;
use jam_engine::disk::identity::{FolderError, LOCK};
use jam_engine::group::shard::Group;
use jam_engine::group::split;
use jam_engine::group::unique::evidence::Unfit;
use jam_engine::raft::addresses::Addresses;
use jam_engine::task::poll;
use jam_proto::limits::PLACE_MAX;
use jam_proto::wire::log::v1::Machine;
use jam_world::{World, make_lasting_folder};
use tokio::sync::watch;
use tokio::time::Instant;

use self::neighbors::Neighbors;
use super::enroll::enroll;

/// Renewing early leaves a cluster eleven months after it last saw its founder.
const RENEW_AFTER: Duration = Duration::from_secs(30 * 24 * 3600);
const CHECK_CERTIFICATE_EVERY: Duration = Duration::from_secs(300);
const CHECK_ADDRESSES_EVERY: Duration = Duration::from_secs(1);
const PORTS_TRIED: usize = 50;

pub(super) struct ManagedNode {
    /// This world does not apply the TLS between nodes.
    world: World,
    data: PathBuf,
    settings: Managed,
    file: NodeFile,
    listen: SocketAddr,
    peer_listen: SocketAddr,
    pub setup: Setup,
}

impl ManagedNode {
    /// Founds, joins or resumes, and completes `config`. After a crash at any step, the same
    /// command continues.
    pub async fn prepare(
        world: &World,
        settings: Managed,
        config: &mut Config,
    ) -> anyhow::Result<Self> {
        let disk = world.disk.as_ref();
        let data = config.data.clone();
        let lock = make_lasting_folder(disk, &data).and_then(|()| disk.lock(&data.join(LOCK)));
        let lock = lock.map_err(|source| FolderError::Io { folder: data.clone(), source })?;
        let _lock = lock.ok_or_else(|| FolderError::InUse(data.clone()))?;

        let listen = config.listen;
        // A busy port is found before the token is used up.
        let _clients =
            world.net.listen(listen).await.with_context(|| format!("can't listen on {listen}"))?;
        let mut peer_listen = config.peer_listen.context("--peer-listen is missing")?;
        if settings.chooses_peer_port {
            peer_listen = free_port(world, peer_listen).await?;
        }

        let saved: Option<NodeFile> = load(disk, &data.join(NODE))?;
        let saved = rejoin::unless_removed(world, &data, &settings, saved).await?;
        let (mut file, setup) = identify(world, &data, &settings, saved.clone())?;
        file.peer_port = Some(peer_listen.port());
        let mut node =
            Self { world: world.clone(), data, settings, file, listen, peer_listen, setup };
        if saved.as_ref() != Some(&node.file) {
            node.save_file().await?;
        }

        if node.file.id.is_none() {
            node.certify().await.context("can't join")?;
        } else if node.certificate_left().await.is_none() {
            node.certify().await.context("this node needs a new certificate")?;
        }
        if node.settings.assumes_plaintext {
            tracing::warn!(%listen, "clients connect without encryption; use this only on a network that you trust");
        }

        config.place = node.file.id.context("the founder assigned no node id")?;
        config.peer_listen = Some(peer_listen);
        config.peer_advertise =
            node.settings.peer_address(peer_listen).unwrap_or_else(|| loopback(peer_listen));
        config.peers = node.file.peers.clone();
        config.peers.insert(config.place, config.peer_advertise.clone());
        Ok(node)
    }

    /// The description of this node that is written to the log.
    pub fn machine(&self) -> Machine {
        let Managed { name, is_personal, .. } = self.settings.clone();
        Machine { name, is_personal, ..Machine::default() }
    }

    /// Makes the founder's peer port accept nodes that have no certificate yet.
    pub fn accept_enrollments(&self, certificates: &Certificates) -> anyhow::Result<()> {
        if let (Setup::Founder(issuer), Some(acceptor)) = (&self.setup, certificates.for_nodes()) {
            acceptor.set_alternative(Some(issuer.server_config()?));
        }
        Ok(())
    }

    /// Looks for a recovered or restored copy of this cluster, for as long as the node runs.
    pub fn probe_for_split(&self, group: Group) -> impl Future<Output = ()> + use<> {
        split_probe::run(self.world.clone(), group)
    }

    /// Keeps the addresses and the certificate current, for as long as the node runs.
    pub async fn run(
        mut self,
        group: Group,
        certificates: Arc<Certificates>,
        advertised: watch::Sender<Addresses>,
    ) {
        let mut next_check = Instant::now();
        let mut neighbors = Neighbors::default();
        loop {
            // A machine that is offline for a moment keeps its last addresses.
            if let Some(clients) = self.settings.client_address(self.listen)
                && let Some(peers) = self.settings.peer_address(self.peer_listen)
            {
                group.address_hints().lock().own = Some(peers.clone());
                advertised.send_replace(Addresses { clients, peers });
            }

            self.collect_hints(&group, &mut neighbors);
            self.remember_peers(&group).await;

            if Instant::now() >= next_check {
                if let Err(error) = self.renew(&certificates).await {
                    tracing::warn!(
                        reason = format!("{error:#}"),
                        "can't renew this node's certificate yet"
                    );
                }
                next_check = Instant::now() + CHECK_CERTIFICATE_EVERY;
            }
            poll::pause(CHECK_ADDRESSES_EVERY).await;
        }
    }

    /// Updates the addresses at which the group looks for its members and for copies of the
    /// cluster.
    fn collect_hints(&self, group: &Group, neighbors: &mut Neighbors) {
        let ca = &self.file.ca_fingerprint;
        let has_leader = group.contact().is_live();
        let own = self.settings.lan_address(self.peer_listen);
        let claim = split::own_claim(group);

        // Only a founder takes calls from other clusters.
        let is_announced = claim.founded_unix > 0 && matches!(self.setup, Setup::Founder(_));
        let family = is_announced.then_some(claim.family.as_str());
        let found = match own {
            Some(own) => neighbors.poll(ca, family, own, has_leader),
            None => Vec::new(),
        };

        group.address_hints().lock().copies = neighbors.of_family(&claim.family);
        let founder = self.settings.token.iter().map(|token| token.founder.to_string());
        group.address_hints().lock().hints = founder.chain(found).collect();
    }

    async fn remember_peers(&mut self, group: &Group) {
        // A start waits for the saved peers, and must not wait for an edge.
        let mut members = group.status().members;
        members.retain(|member| !member.is_edge() || member.place == group.place());
        let peers =
            members.into_iter().map(|member| (member.place, member.addresses.peers)).collect();

        if self.file.peers != peers && group.contact().is_live() && group.has_caught_up() {
            self.file.peers = peers;
            if let Err(error) = self.save_file().await {
                tracing::warn!(%error, "can't save the addresses of the other nodes");
            }
        }
    }

    async fn renew(&mut self, certificates: &Arc<Certificates>) -> anyhow::Result<()> {
        if self.certificate_left().await.is_none_or(|left| left + RENEW_AFTER < LIFETIME) {
            self.certify().await?;
            certificates.reload(&self.world).await;
            self.accept_enrollments(certificates)?;
        }
        Ok(())
    }

    /// The certificate's remaining lifetime, or `None` if it is missing, damaged or not valid now.
    async fn certificate_left(&self) -> Option<Duration> {
        let disk = self.world.disk.clone();
        let path = self.data.join(IDENTITY);
        let pem = self.world.try_blocking(move || disk.read(&path)).await.ok()?;

        let contents = Pair::parse(&pem, &pem, self.world.clock.wall()).ok()?.contents;
        let left_secs = contents.expires_unix - self.world.clock.unix_secs();
        Some(Duration::from_secs(left_secs.try_into().ok()?))
    }

    /// Obtains and saves a certificate. The founder issues its own, and other nodes enroll with it.
    async fn certify(&mut self) -> anyhow::Result<()> {
        if let Setup::Founder(issuer) = &self.setup {
            return self.save(IDENTITY, issuer.issue(FOUNDER, LIFETIME)?).await;
        }

        let reply = enroll(&self.world, &self.file, &self.settings).await?;
        let pem = reply.identity_pem.as_bytes();
        let expires_unix = Pair::parse(pem, pem, self.world.clock.wall())?.contents.expires_unix;
        let offered_secs = expires_unix - self.world.clock.unix_secs();

        // A founder without a quorum issues short certificates, which must not replace a longer
        // one.
        if self.file.id.is_some()
            && let Some(left) = self.certificate_left().await
            && left.as_secs() > offered_secs.unsigned_abs()
        {
            bail!("the founder can't confirm that this node is a member");
        }

        self.save(CA, reply.ca_pem).await?;
        self.save(IDENTITY, reply.identity_pem).await?;
        for peer in reply.peers {
            self.file.peers.entry(peer.node).or_insert(peer.address);
        }
        self.file.id = Some(reply.node);
        self.save_file().await
    }

    async fn save_file(&self) -> anyhow::Result<()> {
        self.save(NODE, serde_json::to_string_pretty(&self.file)?).await
    }

    async fn save(&self, name: &str, text: String) -> anyhow::Result<()> {
        let disk = self.world.disk.clone();
        let path = self.data.join(name);
        Ok(self.world.try_blocking(move || save(disk.as_ref(), &path, text.as_bytes())).await?)
    }
}

/// Replaces the advice to a removed node, which is meant for clusters with `--peers`.
pub(super) fn advise(error: anyhow::Error) -> anyhow::Error {
    // Raft keeps only the text of the reason for which it stopped.
    let message = error.to_string();
    let Some(place) =
        (1..=PLACE_MAX).find(|&place| Unfit::Removed { place }.to_string() == message)
    else {
        return error;
    };

    anyhow::anyhow!(
        "node {place} was removed from its cluster, and its data must never be used again. To join again, get a new token with \
         `jam cluster invite` and pass it to --join; the old data is then kept aside"
    )
}

/// Decides whether this node founds or joins, and creates the CA of a new cluster. The flags were
/// validated against `saved`. Blocks.
fn identify(
    world: &World,
    data: &Path,
    settings: &Managed,
    saved: Option<NodeFile>,
) -> anyhow::Result<(NodeFile, Setup)> {
    let new = |id, ca_fingerprint| NodeFile {
        id,
        ca_fingerprint,
        credential: rand::random(),
        invited_at: None,
        joined_with: None,
        peer_port: None,
        peers: Default::default(),
    };

    Ok(match (saved, &settings.token) {
        (saved, Some(token)) => {
            let ca = token.ca.to_string();
            let founder = token.founder.to_string();
            let mut file =
                saved.filter(|file| file.ca_fingerprint == ca).unwrap_or_else(|| new(None, ca));

            // The token's address replaces the saved one only if it differs from that of the
            // previous token.
            let previous = file.invited_at.replace(founder.clone());
            if previous.as_ref() != Some(&founder) {
                file.peers.insert(FOUNDER, founder);
            }

            if file.id.is_none() {
                file.joined_with = Some(rejoin::token_hash(token));
            }
            (file, Setup::Joined)
        }
        (Some(file), None) if file.id == Some(FOUNDER) => {
            (file, Setup::Founder(Arc::new(Issuer::open(world, data)?)))
        }
        (Some(file), None) if file.id.is_some() => (file, Setup::Joined),
        (_, None) => {
            let issuer = Issuer::create(world, data)?;
            (new(Some(FOUNDER), issuer.fingerprint.to_string()), Setup::Founder(Arc::new(issuer)))
        }
    })
}

async fn free_port(world: &World, first: SocketAddr) -> anyhow::Result<SocketAddr> {
    for port in (first.port()..=u16::MAX).take(PORTS_TRIED) {
        let address = SocketAddr::new(first.ip(), port);
        if world.net.listen(address).await.is_ok() {
            return Ok(address);
        }
    }
    bail!(
        "can't listen for other nodes on {first} or the ports after it; choose one with --peer-listen"
    )
}
