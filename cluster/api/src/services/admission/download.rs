//! Authentication of backup downloads. A browser can't set headers on a download, so the access
//! token travels in a cookie.

use axum::extract::Request;
use http::{HeaderMap, HeaderValue, Method, header};

use crate::calls::paths;

const COOKIE: &str = "jam-download=";

/// The `Set-Cookie` value for a request to [`paths::BACKUP`]. Its default path is that of the
/// login's cookie, also behind a proxy.
pub fn download_cookie(headers: &HeaderMap) -> Option<String> {
    let token = headers.get(header::AUTHORIZATION)?.to_str().ok()?.strip_prefix("Bearer ")?;
    let is_https =
        headers.get(header::ORIGIN).is_some_and(|origin| origin.as_bytes().starts_with(b"https:"));
    let secure = if is_https { "; Secure" } else { "" };
    Some(format!("{COOKIE}{token}; Max-Age=60; HttpOnly; SameSite=Strict{secure}"))
}

/// Copies the token from the cookie into the `Authorization` header, where admission looks for it.
pub(super) fn present_token(request: &mut Request) {
    if request.uri().path() != paths::BACKUP.path() || request.method() != Method::GET {
        return;
    }

    let cookie_headers = request.headers().get_all(header::COOKIE).into_iter();
    let bearer = cookie_headers
        .filter_map(|value| value.to_str().ok())
        .flat_map(|cookies| cookies.split(';'))
        .find_map(|cookie| cookie.trim().strip_prefix(COOKIE))
        .and_then(|token| HeaderValue::try_from(format!("Bearer {token}")).ok());
    if let Some(bearer) = bearer {
        request.headers_mut().insert(header::AUTHORIZATION, bearer);
    }
}
