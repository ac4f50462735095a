//! The secrets that clients generate, and the hashes of them that the replicated state stores. The
//! secrets do not implement `Debug`, so they cannot be printed by accident.

use crate::ids::{DeviceId, InvalidName, InviteId, TokenHash};

/// The prefix of a node's admin token.
pub const ADMIN_TOKEN_PREFIX: &str = "jam-admin-";
/// The prefix of an API token.
pub const API_TOKEN_PREFIX: &str = "jam-api-";
/// The bytes at the start of a refresh token that all tokens of its device share.
const FAMILY_BYTES: usize = 16;

/// The token with which a device gets access tokens. Its first bytes identify the device, so even a
/// very old token can be attributed to its device.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct RefreshToken(pub [u8; 48]);

/// The secret of an invite, which admits somebody once or several times.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct InviteSecret(pub [u8; 16]);

impl RefreshToken {
    /// Parses the bytes from the wire.
    pub fn from_wire(bytes: &[u8]) -> Result<Self, InvalidName> {
        exactly("a refresh token", bytes).map(Self)
    }

    /// The next token of the same device.
    #[must_use]
    pub fn successor(mut self, random: [u8; 32]) -> Self {
        self.0[FAMILY_BYTES..].copy_from_slice(&random);
        self
    }

    /// The device that it belongs to.
    pub fn device(&self) -> DeviceId {
        DeviceId(digest("jam 2026-12-25 device", &self.0[..FAMILY_BYTES]))
    }

    /// The hash that the state stores instead of the token.
    pub fn hash(&self) -> TokenHash {
        TokenHash(digest("jam 2026-12-25 refresh token", &self.0))
    }
}

impl InviteSecret {
    /// Parses the bytes from the wire.
    pub fn from_wire(bytes: &[u8]) -> Result<Self, InvalidName> {
        exactly("an invite's secret", bytes).map(Self)
    }

    /// Parses 32 hex digits, as in a link or in a node's file `claim`.
    pub fn parse(text: &str) -> Option<Self> {
        Self::from_wire(&hex::decode(text.trim()).ok()?).ok()
    }

    /// The secret in hex, as [`Self::parse`] reads it.
    pub fn reveal(&self) -> String {
        hex::encode(self.0)
    }

    /// The hash that the state stores instead of the secret.
    pub fn id(&self) -> InviteId {
        InviteId(digest("jam 2026-12-25 invite", &self.0))
    }
}

/// The hash that the state stores instead of an API token. The token acts as the device with this
/// id.
pub fn api_token_id(token: &[u8]) -> DeviceId {
    DeviceId(digest("jam 2027-01-04 api token", token))
}

/// The id by which people name the API token with this hash.
pub fn shown_api_token_id(id: DeviceId) -> String {
    format!("token-{}", hex::encode(&id.0[..6]))
}

/// The id by which the state names one of the keys that nodes hold outside the log.
pub fn key_id(key: &[u8]) -> u64 {
    u128::from_le_bytes(digest("jam 2026-12-27 app key", key)) as u64
}

/// 128 bits of BLAKE3. `context` keeps digests for different purposes apart.
pub fn digest(context: &str, bytes: &[u8]) -> [u8; 16] {
    *blake3::derive_key(context, bytes).first_chunk().expect("a hash has 32 bytes")
}

fn exactly<const N: usize>(what: &'static str, bytes: &[u8]) -> Result<[u8; N], InvalidName> {
    bytes.try_into().map_err(|_| InvalidName::Length { what, want: N, got: bytes.len() })
}
