//! The `Lyrics` service.

use std::sync::Arc;

use axum::extract::{DefaultBodyLimit, Path, State};
use axum::routing::post;
use bytes::Bytes;
use http::{Extensions, StatusCode};
use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_engine::task::on_runtime::in_own_task;
use jam_features::changes::browsing_viewer;
use jam_features::library::sources::lyrics_to_wire;
use jam_features::lyrics_lookup;
use jam_files::lyrics::LyricsError;
use jam_people::Requester;
use jam_proto::command::Rejection;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::TrackId;
use jam_proto::library::{ATTACHED_LYRICS, LOOKED_UP_LYRICS, Selection};
use jam_proto::people::Denial;
use jam_proto::phrase::{Phrase, Phrased};
use jam_proto::shard::Shard;
use jam_proto::wire::v1::lyrics_server::Lyrics;
use jam_proto::wire::v1::{AttachLyricsRequest, Derived, LyricsRequest, SongLyrics, Track};
use tonic::{Request, Response, Status};

use super::sources::SourcesService;
use crate::calls::http_error::HttpError;
use crate::calls::paths;
use crate::calls::routes::HttpRoutes;

#[tonic::async_trait]
impl Lyrics for SourcesService {
    async fn get(&self, request: Request<LyricsRequest>) -> Result<Response<SongLyrics>, Status> {
        let who = Requester::of(request.extensions());
        Ok(Response::new(self.read_lyrics(&who, request.into_inner()).await?))
    }

    async fn attach(
        &self,
        request: Request<AttachLyricsRequest>,
    ) -> Result<Response<SongLyrics>, Status> {
        let who = Requester::of(request.extensions());
        Ok(Response::new(self.attach_lyrics(&who, request.into_inner()).await?))
    }
}

/// Attaches lyrics over HTTP. The body is an `.lrc` file in any encoding.
async fn attach_file(
    State(service): State<Arc<SourcesService>>,
    Path(track): Path<String>,
    extensions: Extensions,
    body: Bytes,
) -> Result<StatusCode, HttpError> {
    let text = service.changes.compute(move || jam_files::decode_text(&body)).await?;
    service.attach_lyrics(&Requester::of(&extensions), AttachLyricsRequest { track, text }).await?;
    Ok(StatusCode::NO_CONTENT)
}

impl SourcesService {
    pub fn lyrics_route(self: Arc<Self>) -> HttpRoutes<()> {
        let attach = post(attach_file).layer(DefaultBodyLimit::max(jam_files::lyrics::BYTES_MAX));
        HttpRoutes::default().route(paths::LYRICS, attach).with_state(self)
    }

    /// Returns the lyrics of a library song that the caller may see, or of a track that they may
    /// hear.
    async fn read_lyrics(
        &self,
        who: &Requester,
        request: LyricsRequest,
    ) -> Result<SongLyrics, ApiError> {
        let sources = self.sources.clone();
        let state = self.changes.read().await;

        match Selection::parse(&request.id) {
            Some(Selection::Song(id)) => {
                let viewer = browsing_viewer(&state, who, &request.room)?;
                let item = state.view().item_for(&viewer, id)?.clone();
                let read = async move {
                    let lyrics = sources.lyrics_of_item(&state, &item).await?;
                    Ok(with_pending(lyrics, &state, item.current_track()))
                };
                in_own_task(read).await
            }
            Some(Selection::Track(track)) => {
                who.expect_hear(track).await?;
                let read = async move {
                    let lyrics = sources.lyrics_of_track(&state, track).await?;
                    Ok(with_pending(lyrics, &state, Some(track)))
                };
                in_own_task(read).await
            }
            Some(_) => Err(ApiError::bad_request("only songs have lyrics; name a song")),
            None => Err(Rejection::item_unknown(&"such song").into()),
        }
    }

    /// Parses lyrics and stores them with a track. Only its uploader or an operator may change
    /// them.
    async fn attach_lyrics(
        &self,
        who: &Requester,
        request: AttachLyricsRequest,
    ) -> Result<SongLyrics, ApiError> {
        let AttachLyricsRequest { track, text } = request;
        // Text that is not hex becomes an empty id, which `from_wire` refuses.
        let id = TrackId::from_wire(&hex::decode(track).unwrap_or_default())?;
        self.changes.people.limits.library.take(who.person())?;
        let state = self.changes.current().await?;
        who.expect_hear(id).await?;

        let parsed = self.changes.compute(move || jam_files::lyrics::Lyrics::parse(&text)).await?;
        let lyrics = lyrics_to_wire(parsed.map_err(|error| {
            let phrase = match error {
                LyricsError::TooLong => Phrase::new("long_lyrics"),
                LyricsError::NotText => Phrase::new("lyrics_not_text"),
            };
            ApiError::phrased(ErrorCode::Invalid, Phrased::new(error, phrase))
        })?);

        let track = state.track(&id).ok_or(Denial::TrackGone)?;
        if !may_attach(&state, who, id, track) {
            // A repeated request changes nothing, and so needs no permission.
            let stored = self.sources.lyrics_of_track(&state, id).await?;
            if stored == lyrics {
                return Ok(lyrics);
            }
            return Err(refuse!(
                Forbidden::not_uploader,
                "only the account that uploaded a song, or an operator, may change its lyrics"
            ));
        }

        self.sources.store_lyrics(id, ATTACHED_LYRICS, &lyrics).await?;
        Ok(lyrics)
    }
}

/// Tells a caller who gets no lyrics whether to ask again.
fn with_pending(lyrics: SongLyrics, state: &Shard, track: Option<TrackId>) -> SongLyrics {
    let pending = lyrics.lines.is_empty()
        && track.is_some_and(|track| lyrics_lookup::is_pending(state, track));
    SongLyrics { pending, ..lyrics }
}

/// Whether the caller may set the lyrics of a track.
fn may_attach(state: &Shard, who: &Requester, id: TrackId, track: &Track) -> bool {
    if who.operates(state) {
        return true;
    }

    // An upload without a login has no recorded uploader, so any caller without a login may be that
    // one.
    if who.person().is_none() {
        return !state.people().is_uploaded(id)
            && state.library().items_of(id).all(|item| item.source.is_none());
    }

    // A guest could upload any song that they hear, so they may add lyrics, but replace none.
    let is_shared = state.library().items_of(id).any(|item| !item.is_hidden);
    let is_own = |blob: &Derived| blob.is_lyrics() && blob.name != LOOKED_UP_LYRICS;
    let is_first = !is_shared && !track.derived.iter().any(is_own);
    who.has_uploaded(id) && (who.guest().is_none() || is_first)
}
