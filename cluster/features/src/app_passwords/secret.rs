//! Derives a password from a key, and its id and tokens from the password. The key also encrypts
//! the tokens of scrobbling services. Stored passwords and tokens depend on every constant here.

use jam_proto::ids::DeviceId;
use jam_proto::people::secrets::{digest, key_id};
use jam_proto::wire::log::v1::SealedSecret;
use md5::{Digest, Md5};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

/// It omits letters and digits that look alike, since people type passwords on phones.
const ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";
/// 100 bits, so a fast hash protects a password well enough.
const LETTERS: usize = 20;
const GROUP_LETTERS: usize = 5;

/// A secret key. It has no `Debug`, so that it can't be logged.
#[derive(Clone, Copy)]
pub(crate) struct Key(pub [u8; 32]);

impl Key {
    /// A new key. After the first epoch it begins with its epoch, so that every copy of it tells
    /// whether it is retired. The other 192 bits are random.
    pub fn random(epoch: i64) -> Self {
        let mut bytes: [u8; 32] = rand::random();
        if epoch != 0 {
            bytes[..size_of::<i64>()].copy_from_slice(&epoch.to_be_bytes());
        }
        Self(bytes)
    }

    /// Whether it may be used for new secrets. Until a node is removed, any key may.
    pub fn is_of_epoch(&self, epoch: i64) -> bool {
        epoch == 0 || self.0.starts_with(&epoch.to_be_bytes())
    }

    pub fn parse(bytes: &[u8]) -> Option<Self> {
        bytes.try_into().ok().map(Self)
    }

    pub fn id(&self) -> u64 {
        key_id(&self.0)
    }

    pub fn password(&self, salt: &[u8; 16]) -> String {
        let hash = blake3::keyed_hash(&self.0, salt);
        let letter = |byte: &u8| char::from(ALPHABET[usize::from(*byte) % ALPHABET.len()]);
        let groups = hash.as_bytes()[..LETTERS].chunks(GROUP_LETTERS);
        let groups: Vec<String> = groups.map(|group| group.iter().map(letter).collect()).collect();
        groups.join("-")
    }

    /// Encrypts a secret for the log.
    pub fn sealed_secret(&self, secret: &str, context: &str) -> SealedSecret {
        SealedSecret { key: self.id(), sealed: self.seal(secret, context) }
    }

    /// Returns a random nonce followed by the ciphertext. [`Self::unseal`] needs the same
    /// `context`.
    fn seal(&self, secret: &str, context: &str) -> Vec<u8> {
        let nonce: [u8; NONCE_LEN] = rand::random();
        let mut text = secret.as_bytes().to_vec();
        self.cipher()
            .seal_in_place_append_tag(
                Nonce::assume_unique_for_key(nonce),
                Aad::from(context),
                &mut text,
            )
            .expect("a token is far shorter than the cipher's limit");
        [&nonce[..], &text[..]].concat()
    }

    /// Returns `None` if `sealed` is damaged, or was made with another key or context.
    pub fn unseal(&self, sealed: &[u8], context: &str) -> Option<String> {
        let (nonce, text) = sealed.split_at_checked(NONCE_LEN)?;
        let nonce = Nonce::try_assume_unique_for_key(nonce).ok()?;
        let mut text = text.to_vec();
        let secret = self.cipher().open_in_place(nonce, Aad::from(context), &mut text).ok()?;
        String::from_utf8(secret.to_vec()).ok()
    }

    fn cipher(&self) -> LessSafeKey {
        let key = blake3::derive_key("jam 2026-12-31 sealed secret", &self.0);
        LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, &key).expect("the key has 32 bytes"))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sealed_secret_opens_only_with_its_key_and_for_its_server() {
        let key = Key([1; 32]);
        let sealed = key.seal("token", "https://a");
        assert_eq!(key.unseal(&sealed, "https://a").as_deref(), Some("token"));
        assert_eq!(key.unseal(&sealed, "https://b"), None);
        assert_eq!(key.unseal(&sealed[..5], "https://a"), None);
        assert_eq!(Key([2; 32]).unseal(&sealed, "https://a"), None);
        assert_ne!(key.seal("token", "https://a"), sealed);
    }
}
