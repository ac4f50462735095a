//! Why a call to a server failed.

/// Why a call to a server failed. The text is for its operator, and holds no credential.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The connection failed, broke or fell silent.
    #[error("the Subsonic server does not answer: {0}; check that it runs, and its URL")]
    Unreachable(String),
    /// The credentials, or their kind, were refused.
    #[error(
        "the Subsonic server refused the user name or password; start again with the right ones"
    )]
    Login,
    /// The protocol's error 70.
    #[error("the Subsonic server does not have it")]
    NotFound,
    /// Another of the protocol's errors.
    #[error("the Subsonic server reports error {code}: {message}")]
    Refused {
        /// The protocol's code.
        code: u64,
        /// The server's words.
        message: String,
    },
    /// A redirect that is not followed.
    #[error("the Subsonic server redirects to another address; use that as its URL")]
    Redirect,
    /// An HTTP error without an answer of the protocol.
    #[error("the Subsonic server answers with HTTP status {0}; check that it runs, and its URL")]
    Status(u16),
    /// Something else, such as a web page.
    #[error(
        "the answer is not a Subsonic server's JSON; check the URL, and any proxy in front of it"
    )]
    Malformed,
    /// The answer is over a limit.
    #[error("the Subsonic server sent more than the limit of {0}")]
    TooLarge(String),
    /// Every page is the first.
    #[error("the Subsonic server ignores offsets, so only its first songs can be listed")]
    NoPaging,
}

impl Error {
    /// Whether the server is there and declined this call, so that another method may work.
    pub fn is_refusal(&self) -> bool {
        matches!(
            self,
            Self::NotFound
                | Self::Refused { .. }
                | Self::Malformed
                | Self::Status(400..=405 | 410 | 501)
        )
    }
}

impl From<reqwest::Error> for Error {
    fn from(error: reqwest::Error) -> Self {
        let error = error.without_url();
        let mut cause: &dyn std::error::Error = &error;
        while let Some(deeper) = cause.source() {
            cause = deeper;
        }
        Self::Unreachable(cause.to_string())
    }
}
