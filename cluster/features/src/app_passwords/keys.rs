//! The keys from which app passwords are derived, and which encrypt scrobbling tokens and links.
//! Nodes pass them to each other directly, so no log or backup has them.
//!
//! The addresses of feeds and stations have keys of their own, which open nothing else. So those
//! can be kept beside a backup.
//!
//! A cluster normally has one for each [key epoch](Shard::key_epoch), and so makes a new one after
//! it has removed a node. Two nodes may each create one at the same time, so nodes keep the union
//! of what they have seen, and each secret names its key. That needs no consensus.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use futures_util::future::join_all;
use jam_engine::error::api_error::ApiError;
use jam_engine::raft::status::Member;
use jam_engine::task::on_runtime::in_own_task;
use jam_engine::task::poll;
use jam_proto::people::AppPassword;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::SealedSecret;
use jam_proto::wire::peer::v1::AppKeyRing;
use jam_proto::wire::peer::v1::app_keys_client::AppKeysClient;
use jam_proto::wire::peer::v1::app_keys_server::AppKeys;
use jam_world::replace_secret;
use tokio::sync::Mutex;
use tokio::time::timeout;
use tonic::{Request, Response, Status};

use super::AppPasswords;
use super::secret::Key;
use crate::changes::Changes;

/// Each removal of a node may add a key, and the old ones are kept for backups.
const KEYS_MAX: usize = 10_000;
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(2);
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Keys by their ids.
type Ring = BTreeMap<u64, Key>;

/// What a set of keys is for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Apps,
    Feeds,
}

impl Purpose {
    /// The file in the data folder that holds the keys, one a line, in hex.
    fn file(self) -> &'static str {
        match self {
            Self::Apps => "app-keys",
            Self::Feeds => "feed-keys",
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Apps => "app passwords",
            Self::Feeds => "feeds and stations",
        }
    }
}

pub struct Keys {
    changes: Changes,
    purpose: Purpose,
    /// What the file held when it was last read or written.
    ring: ArcSwap<Ring>,
    writing: Arc<Mutex<()>>,
}

impl Keys {
    pub fn new(changes: Changes) -> Self {
        let ring = ArcSwap::from_pointee(Ring::new());
        Self { changes, purpose: Purpose::Apps, ring, writing: Arc::default() }
    }

    /// The keys of the addresses of feeds and stations.
    pub fn for_feeds(changes: Changes) -> Self {
        Self { purpose: Purpose::Feeds, ..Self::new(changes) }
    }

    /// Whether this node can decrypt a secret without asking the others.
    pub(crate) fn opens(&self, secret: &SealedSecret) -> bool {
        self.ring.load().contains_key(&secret.key)
    }

    /// Derives a stored password. Returns `None` if this node lacks its key.
    pub(super) fn password(&self, stored: &AppPassword) -> Option<String> {
        self.ring.load().get(&stored.key).map(|key| key.password(&stored.salt))
    }

    /// Encrypts a secret for the log, with a key that a majority has. It is valid only with the
    /// same `context`.
    pub(crate) async fn seal(
        self: &Arc<Self>,
        secret: &str,
        context: &str,
    ) -> Result<SealedSecret, ApiError> {
        Ok(self.replicated_key().await?.sealed_secret(secret, context))
    }

    /// Decrypts a secret without asking the other nodes.
    pub(crate) fn unseal_here(&self, secret: &SealedSecret, context: &str) -> Option<String> {
        self.ring.load().get(&secret.key)?.unseal(&secret.sealed, context)
    }

    /// Decrypts a secret from the log. Returns `None` if it is lost, because a majority lacks its
    /// key.
    pub(crate) async fn unseal(
        &self,
        secret: &SealedSecret,
        context: &str,
    ) -> Result<Option<String>, ApiError> {
        let is_settled = self.opens(secret) || self.synchronize().await?;
        if !is_settled && !self.opens(secret) {
            return Err(ApiError::NoQuorum);
        }
        Ok(self.unseal_here(secret, context))
    }

    /// Fetches the keys that this node has missed, for as long as it is polled.
    pub async fn follow(self: Arc<Self>) {
        loop {
            let state = self.changes.group.read(Shard::clone);
            let ring = self.ring.load_full();
            let has = |key: u64| ring.contains_key(&key);
            let is_complete = match self.purpose {
                Purpose::Apps => {
                    state.people().app_passwords().all(|password| has(password.key))
                        && state.scrobbling().sealing_keys().all(has)
                        && state.people().link_keys().all(has)
                }
                Purpose::Feeds => state.address_keys().all(has),
            };
            drop(state);

            if !is_complete && let Err(error) = self.synchronize().await {
                tracing::debug!(%error, "could not fetch the keys of {}", self.purpose.name());
            }
            poll::pause(CHECK_INTERVAL).await;
        }
    }

    /// Returns a key that a majority of the voters has on disk, and that no removed node has known.
    /// Creates one if this node has none.
    pub(crate) async fn replicated_key(self: &Arc<Self>) -> Result<Key, ApiError> {
        let this = self.clone();
        in_own_task(async move {
            // Another node may have acknowledged a removal.
            this.changes.people.catch_up().await?;
            let epoch = this.epoch();

            this.load().await?;
            let known = this.ring.load().values().find(|key| key.is_of_epoch(epoch)).copied();
            let key = known.unwrap_or_else(|| Key::random(epoch));
            this.store(vec![key]).await?;

            if !this.synchronize().await? {
                let name = this.purpose.name();
                let too_few = format!("too few nodes have stored the key of {name}; try again");
                return Err(ApiError::Unavailable(too_few));
            }
            Ok(key)
        })
        .await
    }

    /// Exchanges keys with all members but edges. Returns whether a majority of the voters now has
    /// this node's.
    pub(crate) async fn synchronize(&self) -> Result<bool, ApiError> {
        self.load().await?;

        let mut members = self.changes.group.status().members;
        // An edge fetches the keys that it lacks.
        members.retain(|member| !member.is_edge());
        let answers = join_all(members.iter().map(|member| self.exchange_with(member))).await;

        let voters = members.iter().filter(|member| member.voter).count();
        let holders = members
            .iter()
            .zip(&answers)
            .filter(|(member, keys)| member.voter && keys.is_some())
            .count();
        let received = answers.into_iter().flatten();
        let keys: Vec<Key> = received.flatten().collect();
        self.store(keys).await?;
        Ok(holders > voters / 2)
    }

    /// Sends this node's keys to a member, and returns the member's. Any failure gives `None`,
    /// because callers only count the members that answered.
    async fn exchange_with(&self, member: &Member) -> Option<Vec<Key>> {
        if member.id == self.changes.group.status().id {
            return Some(Vec::new());
        }

        let links = self.changes.forwarder.links();
        let mut request = links.request(self.to_wire());
        // A removed node stays in the membership for a moment.
        if self.changes.group.read(|state| state.is_superseded(member.id)) {
            return None;
        }

        self.changes.group.sign(member.id, request.metadata_mut()).ok()?;
        let mut client = AppKeysClient::new(links.to(&member.addresses.peers).ok()?);
        let answer = timeout(EXCHANGE_TIMEOUT, client.exchange(request)).await.ok()?.ok()?;
        self.accept(answer.get_ref()).await.ok()
    }

    /// Returns the keys that another node has sent. If that node knows of a later removal, this one
    /// catches up first, so that it never passes a new key on to the removed node.
    async fn accept(&self, sent: &AppKeyRing) -> Result<Vec<Key>, ApiError> {
        if sent.key_epoch > self.epoch() {
            self.changes.people.catch_up().await?;
        }
        Ok(sent.keys.iter().filter_map(|key| Key::parse(key)).collect())
    }

    fn epoch(&self) -> i64 {
        self.changes.group.read(Shard::key_epoch)
    }

    /// Adds the file's keys to those in memory.
    async fn load(&self) -> Result<(), ApiError> {
        self.store(Vec::new()).await
    }

    /// Merges the file's keys, those in memory and `new`, and stores the union in both places.
    async fn store(&self, mut new: Vec<Key>) -> Result<(), ApiError> {
        let writing = self.writing.clone().lock_owned().await;
        new.extend(self.ring.load().values().copied());

        let file = self.purpose.file();
        let stored = self.changes.people.in_folder(move |disk, data| {
            let path = data.join(file);
            let mut ring = match disk.read(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ring::new(),
                read => parse(&read?),
            };

            let count = ring.len();
            ring.extend(new.into_iter().map(|key| (key.id(), key)));
            if ring.len() > KEYS_MAX {
                return Err(io::Error::other("it would have too many keys"));
            }
            if ring.len() > count {
                let text: String = ring.values().map(|key| hex::encode(key.0) + "\n").collect();
                replace_secret(disk, &path, text.as_bytes())?;
            }

            // The lock lasts as long as the write, even if the caller has given up.
            Ok((ring, writing))
        });

        let (ring, _writing) = stored.await.map_err(|error| {
            ApiError::Unavailable(format!("this node can't use its file {file}: {error}"))
        })?;
        self.ring.store(Arc::new(ring));
        Ok(())
    }

    fn to_wire(&self) -> AppKeyRing {
        let ring = self.ring.load();
        let keys = ring.values().map(|key| Bytes::copy_from_slice(&key.0)).collect();
        AppKeyRing { keys, for_feeds: self.purpose == Purpose::Feeds, key_epoch: self.epoch() }
    }
}

#[tonic::async_trait]
impl AppKeys for AppPasswords {
    async fn exchange(&self, request: Request<AppKeyRing>) -> Result<Response<AppKeyRing>, Status> {
        self.changes.group.admit(request.metadata())?;
        let own = if request.get_ref().for_feeds { &self.feed_keys } else { &self.keys };
        own.store(own.accept(request.get_ref()).await?).await?;
        Ok(Response::new(own.to_wire()))
    }
}

/// Skips damaged lines. Their keys are then fetched like any others that are missing.
fn parse(file: &[u8]) -> Ring {
    let lines = file.split(u8::is_ascii_whitespace);
    let keys = lines.filter_map(|line| Key::parse(&hex::decode(line).ok()?));
    keys.map(|key| (key.id(), key)).collect()
}
