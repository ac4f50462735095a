//! The leader's table of pending device approvals, in memory.
//!
//! Only an account opens an entry, by typing a device's code or by showing a QR code. A waiting
//! device has no entry: its code is a keyed hash of its request, and its next poll fills the entry
//! in. So unauthenticated clients cannot fill the table.

use std::collections::BTreeMap;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_proto::wire::peer::v1::approval_step::Kind;
use jam_proto::wire::peer::v1::{Applicant, Approval, ApprovalStep};
use tokio::time::Instant;

/// How long each stage may last: until a device arrives, until it is confirmed, and until a TV has
/// fetched its wall.
const LIFETIME: Duration = Duration::from_secs(120);
/// How many entries one account may have. A further one replaces the oldest.
const ENTRIES_MAX: usize = 4;
/// No vowels and no digits, so a code spells no word and is hard to misread (RFC 8628, section
/// 6.1).
const ALPHABET: &[u8; 20] = b"BCDFGHJKLMNPQRSTVWXZ";
const CODE_LETTERS: usize = 8;
/// The length of an offer, which is the secret of a QR code, in hex digits.
const OFFER_DIGITS: usize = 32;

#[derive(Default)]
pub(crate) struct Table {
    /// Without this key, somebody who sees a code could search offline for another request with the
    /// same code.
    code_key: Option<[u8; 32]>,
    /// The entries by code, or by the secret of a QR code.
    entries: BTreeMap<String, Entry>,
}

struct Entry {
    expires: Instant,
    approval: Approval,
}

impl Table {
    /// Applies one step of an approval. Repeating a step has the same effect.
    pub fn step(&mut self, step: ApprovalStep, now: Instant) -> Result<Approval, ApiError> {
        let ApprovalStep { key, person, kind } = step;
        if let Some(Kind::Poll(applicant)) = kind {
            return self.poll(&key, applicant, now);
        }

        let key = if is_offer(&key) { key } else { parse_code(&key)? };
        if matches!(kind, Some(Kind::Open(_))) {
            self.open(&key, &person, now);
        }
        let entry = self.entries.get_mut(&key);
        let own = entry.filter(|entry| now < entry.expires && entry.approval.person == person);
        let Entry { expires, approval } = own.ok_or_else(code_expired)?;

        match kind {
            // Once a wall has been sent, it is too late to decline.
            Some(Kind::Decline(_)) => approval.is_declined = approval.wall.is_empty(),
            _ if approval.is_declined => return Err(code_expired()),
            Some(Kind::SendWall(path)) => {
                approval.wall = path;
                *expires = now + LIFETIME;
            }
            _ => {}
        }
        Ok(approval.clone())
    }

    /// Removes the expired entries.
    pub fn sweep(&mut self, now: Instant) {
        self.entries.retain(|_, entry| now < entry.expires);
    }

    /// Opens an entry for `person` unless the key has one. At their limit, their oldest entry is
    /// dropped.
    fn open(&mut self, key: &str, person: &str, now: Instant) {
        self.sweep(now);
        if self.entries.contains_key(key) {
            return;
        }

        let own = || self.entries.iter().filter(|(_, entry)| entry.approval.person == person);
        let oldest = own().min_by_key(|(_, entry)| entry.expires).map(|(key, _)| key.clone());
        let is_full = own().count() >= ENTRIES_MAX;
        if is_full && let Some(oldest) = oldest {
            self.entries.remove(&oldest);
        }

        let approval = Approval { person: person.to_owned(), ..Approval::default() };
        self.entries.insert(key.to_owned(), Entry { expires: now + LIFETIME, approval });
    }

    /// Answers a waiting device. The first device that polls an entry becomes its only applicant.
    fn poll(&mut self, offer: &str, asking: Applicant, now: Instant) -> Result<Approval, ApiError> {
        let code = self.code_of(&asking);
        // A device cannot name another device's code.
        let key = if is_offer(offer) { offer } else { code.as_str() };
        let entry = self.entries.get_mut(key).filter(|entry| now < entry.expires);
        let Some(Entry { expires, approval }) = entry else {
            let waiting = Approval { code, ..Approval::default() };
            return if offer.is_empty() { Ok(waiting) } else { Err(code_expired()) };
        };

        match &approval.applicant {
            Some(first) if first.refresh == asking.refresh && approval.code == code => {}
            None if !approval.is_declined => {
                approval.applicant = Some(asking);
                approval.code = code;
                *expires = now + LIFETIME;
            }
            _ => return Err(code_expired()),
        }

        if approval.is_declined {
            return Err(refuse!(
                Forbidden::code_declined,
                "the request was declined on the other device"
            ));
        }
        Ok(approval.clone())
    }

    /// Derives the code that a waiting device shows from its request.
    fn code_of(&mut self, applicant: &Applicant) -> String {
        let mut hasher = blake3::Hasher::new_keyed(self.code_key.get_or_insert_with(rand::random));
        hasher.update(&applicant.refresh).update(&[u8::from(applicant.is_wall)]);
        let hash = hasher.update(applicant.name.as_bytes()).finalize();
        code_from_hash(&hash)
    }
}

/// A code that is easy to read and type, such as `BCDF-GHJK`.
pub fn code_from_hash(hash: &blake3::Hash) -> String {
    let letters = hash.as_bytes().chunks(2).take(CODE_LETTERS).map(|pair| {
        let number = usize::from(u16::from_le_bytes([pair[0], pair[1]]));
        char::from(ALPHABET[number % ALPHABET.len()])
    });
    with_hyphen(letters.collect())
}

fn is_offer(key: &str) -> bool {
    key.len() == OFFER_DIGITS && key.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Parses a code that a person has typed. Ignores case, spaces and punctuation.
pub fn parse_code(typed: &str) -> Result<String, ApiError> {
    let letters = typed.replace(|letter: char| !letter.is_alphanumeric(), "").to_ascii_uppercase();
    if letters.len() != CODE_LETTERS || !letters.bytes().all(|byte| ALPHABET.contains(&byte)) {
        return Err(refuse!(
            Invalid::code_malformed,
            "a code has {count} letters, without vowels or digits; check it on the other device",
            count = CODE_LETTERS
        ));
    }
    Ok(with_hyphen(letters))
}

fn with_hyphen(mut letters: String) -> String {
    letters.insert(CODE_LETTERS / 2, '-');
    letters
}

fn code_expired() -> ApiError {
    refuse!(InviteVoid::code_expired, "this code has expired or was already used; get a new one")
}

#[cfg(test)]
mod tests;
