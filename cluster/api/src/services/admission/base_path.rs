//! Serving under the path of a `--public-url`. A proxy may pass that path on or remove it.

use axum::extract::Request;
use axum::response::{IntoResponse, Redirect, Response};
use http::Uri;

use crate::config::origins::{WebOrigins, is_for_apps};

/// Removes the base path from a request, before anything decides by its path.
///
/// Returns a redirect for the base path without a slash, from which the page's relative URLs would
/// not resolve.
pub(super) fn strip(request: &mut Request, origins: &WebOrigins) -> Option<Response> {
    let redirect = strip_base(request, origins);
    strip_slashes(request);
    redirect
}

/// Removes the longest matching base path from the request's URI. A request for the base path
/// without its final slash gets a redirect, which is returned.
fn strip_base(request: &mut Request, origins: &WebOrigins) -> Option<Response> {
    let requested = request.uri().path_and_query()?.as_str();
    let matches =
        origins.base_paths().filter_map(|base| Some((base, requested.strip_prefix(base)?)));
    let matches = matches.filter(|(_, rest)| rest.is_empty() || rest.starts_with(['/', '?']));
    let (base, rest) = matches.max_by_key(|(base, _)| base.len())?;

    if rest.starts_with('/') {
        *request.uri_mut() = with_path(request.uri(), rest)?;
        return None;
    }

    let redirect = Redirect::temporary(&format!("{base}/")).into_response();
    *request.uri_mut() = with_path(request.uri(), "/")?;
    Some(redirect)
}

/// Removes extra leading slashes, because an app whose server address ends in a slash asks for
/// `//rest/METHOD`.
fn strip_slashes(request: &mut Request) {
    let uri = request.uri();
    let slashes = uri.path().bytes().take_while(|byte| *byte == b'/').count();
    let extra = slashes.saturating_sub(1);
    if extra == 0 || !is_for_apps(&uri.path()[extra..]) {
        return;
    }

    let Some(requested) = uri.path_and_query() else { return };
    let Some(stripped) = with_path(uri, &requested.as_str()[extra..]) else { return };
    *request.uri_mut() = stripped;
}

fn with_path(uri: &Uri, path_and_query: &str) -> Option<Uri> {
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = Some(path_and_query.parse().ok()?);
    Uri::from_parts(parts).ok()
}
