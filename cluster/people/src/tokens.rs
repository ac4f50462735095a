//! Tokens that a node signs, and that any node checks by itself: JWTs with EdDSA and no other
//! algorithm.

mod ed25519;
mod last;

use std::num::NonZeroUsize;
use std::sync::{Mutex, PoisonError};

use constant_time_eq::constant_time_eq;
use jam_engine::disk::identity::Id;
use jam_proto::ids::{DeviceId, PersonId, PublicKey, TrackId};
use jam_proto::people::Denial;
use jam_proto::people::rights::Claims;
use jam_proto::shard::Shard;
use jsonwebtoken::dangerous::insecure_decode_claims;
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation};
use lru::LruCache;
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde::{Deserialize, Serialize};

pub use last::LastToken;

/// How long an access token lasts.
pub const LIFETIME_SECS: u32 = 600;
/// How every JWT begins.
pub const PREFIX: &str = "eyJ";
/// A longer token is refused without being parsed.
const BYTES_MAX: usize = 1024;
/// A token ends with its signature: 64 bytes in base64.
const SIGNATURE_BYTES: usize = 86;
/// How many verified tokens are cached, so that their signatures need no second check.
const CACHED_TOKENS_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");

/// The content of a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payload {
    /// The cluster.
    pub aud: Id,
    /// The node that signed it.
    pub node: u64,
    /// When it expires, in seconds since 1970.
    pub exp: i64,
    /// The access that it grants.
    #[serde(flatten)]
    pub grant: Grant,
}

/// The access that a token grants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Grant {
    /// The rights of a person who is logged in on a device.
    Login {
        /// The person.
        sub: Id,
        /// The device.
        dev: Id,
        /// The person's generation.
        #[serde(rename = "gen")]
        generation: u64,
        /// The last timestamp of the state from which the token was issued. A node that has not
        /// applied the log that far may not know the login yet.
        at: i64,
    },
    /// The audio of one track.
    Track {
        /// Its id.
        #[serde(with = "hex")]
        track: [u8; 32],
    },
}

impl Payload {
    /// The claims of an access token. The token of a track has none.
    pub fn claims(&self) -> Option<Claims> {
        let Grant::Login { sub, dev, generation, .. } = self.grant else { return None };
        Some(Claims {
            person: PersonId(sub.0),
            device: DeviceId(dev.0),
            generation,
            expires_unix: self.exp,
        })
    }

    /// Whether the token alone grants access to this track.
    pub fn opens(&self, track: TrackId) -> bool {
        self.grant == Grant::Track { track: track.0 }
    }

    /// Returns `denial`, unless `state` is older than the token. A node that is behind refuses the
    /// token only temporarily.
    pub fn unless_behind(&self, state: &Shard, denial: Denial) -> Denial {
        match self.grant {
            Grant::Login { at, .. } if at > state.last_stamp().0 => Denial::Behind,
            _ => denial,
        }
    }
}

/// Decodes a token without verifying its signature.
pub(super) fn unverified_payload(token: &[u8]) -> Option<Payload> {
    if token.len() > BYTES_MAX {
        return None;
    }
    insecure_decode_claims::<Payload>(token).ok()
}

/// The `aud` of a cluster's renewal credentials.
pub(super) fn renewal_audience(cluster: Id) -> Id {
    let key = blake3::derive_key("jam 2026-12-27 renewal audience", &cluster.0);
    Id(std::array::from_fn(|index| key[index]))
}

/// A node's private key.
pub struct SigningKey {
    key: EncodingKey,
    /// The public key, which the replicated state has to list for the node.
    pub public: PublicKey,
}

impl SigningKey {
    /// Derives the key from 32 random bytes.
    pub fn new(seed: &[u8; 32]) -> Self {
        ed25519::install();
        let pair = Ed25519KeyPair::from_seed_unchecked(seed).expect("any 32 bytes are a seed");
        let public = PublicKey::from_wire(pair.public_key().as_ref()).expect("it has 32 bytes");
        Self { key: EncodingKey::from_ed_der(seed), public }
    }

    /// Signs a token. The same payload always gives the same token.
    pub fn sign(&self, payload: &Payload) -> String {
        let header = Header { typ: None, ..Header::new(Algorithm::EdDSA) };
        jsonwebtoken::encode(&header, payload, &self.key).expect("the key fits the algorithm")
    }
}

/// Verifies signatures. [`jam_proto::people::rights`] decides whether a token has expired.
pub struct Verifier {
    cluster: Id,
    validation: Validation,
    /// Verified tokens by their signed part, which is no secret. The oldest is evicted first,
    /// whether it is in use or not, because it also expires first.
    verified: Mutex<LruCache<Box<[u8]>, Cached>>,
}

#[derive(Clone, Copy)]
struct Cached {
    token: Verified,
    signature: [u8; SIGNATURE_BYTES],
}

/// A token whose signature matched a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verified {
    /// The token's content.
    pub payload: Payload,
    key: PublicKey,
}

impl Verified {
    /// Whether `key_of` still returns the key that signed the token for the token's node.
    pub fn holds(&self, key_of: impl Fn(u64) -> Option<PublicKey>) -> bool {
        key_of(self.payload.node) == Some(self.key)
    }
}

/// Why a token was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenError {
    /// It is not a token of this cluster.
    Foreign,
    /// Its signature does not match the key of the node that it names. The payload must not be
    /// trusted.
    BadSignature(Payload),
}

impl Verifier {
    /// Creates a verifier for the tokens of one cluster.
    pub fn new(cluster: Id) -> Self {
        ed25519::install();
        let mut validation = Validation::new(Algorithm::EdDSA);
        validation.set_audience(&[cluster]);
        validation.validate_exp = false;
        Self { cluster, validation, verified: Mutex::new(LruCache::new(CACHED_TOKENS_MAX)) }
    }

    /// Verifies a token against the key that `key_of` currently returns for its node.
    pub fn verify(
        &self,
        token: &[u8],
        key_of: impl Fn(u64) -> Option<PublicKey>,
    ) -> Result<Verified, TokenError> {
        if token.len() > BYTES_MAX {
            return Err(TokenError::Foreign);
        }
        let (signed, signature) =
            token.split_last_chunk::<SIGNATURE_BYTES>().ok_or(TokenError::Foreign)?;

        let cache = || self.verified.lock().unwrap_or_else(PoisonError::into_inner);
        let cached = cache().peek(signed).copied();
        if let Some(cached) = cached
            && constant_time_eq(&cached.signature, signature)
            && cached.token.holds(&key_of)
        {
            return Ok(cached.token);
        }

        // The unverified payload names the node whose key has to match.
        let unverified =
            insecure_decode_claims::<Payload>(token).map_err(|_| TokenError::Foreign)?;
        if unverified.aud != self.cluster {
            return Err(TokenError::Foreign);
        }
        let key = key_of(unverified.node).ok_or(TokenError::BadSignature(unverified))?;
        let decoded =
            jsonwebtoken::decode(token, &DecodingKey::from_ed_der(&key.0), &self.validation);
        let payload = decoded.map_err(|_| TokenError::BadSignature(unverified))?.claims;

        let verified = Verified { payload, key };
        cache().put(signed.into(), Cached { token: verified, signature: *signature });
        Ok(verified)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: Id = Id([1; 16]);
    const LOGIN: Grant = Grant::Login { sub: Id([2; 16]), dev: Id([3; 16]), generation: 4, at: 5 };
    const PAYLOAD: Payload = Payload { aud: CLUSTER, node: 1, exp: 6, grant: LOGIN };

    #[test]
    fn a_token_is_valid_only_while_its_node_has_the_same_key() {
        let key = SigningKey::new(&[7; 32]);
        let verifier = Verifier::new(CLUSTER);
        let token = key.sign(&PAYLOAD);
        assert!(token.starts_with(PREFIX));
        let verified = verifier.verify(token.as_bytes(), |_| Some(key.public)).expect("it fits");
        assert_eq!(verified.payload, PAYLOAD);

        for now in [None, Some(SigningKey::new(&[8; 32]).public)] {
            assert!(!verified.holds(|_| now));
            assert_eq!(
                verifier.verify(token.as_bytes(), |_| now),
                Err(TokenError::BadSignature(PAYLOAD))
            );
        }

        let elsewhere = Verifier::new(Id([9; 16])).verify(token.as_bytes(), |_| Some(key.public));
        assert_eq!(elsewhere, Err(TokenError::Foreign));
    }

    #[test]
    fn forged_tokens_are_refused() {
        let key = SigningKey::new(&[7; 32]);
        let verifier = Verifier::new(CLUSTER);
        let token = key.sign(&PAYLOAD);
        let is_accepted = |token: &[u8]| verifier.verify(token, |_| Some(key.public)).is_ok();
        assert!(is_accepted(token.as_bytes()), "and is remembered from now on");

        for at in 0..token.len() {
            let mut changed = token.clone().into_bytes();
            changed[at] ^= 1;
            assert!(!is_accepted(&changed) && !is_accepted(&token.as_bytes()[..at]), "at {at}");
        }

        let parts: Vec<&str> = token.split('.').collect();
        // {"alg":"none"} and {"alg":"HS256"}
        for header in ["eyJhbGciOiJub25lIn0", "eyJhbGciOiJIUzI1NiJ9"] {
            for signature in ["", parts[2]] {
                assert!(!is_accepted([header, parts[1], signature].join(".").as_bytes()));
            }
        }
    }

    #[test]
    fn a_connection_recalls_only_the_header_that_was_verified() {
        let header = |text: &str| http::HeaderValue::from_str(text).expect("a header");
        let last = LastToken::default();
        let good = header("good");
        let verified = Verified { payload: PAYLOAD, key: SigningKey::new(&[7; 32]).public };
        assert_eq!(last.recall(&good), None);

        last.keep(&good, verified);
        assert_eq!(last.recall(&good.clone()), Some(verified));

        drop(good);
        assert_eq!(last.recall(&header("evil")), None, "it can't take the other's place in memory");
    }

    #[test]
    fn the_token_of_a_track_is_not_a_login() {
        let address = Payload { grant: Grant::Track { track: [1; 32] }, ..PAYLOAD };
        assert!(address.claims().is_none() && address.opens(TrackId([1; 32])));
        assert!(!address.opens(TrackId([2; 32])) && !PAYLOAD.opens(TrackId([1; 32])));
    }
}
