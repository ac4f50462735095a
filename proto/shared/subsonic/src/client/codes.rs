//! The error codes of the Subsonic protocol and the HTTP statuses that the client tells apart.

pub(super) const MISSING_PARAMETER: u64 = 10;
/// The request's protocol version is above the server's.
pub(super) const SERVER_TOO_OLD: u64 = 30;
/// The codes from this one to [`LAST_LOGIN_ERROR`] refuse the credentials or their kind.
pub(super) const FIRST_LOGIN_ERROR: u64 = 40;
pub(super) const LAST_LOGIN_ERROR: u64 = 44;
pub(super) const NOT_FOUND: u64 = 70;

pub(super) const HTTP_OK: u16 = 200;
pub(super) const HTTP_FIRST_REDIRECT: u16 = 300;
pub(super) const HTTP_LAST_REDIRECT: u16 = 399;
pub(super) const HTTP_BAD_REQUEST: u16 = 400;
pub(super) const HTTP_UNAUTHORIZED: u16 = 401;
pub(super) const HTTP_FORBIDDEN: u16 = 403;
pub(super) const HTTP_METHOD_NOT_ALLOWED: u16 = 405;
pub(super) const HTTP_GONE: u16 = 410;
pub(super) const HTTP_NOT_IMPLEMENTED: u16 = 501;
