//! The JSON of the web API, and the way from an HTTP request to a gRPC service.

use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{Extensions, header};
use jam_engine::error::api_error::ApiError;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tonic::metadata::MetadataMap;

/// The version of the web API. Additions keep it.
pub const VERSION: u32 = 1;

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
    respond_encoded(encode(message))
}

pub(super) fn respond_encoded(body: Bytes) -> Response {
    let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "no-store")];
    (headers, body).into_response()
}

/// A call of a gRPC service by whoever made the request that has these extensions.
pub fn call<T>(extensions: &Extensions, message: T) -> tonic::Request<T> {
    tonic::Request::from_parts(MetadataMap::new(), extensions.clone(), message)
}
