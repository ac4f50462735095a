//! Why a call to a server failed.

use super::codes::{HTTP_BAD_REQUEST, HTTP_GONE, HTTP_METHOD_NOT_ALLOWED, HTTP_NOT_IMPLEMENTED};

/// Why a call to a server failed. The text is for its operator, and holds no credential.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The connection failed, broke or timed out.
    #[error("the Subsonic server does not answer: {0}; check that it runs, and its URL")]
    Unreachable(String),
    /// The credentials, or their kind, were refused.
    #[error(
        "the Subsonic server refused the user name or password; start again with the right ones"
    )]
    Login,
    /// The server does not have the requested item: the protocol's error 70.
    #[error("the Subsonic server does not have it")]
    NotFound,
    /// The server reported another of the protocol's errors.
    #[error("the Subsonic server reports error {code}: {message}")]
    Refused {
        /// The protocol's code.
        code: u64,
        /// The server's message, without credentials.
        message: String,
    },
    /// A redirect that is not followed.
    #[error("the Subsonic server redirects to another address; use that as its URL")]
    Redirect,
    /// An HTTP error without an answer of the protocol.
    #[error("the Subsonic server answers with HTTP status {0}; check that it runs, and its URL")]
    Status(u16),
    /// The response is not an answer of the protocol. It may be a web page, for example.
    #[error(
        "the answer is not a Subsonic server's JSON; check the URL, and any proxy in front of it"
    )]
    Malformed,
    /// The answer is over a limit.
    #[error("the Subsonic server sent more than the limit of {0}")]
    TooLarge(String),
    /// The server returns the first page for every offset.
    #[error("the Subsonic server ignores offsets, so only its first songs can be listed")]
    NoPaging,
}

impl Error {
    /// Whether the server is reachable and declined this call, so that another method may work.
    pub fn is_refusal(&self) -> bool {
        matches!(
            self,
            Self::NotFound
                | Self::Refused { .. }
                | Self::Malformed
                | Self::Status(
                    HTTP_BAD_REQUEST..=HTTP_METHOD_NOT_ALLOWED | HTTP_GONE | HTTP_NOT_IMPLEMENTED
                )
        )
    }
}

impl From<reqwest::Error> for Error {
    fn from(error: reqwest::Error) -> Self {
        // The URL holds the credentials.
        let error = error.without_url();
        let mut cause: &dyn std::error::Error = &error;
        while let Some(deeper) = cause.source() {
            cause = deeper;
        }
        Self::Unreachable(cause.to_string())
    }
}
