//! What the two transports of a socket have in common: their bounds, and how they end.

use std::time::Duration;

use jam_engine::error::api_error::ApiError;

use crate::MESSAGE_BYTES_MAX;

/// A page from which nothing comes for so long, not even a pong or a poll, is gone.
pub const SILENCE_TIMEOUT: Duration = Duration::from_secs(30);
/// What a socket may hold for its page outside the send budgets.
pub const BUFFER_BYTES: usize = 8 << 10;

/// Why a socket ends.
pub enum End {
    /// Nothing reaches the page any more.
    Gone,
    /// The page is told.
    Refused(ApiError),
}

impl<E: Into<ApiError>> From<E> for End {
    fn from(error: E) -> Self {
        Self::Refused(error.into())
    }
}

/// The error of both transports for a page's message above `MESSAGE_BYTES_MAX`.
pub fn message_too_long() -> ApiError {
    let kib = MESSAGE_BYTES_MAX / 1024;
    ApiError::bad_request(format!("a message must be at most {kib} KiB"))
}
