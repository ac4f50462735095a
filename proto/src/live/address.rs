//! A station's address, as the state stores it.

use crate::wire::log::v1::{SavedStation, SealedAddress, SealedSecret, StoredLive};

/// An address that may hold a password is encrypted, and its `url` then only stands in for it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Address {
    /// The address, or its stand-in. Two stations with the same text are the same station.
    pub url: String,
    /// The encrypted address.
    pub sealed: Option<SealedSecret>,
}

impl Address {
    /// Whether a URL may hold a password: it has user info or a query.
    pub fn needs_sealing(url: &str) -> bool {
        url.contains(['@', '?'])
    }

    /// Names a readable URL in [`SealedAddress::replaces`].
    pub fn hash_of(url: &str) -> [u8; 32] {
        blake3::derive_key("jam 2027-01-08 station address", url.as_bytes())
    }

    /// The encrypted form of a URL, if `sealed` has one.
    pub(crate) fn replacing(url: &str, sealed: &[SealedAddress]) -> Option<Self> {
        let hash = Self::needs_sealing(url).then(|| Self::hash_of(url))?;
        let new = sealed.iter().find(|new| new.replaces == hash)?;
        Some(Self { url: new.url.clone(), sealed: new.sealed.clone() })
    }
}

impl SavedStation {
    /// Its address.
    pub fn address(&self) -> Address {
        Address { url: self.url.clone(), sealed: self.sealed.clone() }
    }
}

impl StoredLive {
    pub(crate) fn address(&self) -> Address {
        Address { url: self.url.clone(), sealed: self.sealed.clone() }
    }
}
