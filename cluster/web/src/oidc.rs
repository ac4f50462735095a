//! `/web/session/oidc`: logging in through the OpenID Connect provider.
//!
//! The page draws a secret and keeps it while it is at the provider. Nodes keep nothing, so any of
//! them can finish a login, and a callback URL is useless in another browser.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use bytes::Bytes;
use http::{Extensions, HeaderMap, header};
use jam_api::calls::http_error::HttpError;
use jam_api::calls::json::{call, parse, respond};
use jam_api::config::oidc::Oidc;
use jam_api::services::origin;
use jam_engine::error::api_error::ApiError;
use jam_oidc::{Attempt, Error};
use jam_proto::error_code::ErrorCode;
use jam_proto::people::Denial;
use jam_proto::phrase;
use jam_proto::wire::log::v1::{Admit, Identity};
use serde::Deserialize;
use serde_json::json;
use tokio::time::Instant;

use super::Web;
use super::session::{device_name, first_token, start_login};

#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
enum Action {
    Begin {
        #[serde(with = "hex")]
        secret: [u8; 32],
    },
    Finish {
        #[serde(with = "hex")]
        secret: [u8; 32],
        state: String,
        code: String,
        #[serde(with = "hex")]
        attempt: [u8; 32],
    },
}

/// Needs no login.
pub async fn log_in(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, HttpError> {
    let directory = &web.accounts.directory;
    let oidc = configured(&web)?;
    directory.limits.address.take(origin::address_prefix(&call(&extensions, ())))?;

    let (secret, state, code, attempt) = match parse(&body)? {
        Action::Begin { secret } => return Ok(begin(&web, &headers, secret).await?),
        Action::Finish { secret, state, code, attempt } => (secret, state, code, attempt),
    };

    let token = first_token(attempt);
    // A code works once, so a repeated request must not redeem it again.
    directory.catch_up().await?;
    if !directory.knows_token(token) {
        let (identity, names) = finish(&web, &headers, secret, state, code).await?;
        let device = Admit {
            device: token.device().to_wire(),
            device_name: device_name(&headers),
            refresh: token.hash().to_wire(),
            ..Admit::default()
        };
        let logged_in =
            directory.log_in_identity(identity, device, oidc.registers.then_some(names));
        logged_in.await.map_err(explain_refusal)?;
    }

    start_login(&web, &extensions, &headers, attempt).await
}

/// Answers with the URL of the provider's login page.
pub(super) async fn begin(
    web: &Web,
    headers: &HeaderMap,
    secret: [u8; 32],
) -> Result<Response, ApiError> {
    let oidc = configured(web)?;
    let attempt = attempt_of(web, headers, secret)?;
    let url = oidc.provider.begin(attempt).await.map_err(|error| report(web, &error))?;
    Ok(respond(&json!({"url": url})))
}

/// Who has logged in at the provider, and their names there.
pub(super) async fn finish(
    web: &Web,
    headers: &HeaderMap,
    secret: [u8; 32],
    state: String,
    code: String,
) -> Result<(Identity, Vec<String>), ApiError> {
    let provider = &configured(web)?.provider;
    let attempt = attempt_of(web, headers, secret)?;
    let claims =
        provider.finish(attempt, state, code).await.map_err(|error| report(web, &error))?;
    Ok((Identity { issuer: provider.issuer().to_owned(), subject: claims.subject }, claims.names))
}

fn configured(web: &Web) -> Result<&Oidc, ApiError> {
    let none = "this node has no single sign-on; an operator sets it up with --oidc-issuer";
    web.settings.oidc.as_ref().ok_or_else(|| ApiError::bad_caller(none))
}

/// The browser must return to the origin that has its secret. Admission has checked that origin,
/// and the provider does so again.
fn attempt_of(web: &Web, headers: &HeaderMap, secret: [u8; 32]) -> Result<Attempt, ApiError> {
    let origin = headers.get(header::ORIGIN).and_then(|it| it.to_str().ok()).unwrap_or_default();
    let base = web.settings.origins.base_path_at(origin);
    Attempt::new(secret, format!("{origin}{base}/login/callback"))
        .ok_or_else(|| ApiError::bad_request("single sign-on needs an Origin header"))
}

/// Details go only to the log. The error is final, or the page would leave a healthy node and send
/// a used code again.
fn report(web: &Web, error: &Error) -> ApiError {
    if web.oidc_log_limit.allows(Instant::now()) {
        tracing::warn!(?error, "a login through the OpenID Connect provider failed");
    }
    let advice = "or ask an operator to check the server's log";
    let why = match error {
        Error::Rejected(_) => {
            phrase!(not_verified, "this login could not be verified; start again, {advice}")
        }
        _ => phrase!(provider_down, "the login provider is unavailable; try again later, {advice}"),
    };
    ApiError::phrased(ErrorCode::Forbidden, why)
}

fn explain_refusal(error: ApiError) -> ApiError {
    let why = match error {
        ApiError::Denied(Denial::NeedsInvite) => {
            phrase!(
                not_linked,
                "no account here is linked to this login; log in with your password or ask for an invitation, then link it on the account page"
            )
        }
        ApiError::Denied(Denial::WrongPassword) => {
            phrase!(
                login_locked,
                "this account is locked because its machine was removed; ask an operator for a reset link"
            )
        }
        other => return other,
    };
    ApiError::phrased(ErrorCode::Forbidden, why)
}
