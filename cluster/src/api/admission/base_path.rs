//! Serving under the path of a `--public-url`. A proxy may pass that path on or remove it.

use axum::extract::Request;
use axum::response::{IntoResponse, Redirect, Response};
use http::Uri;

use crate::config::origins::WebOrigins;

/// Removes the base path from a request, before anything decides by its path.
///
/// Returns a redirect for the base path without a slash, from which the page's relative URLs would not resolve.
pub(super) fn strip(request: &mut Request, origins: &WebOrigins) -> Option<Response> {
    let asked = request.uri().path_and_query()?.as_str();
    let matches = origins.base_paths().filter_map(|base| Some((base, asked.strip_prefix(base)?)));
    let matches = matches.filter(|(_, rest)| rest.is_empty() || rest.starts_with(['/', '?']));
    let (base, rest) = matches.max_by_key(|(base, _)| base.len())?;
    let redirect =
        (!rest.starts_with('/')).then(|| Redirect::temporary(&format!("{base}/")).into_response());
    let rest = if redirect.is_some() { "/" } else { rest };
    let mut parts = request.uri().clone().into_parts();
    parts.path_and_query = Some(rest.parse().ok()?);
    *request.uri_mut() = Uri::from_parts(parts).ok()?;
    redirect
}
