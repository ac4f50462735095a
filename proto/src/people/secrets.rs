//! The secrets that clients draw, and what the replicated state keeps of them. None of them can be
//! printed by accident.

use crate::ids::{DeviceId, InvalidName, InviteId, TokenHash};

/// How a node's admin token begins.
pub const ADMIN_TOKEN_PREFIX: &str = "jam-admin-";
/// The bytes at the start of a refresh token that all tokens of its device share.
const FAMILY_BYTES: usize = 16;

/// What a device gets access tokens with. Its first bytes name the device, so a token is known for
/// that device's however old it is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct RefreshToken(pub [u8; 48]);

/// What lets somebody in, once or several times.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct InviteSecret(pub [u8; 16]);

impl RefreshToken {
    /// From the wire.
    pub fn from_wire(bytes: &[u8]) -> Result<Self, InvalidName> {
        exactly("a refresh token", bytes).map(Self)
    }

    /// The next token of the same device.
    #[must_use]
    pub fn successor(mut self, random: [u8; 32]) -> Self {
        self.0[FAMILY_BYTES..].copy_from_slice(&random);
        self
    }

    /// Whose it is.
    pub fn device(&self) -> DeviceId {
        DeviceId(digest("jam 2026-12-25 device", &self.0[..FAMILY_BYTES]))
    }

    /// What the state keeps.
    pub fn hash(&self) -> TokenHash {
        TokenHash(digest("jam 2026-12-25 refresh token", &self.0))
    }
}

impl InviteSecret {
    /// From the wire.
    pub fn from_wire(bytes: &[u8]) -> Result<Self, InvalidName> {
        exactly("an invite's secret", bytes).map(Self)
    }

    /// From 32 hex digits, as in a link or in a node's file `claim`.
    pub fn parse(text: &str) -> Option<Self> {
        Self::from_wire(&hex::decode(text.trim()).ok()?).ok()
    }

    /// What [`Self::parse`] reads.
    pub fn reveal(&self) -> String {
        hex::encode(self.0)
    }

    /// What the state keeps.
    pub fn id(&self) -> InviteId {
        InviteId(digest("jam 2026-12-25 invite", &self.0))
    }
}

/// 128 bits of BLAKE3. `context` keeps digests for different purposes apart.
pub fn digest(context: &str, bytes: &[u8]) -> [u8; 16] {
    *blake3::derive_key(context, bytes).first_chunk().expect("a hash has 32 bytes")
}

fn exactly<const N: usize>(what: &'static str, bytes: &[u8]) -> Result<[u8; N], InvalidName> {
    bytes.try_into().map_err(|_| InvalidName::Length { what, want: N, got: bytes.len() })
}
