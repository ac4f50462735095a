//! The founder's CA, and its record of join tokens and enrolled nodes. Neither is in the log or in
//! backups.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use jam_certs::{Authority, Fingerprint, NotMade, Pair, PemPair, certificates};
use jam_engine::error::api_error::ApiError;
use jam_link::tls::server_config;
use jam_people::hosted::Hosted;
use jam_world::World;
use rustls::ServerConfig;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use super::maker::Maker;
use crate::config::managed::cluster_name;
use crate::config::node_file::{CA, CA_KEY, FOUNDER, load, save, save_json};

/// Only the founder's certificates have this name, so no other node can collect join tokens.
pub const FOUNDER_NAME: &str = "founder.jam.invalid";
/// A connection to the peer port with this ALPN protocol needs no certificate, and reaches only
/// `Enrollment`. It carries HTTP/2.
pub const PROTOCOL: &[u8] = b"jam-enroll/1";
/// How long a node's certificate is valid.
pub const LIFETIME: Duration = Duration::from_secs(365 * 24 * 3600);
const LEDGER: &str = "cluster/enrolled.json";
/// Expired tokens are removed only once the ledger has this many, because the machine's date may be
/// wrong.
const TOKENS_KEPT: usize = 256;

/// Issues the certificates of a managed cluster.
pub struct Issuer {
    world: World,
    data: PathBuf,
    authority: Authority,
    pub ca_pem: String,
    pub fingerprint: Fingerprint,
    /// Locked for a whole enrollment, so that a token admits one node.
    pub(super) ledger: Mutex<Ledger>,
}

/// The record of join tokens and enrolled nodes. The keys of its maps are hashes of secrets.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Ledger {
    /// When each unused token expires, in seconds since 1970.
    pub invites: BTreeMap<String, i64>,
    /// Who asked for each unused token. A token from an earlier release has no entry.
    #[serde(default)]
    pub makers: BTreeMap<String, Maker>,
    /// The enrolled nodes, by their credential.
    pub nodes: BTreeMap<String, Enrolled>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Enrolled {
    /// The node id.
    pub id: u64,
    /// `None` until the log has reserved the id.
    pub raft_id: Option<u64>,
    #[serde(default)]
    pub is_edge: bool,
}

impl Issuer {
    /// Creates a CA in a data folder. Blocks.
    pub fn create(world: &World, data: &Path) -> anyhow::Result<Self> {
        let (_, ca) = Authority::make(cluster_name(), world.clock.wall())?;
        save(world.disk.as_ref(), &data.join(CA_KEY), ca.key.as_bytes())?;
        save(world.disk.as_ref(), &data.join(CA), ca.certificate.as_bytes())?;
        Self::open(world, data)
    }

    /// Opens the CA of a data folder. Blocks.
    pub fn open(world: &World, data: &Path) -> anyhow::Result<Self> {
        let text = |name| {
            let path = data.join(name);
            let bytes =
                world.disk.read(&path).with_context(|| format!("can't read {}", path.display()))?;
            anyhow::Ok(String::from_utf8(bytes)?)
        };
        let ca = PemPair { certificate: text(CA)?, key: text(CA_KEY)? };

        Ok(Self {
            world: world.clone(),
            data: data.to_owned(),
            authority: Authority::load(&ca)
                .with_context(|| format!("can't use the CA in {}", data.display()))?,
            fingerprint: Fingerprint::of(&certificates(ca.certificate.as_bytes())?[0]),
            ca_pem: ca.certificate,
            ledger: Mutex::new(load(world.disk.as_ref(), &data.join(LEDGER))?.unwrap_or_default()),
        })
    }

    /// A new certificate chain and key for a node, in PEM.
    pub fn issue(&self, id: u64, lifetime: Duration) -> Result<String, NotMade> {
        let names = if id == FOUNDER { vec![FOUNDER_NAME.to_owned()] } else { Vec::new() };
        let pair = self.authority.issue(id, &names, lifetime, self.world.clock.wall())?.pair;
        Ok(pair.certificate + &pair.key)
    }

    /// The TLS configuration for [`PROTOCOL`], with a new certificate.
    pub fn server_config(&self) -> anyhow::Result<ServerConfig> {
        let pem = self.issue(FOUNDER, LIFETIME)?.into_bytes();
        let pair = Pair::parse(&pem, &pem, self.world.clock.wall())?;
        let mut config = server_config(&pair, self.world.clock.clone())?;
        config.alpn_protocols = vec![PROTOCOL.to_vec()];
        Ok(config)
    }

    /// The code of the room that `jam host` plays on this machine; empty for a plain `jamd`.
    pub(super) async fn hosted_room(&self) -> Result<String, ApiError> {
        let disk = self.world.disk.clone();
        let data = self.data.clone();
        let hosted = self.world.try_blocking(move || Hosted::read(disk.as_ref(), &data)).await;
        let hosted = hosted.map_err(|error| ApiError::Unavailable(error.to_string()))?;
        Ok(hosted.map(|hosted| hosted.room).unwrap_or_default())
    }

    pub(super) fn now_unix(&self) -> i64 {
        self.world.clock.unix_secs()
    }

    /// Changes the ledger durably, or not at all.
    pub(super) async fn record(
        &self,
        ledger: &mut Ledger,
        change: impl FnOnce(&mut Ledger),
    ) -> Result<(), ApiError> {
        let mut next = ledger.clone();
        if next.invites.len() >= TOKENS_KEPT {
            next.invites.retain(|_, expires_unix| *expires_unix > self.now_unix());
        }

        change(&mut next);
        next.makers.retain(|token, _| next.invites.contains_key(token));

        let disk = self.world.disk.clone();
        let path = self.data.join(LEDGER);
        let saved =
            self.world.try_blocking(move || save_json(disk.as_ref(), &path, &next).map(|()| next));
        *ledger = saved.await.map_err(|error| ApiError::Unavailable(error.to_string()))?;
        Ok(())
    }
}
