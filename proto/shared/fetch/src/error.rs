//! Why a request failed.

use http::StatusCode;
use url::Url;

use crate::address::URL_BYTES_MAX;

/// Why a request failed. A message contains no more of a URL than its host and port, and no text
/// that the server chose.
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
        /// The machine that refused the request.
        machine: String,
    },
    /// No answer, or a broken transfer. Another attempt may succeed.
    #[error("can't fetch from {host}: {why}")]
    Unreachable {
        /// The host of the request that failed.
        host: String,
        /// The cause, and what to do.
        why: String,
    },
    /// The answer has an error status.
    #[error("{host} answered with HTTP status {status}; {advice}")]
    Status {
        /// The host of the request that failed.
        host: String,
        /// The HTTP status code.
        status: u16,
        /// What to do.
        advice: &'static str,
    },
    /// The redirects do not end.
    #[error("the address redirects more than {limit} times, the limit; check it")]
    TooManyRedirects {
        /// How many were followed.
        limit: usize,
    },
    /// The body exceeds the caller's limit, as it was sent or once it is unpacked.
    #[error("the answer of {host} has more than {bytes_max} bytes, the limit; check the address")]
    TooLarge {
        /// The host that answered.
        host: String,
        /// The limit.
        bytes_max: usize,
    },
    /// The request or its answer can't be used. The message says what to do.
    #[error("{0}")]
    Invalid(String),
}

impl Error {
    /// Whether the same request may succeed later.
    pub fn is_temporary(&self) -> bool {
        match self {
            Self::Unreachable { .. } => true,
            Self::Status { status, .. } => is_temporary_status(*status),
            _ => false,
        }
    }

    pub(crate) fn unreachable(url: &Url, why: impl Into<String>) -> Self {
        Self::Unreachable { host: url.host_str().unwrap_or_default().to_owned(), why: why.into() }
    }
}

pub(crate) fn is_temporary_status(status: u16) -> bool {
    status == StatusCode::REQUEST_TIMEOUT.as_u16()
        || status == StatusCode::TOO_MANY_REQUESTS.as_u16()
        || status >= StatusCode::INTERNAL_SERVER_ERROR.as_u16()
}
