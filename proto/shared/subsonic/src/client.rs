//! Reads another Subsonic server: its songs, artists, playlists, files, covers and lyrics. It
//! changes nothing there.
//!
//! Credentials travel in the query, so no error contains a URL, and no redirect to another origin
//! is followed.

mod account;
mod answer;
mod artists;
mod body;
mod codes;
mod error;
mod listing;
mod personal;
mod records;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use reqwest::header::RETRY_AFTER;
use reqwest::redirect::{Attempt, Policy};
use reqwest::{Response, StatusCode};
use serde_json::Value;
use tokio::time::sleep;

pub use self::account::Account;
use self::answer::list;
pub use self::artists::Artist;
pub use self::body::Body;
use self::codes::{HTTP_BAD_REQUEST, HTTP_FORBIDDEN, MISSING_PARAMETER, SERVER_TOO_OLD};
pub use self::error::Error;
pub use self::listing::Listing;
pub use self::personal::{Named, Personal};
pub use self::records::{Playlist, Song};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a response may stall. It is long enough for a disk to spin up.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(30);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(120);
const FILE_TIMEOUT: Duration = Duration::from_secs(3600);
const ANSWER_BYTES_MAX: usize = 32 << 20;
const REDIRECTS_MAX: usize = 3;
/// How long a request waits for a server's rate limit in all. Most limits count by the minute.
const LIMIT_WAIT_MAX: Duration = Duration::from_secs(120);
const LIMIT_PAUSE_MIN: Duration = Duration::from_secs(1);

/// A client for one account at one server.
pub struct Client {
    account: Account,
    /// Holds an error if the system has no root certificates.
    http: Result<reqwest::Client, Error>,
    /// The salt for the next token.
    salt: AtomicU64,
    /// Whether requests carry the password, because the server does not accept tokens.
    sends_password: AtomicBool,
    last_file_failed: AtomicBool,
}

impl Client {
    /// Creates a client without contacting the server. The salts of its tokens are derived from
    /// `random`.
    pub fn new(account: Account, random: u64) -> Self {
        let http = http_client(&account).map_err(Error::from);
        Self {
            account,
            http,
            salt: random.into(),
            sends_password: false.into(),
            last_file_failed: false.into(),
        }
    }

    /// Checks the login, and finds out whether later calls must send the password instead of a
    /// token.
    pub async fn ping(&self) -> Result<(), Error> {
        let sends_password = self.sends_password.load(Relaxed);
        match self.call_as(sends_password, "ping", &[]).await {
            Ok(_) => return Ok(()),
            Err(error) if may_be_wrong_kind_of_login(&error) => {}
            Err(error) => return Err(error),
        }

        // Try the other kind of login.
        match self.call_as(!sends_password, "ping", &[]).await {
            Ok(_) => self.sends_password.store(!sends_password, Relaxed),
            Err(Error::Refused { code: MISSING_PARAMETER, .. }) => return Err(Error::Login),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Fetches one song. The fields that only its album's record provides are left out.
    pub async fn song(&self, id: &str) -> Result<Song, Error> {
        let song = self.fetch("getSong", &[("id", id)], "song").await?;
        Song::read(&song).ok_or(Error::Malformed)
    }

    /// The account's own playlists, and the public ones. Other people's private playlists, which a
    /// server may show to an administrator, are left out.
    pub async fn playlists(&self) -> Result<Vec<Playlist>, Error> {
        let answer = self.fetch("getPlaylists", &[], "playlists").await?;
        let playlists = list(&answer["playlist"]).iter();
        let allowed =
            playlists.filter(|playlist| records::is_own_or_public(playlist, &self.account.user));
        Ok(allowed.filter_map(Playlist::read).collect())
    }

    /// The artists that the account has starred or rated.
    pub async fn personal_artists(&self) -> Result<Vec<Named>, Error> {
        let all = self.fetch_if_offered("getArtists", "artists").await?;
        // That list has only album artists, and on some servers no stars.
        let starred = self.fetch_if_offered("getStarred2", "starred2").await?;

        let listed = list(&all["index"]).iter().flat_map(|index| list(&index["artist"]));
        let mut by_id = BTreeMap::<String, Named>::new();
        for artist in list(&starred["artist"]).iter().chain(listed).filter_map(Named::read) {
            // An artist may be in both lists, and only one of them may have the rating.
            let rating = artist.personal.rating;
            let known = by_id.entry(artist.id.clone()).or_insert(artist);
            known.personal.rating = known.personal.rating.max(rating);
        }
        Ok(by_id.into_values().collect())
    }

    /// The ids of a playlist's songs, in order.
    pub async fn playlist_songs(&self, id: &str) -> Result<Vec<String>, Error> {
        let playlist = self.fetch("getPlaylist", &[("id", id)], "playlist").await?;
        Ok(list(&playlist["entry"]).iter().filter_map(|entry| answer::id(&entry["id"])).collect())
    }

    /// A song's lyrics as LRC or plain text. They are empty if the server has none, or lacks that
    /// extension.
    pub async fn lyrics(&self, id: &str) -> Result<String, Error> {
        match self.fetch("getLyricsBySongId", &[("id", id)], "lyricsList").await {
            Ok(versions) => Ok(records::lyrics(&versions)),
            Err(error) if error.is_refusal() => Ok(String::new()),
            Err(error) => Err(error),
        }
    }

    /// Opens a song's original file. An account that may not download gets the server's stream
    /// instead.
    pub async fn file(&self, id: &str) -> Result<Body, Error> {
        let body = match self.binary("download", &[("id", id)]).await {
            Err(error) if error.is_refusal() || error == Error::Login => {
                self.binary("stream", &[("id", id), ("format", "raw")]).await
            }
            body => body,
        };
        self.last_file_failed.store(body.is_err(), Relaxed);
        body
    }

    /// Whether the last call of [`Self::file`] failed.
    pub fn last_file_failed(&self) -> bool {
        self.last_file_failed.load(Relaxed)
    }

    /// Downloads a picture, which may have at most `bytes_max` bytes.
    pub async fn cover(&self, id: &str, bytes_max: usize) -> Result<Vec<u8>, Error> {
        let body = self.binary("getCoverArt", &[("id", id)]).await?;
        body.collect(bytes_max).await
    }

    /// Calls a method, and returns one member of its answer.
    async fn fetch(
        &self,
        method: &str,
        query: &[(&str, &str)],
        member: &str,
    ) -> Result<Value, Error> {
        let mut answer = self.call_as(self.sends_password.load(Relaxed), method, query).await?;
        answer.get_mut(member).map(Value::take).ok_or(Error::Malformed)
    }

    /// Like [`Self::fetch`], but returns null if the server declines the method.
    async fn fetch_if_offered(&self, method: &str, member: &str) -> Result<Value, Error> {
        match self.fetch(method, &[], member).await {
            Err(error) if error.is_refusal() => Ok(Value::Null),
            answer => answer,
        }
    }

    /// Calls a method with the password or with a token, and returns its answer.
    async fn call_as(
        &self,
        sends_password: bool,
        method: &str,
        query: &[(&str, &str)],
    ) -> Result<Value, Error> {
        let body = self.send(sends_password, method, query, ANSWER_TIMEOUT).await?;
        self.parse(body).await
    }

    /// Calls a method that sends a file.
    async fn binary(&self, method: &str, query: &[(&str, &str)]) -> Result<Body, Error> {
        let body =
            self.send(self.sends_password.load(Relaxed), method, query, FILE_TIMEOUT).await?;
        if body.is_file() {
            return Ok(body);
        }

        // The body should hold an error. A successful answer in place of a file is malformed.
        self.parse(body).await?;
        Err(Error::Malformed)
    }

    async fn parse(&self, body: Body) -> Result<Value, Error> {
        let status = body.status();
        let bytes = body.collect(ANSWER_BYTES_MAX).await?;
        answer::parse(status, &bytes, &self.account)
    }

    /// Sends a request, and repeats it while the server reports a rate limit. A scan that gave up
    /// would start again, and reach the limit at the same place.
    async fn send(
        &self,
        sends_password: bool,
        method: &str,
        query: &[(&str, &str)],
        timeout: Duration,
    ) -> Result<Body, Error> {
        let mut waited = Duration::ZERO;
        loop {
            let salt = if sends_password { None } else { Some(self.salt.fetch_add(1, Relaxed)) };
            let request = self.http.clone()?.get(self.account.url(method, query, salt));
            let response = request.timeout(timeout).send().await?;

            // If the server names no time, the wait doubles.
            let pause = retry_after(&response).unwrap_or(waited).max(LIMIT_PAUSE_MIN);
            waited = waited.saturating_add(pause);
            if response.status() != StatusCode::TOO_MANY_REQUESTS || waited > LIMIT_WAIT_MAX {
                return Body::open(response).await;
            }

            drop(response);
            sleep(pause).await;
        }
    }
}

/// The header `Retry-After`, if it is a number of seconds.
fn retry_after(response: &Response) -> Option<Duration> {
    let secs = response.headers().get(RETRY_AFTER)?.to_str().ok()?;
    secs.parse().ok().map(Duration::from_secs)
}

/// Builds a client that uses no proxy, sends no referrer, and follows redirects only within the
/// server's origin.
fn http_client(account: &Account) -> reqwest::Result<reqwest::Client> {
    // This fails only if a crypto provider is installed already, and any will do.
    #[expect(deprecated, reason = "rustls' other provider builds a C library for minutes")]
    let _ = rustls::crypto::ring::default_provider().install_default();

    let origin = account.base.origin();
    let redirects = Policy::custom(move |attempt: Attempt| {
        if attempt.url().origin() == origin && attempt.previous().len() <= REDIRECTS_MAX {
            attempt.follow()
        } else {
            attempt.stop()
        }
    });

    let mut builder = reqwest::Client::builder()
        .user_agent(concat!("Jam/", env!("CARGO_PKG_VERSION")))
        .redirect(redirects)
        .referer(false)
        .no_proxy()
        .connect_timeout(CONNECT_TIMEOUT)
        .read_timeout(SILENCE_TIMEOUT);
    if account.base.scheme() == "http" {
        // Plain HTTP needs no root certificates, which the system may lack.
        builder = builder.tls_certs_only([]);
    }
    builder.build()
}

/// Whether a server might answer like this because it takes only tokens, or only passwords.
fn may_be_wrong_kind_of_login(error: &Error) -> bool {
    matches!(
        error,
        Error::Login
            | Error::Refused { code: MISSING_PARAMETER | SERVER_TOO_OLD, .. }
            | Error::Status(HTTP_BAD_REQUEST | HTTP_FORBIDDEN)
    )
}
