//! Calls the service of a stored connection, with its secrets decrypted.

use std::sync::Arc;

use jam_fetch::Fetcher;
use jam_proto::author::Author;
use jam_proto::ids::PersonId;
use jam_proto::phrase::Phrased;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{
    Listen, ScrobblingChange, SealedSecret, StoredScrobbler, library_change, scrobbling_change,
};

use super::answer::Failure;
use super::budget::Budget;
use super::lastfm::LastFm;
use super::listenbrainz;
use crate::app_passwords::AppPasswords;
use crate::changes::Changes;

/// Cheap to clone.
#[derive(Clone)]
pub struct ScrobbleClient {
    pub changes: Changes,
    /// The keys of app passwords also encrypt the tokens of services.
    pub passwords: Arc<AppPasswords>,
    pub fetcher: Fetcher,
    pub budget: Budget,
}

impl ScrobbleClient {
    /// A listen without a time is sent as "now playing".
    pub(super) async fn submit(
        &self,
        scrobbler: &StoredScrobbler,
        listen: &Listen,
    ) -> Result<(), Failure> {
        let token = self.unseal(scrobbler.token.as_ref(), &scrobbler.url).await?;
        let token = token.ok_or(Failure::TokenLost)?;
        if !scrobbler.is_lastfm {
            return listenbrainz::submit(&self.fetcher, &scrobbler.url, &token, listen).await;
        }

        let state = self.changes.group.read(Shard::clone);
        let lastfm = self.lastfm(&state).await?;
        // A session key goes only to the server that has issued it.
        if lastfm.url != scrobbler.url {
            return Err(Failure::TokenLost);
        }
        lastfm.submit(&token, listen).await
    }

    /// The Last.fm server with the operator's key, decrypted.
    pub(super) async fn lastfm(&self, state: &Shard) -> Result<LastFm, Failure> {
        let missing = || {
            let why = "this server has no key for Last.fm; an operator can set one with `jam scrobble lastfm-key`";
            Failure::Unavailable(Phrased::other(why))
        };
        let key = state.scrobbling().lastfm_key().ok_or_else(missing)?;
        let secret = self.unseal(key.secret.as_ref(), &key.url).await?.ok_or_else(missing)?;
        let fetcher = self.fetcher.clone();
        Ok(LastFm { fetcher, url: key.url.clone(), api_key: key.api_key.clone(), secret })
    }

    async fn unseal(
        &self,
        sealed: Option<&SealedSecret>,
        url: &str,
    ) -> Result<Option<String>, Failure> {
        let Some(sealed) = sealed else { return Ok(None) };
        let secret = self.passwords.keys.unseal(sealed, url).await;
        secret.map_err(|error| Failure::Unavailable(Phrased::other(error)))
    }
}

pub(super) fn change(kind: scrobbling_change::Kind) -> library_change::Kind {
    library_change::Kind::ChangeScrobbling(ScrobblingChange { kind: Some(kind) })
}

pub(super) fn keeps_history(state: &Shard, person: PersonId) -> bool {
    state.plays().privacy(&Author::new(Some(person), "")).history
}
