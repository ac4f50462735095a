//! Join tokens: `jam1_HOST:PORT_HEX`, with the founder's peer address, the fingerprint of its
//! authority and a single-use secret.
//!
//! Another machine's token begins with `jam2_`, has that machine's address, and ends with the
//! fingerprint of its authority. A room code and an account's id for `jam host` may follow, each
//! after a dot.

use std::fmt;
use std::str::FromStr;

use hex::FromHex;
use jam_certs::Fingerprint;
use jam_link::Address;
use jam_proto::ids::RoomCode;

const FOUNDER_PREFIX: &str = "jam1_";
const MEMBER_PREFIX: &str = "jam2_";
const FINGERPRINT_DIGITS: usize = 64;
const SECRET_DIGITS: usize = 32;

/// The token that `jam cluster invite` prints and `jamd --join` takes.
#[derive(Clone, PartialEq, Eq)]
pub struct JoinToken {
    /// The peer address of the machine that made the token.
    pub founder: Address,
    /// The founder's authority, which identifies the cluster.
    pub ca: Fingerprint,
    pub secret: [u8; 16],
    /// The authority of the machine that made the token.
    pub inviter: Fingerprint,
}

impl JoinToken {
    /// The token as text, including its secret.
    pub fn reveal(&self) -> String {
        let shared = format!("{}_{}{}", self.founder, self.ca, hex::encode(self.secret));
        if self.is_from_founder() {
            format!("{FOUNDER_PREFIX}{shared}")
        } else {
            format!("{MEMBER_PREFIX}{shared}{}", self.inviter)
        }
    }

    pub fn is_from_founder(&self) -> bool {
        self.inviter == self.ca
    }

    fn parse(text: &str) -> Option<Self> {
        let (prefix, rest) = text.trim().split_at_checked(FOUNDER_PREFIX.len())?;
        let (address, rest) = rest.rsplit_once('_')?;
        let mut fields = rest.split('.');
        let digits = fields.next()?;
        if !fields.all(is_room_or_account) {
            return None;
        }

        let (ca, digits) = digits.split_at_checked(FINGERPRINT_DIGITS)?;
        let (secret, inviter) = digits.split_at_checked(SECRET_DIGITS)?;
        let inviter = match prefix {
            FOUNDER_PREFIX if inviter.is_empty() => ca,
            MEMBER_PREFIX => inviter,
            _ => return None,
        };

        Some(Self {
            founder: Address::parse(address).ok()?,
            ca: ca.parse().ok()?,
            secret: FromHex::from_hex(secret).ok()?,
            inviter: inviter.parse().ok()?,
        })
    }
}

fn is_room_or_account(field: &str) -> bool {
    RoomCode::parse(field).is_ok() || <[u8; 16]>::from_hex(field).is_ok()
}

impl FromStr for JoinToken {
    type Err = &'static str;

    /// The error does not repeat the text, which may hold most of a secret.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::parse(text).ok_or(
            "this is not a complete join token; run `jam cluster invite` on a machine of the cluster, and copy the whole line",
        )
    }
}

impl fmt::Debug for JoinToken {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "a join token for {}", self.founder)
    }
}
