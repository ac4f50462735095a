//! `/web/session`: how a page gets an access token. Its refresh token stays in a cookie that no
//! script can read.
//!
//! `jam` draws its next refresh token and saves it first, so that a retry is harmless. A page
//! cannot, since it never sees the token. So it sends a random salt that it keeps, and the next
//! token follows from the old one and the salt. A thief who has only the cookie derives a different
//! token, which reveals the theft.

use std::sync::Arc;

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{Extensions, HeaderMap, header};
use jam_api::calls::http_error::HttpError;
use jam_api::calls::json::{call, parse, respond};
use jam_api::services::admission::Proxied;
use jam_api::services::auth::AuthService;
use jam_engine::error::api_error::ApiError;
use jam_proto::error_code::ErrorCode;
use jam_proto::people::secrets::{InviteSecret, RefreshToken};
use jam_proto::phrase;
use jam_proto::phrase::{Phrase, Phrased};
use jam_proto::wire::v1::accounts_server::Accounts;
use jam_proto::wire::v1::auth_server::Auth;
use jam_proto::wire::v1::{Credentials, LogOutRequest, Login, RefreshRequest};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Web, cookie};

/// Each marker in a user agent with its browser. The first match wins.
const BROWSERS: [(&str, &str); 6] = [
    ("Edg", "Edge"),
    ("Firefox", "Firefox"),
    ("FxiOS", "Firefox"),
    ("Chrome", "Chrome"),
    ("CriOS", "Chrome"),
    ("Safari", "Safari"),
];
const SYSTEMS: [&str; 6] = ["iPhone", "iPad", "Android", "Windows", "Mac", "Linux"];

#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
enum Action {
    Renew {
        renewal: String,
    },
    Resume {
        #[serde(with = "hex")]
        salt: [u8; 32],
    },
    Enter {
        name: String,
        #[serde(with = "hex")]
        invite: Vec<u8>,
        #[serde(with = "hex")]
        attempt: [u8; 32],
    },
    Register(NewPassword),
    Recover(NewPassword),
    /// The one-time link of `jam host`.
    Redeem {
        #[serde(with = "hex")]
        secret: [u8; 16],
        #[serde(with = "hex")]
        attempt: [u8; 32],
    },
    LogIn {
        name: String,
        password: String,
        #[serde(with = "hex")]
        attempt: [u8; 32],
    },
}

#[derive(Deserialize)]
struct NewPassword {
    #[serde(default)]
    name: String,
    password: String,
    #[serde(default, with = "hex")]
    invite: Vec<u8>,
    #[serde(with = "hex")]
    attempt: [u8; 32],
}

/// Logs a page in by the method that it names, or renews its login. A new refresh token goes into
/// the cookie.
pub async fn session(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, HttpError> {
    let auth = AuthService { directory: web.accounts.directory.clone() };
    let credentials = |name, token: RefreshToken| Credentials {
        name,
        device: device_name(&headers),
        refresh_token: token.0.to_vec(),
        ..Credentials::default()
    };

    let (login, token) = match parse(&body)? {
        Action::Renew { renewal } => {
            let (login, renewal) = auth.directory.renew(&renewal).await?;
            let login = describe(login, &renewal);
            return Ok(respond(
                &json!({"login": login, "needs_login": needs_login(&web, &extensions)}),
            ));
        }

        Action::Enter { name, invite, attempt } => {
            let earlier = token_of_returning_guest(&web, &headers, &invite).await?;
            let token = earlier.unwrap_or_else(|| first_token(attempt));
            let credentials = Credentials { invite, ..credentials(name, token) };
            (auth.enter(call(&extensions, credentials)).await?, token)
        }
        Action::Register(NewPassword { name, password, invite, attempt }) => {
            let token = first_token(attempt);
            let credentials = Credentials { password, invite, ..credentials(name, token) };
            (auth.register(call(&extensions, credentials)).await?, token)
        }
        Action::Recover(NewPassword { name, password, invite, attempt }) => {
            let token = first_token(attempt);
            let credentials = Credentials { password, invite, ..credentials(name, token) };
            (auth.recover(call(&extensions, credentials)).await?, token)
        }

        Action::Redeem { secret, attempt } => {
            let token = first_token(attempt);
            let invite = secret.to_vec();
            let credentials = Credentials { invite, ..credentials(String::new(), token) };
            (auth.log_in(call(&extensions, credentials)).await?, token)
        }
        Action::LogIn { name, password, attempt } => {
            let token = first_token(attempt);
            let credentials = Credentials { password, ..credentials(name, token) };
            (auth.log_in(call(&extensions, credentials)).await?, token)
        }
        Action::Resume { salt } => return resume(&web, &extensions, &headers, salt).await,
    };

    answer_with_login(&web, &extensions, &headers, login.into_inner(), token).await
}

/// The token in the cookie, if it is that of a guest whom this link brings back.
async fn token_of_returning_guest(
    web: &Web,
    headers: &HeaderMap,
    invite: &[u8],
) -> Result<Option<RefreshToken>, ApiError> {
    let Some(token) = cookie::read(web, headers) else { return Ok(None) };
    let link = InviteSecret::from_wire(invite)?.id();
    let is_returning = web.accounts.directory.is_returning_guest(token, link).await?;
    Ok(is_returning.then_some(token))
}

/// Continues the login in the cookie, with the next refresh token.
async fn resume(
    web: &Web,
    extensions: &Extensions,
    headers: &HeaderMap,
    salt: [u8; 32],
) -> Result<Response, HttpError> {
    let Some(old) = cookie::read(web, headers) else {
        return Ok(answer(web, extensions, headers, None));
    };

    let auth = AuthService { directory: web.accounts.directory.clone() };
    let token = old.successor(blake3::keyed_hash(&salt, &old.0).into());
    let request = RefreshRequest {
        refresh_token: old.0.to_vec(),
        next: token.0.to_vec(),
        ..Default::default()
    };

    match auth.refresh(call(extensions, request)).await {
        Err(ended) if ErrorCode::of(&ended) == Some(ErrorCode::LoggedOut) => {
            Ok(answer(web, extensions, headers, None))
        }
        // A guest's stay has ended. The cookie stays, so that a link brings the same guest back.
        Err(lapsed) if ErrorCode::of(&lapsed) == Some(ErrorCode::InviteVoid) => {
            let needs_login = needs_login(web, extensions);
            Ok(respond(&json!({"login": null, "needs_login": needs_login, "lapsed": true})))
        }
        login => answer_with_login(web, extensions, headers, login?.into_inner(), token).await,
    }
}

async fn answer_with_login(
    web: &Web,
    extensions: &Extensions,
    headers: &HeaderMap,
    login: Login,
    token: RefreshToken,
) -> Result<Response, HttpError> {
    let renewal = web.accounts.directory.renewal_for(&login, token).await?;
    Ok(answer(web, extensions, headers, Some((describe(login, &renewal), token))))
}

/// Gives a browser its tokens, once the log has the device of its attempt.
pub(super) async fn start_login(
    web: &Web,
    extensions: &Extensions,
    headers: &HeaderMap,
    attempt: [u8; 32],
) -> Result<Response, HttpError> {
    let auth = AuthService { directory: web.accounts.directory.clone() };
    let first = first_token(attempt);
    let token = first.successor(blake3::keyed_hash(&attempt, &first.0).into());

    let request = RefreshRequest {
        refresh_token: first.0.to_vec(),
        next: token.0.to_vec(),
        ..Default::default()
    };

    let login = auth.refresh(call(extensions, request)).await?.into_inner();
    answer_with_login(web, extensions, headers, login, token).await
}

/// Ends this browser's login. A guest is forgotten then.
pub async fn log_out(
    State(web): State<Arc<Web>>,
    extensions: Extensions,
    headers: HeaderMap,
) -> Result<Response, HttpError> {
    web.accounts.log_out(call(&extensions, LogOutRequest::default())).await?;
    Ok(answer(&web, &extensions, &headers, None))
}

/// Tells a person's browsers apart. A user agent also names those that it imitates, so the order
/// matters.
pub(super) fn device_name(headers: &HeaderMap) -> String {
    let agent = headers.get(header::USER_AGENT).and_then(|it| it.to_str().ok()).unwrap_or_default();
    let browser = BROWSERS.into_iter().find(|(marker, _)| agent.contains(marker));
    let system = SYSTEMS.into_iter().find(|system| agent.contains(*system));
    default_name(browser.map(|(_, name)| name), system).english
}

/// The phrase of a device's name, if [`device_name`] could have given it.
pub(super) fn phrase_of_device(name: &str) -> Option<Phrase> {
    let browsers = BROWSERS.into_iter().map(|(_, name)| Some(name)).chain([None]);
    let mut defaults = browsers.flat_map(|browser| {
        let systems = SYSTEMS.into_iter().map(Some).chain([None]);
        systems.map(move |system| default_name(browser, system))
    });
    Some(defaults.find(|default| default.english == name && default.has_phrase())?.phrase)
}

fn default_name(browser: Option<&str>, system: Option<&str>) -> Phrased {
    match (browser, system) {
        (Some(browser), Some(system)) => {
            phrase!(named_browser_on, "{browser} on {system}", browser, system)
        }
        (Some(browser), None) => Phrased::name(browser),
        (None, Some(system)) => phrase!(browser_on, "browser on {system}", system),
        (None, None) => phrase!(browser, "browser"),
    }
}

/// The same attempt gives the same device, so a repeat uses no invite up.
pub(super) fn first_token(attempt: [u8; 32]) -> RefreshToken {
    let mut token = RefreshToken([0; 48]);
    let mut hasher = blake3::Hasher::new_derive_key("jam 2026-12-25 a page's first refresh token");
    hasher.update(&attempt).finalize_xof().fill(&mut token.0);
    token
}

/// Without a login, the response removes the cookie.
fn answer(
    web: &Web,
    extensions: &Extensions,
    asked: &HeaderMap,
    login: Option<(Value, RefreshToken)>,
) -> Response {
    let cookie = cookie::write(web, asked, login.as_ref().map(|(_, token)| *token));
    let login = login.map(|(login, _)| login);
    let message = json!({"login": login, "needs_login": needs_login(web, extensions)});
    ([(header::SET_COOKIE, cookie)], respond(&message)).into_response()
}

fn needs_login(web: &Web, extensions: &Extensions) -> bool {
    web.settings.needs_login || extensions.get::<Proxied>().is_some()
}

/// A login and its renewal credential, as a page gets them.
fn describe(login: Login, renewal: &str) -> Value {
    let Login { access_token, lifetime_secs, person, .. } = login;
    let person =
        person.map(|it| json!({"id": hex::encode(it.id), "name": it.name, "kind": it.kind}));
    json!({
        "access_token": access_token,
        "lifetime_secs": lifetime_secs,
        "person": person,
        "renewal": renewal,
    })
}
