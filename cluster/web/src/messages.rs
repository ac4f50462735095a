//! Parts of the messages on a page's sockets. The room itself is in `view`.

use jam_api::calls::http_error::HttpError;
use jam_proto::author::Author;
use jam_proto::error_code::ErrorKind;
use jam_proto::phrase::Phrase;
use serde::Serialize;

/// A person, as a room names them.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Person {
    /// `None`: without a login.
    pub id: Option<String>,
    pub name: String,
}

impl From<&Author> for Person {
    fn from(author: &Author) -> Self {
        Self { id: author.id().map(|id| hex::encode(id.0)), name: author.to_string() }
    }
}

/// An error on a socket.
#[derive(Debug, Serialize)]
pub struct Failure {
    code: String,
    message: String,
    outcome: &'static str,
    wait_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    phrase: Option<Phrase>,
}

impl From<HttpError> for Failure {
    fn from(error: HttpError) -> Self {
        let HttpError { code, message, wait_ms } = error;
        let outcome = match code.kind() {
            ErrorKind::Refused => "refused",
            ErrorKind::Retryable => "later",
            ErrorKind::Unknown => "unknown",
        };
        Self { code: code.to_string(), message, outcome, wait_ms, phrase: code.phrase() }
    }
}
