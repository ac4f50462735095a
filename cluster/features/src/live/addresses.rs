//! Encrypts the addresses of stations for the log, and decrypts them. They share the keys of feeds.
//!
//! Only an address that may hold a password is encrypted, so that the others survive a restore
//! without the keys.

use std::collections::BTreeMap;
use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_fetch::address;
use jam_proto::author::User;
use jam_proto::ids::check_text;
use jam_proto::level::FeatureLevel;
use jam_proto::live::{Address, URL_BYTES_MAX};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::SavedStation;

use crate::app_passwords::{Key, Keys};
use crate::changes::Changes;

/// Keeps an address from being decrypted as another kind of secret. Stored addresses depend on it.
const SEALING_CONTEXT: &str = "address of a station";

/// Cheap to clone.
#[derive(Clone)]
pub struct Addresses {
    changes: Changes,
    keys: Arc<Keys>,
}

/// A saved station, as its owner sees it.
pub(crate) struct OwnStation {
    pub stored: SavedStation,
    /// The whole address, or its stand-in if this node can't get its key.
    pub url: String,
}

/// Gives URLs their stored forms, with one exchange of keys for all of them.
pub(crate) struct Sealer<'a> {
    addresses: &'a Addresses,
    key: Option<Key>,
    /// The URLs that have a stored form. They keep it, which is how the log recognizes duplicates.
    known: BTreeMap<String, Address>,
}

impl Addresses {
    pub fn new(changes: Changes, keys: Arc<Keys>) -> Self {
        Self { changes, keys }
    }

    /// The whole address.
    ///
    /// # Errors
    /// A refusal if its key is lost, and a temporary error if too few nodes answer to know that.
    pub(crate) async fn open(&self, address: &Address) -> Result<String, ApiError> {
        let Some(sealed) = &address.sealed else { return Ok(address.url.clone()) };
        self.keys.unseal(sealed, SEALING_CONTEXT).await?.ok_or_else(|| {
            refuse!(
                FetchFailed::station_key_lost,
                "this server lacks the key to the station's address, as after a restore; enter the address again, or ask an operator to put back the file feed-keys"
            )
        })
    }

    /// A person's saved stations, oldest first.
    pub(crate) async fn stations_of(&self, state: &Shard, owner: &User) -> Vec<OwnStation> {
        let saved = state.stations().stations_of(owner);
        if self.lacks_key(saved)
            && let Err(error) = self.keys.synchronize().await
        {
            tracing::debug!(%error, "listing stations without their whole addresses");
        }

        let open = |station: &SavedStation| {
            let sealed = station.sealed.as_ref();
            let url = sealed.and_then(|sealed| self.keys.unseal_here(sealed, SEALING_CONTEXT));
            OwnStation { url: url.unwrap_or_else(|| station.url.clone()), stored: station.clone() }
        };
        saved.iter().map(open).collect()
    }

    fn lacks_key(&self, saved: &[SavedStation]) -> bool {
        let mut secrets = saved.iter().filter_map(|station| station.sealed.as_ref());
        secrets.any(|secret| !self.keys.opens(secret))
    }

    /// A sealer for the owner of these stations.
    pub(crate) fn sealer(&self, saved: &[OwnStation]) -> Sealer<'_> {
        let known = saved.iter().map(|own| (own.url.clone(), own.stored.address()));
        Sealer { addresses: self, key: None, known: known.collect() }
    }
}

impl Sealer<'_> {
    /// The form in which a URL is stored.
    pub async fn stored(&mut self, url: &str) -> Result<Address, ApiError> {
        if let Some(known) = self.known.get(url) {
            return Ok(known.clone());
        }

        let Addresses { changes, keys } = self.addresses;
        let may_seal = changes.group.read(Shard::level) >= FeatureLevel::PRIVATE;
        if !may_seal || !Address::needs_sealing(url) {
            return Ok(Address { url: url.to_owned(), sealed: None });
        }

        // The log sees only the stand-in.
        check_text("a station's address", URL_BYTES_MAX, url)?;
        let key = match self.key {
            Some(key) => key,
            None => *self.key.insert(keys.replicated_key().await?),
        };
        let sealed = Some(key.sealed_secret(url, SEALING_CONTEXT));
        let address = Address { url: stand_in(url), sealed };
        self.known.insert(url.to_owned(), address.clone());
        Ok(address)
    }
}

/// A unique URL that reveals only the host, which rooms may see anyway.
fn stand_in(url: &str) -> String {
    let origin = address::parse(url).map(|url| url.origin().ascii_serialization());
    let origin = origin.unwrap_or_else(|_| "http://station.invalid".to_owned());
    format!("{origin}/#encrypted-{:016x}", rand::random::<u64>())
}
