//! Errors as plain HTTP responses: a status code, the message, and the same headers as in gRPC's
//! metadata.

use axum::response::{IntoResponse, Response};
use http::{HeaderValue, StatusCode};
use jam_engine::error::api_error::{ApiError, WAIT_KEY};
use jam_proto::error_code::{ErrorCode, ErrorKind, METADATA_KEY};
use jam_proto::phrase::Phrase;
use jam_proto::wire::v1::Rejection;
use tonic::{Code, Status};

use super::phrases;

/// Why a request has no result, from whichever part of the node.
#[derive(Clone, Debug)]
pub struct HttpError {
    /// It may carry a phrase, so compare it with `==`.
    pub code: ErrorCode,
    pub message: String,
    /// How long to wait before a retry, if that is known.
    pub wait_ms: Option<u64>,
}

impl HttpError {
    /// Returns the HTTP status. 429 and 503 may be retried, 504 may have been applied, and all
    /// others are refusals.
    fn status(&self) -> StatusCode {
        match (self.code.grpc(), self.code.kind()) {
            (Code::Unauthenticated, _) => StatusCode::UNAUTHORIZED,
            (Code::PermissionDenied, _) => StatusCode::FORBIDDEN,
            (Code::NotFound, _) => StatusCode::NOT_FOUND,
            (Code::ResourceExhausted, ErrorKind::Retryable) => StatusCode::TOO_MANY_REQUESTS,
            (_, ErrorKind::Retryable) => StatusCode::SERVICE_UNAVAILABLE,
            (_, ErrorKind::Unknown) => StatusCode::GATEWAY_TIMEOUT,
            (_, ErrorKind::Refused) => StatusCode::BAD_REQUEST,
        }
    }
}

impl From<Status> for HttpError {
    fn from(status: Status) -> Self {
        let wait = status.metadata().get(WAIT_KEY).and_then(|wait| wait.to_str().ok());
        let code = ErrorCode::of(&status).unwrap_or(ErrorCode::Internal);
        Self {
            code: code.with_phrase(Phrase::of(&status)),
            message: status.message().to_owned(),
            wait_ms: wait.and_then(|wait| wait.parse().ok()),
        }
    }
}

impl From<ApiError> for HttpError {
    fn from(error: ApiError) -> Self {
        Self { code: error.phrased_code(), message: error.to_string(), wait_ms: error.wait_ms() }
    }
}

impl From<Rejection> for HttpError {
    fn from(Rejection { code, message, phrase, .. }: Rejection) -> Self {
        let code = ErrorCode::from(code.as_str()).with_phrase(Phrase::from_wire(&phrase));
        Self { code, message, wait_ms: None }
    }
}

impl IntoResponse for HttpError {
    fn into_response(self) -> Response {
        let mut response = (self.status(), format!("{}\n", self.message)).into_response();
        let headers = response.headers_mut();
        if let Ok(code) = HeaderValue::from_str(self.code.as_str()) {
            headers.insert(METADATA_KEY, code);
        }
        if let Some(wait_ms) = self.wait_ms {
            headers.insert(WAIT_KEY, wait_ms.into());
        }
        if let Some(value) = self.code.phrase().as_ref().and_then(phrases::header) {
            headers.insert(phrases::HEADER, value);
        }
        response
    }
}
