//! Who may make a node fetch an address, and how a failed fetch reaches them. [`jam_fetch`] decides
//! which addresses.

use jam_engine::error::api_error::ApiError;
use jam_fetch::Error;
use jam_people::Requester;
use jam_proto::error_code::ErrorCode;
use jam_proto::people::Denial;
use tonic::Code;

/// Every call that takes an address for a node to fetch asks this first. Guests make nodes fetch
/// nothing.
pub fn expect_may_fetch(who: &Requester) -> Result<(), ApiError> {
    match who.is_guest()? {
        true => Err(Denial::NeedsAccount.into()),
        false => Ok(()),
    }
}

/// The error for the caller.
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
