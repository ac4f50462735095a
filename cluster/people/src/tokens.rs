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
const BYTES_MAX: usize = 1024;
/// A token ends with its signature: 64 bytes in base64.
const SIGNATURE_BYTES: usize = 86;
/// The signatures of so many tokens need no second check.
const REMEMBERED: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");

/// What a token says.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payload {
    /// The cluster.
    pub aud: Id,
    /// The node that signed it.
    pub node: u64,
    /// When it expires, in seconds since 1970.
    pub exp: i64,
    /// What it opens.
    #[serde(flatten)]
    pub grant: Grant,
}

/// What a token opens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Grant {
    /// What a person may do.
    Login {
        /// The person.
        sub: Id,
        /// The device.
        dev: Id,
        /// The person's generation.
        #[serde(rename = "gen")]
        generation: u64,
        /// The last stamp of the state that it was made from. A node that has not come so far may
        /// not know the login yet.
        at: i64,
    },
    /// The sound of one track.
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

    /// Whether it opens a track by itself.
    pub fn opens(&self, track: TrackId) -> bool {
        self.grant == Grant::Track { track: track.0 }
    }

    /// A node that is behind the token refuses it for now, and not for good.
    pub fn unless_behind(&self, state: &Shard, denial: Denial) -> Denial {
        match self.grant {
            Grant::Login { at, .. } if at > state.last_stamp().0 => Denial::Behind,
            _ => denial,
        }
    }
}

/// What a token says, without a check of its signature.
pub(super) fn unverified_payload(token: &[u8]) -> Option<Payload> {
    (token.len() <= BYTES_MAX).then(|| insecure_decode_claims::<Payload>(token).ok())?
}

/// The `aud` of a cluster's renewal credentials.
pub(super) fn renewal_audience(cluster: Id) -> Id {
    let key = blake3::derive_key("jam 2026-12-27 renewal audience", &cluster.0);
    Id(std::array::from_fn(|index| key[index]))
}

/// A node's private key.
pub struct SigningKey {
    key: EncodingKey,
    /// What the state is to have for the node.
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

    /// The same payload gives the same token.
    pub fn sign(&self, payload: &Payload) -> String {
        let header = Header { typ: None, ..Header::new(Algorithm::EdDSA) };
        jsonwebtoken::encode(&header, payload, &self.key).expect("the key fits the algorithm")
    }
}

/// Checks signatures. Whether a token has expired is for [`jam_proto::people::rights`] to say.
pub struct Verifier {
    cluster: Id,
    validation: Validation,
    /// By the part of a token that is signed, which is no secret. The oldest goes first, used or
    /// not: it expires first, too.
    verified: Mutex<LruCache<Box<[u8]>, Signed>>,
}

/// A token and its signature.
type Signed = (Verified, [u8; SIGNATURE_BYTES]);

/// A token whose signature fitted a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verified {
    /// What it says.
    pub payload: Payload,
    key: PublicKey,
}

impl Verified {
    /// Whether `key_of` still has that key for its node.
    pub fn holds(&self, key_of: impl Fn(u64) -> Option<PublicKey>) -> bool {
        key_of(self.payload.node) == Some(self.key)
    }
}

/// Why a token was not taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenError {
    /// It is no token of this cluster.
    Foreign,
    /// It does not fit the key of the node that it names. It says this, which nobody may believe.
    BadSignature(Payload),
}

impl Verifier {
    /// For the tokens of one cluster.
    pub fn new(cluster: Id) -> Self {
        ed25519::install();
        let mut validation = Validation::new(Algorithm::EdDSA);
        validation.set_audience(&[cluster]);
        validation.validate_exp = false;
        Self { cluster, validation, verified: Mutex::new(LruCache::new(REMEMBERED)) }
    }

    /// What a token says, if it fits the key that `key_of` has for its node now.
    pub fn verify(
        &self,
        token: &[u8],
        key_of: impl Fn(u64) -> Option<PublicKey>,
    ) -> Result<Verified, TokenError> {
        let parts = token.split_last_chunk().filter(|_| token.len() <= BYTES_MAX);
        let (signed, signature) = parts.ok_or(TokenError::Foreign)?;
        let verified = || self.verified.lock().unwrap_or_else(PoisonError::into_inner);
        let known = verified().peek(signed).copied();
        if let Some((known, its_signature)) = known
            && constant_time_eq(&its_signature, signature)
            && known.holds(&key_of)
        {
            return Ok(known);
        }
        let said = insecure_decode_claims::<Payload>(token).ok();
        let said = said.filter(|said| said.aud == self.cluster).ok_or(TokenError::Foreign)?;
        let key = key_of(said.node).ok_or(TokenError::BadSignature(said))?;
        let decoded =
            jsonwebtoken::decode(token, &DecodingKey::from_ed_der(&key.0), &self.validation);
        let payload = decoded.map_err(|_| TokenError::BadSignature(said))?.claims;
        verified().put(signed.into(), (Verified { payload, key }, *signature));
        Ok(Verified { payload, key })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLUSTER: Id = Id([1; 16]);
    const LOGIN: Grant = Grant::Login { sub: Id([2; 16]), dev: Id([3; 16]), generation: 4, at: 5 };
    const PAYLOAD: Payload = Payload { aud: CLUSTER, node: 1, exp: 6, grant: LOGIN };

    #[test]
    fn a_token_counts_while_the_key_of_its_node_does() {
        let (key, verifier) = (SigningKey::new(&[7; 32]), Verifier::new(CLUSTER));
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
    fn no_forgery_counts() {
        let (key, verifier) = (SigningKey::new(&[7; 32]), Verifier::new(CLUSTER));
        let token = key.sign(&PAYLOAD);
        let is_taken = |token: &[u8]| verifier.verify(token, |_| Some(key.public)).is_ok();
        assert!(is_taken(token.as_bytes()), "and is remembered from now on");
        for at in 0..token.len() {
            let mut changed = token.clone().into_bytes();
            changed[at] ^= 1;
            assert!(!is_taken(&changed) && !is_taken(&token.as_bytes()[..at]), "at {at}");
        }
        let parts: Vec<&str> = token.split('.').collect();
        // {"alg":"none"} and {"alg":"HS256"}
        for header in ["eyJhbGciOiJub25lIn0", "eyJhbGciOiJIUzI1NiJ9"] {
            for signature in ["", parts[2]] {
                assert!(!is_taken([header, parts[1], signature].join(".").as_bytes()));
            }
        }
    }

    #[test]
    fn a_connection_recalls_only_the_header_that_was_verified() {
        let header = |text: &str| http::HeaderValue::from_str(text).expect("a header");
        let (last, good) = (LastToken::default(), header("good"));
        let verified = Verified { payload: PAYLOAD, key: SigningKey::new(&[7; 32]).public };
        assert_eq!(last.recall(&good), None);
        last.keep(&good, verified);
        assert_eq!(last.recall(&good.clone()), Some(verified));
        drop(good);
        assert_eq!(last.recall(&header("evil")), None, "it can't take the other's place in memory");
    }

    #[test]
    fn the_address_of_a_track_is_no_login() {
        let address = Payload { grant: Grant::Track { track: [1; 32] }, ..PAYLOAD };
        assert!(address.claims().is_none() && address.opens(TrackId([1; 32])));
        assert!(!address.opens(TrackId([2; 32])) && !PAYLOAD.opens(TrackId([1; 32])));
    }
}
