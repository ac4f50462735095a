//! Checks that a caller may make a node fetch an address, and turns a failed fetch into an API
//! error. [`jam_fetch`] decides which addresses are allowed.

use jam_engine::error::api_error::ApiError;
use jam_fetch::Error;
use jam_people::Requester;
use jam_proto::error_code::ErrorCode;
use jam_proto::people::Denial;
use tonic::Code;

/// Refuses guests. Every call that takes an address for a node to fetch checks this first.
pub fn expect_may_fetch(who: &Requester) -> Result<(), ApiError> {
    if who.is_guest()? {
        return Err(Denial::NeedsAccount.into());
    }
    Ok(())
}

/// Converts a failed fetch to the error that the caller gets.
pub fn refusal(error: Error) -> ApiError {
    let message = error.to_string();
    let (grpc, code) = match error {
        Error::NotHttp | Error::LongUrl | Error::Invalid(_) => return ApiError::Invalid(message),
        Error::Private { .. } => (Code::PermissionDenied, ErrorCode::PrivateHost),
        Error::Unreachable { .. } | Error::Status { .. } => {
            (Code::FailedPrecondition, ErrorCode::FetchFailed)
        }
    };
    ApiError::Relayed { grpc, code, message }
}
