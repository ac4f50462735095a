//! The credentials with which nodes authenticate to each other.

use std::fmt;
use std::str::FromStr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use jam_link::{Bearer, NotAscii};
use tokio::time::Instant;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};
use tonic::{Code, Status};

/// The metadata key of the peer token in a call between nodes.
pub const PEER_TOKEN_KEY: &str = "jam-peer-token";

/// The metadata key that a node itself adds to incoming calls. It holds the node id from the
/// caller's certificate.
pub const CERTIFIED_NODE_ID_KEY: &str = "jam-certified-place";

/// A token that a person made up may be guessable, while 16 random characters are not.
const PEER_TOKEN_CHARS_MIN: usize = 16;
/// The shortest interval between log lines about the same refusal.
const LOG_EVERY: Duration = Duration::from_secs(60);

/// The tokens with which the nodes of a cluster authenticate each other. The first one is sent, and
/// all are accepted.
#[derive(Clone, PartialEq, Eq)]
pub struct PeerTokens(Vec<String>);

impl PeerTokens {
    /// Returns the token that this node sends.
    pub fn first(&self) -> &str {
        &self.0[0]
    }

    /// Returns all tokens that this node accepts.
    pub fn all(&self) -> &[String] {
        &self.0
    }
}

impl FromStr for PeerTokens {
    type Err = String;

    /// Parses a `--peer-token-file`, which has one token per line. Blank lines and lines that begin
    /// with `#` are ignored.
    fn from_str(text: &str) -> Result<Self, String> {
        let lines = text.lines().map(str::trim);
        let tokens: Vec<String> = lines
            .filter(|line| !line.is_empty() && !line.starts_with('#'))
            .map(str::to_owned)
            .collect();
        let fits = |token: &String| {
            token.len() >= PEER_TOKEN_CHARS_MIN && token.bytes().all(|byte| byte.is_ascii_graphic())
        };
        if tokens.is_empty() || !tokens.iter().all(fits) {
            return Err(format!(
                "it must hold one token per line, each of at least {PEER_TOKEN_CHARS_MIN} visible ASCII characters; \
                 `openssl rand -hex 32` makes one"
            ));
        }
        Ok(Self(tokens))
    }
}

impl fmt::Debug for PeerTokens {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} peer tokens", self.0.len())
    }
}

/// The credential that this node's calls to other nodes carry. Clones share the rate limit for
/// logging refusals.
#[derive(Clone, Debug, Default)]
pub struct Credential {
    bearer: Bearer,
    peer_token: Option<MetadataValue<Ascii>>,
    log_limit: Arc<LogLimit>,
}

impl Credential {
    /// Builds a credential from the client token and the first peer token. Nodes without a peer
    /// token require the client token of each other.
    ///
    /// # Errors
    /// Fails if the client token is not a valid header value.
    pub fn new(token: Option<&str>, peer_tokens: Option<&PeerTokens>) -> Result<Self, NotAscii> {
        let peer_token = peer_tokens.map(|tokens| {
            let mut value: MetadataValue<Ascii> =
                tokens.first().parse().expect("peer tokens are visible ASCII");
            value.set_sensitive(true);
            value
        });
        Ok(Self { bearer: Bearer::new(token)?, peer_token, log_limit: Arc::default() })
    }

    /// Adds the tokens to a call's metadata.
    pub fn sign(&self, metadata: &mut MetadataMap) {
        self.bearer.sign(metadata);
        if let Some(peer_token) = &self.peer_token {
            metadata.insert(PEER_TOKEN_KEY, peer_token.clone());
        }
    }

    /// Logs, at most once a minute, that the node at `address` refused a call because of its
    /// credential or the caller's identity. The latter happens to a node of another cluster, or one
    /// that has lost its data folder.
    pub fn log_refusal(&self, address: &str, status: &Status) {
        let is_refusal = matches!(status.code(), Code::Unauthenticated | Code::FailedPrecondition);
        if is_refusal && self.log_limit.allows(Instant::now()) {
            tracing::warn!(
                address,
                reason = status.message(),
                "another node refuses this node's calls"
            );
        }
    }
}

/// Limits a log message to one line per minute.
#[derive(Debug, Default)]
pub struct LogLimit(Mutex<Option<Instant>>);

impl LogLimit {
    /// Whether a line may be logged now. If so, the next minute begins.
    pub fn allows(&self, now: Instant) -> bool {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let allowed = last.is_none_or(|last| now.saturating_duration_since(last) >= LOG_EVERY);
        if allowed {
            *last = Some(now);
        }
        allowed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OLD: &str = "an-old-token-of-this-cluster";
    const NEW: &str = "a-new-token-of-this-cluster";

    #[test]
    fn a_token_file_has_one_token_per_line() {
        let text = format!("# made in May\n\n  {NEW}\n{OLD}\n\n# the end");
        let tokens: PeerTokens = text.parse().expect("two tokens");
        assert_eq!((tokens.first(), tokens.all().len()), (NEW, 2));
        assert!(!format!("{tokens:?}").contains(NEW), "a log must not reveal the token");
        for wrong in ["", "# nothing", "too-short", "with a space in its middle"] {
            let refusal = wrong.parse::<PeerTokens>().expect_err(wrong);
            assert!(refusal.contains("openssl rand"), "{refusal}");
        }
    }

    #[test]
    fn a_call_carries_the_first_token() {
        let tokens: PeerTokens = format!("{NEW}\n{OLD}").parse().expect("two tokens");
        let credential = Credential::new(Some("for clients"), Some(&tokens)).expect("ASCII");
        let mut metadata = MetadataMap::new();
        credential.sign(&mut metadata);
        assert_eq!(metadata.get(PEER_TOKEN_KEY).expect("it is there"), NEW);
        assert_eq!(metadata.get("authorization").expect("it is there"), "Bearer for clients");
        assert!(!format!("{credential:?}").contains(NEW), "a log must not reveal the token");
    }

    #[test]
    fn the_log_gets_a_line_a_minute() {
        let limit = LogLimit::default();
        let began = Instant::now();
        assert!(limit.allows(began));
        assert!(!limit.allows(began + LOG_EVERY / 2));
        assert!(limit.allows(began + LOG_EVERY));
    }
}
