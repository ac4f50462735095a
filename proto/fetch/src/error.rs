//! Why a request failed.

use url::Url;

use crate::address::URL_BYTES_MAX;

/// Each message names the host and the port of a URL at most, and has no text that the server
/// chose.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// Another scheme, or no URL at all.
    #[error("Jam fetches only addresses that start with http:// or https://")]
    NotHttp,
    /// The URL is too long.
    #[error("the address has more than {URL_BYTES_MAX} bytes, the limit")]
    LongUrl,
    /// The host is not on the public internet.
    #[error(
        "{host} is on a private network, and {machine} does not allow it; an operator can start `jamd` or `jam host` with `--allow-fetch {host}`, on every machine of the cluster"
    )]
    Private {
        /// As `HOST:PORT`.
        host: String,
        /// The one that refused.
        machine: String,
    },
    /// No answer, or a broken transfer. Another attempt may succeed.
    #[error("can't fetch from {host}: {why}")]
    Unreachable {
        /// Of the request that failed.
        host: String,
        /// With what to do.
        why: String,
    },
    /// The answer has an error status.
    #[error("{host} answered with HTTP status {status}; {}", advice(*.status))]
    Status {
        /// Of the request that failed.
        host: String,
        /// The HTTP status code.
        status: u16,
    },
    /// The request or its answer can't be used. The message says what to do.
    #[error("{0}")]
    Invalid(String),
}

impl Error {
    /// Whether the same request may succeed later.
    pub fn is_temporary(&self) -> bool {
        matches!(self, Self::Unreachable { .. } | Self::Status { status: 408 | 429 | 500.., .. })
    }

    pub(crate) fn unreachable(url: &Url, why: impl Into<String>) -> Self {
        Self::Unreachable { host: url.host_str().unwrap_or_default().to_owned(), why: why.into() }
    }
}

fn advice(status: u16) -> &'static str {
    match status {
        401 | 403 => "check the password or the token",
        408 | 429 | 500.. => "try again later",
        _ => "check the address",
    }
}
