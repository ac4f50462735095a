//! This machine's authority, and its record of join tokens and of the nodes that it has admitted.
//! Neither is in the log or in backups.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use arc_swap::ArcSwapOption;
use jam_certs::{Fingerprint, Pair, certificates};
use jam_engine::error::api_error::ApiError;
use jam_link::tls::server_config;
use jam_people::hosted::Hosted;
use jam_trust::{Authority, INVITER_NAME, NotSigned, Trust, cluster_name};
use jam_world::World;
use rustls::ServerConfig;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use super::maker::Maker;
use crate::config::node_file::{
    CA, CA_KEY, LostFile, ROSTER, load, load_essential, load_text, save, save_json,
};

/// A connection to the peer port with this ALPN protocol needs no certificate, and reaches only
/// `Enrollment`. It carries HTTP/2.
pub const PROTOCOL: &[u8] = b"jam-enroll/1";
/// How long a node's certificate is valid.
pub const LIFETIME: Duration = Duration::from_secs(365 * 24 * 3600);
const LEDGER: &str = "cluster/enrolled.json";
/// Expired tokens are removed only once the ledger has this many, because the machine's date may be
/// wrong.
const TOKENS_KEPT: usize = 256;

/// Issues a managed node's own certificates, and admits other nodes.
pub struct Issuer {
    world: World,
    data: PathBuf,
    /// A machine that joined below feature level 23 has none until that level is reached.
    authority: ArcSwapOption<Authority>,
    /// The fingerprint of the founder's authority.
    pub cluster: Fingerprint,
    pub trust: Arc<Trust>,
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
    /// Creates the authority of a new cluster's founder, and returns its fingerprint. Blocks.
    pub fn found(world: &World, data: &Path) -> anyhow::Result<Fingerprint> {
        let (_, ca) = jam_certs::Authority::make(cluster_name(), world.clock.wall())?;
        save(world.disk.as_ref(), &data.join(CA_KEY), ca.key.as_bytes())?;
        save(world.disk.as_ref(), &data.join(CA), ca.certificate.as_bytes())?;
        Ok(Fingerprint::of(&certificates(ca.certificate.as_bytes())?[0]))
    }

    /// Reads the authority and the roster of a data folder. Blocks.
    pub fn open(world: &World, data: &Path) -> anyhow::Result<Self> {
        let disk = world.disk.as_ref();
        let path = data.join(CA);
        let chain_pem = load_text(disk, &path)?.ok_or_else(|| damaged(&path, "it is missing"))?;
        let chain = certificates(chain_pem.as_bytes()).map_err(|error| damaged(&path, error))?;
        let founder = chain.last().ok_or_else(|| damaged(&path, "it is empty"))?;

        let key_path = data.join(CA_KEY);
        let authority = match load_text(disk, &key_path)? {
            Some(key) => {
                Authority::load(&chain_pem, &key).map_err(|error| damaged(&key_path, error))?
            }
            None => None,
        };

        // The log has all that the roster had.
        let roster = load(disk, &data.join(ROSTER)).unwrap_or_else(|error| {
            tracing::warn!(%error, "the list of machines is read from the log again");
            None
        });

        Ok(Self {
            world: world.clone(),
            data: data.to_owned(),
            authority: ArcSwapOption::from_pointee(authority),
            cluster: Fingerprint::of(founder),
            trust: Arc::new(Trust::new(founder, roster.unwrap_or_default())?),
            ledger: Mutex::new(load_essential(disk, &data.join(LEDGER))?.unwrap_or_default()),
        })
    }

    pub fn authority(&self) -> Option<Arc<Authority>> {
        self.authority.load_full()
    }

    /// Starts to use an authority whose files are saved.
    pub fn set_authority(&self, authority: Authority) {
        self.authority.store(Some(Arc::new(authority)));
    }

    /// A new certificate chain and key for this machine itself, in PEM.
    pub fn issue_own(&self, authority: &Authority, node: u64) -> Result<String, NotSigned> {
        authority.issue(node, &[INVITER_NAME.to_owned()], LIFETIME, self.world.clock.wall())
    }

    /// The TLS configuration for [`PROTOCOL`], with a new certificate. `None` without an authority.
    pub fn server_config(&self, node: u64) -> anyhow::Result<Option<ServerConfig>> {
        let Some(authority) = self.authority() else { return Ok(None) };
        let pem = self.issue_own(&authority, node)?.into_bytes();
        let pair = Pair::parse(&pem, &pem, self.world.clock.wall())?;

        let mut config = server_config(&pair, self.world.clock.clone())?;
        config.alpn_protocols = vec![PROTOCOL.to_vec()];
        Ok(Some(config))
    }

    /// The account and the room of `jam host` on this machine; `None` for a plain `jamd`.
    pub(super) async fn hosted(&self) -> Result<Option<Hosted>, ApiError> {
        let disk = self.world.disk.clone();
        let data = self.data.clone();
        let hosted = self.world.try_blocking(move || Hosted::read(disk.as_ref(), &data)).await;
        hosted.map_err(|error| ApiError::Unavailable(error.to_string()))
    }

    pub(super) fn now(&self) -> SystemTime {
        self.world.clock.wall()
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

/// The error for a file of this machine's authority that is missing or invalid.
fn damaged(path: &Path, why: impl std::fmt::Display) -> anyhow::Error {
    LostFile(format!("can't use {}: {why:#}", path.display())).into()
}
