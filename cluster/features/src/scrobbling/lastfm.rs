//! The API of Last.fm: <https://www.last.fm/api/scrobbling>.
//!
//! People connect as for a [desktop application](https://www.last.fm/api/desktopauth). So Jam sees
//! no password, and needs no public address for a callback.

use std::collections::BTreeMap;
use std::time::Duration;

use jam_fetch::{Fetcher, Request, address};
use jam_proto::phrase;
use jam_proto::plays::scrobbling::LASTFM_URL;
use jam_proto::wire::log::v1::Listen;
use jam_proto::wire::v1::LastFmAuthorization;
use md5::{Digest, Md5};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;

use super::answer::{Answer, Failure, quote};

const APPROVAL_URL: &str = "https://www.last.fm/api/auth/";
/// The API does not say when its daily limit ends.
const DAILY_LIMIT_WAIT: Duration = Duration::from_secs(3600);

/// The codes in an answer's `error`.
mod error {
    pub const INVALID_TOKEN: u64 = 4;
    pub const INVALID_PARAMETERS: u64 = 6;
    pub const INVALID_RESOURCE: u64 = 7;
    pub const OPERATION_FAILED: u64 = 8;
    pub const INVALID_SESSION_KEY: u64 = 9;
    pub const INVALID_API_KEY: u64 = 10;
    pub const INVALID_SIGNATURE: u64 = 13;
    pub const TOKEN_NOT_AUTHORIZED: u64 = 14;
    pub const TOKEN_EXPIRED: u64 = 15;
    pub const API_KEY_SUSPENDED: u64 = 26;
    pub const RATE_LIMIT_EXCEEDED: u64 = 29;
}

/// The codes in a scrobble's `ignoredMessage`.
mod ignored {
    pub const NONE: u64 = 0;
    pub const ARTIST: u64 = 1;
    pub const TRACK: u64 = 2;
    pub const TOO_OLD: u64 = 3;
    pub const TOO_NEW: u64 = 4;
    pub const DAILY_LIMIT: u64 = 5;
}

/// The parameters of a call, sorted by name as the signature needs them.
type Parameters = BTreeMap<&'static str, String>;

/// A server, with the operator's key for it.
pub(super) struct LastFm {
    pub fetcher: Fetcher,
    pub url: String,
    pub api_key: String,
    pub secret: String,
}

pub(super) struct Session {
    pub user: String,
    pub key: String,
}

impl LastFm {
    /// Gets a request token, and the address of the page where the person approves it.
    pub async fn authorize(&self) -> Result<LastFmAuthorization, Failure> {
        let answer = self.call("auth.getToken", Parameters::new()).await?;
        let token = answer.body["token"].as_str().ok_or_else(|| failure(&answer))?.to_owned();
        // Other servers, such as Libre.fm, have that page beside their API.
        let page = if self.url == LASTFM_URL { APPROVAL_URL } else { "/api/auth/" };
        let mut url = address::resolve(&address::parse(&self.url)?, page)?;
        url.query_pairs_mut().append_pair("api_key", &self.api_key).append_pair("token", &token);
        Ok(LastFmAuthorization { url: url.into(), token })
    }

    /// Exchanges a request token for a session. Returns `None` if the person has not approved it
    /// yet.
    pub async fn session(&self, token: &str) -> Result<Option<Session>, Failure> {
        let parameters = Parameters::from([("token", token.to_owned())]);
        let answer = self.call("auth.getSession", parameters).await?;
        let session = &answer.body["session"];
        if let Some(key) = session["key"].as_str() {
            let user = quote(session["name"].as_str().unwrap_or_default(), key);
            return Ok(Some(Session { user, key: key.to_owned() }));
        }

        match number(&answer.body["error"]) {
            Some(error::TOKEN_NOT_AUTHORIZED) => Ok(None),
            Some(error::INVALID_TOKEN | error::TOKEN_EXPIRED) => {
                Err(Failure::Unavailable(phrase!(
                    lastfm_expired,
                    "the request to Last.fm has expired or was used; connect again"
                )))
            }
            _ => Err(failure(&answer)),
        }
    }

    /// A listen without a time is sent as "now playing".
    pub async fn submit(&self, session_key: &str, listen: &Listen) -> Result<(), Failure> {
        let method = if listen.at_unix == 0 { "track.updateNowPlaying" } else { "track.scrobble" };
        let mut parameters = parameters_of(listen);
        parameters.insert("sk", session_key.to_owned());
        let answer = self.call(method, parameters).await?;
        outcome(&answer)
    }

    async fn call(&self, method: &str, mut parameters: Parameters) -> Result<Answer, Failure> {
        parameters.insert("method", method.to_owned());
        parameters.insert("api_key", self.api_key.clone());
        let session_key = parameters.get("sk").cloned().unwrap_or_default();
        let body = signed_form(parameters, &self.secret);

        let url = address::parse(&self.url)?;
        let request = Request::post(url, "application/x-www-form-urlencoded", body);
        Answer::fetch(&self.fetcher, request, &session_key).await
    }
}

/// The parameters that describe a listen. Unknown values are left out, and so is an album artist
/// who is the song's artist.
fn parameters_of(listen: &Listen) -> Parameters {
    let positive = |number: i64| if number > 0 { number.to_string() } else { String::new() };
    let mut parameters = Parameters::from([
        ("artist", listen.artist.clone()),
        ("track", listen.title.clone()),
        ("album", listen.album.clone()),
        ("mbid", listen.recording_mbid.clone()),
        ("timestamp", positive(listen.at_unix)),
        ("trackNumber", positive(listen.number.into())),
        ("duration", positive(listen.length_ms.div_ceil(1000).into())),
    ]);
    if listen.album_artist != listen.artist {
        parameters.insert("albumArtist", listen.album_artist.clone());
    }
    parameters.retain(|_, value| !value.is_empty());
    parameters
}

/// Encodes the parameters as a form with their signature, which covers all but `format`.
fn signed_form(mut parameters: Parameters, secret: &str) -> String {
    let parts = parameters.iter().flat_map(|(name, value)| [*name, value.as_str()]);
    let signed: String = parts.chain([secret]).collect();
    parameters.insert("api_sig", hex::encode(&Md5::digest(signed.as_bytes())[..]));
    parameters.insert("format", "json".to_owned());

    let pairs = parameters
        .iter()
        .map(|(name, value)| format!("{name}={}", utf8_percent_encode(value, NON_ALPHANUMERIC)));
    Vec::from_iter(pairs).join("&")
}

/// Whether a listen was accepted. The status says nothing here: errors can come with 200, and so do
/// listens that were ignored.
fn outcome(answer: &Answer) -> Result<(), Failure> {
    let scrobbles = &answer.body["scrobbles"];
    if !(scrobbles.is_object() || answer.body["nowplaying"].is_object()) {
        return Err(failure(answer));
    }

    let why = match number(&scrobbles["scrobble"]["ignoredMessage"]["code"]) {
        None | Some(ignored::NONE) => return Ok(()),
        Some(ignored::ARTIST) => "the service ignores this artist",
        Some(ignored::TRACK) => "the service ignores this title",
        Some(ignored::TOO_OLD) => "it is too old for the service",
        Some(ignored::TOO_NEW) => "its time is in the future; check the server's clock",
        Some(ignored::DAILY_LIMIT) => return Err(Failure::Limited(DAILY_LIMIT_WAIT)),
        Some(_) => "the service has ignored it",
    };
    Err(Failure::Rejected(why.to_owned()))
}

/// Classifies an error. Last.fm advises to retry only 11 (offline) and 16 (temporarily
/// unavailable). But most other errors are not the listen's fault either, so it is kept.
fn failure(answer: &Answer) -> Failure {
    let message = answer.message.clone();
    match number(&answer.body["error"]) {
        None => answer.failure(),
        Some(error::INVALID_PARAMETERS | error::INVALID_RESOURCE) => Failure::Rejected(message),
        Some(error::OPERATION_FAILED) => Failure::Internal,
        Some(error::INVALID_SESSION_KEY) => Failure::Refused(message),
        Some(error::INVALID_API_KEY | error::INVALID_SIGNATURE | error::API_KEY_SUSPENDED) => {
            Failure::Unavailable(phrase!(
                lastfm_key,
                "the service has refused this server's key or secret ({message}); an operator must run `jam scrobble lastfm-key`"
            ))
        }
        Some(error::RATE_LIMIT_EXCEEDED) => Failure::Limited(answer.wait),
        Some(_) => {
            Failure::Unavailable(phrase!(service_down, "the service is unavailable ({message})"))
        }
    }
}

/// The JSON is translated from XML, so some numbers are strings.
fn number(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| value.as_str()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn outcome_of(body: Value) -> Result<(), Failure> {
        outcome(&Answer { status: 200, body, ..Answer::default() })
    }

    #[test]
    fn the_signature_is_that_of_the_specifications_example() {
        let example =
            [("token", "yyyyyy"), ("method", "auth.getSession"), ("api_key", "xxxxxxxxxx")];
        let parameters = Parameters::from(example.map(|(name, value)| (name, value.to_owned())));
        assert_eq!(
            signed_form(parameters, "ilovecher"),
            "api_key=xxxxxxxxxx&api_sig=b87d61da3cda91a8b6746c4aef55d6f8&format=json&method=auth%2EgetSession&token=yyyyyy"
        );
    }

    #[test]
    fn a_listen_is_given_up_only_for_errors_that_it_causes() {
        for code in 1..30 {
            let outcome = outcome_of(json!({"error": code}));
            assert!(outcome.is_err());
            assert_eq!(matches!(outcome, Err(Failure::Rejected(_))), [6, 7].contains(&code));
            assert_eq!(matches!(outcome, Err(Failure::Refused(_))), code == 9);
        }

        let ignored = |code: &str| {
            outcome_of(json!({"scrobbles": {"scrobble": {"ignoredMessage": {"code": code}}}}))
        };
        assert_eq!(ignored("0"), Ok(()));
        assert!(matches!(ignored("3"), Err(Failure::Rejected(_))));
        assert_eq!(ignored("5"), Err(Failure::Limited(DAILY_LIMIT_WAIT)));
        assert!(matches!(outcome_of(Value::Null), Err(Failure::Unavailable(_))));
    }
}
