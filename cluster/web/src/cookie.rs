//! The cookie that holds a browser's refresh token. Browsers send it to `/web/session` and the
//! paths below.

use http::{Extensions, HeaderMap, header};
use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_people::{AccountDevice, Requester};
use jam_proto::limits::DEVICE_IDLE_SECS_MAX;
use jam_proto::people::secrets::RefreshToken;

use super::Web;

const PREFIX: &str = "jam-";

/// The account behind a request's access token.
pub(super) struct Caller {
    pub account: AccountDevice,
    has_cookie: bool,
}

impl Caller {
    /// Guests are refused. It also notes whether the request has the login's current cookie.
    pub async fn of(
        web: &Web,
        extensions: &Extensions,
        headers: &HeaderMap,
    ) -> Result<Self, ApiError> {
        let account = web.accounts.directory.account_of(&Requester::of(extensions)).await?;
        let has_cookie = read(web, headers).is_some_and(|token| account.has_refresh_token(token));
        Ok(Self { account, has_cookie })
    }

    /// Required for whatever adds a way into the account, so that a stolen access token cannot
    /// become a lasting login.
    pub fn expect_cookie(&self) -> Result<(), ApiError> {
        if self.has_cookie {
            Ok(())
        } else {
            Err(refuse!(
                Forbidden::needs_cookie,
                "this needs the browser's login cookie; reload the page at the address where you logged in, and try again"
            ))
        }
    }
}

/// A login that a recovery has kept is in the previous cluster's cookie, until this cluster has set
/// its own.
pub(super) fn read(web: &Web, headers: &HeaderMap) -> Option<RefreshToken> {
    let own = name(web);
    if let Some((_, value)) = cookies(headers).find(|(name, _)| *name == own) {
        return parse(value);
    }

    let others = cookies(headers).filter(|(name, _)| name.starts_with(PREFIX));
    let tokens = others.filter_map(|(_, value)| parse(value));
    let known = tokens.filter_map(|token| Some((position(web, &token)?, token)));
    // After several recoveries, an earlier cookie has a used token, which would pass for a stolen
    // one.
    known.max_by_key(|(position, _)| *position).map(|(_, token)| token)
}

/// Where a token is among the last ones of its device. `None`: this cluster does not know it.
fn position(web: &Web, token: &RefreshToken) -> Option<usize> {
    web.accounts.directory.group.read(|shard| {
        let device = shard.people().of_device(token.device())?.devices.get(&token.device())?;
        device.refresh.iter().position(|hash| *hash == token.hash())
    })
}

/// The name and the value of each cookie.
fn cookies(headers: &HeaderMap) -> impl Iterator<Item = (&str, &str)> {
    let lines = headers.get_all(header::COOKIE).into_iter().filter_map(|line| line.to_str().ok());
    lines.flat_map(|line| line.split(';')).filter_map(|it| it.trim().split_once('='))
}

fn parse(value: &str) -> Option<RefreshToken> {
    RefreshToken::from_wire(&hex::decode(value).ok()?).ok()
}

/// The value of `Set-Cookie`. Without a token, it removes the cookie.
pub(super) fn write(web: &Web, asked: &HeaderMap, token: Option<RefreshToken>) -> String {
    let (value, secs) = match token {
        Some(token) => (hex::encode(token.0), DEVICE_IDLE_SECS_MAX),
        None => (String::new(), 0),
    };

    // The page's origin has the right scheme even behind a proxy.
    let origin = asked.get(header::ORIGIN).and_then(|it| it.to_str().ok()).unwrap_or_default();
    let secure = if origin.starts_with("https:") { "; Secure" } else { "" };
    let name = name(web);
    let base = web.settings.origins.base_path_at(origin);
    format!(
        "{name}={value}; Max-Age={secs}; Path={base}/web/session; HttpOnly; SameSite=Strict{secure}"
    )
}

/// Browsers send a host's cookies to all its ports, so each cluster has a name of its own.
fn name(web: &Web) -> String {
    format!("{PREFIX}{}", &blake3::hash(&web.rooms.cluster_id).to_hex()[..8])
}
