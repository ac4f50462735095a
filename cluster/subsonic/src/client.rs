//! Reads another Subsonic server: its songs, artists, playlists, files, covers and lyrics. It
//! changes nothing there.
//!
//! Credentials travel in the query, so no error contains a URL, and no redirect to another origin
//! is followed.

mod account;
mod answer;
mod artists;
mod body;
mod error;
mod listing;
mod personal;
mod records;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use reqwest::redirect::{Attempt, Policy};
use serde_json::Value;

pub use self::account::Account;
use self::answer::list;
pub use self::artists::Artist;
pub use self::body::Body;
pub use self::error::Error;
pub use self::listing::Listing;
pub use self::personal::{Named, Personal};
pub use self::records::{Playlist, Song};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// A disk that spins up answers within this.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(30);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(120);
const FILE_TIMEOUT: Duration = Duration::from_secs(3600);
const ANSWER_BYTES_MAX: usize = 32 << 20;
const REDIRECTS_MAX: usize = 3;

/// The connections to one server.
pub struct Client {
    account: Account,
    /// An error if the system has no root certificates.
    http: Result<reqwest::Client, Error>,
    salt: AtomicU64,
    /// The server has no token login.
    sends_password: AtomicBool,
    last_file_failed: AtomicBool,
}

impl Client {
    /// Sends nothing yet. Salts are derived from `random`.
    pub fn new(account: Account, random: u64) -> Self {
        // Fails only if there is one already, and any will do.
        let _ = rustls::crypto::ring::default_provider().install_default();
        let origin = account.base.origin();
        let redirects = Policy::custom(move |attempt: Attempt| {
            match attempt.url().origin() == origin && attempt.previous().len() <= REDIRECTS_MAX {
                true => attempt.follow(),
                false => attempt.stop(),
            }
        });
        let mut http = reqwest::Client::builder()
            .user_agent(concat!("Jam/", env!("CARGO_PKG_VERSION")))
            .redirect(redirects)
            .referer(false)
            .no_proxy()
            .connect_timeout(CONNECT_TIMEOUT)
            .read_timeout(SILENCE_TIMEOUT);
        if account.base.scheme() == "http" {
            http = http.tls_certs_only([]);
        }
        let http = http.build().map_err(Error::from);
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
            Err(Error::Login | Error::Refused { code: 10 | 30, .. } | Error::Status(400 | 403)) => {
            }
            answer => return answer.map(drop),
        }
        match self.call_as(!sends_password, "ping", &[]).await {
            Ok(_) => self.sends_password.store(!sends_password, Relaxed),
            Err(Error::Refused { code: 10, .. }) => return Err(Error::Login),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// One song, without what only its album tells.
    pub async fn song(&self, id: &str) -> Result<Song, Error> {
        Song::read(&self.fetch("getSong", &[("id", id)], "song").await?).ok_or(Error::Malformed)
    }

    /// The account's own playlists, and the public ones. A server may show an administrator
    /// everybody's private ones too.
    pub async fn playlists(&self) -> Result<Vec<Playlist>, Error> {
        let all = self.fetch("getPlaylists", &[], "playlists").await?;
        let all = list(&all["playlist"]).iter();
        let shared = all.filter(|list| records::is_own_or_public(list, &self.account.user));
        Ok(shared.filter_map(Playlist::read).collect())
    }

    /// The artists that the account has starred or rated.
    pub async fn personal_artists(&self) -> Result<Vec<Named>, Error> {
        let all = self.fetch_if_offered("getArtists", "artists").await?;
        // That list has only album artists, and on some servers no stars.
        let starred = self.fetch_if_offered("getStarred2", "starred2").await?;
        let listed = list(&all["index"]).iter().flat_map(|index| list(&index["artist"]));
        let mut by_id = BTreeMap::<String, Named>::new();
        for artist in list(&starred["artist"]).iter().chain(listed).filter_map(Named::read) {
            let rating = artist.personal.rating;
            let known = &mut by_id.entry(artist.id.clone()).or_insert(artist).personal;
            known.rating = known.rating.max(rating);
        }
        Ok(by_id.into_values().collect())
    }

    /// The ids of a playlist's songs, in order.
    pub async fn playlist_songs(&self, id: &str) -> Result<Vec<String>, Error> {
        let playlist = self.fetch("getPlaylist", &[("id", id)], "playlist").await?;
        Ok(list(&playlist["entry"]).iter().filter_map(|entry| answer::id(&entry["id"])).collect())
    }

    /// A song's lyrics as LRC or plain text; empty if the server has none, or lacks that extension.
    pub async fn lyrics(&self, id: &str) -> Result<String, Error> {
        match self.fetch("getLyricsBySongId", &[("id", id)], "lyricsList").await {
            Err(error) if error.is_refusal() => Ok(String::new()),
            all => Ok(records::lyrics(&all?)),
        }
    }

    /// A song's original file. An account that may not download gets what the server streams.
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

    /// A picture of at most `bytes_max`.
    pub async fn cover(&self, id: &str, bytes_max: usize) -> Result<Vec<u8>, Error> {
        self.binary("getCoverArt", &[("id", id)]).await?.collect(bytes_max).await
    }

    /// One member of an answer.
    async fn fetch(
        &self,
        method: &str,
        query: &[(&str, &str)],
        member: &str,
    ) -> Result<Value, Error> {
        let mut answer = self.call_as(self.sends_password.load(Relaxed), method, query).await?;
        answer.get_mut(member).map(Value::take).ok_or(Error::Malformed)
    }

    async fn fetch_if_offered(&self, method: &str, member: &str) -> Result<Value, Error> {
        match self.fetch(method, &[], member).await {
            Err(error) if error.is_refusal() => Ok(Value::Null),
            answer => answer,
        }
    }

    async fn call_as(
        &self,
        sends_password: bool,
        method: &str,
        query: &[(&str, &str)],
    ) -> Result<Value, Error> {
        self.parse(self.send(sends_password, method, query, ANSWER_TIMEOUT).await?).await
    }

    async fn binary(&self, method: &str, query: &[(&str, &str)]) -> Result<Body, Error> {
        let body =
            self.send(self.sends_password.load(Relaxed), method, query, FILE_TIMEOUT).await?;
        if body.is_file() { Ok(body) } else { self.parse(body).await.and(Err(Error::Malformed)) }
    }

    async fn parse(&self, body: Body) -> Result<Value, Error> {
        let status = body.status();
        answer::parse(status, &body.collect(ANSWER_BYTES_MAX).await?, &self.account)
    }

    async fn send(
        &self,
        sends_password: bool,
        method: &str,
        query: &[(&str, &str)],
        timeout: Duration,
    ) -> Result<Body, Error> {
        let salt = (!sends_password).then(|| self.salt.fetch_add(1, Relaxed));
        let request = self.http.clone()?.get(self.account.url(method, query, salt));
        Body::open(request.timeout(timeout).send().await?).await
    }
}
