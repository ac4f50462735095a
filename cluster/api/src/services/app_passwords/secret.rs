//! How a password follows from a key, and its id and tokens from the password. Stored passwords depend on every constant here.

use jam_proto::ids::DeviceId;
use jam_proto::people::secrets::digest;
use md5::{Digest, Md5};

/// Without letters and digits that look alike, since people type these on phones.
const ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";
/// 100 bits, so a fast hash protects a password well enough.
const LETTERS: usize = 20;
const GROUP_LETTERS: usize = 5;

/// It has no `Debug`, so that it can't be logged.
#[derive(Clone, Copy)]
pub(super) struct Key(pub [u8; 32]);

impl Key {
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        bytes.try_into().ok().map(Self)
    }

    pub fn id(&self) -> u64 {
        u128::from_le_bytes(digest("jam 2026-12-27 app key", &self.0)) as u64
    }

    pub fn password(&self, salt: &[u8; 16]) -> String {
        let hash = blake3::keyed_hash(&self.0, salt);
        let letter = |byte: &u8| char::from(ALPHABET[usize::from(*byte) % ALPHABET.len()]);
        let groups = hash.as_bytes()[..LETTERS].chunks(GROUP_LETTERS);
        let groups: Vec<String> = groups.map(|group| group.iter().map(letter).collect()).collect();
        groups.join("-")
    }
}

pub(super) fn id(password: &str) -> DeviceId {
    DeviceId(digest("jam 2026-12-27 app password", password.as_bytes()))
}

/// Whether `token` is `md5(password + salt)` in hex.
pub(super) fn is_token_of(password: &str, token: &str, salt: &str) -> bool {
    let expected = Md5::digest(format!("{password}{salt}").as_bytes());
    hex::decode(token).is_ok_and(|token| constant_time_eq::constant_time_eq(&token, &expected[..]))
}
