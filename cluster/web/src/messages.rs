//! What pages send and are sent, but for the room itself, which is in `view`.

use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{Extensions, header};
use jam_engine::error::api_error::ApiError;
use jam_engine::error::http_error::HttpError;
use jam_proto::author::Author;
use jam_proto::error_code::ErrorKind;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tonic::metadata::MetadataMap;

/// Of the API. Additions keep it.
pub const VERSION: u32 = 1;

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
}

impl From<HttpError> for Failure {
    fn from(HttpError { code, message, wait_ms }: HttpError) -> Self {
        let outcome = match code.kind() {
            ErrorKind::Refused => "refused",
            ErrorKind::Retryable => "later",
            ErrorKind::Unknown => "unknown",
        };
        Self { code: code.to_string(), message, outcome, wait_ms }
    }
}

pub fn parse<T: DeserializeOwned>(json: &[u8]) -> Result<T, ApiError> {
    serde_json::from_slice(json).map_err(|error| {
        ApiError::Invalid(format!(
            "this is not a message of the web API, version {VERSION}: {error}"
        ))
    })
}

pub fn encode(message: &impl Serialize) -> Bytes {
    serde_json::to_vec(message).expect("messages have no keys but texts").into()
}

/// An answer over HTTP.
pub fn respond(message: &impl Serialize) -> Response {
    let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")];
    (headers, encode(message)).into_response()
}

/// A call of a gRPC service by whoever made the request that has these extensions.
pub fn call<T>(extensions: &Extensions, message: T) -> tonic::Request<T> {
    tonic::Request::from_parts(MetadataMap::new(), extensions.clone(), message)
}
