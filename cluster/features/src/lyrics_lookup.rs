//! The lookup of missing lyrics at LRCLIB: the operator's calls, and the leader's job.

mod job;
mod lrclib;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_fetch::{Fetcher, address};
use jam_people::Requester;
use jam_proto::command::Rejection;
use jam_proto::ids::TrackId;
use jam_proto::library::{LOOKED_UP_LYRICS, Selection};
use jam_proto::people::Denial;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::change_lyrics_lookup::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{
    Caller, ChangeLyricsLookup, ConfigureLookup, RetryLookup, library_change,
};
use jam_proto::wire::v1::lyrics_lookup_server::LyricsLookup;
use jam_proto::wire::v1::{
    ConfigureLyricsLookupRequest, LookedUpSong, LookedUpSongReply, LyricsLookupSettings,
    ShowLyricsLookupRequest,
};
use jam_songs::blobs::Blobs;
use tonic::{Request, Response, Status};

pub use self::job::LookUpLyrics;
use self::lrclib::Query;
use crate::changes::{Changes, operation};
use crate::fetching::refusal;
use crate::scrobbling::parse_url;

/// Whether a lookup may still bring lyrics for a track that has none of its own.
pub fn is_pending(state: &Shard, track: TrackId) -> bool {
    // A caller may name a provisional track just after its copy has replaced it in the queue.
    open_query(state, track).is_some() && (is_provisional(state, track) || state.is_queued(track))
}

fn is_provisional(state: &Shard, track: TrackId) -> bool {
    state.track(&track).is_some_and(|track| track.provisional.is_some())
}

/// The query for a track, unless it must not be sent or has been answered.
fn open_query(state: &Shard, track: TrackId) -> Option<Query> {
    let lookup = state.lyrics_lookup();
    if !lookup.is_enabled() || lookup.is_removed(track) || is_found(state, track) {
        return None;
    }
    Query::of(state, track).filter(|query| !lookup.has_missed(query.key()))
}

fn is_found(state: &Shard, track: TrackId) -> bool {
    state.track(&track).and_then(|track| Blobs::derived(track, LOOKED_UP_LYRICS)).is_some()
}

fn change(caller: Option<Caller>, kind: Kind) -> Op {
    let change = ChangeLyricsLookup { kind: Some(kind) };
    operation(caller, library_change::Kind::ChangeLyricsLookup(change))
}

pub struct LyricsLookupService {
    pub changes: Changes,
    pub fetcher: Fetcher,
}

#[tonic::async_trait]
impl LyricsLookup for LyricsLookupService {
    async fn show(
        &self,
        request: Request<ShowLyricsLookupRequest>,
    ) -> Result<Response<LyricsLookupSettings>, Status> {
        let state = self.changes.read().await;
        expect_operator(&state, &Requester::of(request.extensions()))?;
        Ok(Response::new(settings(&state)))
    }

    async fn configure(
        &self,
        request: Request<ConfigureLyricsLookupRequest>,
    ) -> Result<Response<LyricsLookupSettings>, Status> {
        let who = Requester::of(request.extensions());
        let ConfigureLyricsLookupRequest { enabled, url } = request.into_inner();
        self.state_to_change(&who).await?;

        let url = if url.trim().is_empty() { String::new() } else { self.checked(&url).await? };
        self.commit(&who, Kind::Configure(ConfigureLookup { is_enabled: enabled, url })).await?;
        Ok(Response::new(self.changes.group.read(settings)))
    }

    async fn remove(
        &self,
        request: Request<LookedUpSong>,
    ) -> Result<Response<LookedUpSongReply>, Status> {
        let who = Requester::of(request.extensions());
        let state = self.state_to_change(&who).await?;

        let track = track_of(&state, &request.get_ref().id)?;
        if !is_found(&state, track) && !state.lyrics_lookup().is_removed(track) {
            return Err(Status::from(refuse!(
                Invalid::lyrics_not_looked_up,
                "this song has no lyrics from LRCLIB; edit its tags or its .lrc file instead"
            )));
        }
        self.commit(&who, Kind::Remove(track.to_wire())).await?;
        Ok(Response::new(LookedUpSongReply {}))
    }

    async fn retry(
        &self,
        request: Request<LookedUpSong>,
    ) -> Result<Response<LookedUpSongReply>, Status> {
        let who = Requester::of(request.extensions());
        let state = self.state_to_change(&who).await?;
        if !state.lyrics_lookup().is_enabled() {
            return Err(Status::from(refuse!(
                Invalid::lookup_off,
                "the lookup of lyrics is off; turn it on with `jam library lyrics on`"
            )));
        }

        let track = track_of(&state, &request.get_ref().id)?;
        let miss = Query::of(&state, track).map(|query| query.key());
        self.commit(&who, Kind::Retry(RetryLookup { track: track.to_wire(), miss })).await?;
        Ok(Response::new(LookedUpSongReply {}))
    }
}

impl LyricsLookupService {
    /// The current state, if the caller may change the lookup.
    async fn state_to_change(&self, who: &Requester) -> Result<Shard, ApiError> {
        let state = self.changes.current().await?;
        expect_operator(&state, who)?;
        Ok(state)
    }

    /// The root of a service that this node may fetch from. Clients of LRCLIB write it with and
    /// without `/api`.
    async fn checked(&self, text: &str) -> Result<String, ApiError> {
        let url = parse_url(text, "")?;
        self.fetcher.check(&address::parse(&url).map_err(refusal)?).await.map_err(refusal)?;
        Ok(url.trim_end_matches('/').trim_end_matches("/api").to_owned())
    }

    /// Commits an operator's change, and writes it to the audit log.
    async fn commit(&self, who: &Requester, kind: Kind) -> Result<(), ApiError> {
        let changes = &self.changes;
        let change = change(Some(changes.caller(who, "", "")?), kind);
        let record = changes.people.record(who.actor(), "configure lyrics");
        let committed = changes.commit(change).await;

        let code = committed.as_ref().err().map(ApiError::code);
        let outcome = code.as_ref().map_or("ok", |code| code.as_str());
        changes.people.audit.write(&record, outcome).await;
        committed.map(drop)
    }
}

/// This precedes any search for a song or a host, so that a refusal reveals nothing.
fn expect_operator(state: &Shard, who: &Requester) -> Result<(), ApiError> {
    if who.operates(state) { Ok(()) } else { Err(Denial::NeedsOperator.into()) }
}

fn settings(state: &Shard) -> LyricsLookupSettings {
    let lookup = state.lyrics_lookup();
    LyricsLookupSettings { enabled: lookup.is_enabled(), url: lookup.url().to_owned() }
}

/// The stored track that an id names.
fn track_of(state: &Shard, id: &str) -> Result<TrackId, ApiError> {
    let track = match Selection::parse(id) {
        Some(Selection::Song(song)) => {
            let item = state.library().item(song).ok_or_else(|| Rejection::item_unknown(&song))?;
            item.current_track()
        }
        Some(Selection::Track(track)) => Some(track),
        _ => return Err(Rejection::item_unknown(&"such song").into()),
    };

    track.filter(|track| state.track(track).is_some()).ok_or_else(|| {
        refuse!(Invalid::song_not_stored, "only stored songs are looked up; queue this one first")
    })
}
