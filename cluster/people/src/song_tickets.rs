//! Song tickets: how a media element, which can send no header, streams a song.
//!
//! A ticket is signed like an access token, but its audience names one song, so a URL that ends up
//! in a proxy's log opens nothing else. It grants no access by itself: each request is checked as
//! one of the login that it names.

use jam_engine::disk::identity::Id;
use jam_engine::error::api_error::ApiError;
use jam_proto::people::Denial;
use jam_proto::people::rights::Principal;

use super::Directory;
use super::tokens::Verifier;

/// The time that the longest song, of six hours, takes at the lowest speed.
const TICKET_SECS: i64 = 8 * 3600;

impl Directory {
    /// Issues a ticket for the login of an access token that the admission check has accepted.
    pub async fn song_ticket(&self, token: &[u8], song: &str) -> Result<String, ApiError> {
        let grant = self.verify(token)?.payload.grant;
        let sign = self.signer_for(self.song_audience(song)).await?;
        Ok(sign(grant, self.now_unix() + TICKET_SECS))
    }

    /// Returns the person whom a ticket belongs to. Its expiry is checked later, as an access
    /// token's is.
    pub fn song_listener(&self, ticket: &str, song: &str) -> Result<Principal, ApiError> {
        let key_of = |node| self.group.read(|shard| shard.key_of(node));
        let verified = Verifier::new(self.song_audience(song)).verify(ticket.as_bytes(), key_of);
        self.identify(verified.map_err(|_| Denial::TokenExpired)?)
    }

    /// The `aud` of the tickets for one song in this cluster.
    fn song_audience(&self, song: &str) -> Id {
        let mut hasher = blake3::Hasher::new_derive_key("jam 2026-12-29 song ticket audience");
        let hash = hasher.update(&self.group.cluster_id().0).update(song.as_bytes()).finalize();
        Id(std::array::from_fn(|index| hash.as_bytes()[index]))
    }
}
