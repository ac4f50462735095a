//! A song of the library over HTTP, with ranges and an optional bitrate cap.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::response::Response;
use axum::routing::get;
use futures_util::StreamExt;
use http::request::Parts;
use http::{Method, StatusCode, header};
use jam_proto::command::Rejection;
use jam_proto::library::{ItemId, Selection};
use jam_proto::limits::CHUNK_BYTES_MAX;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::http::{Range, parse_range};
use crate::error::api_error::ApiError;
use crate::error::http_error::HttpError;
use crate::library::changes::{Changes, viewer};
use crate::library::sources::Sources;
use crate::net::prefix::RemoteAddress;
use crate::net::send_budget::Lines;
use crate::people::Requester;

/// For Opus without a cap.
const DEFAULT_KBPS: u32 = 128;
/// Tags and a cover make a file a little larger than its nominal bitrate says.
const CAP_TOLERANCE_PERCENT: u64 = 5;
const FILE_NAME_CHARS_MAX: usize = 60;

pub(crate) struct RelayService {
    pub changes: Changes,
    pub sources: Arc<Sources>,
    pub lines: Arc<Lines>,
}

/// The form in which a client wants a song. The default is the original.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Wanted {
    /// An original above this is sent as Opus. 0: no cap.
    pub max_kbps: u32,
    pub force_opus: bool,
    /// Only Opus can start later.
    pub start_secs: u32,
    /// Browsers save it under the song's title.
    pub is_attachment: bool,
}

impl Wanted {
    fn parse(query: &str) -> Result<Self, ApiError> {
        let usage = "this address takes kbps=NUMBER and format=opus";
        let mut wanted = Self::default();
        for pair in query.split('&').filter_map(|pair| pair.split_once('=')) {
            match (pair, pair.1.parse::<u32>()) {
                (("kbps", _), Ok(kbps)) => wanted.max_kbps = kbps,
                (("format", "opus"), _) => wanted.force_opus = true,
                (("kbps" | "format", _), _) => return Err(ApiError::Invalid(usage.to_owned())),
                _ => {}
            }
        }
        Ok(wanted)
    }

    /// The bitrate to encode at; `None`: the original will do.
    fn opus_kbps(self, bytes: u64, length_ms: u32) -> Option<u32> {
        if self.max_kbps == 0 {
            return self.force_opus.then_some(DEFAULT_KBPS);
        }
        let allowed_kbps = u64::from(self.max_kbps) * (100 + CAP_TOLERANCE_PERCENT) / 100;
        let is_over = bytes * 8 / u64::from(length_ms.max(1)) > allowed_kbps;
        (self.force_opus || is_over).then_some(self.max_kbps)
    }
}

impl RelayService {
    pub fn route(self: Arc<Self>) -> Router {
        Router::new().route("/web/sound/{song}", get(serve)).with_state(self)
    }

    /// Answers a request for a song, if the caller may use it.
    pub async fn respond(
        &self,
        who: &Requester,
        item: ItemId,
        wanted: Wanted,
        request: &Parts,
    ) -> Result<Response, ApiError> {
        let state = self.changes.read().await;
        let item = state.item_for(&viewer(&state, who, "")?, item)?.clone();
        let (song, mut sound) = (item.details(), self.sources.open_sound(&state, &item).await?);
        if let Some(kbps) = wanted.opus_kbps(sound.info.total, song.length_ms) {
            sound = sound.into_opus(kbps, wanted.start_secs).await?;
        }
        let (total, tag) = (sound.info.total, format!("\"{:016x}\"", sound.info.tag));
        let mut response = http::Response::builder()
            .header(header::CONTENT_TYPE, &sound.info.media_type)
            .header(header::X_CONTENT_TYPE_OPTIONS, "nosniff")
            .header(header::ACCEPT_RANGES, "bytes")
            .header(header::CACHE_CONTROL, "private, no-store")
            .header(header::ETAG, &tag);
        if wanted.is_attachment {
            let disposition = attachment(&song.title, &sound.info.media_type);
            response = response.header(header::CONTENT_DISPOSITION, disposition);
        }
        let (status, range, stated) = match requested_range(request, &tag, total) {
            Range::Whole => (StatusCode::OK, 0..total, None),
            Range::Part { first, end } => {
                (StatusCode::PARTIAL_CONTENT, first..end, Some(format!("{first}-{}", end - 1)))
            }
            Range::Unsatisfiable => {
                (StatusCode::RANGE_NOT_SATISFIABLE, total..total, Some("*".to_owned()))
            }
        };
        if let Some(stated) = stated {
            response = response.header(header::CONTENT_RANGE, format!("bytes {stated}/{total}"));
        }
        response = response.status(status).header(header::CONTENT_LENGTH, range.end - range.start);
        let body = if request.method == Method::HEAD {
            Body::empty()
        } else {
            let (who, line) = (who.clone(), self.lines.of(RemoteAddress::of(&request.extensions)));
            let chunks = sound.read(range).map(move |chunk| who.expect_logged_in().and(chunk));
            Body::from_stream(line.sound(CHUNK_BYTES_MAX, chunks))
        };
        response.body(body).map_err(|error| ApiError::Unavailable(error.to_string()))
    }
}

async fn serve(
    State(service): State<Arc<RelayService>>,
    Path(song): Path<String>,
    request: Request,
) -> Result<Response, HttpError> {
    let request = request.into_parts().0;
    let Some(Selection::Song(item)) = Selection::parse(&song) else {
        return Err(ApiError::from(Rejection::item_unknown(&"such song")).into());
    };
    let wanted = Wanted::parse(request.uri.query().unwrap_or_default())?;
    Ok(service.respond(&Requester::of(&request.extensions), item, wanted, &request).await?)
}

/// A client that has part of another version gets the whole file (RFC 9110, 13.1.5).
fn requested_range(request: &Parts, tag: &str, total: u64) -> Range {
    let is_same = request.headers.get(header::IF_RANGE).is_none_or(|known| known == tag);
    let range = request.headers.get(header::RANGE).and_then(|range| range.to_str().ok());
    range.filter(|_| is_same).map_or(Range::Whole, |range| parse_range(range, total))
}

/// The value of `Content-Disposition` (RFC 6266).
fn attachment(title: &str, media_type: &str) -> String {
    let suffix = match media_type.strip_prefix("audio/") {
        Some("mpeg") => "mp3",
        Some("mp4") => "m4a",
        Some("x-matroska") => "mka",
        Some(name) => name.trim_start_matches("x-"),
        None => "bin",
    };
    let name: String = title.replace(['/', '\\'], "_").chars().take(FILE_NAME_CHARS_MAX).collect();
    let name = utf8_percent_encode(&name, NON_ALPHANUMERIC);
    format!("attachment; filename*=UTF-8''{name}.{suffix}")
}
