//! Converts the node's errors to those of the Subsonic protocol.

use jam_engine::error::api_error::ApiError;
use jam_proto::command::Rejection;
use jam_proto::error_code::ErrorCode;
use jam_subsonic::{Code, Element, Error};
use tonic::Status;

/// The content of an answer.
pub(super) type Answer = Result<Element, Failure>;

/// A protocol error. It is a type of this crate, so that `?` can convert the node's errors to it.
pub(super) struct Failure(pub Error);

impl Failure {
    pub fn new(code: Code, message: impl Into<String>) -> Self {
        Self(Error::new(code, message))
    }

    /// The error for something that is missing or hidden. The message does not reveal which.
    pub fn not_found(what: &str) -> Self {
        Self::new(Code::NotFound, format!("there is no such {what} that you may see"))
    }

    fn from_code(code: &ErrorCode, message: &str) -> Self {
        match (code, code.grpc()) {
            (ErrorCode::Unknown, _) => Self::new(
                Code::Generic,
                "the change was not confirmed in time and may still be applied; reload before you repeat it",
            ),
            (ErrorCode::Restricted, _) | (_, tonic::Code::PermissionDenied) => {
                Self::new(Code::Forbidden, message)
            }
            (_, tonic::Code::NotFound) => Self::new(Code::NotFound, message),
            _ => Self::new(Code::Generic, message),
        }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self(error)
    }
}

impl From<ApiError> for Failure {
    fn from(error: ApiError) -> Self {
        Self::from_code(&error.code(), &error.to_string())
    }
}

impl From<Rejection> for Failure {
    fn from(rejection: Rejection) -> Self {
        ApiError::from(rejection).into()
    }
}

impl From<Status> for Failure {
    fn from(status: Status) -> Self {
        Self::from_code(&ErrorCode::of(&status).unwrap_or(ErrorCode::Internal), status.message())
    }
}
