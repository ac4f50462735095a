//! The protocol's errors. They are sent in an ordinary answer, with HTTP status 200.

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    /// The code that apps act on.
    pub code: Code,
    /// The text that apps show to people.
    pub message: String,
}

/// The error codes that Jam sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Code {
    /// Anything that has no code of its own.
    Generic = 0,
    /// A required parameter is missing.
    MissingParameter = 10,
    /// The user name or the password is wrong.
    WrongPassword = 40,
    /// The request has several kinds of credentials.
    ConflictingLogins = 43,
    /// The API key is wrong.
    WrongApiKey = 44,
    /// The user lacks the right.
    Forbidden = 50,
    /// There is no such thing, or the user may not see it.
    NotFound = 70,
}

impl Error {
    /// Creates an error from its code and its message.
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into() }
    }

    /// A required parameter is missing.
    pub fn missing(name: &str) -> Self {
        Self::new(Code::MissingParameter, format!("the parameter `{name}` is required"))
    }

    /// A parameter has a wrong value. The message leaves the value out, since it may be a secret.
    pub fn invalid(name: &str, expected: &str) -> Self {
        Self::new(Code::Generic, format!("the parameter `{name}` must be {expected}"))
    }
}
