//! Join tokens: `jam1_HOST:PORT_HEX`, with the founder's peer address, its CA's fingerprint and a
//! single-use secret. A room code for `jam host` may follow after a dot.

use std::fmt;
use std::str::FromStr;

use jam_certs::Fingerprint;
use jam_link::Address;
use jam_proto::ids::RoomCode;

const PREFIX: &str = "jam1_";
const FINGERPRINT_DIGITS: usize = 64;

/// The token that `jam cluster invite` prints and `jamd --join` takes.
#[derive(Clone, PartialEq, Eq)]
pub struct JoinToken {
    #[doc(hidden)]
    pub founder: Address,
    #[doc(hidden)]
    pub ca: Fingerprint,
    #[doc(hidden)]
    pub secret: [u8; 16],
}

impl JoinToken {
    /// The token as text, including its secret.
    pub fn reveal(&self) -> String {
        format!("{PREFIX}{}_{}{}", self.founder, self.ca, hex::encode(self.secret))
    }

    fn parse(text: &str) -> Option<Self> {
        let (founder, digits) = text.trim().strip_prefix(PREFIX)?.rsplit_once('_')?;
        let digits = match digits.split_once('.') {
            Some((digits, room)) if RoomCode::parse(room).is_ok() => digits,
            Some(_) => return None,
            None => digits,
        };

        let (ca, secret) = digits.split_at_checked(FINGERPRINT_DIGITS)?;
        let secret = hex::FromHex::from_hex(secret).ok()?;
        Some(Self { founder: Address::parse(founder).ok()?, ca: ca.parse().ok()?, secret })
    }
}

impl FromStr for JoinToken {
    type Err = &'static str;

    /// The error does not repeat the text, which may hold most of a secret.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::parse(text).ok_or(
            "this is not a complete join token; run `jam cluster invite` on the first machine, and copy the whole line",
        )
    }
}

impl fmt::Debug for JoinToken {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "a join token for {}", self.founder)
    }
}
