//! Serves a song of the library over HTTP, with ranges and an optional bitrate cap.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::response::Response;
use axum::routing::get;
use futures_util::StreamExt;
use http::request::Parts;
use http::{Method, StatusCode, header};
use jam_engine::error::api_error::ApiError;
use jam_engine::net::prefix::RemoteAddress;
use jam_engine::net::send_budget::SendBudgets;
use jam_features::changes::{Changes, viewer};
use jam_features::library::sources::{Sound, Sources};
use jam_people::Requester;
use jam_proto::command::Rejection;
use jam_proto::library::{ItemId, Selection};
use jam_proto::limits::CHUNK_BYTES_MAX;
use jam_proto::wire::log::v1::ItemDetails;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::http::{Range, parse_range};
use crate::calls::http_error::HttpError;
use crate::calls::paths;
use crate::calls::routes::HttpRoutes;

/// The bitrate of Opus without a cap, and the lowest one that is chosen for MP3.
const DEFAULT_KBPS: u32 = 128;
/// The highest bitrate of both lossy encoders.
const BEST_KBPS: u32 = 320;
/// Tags and a cover make a file a little larger than its nominal bitrate says.
const CAP_TOLERANCE_PERCENT: u64 = 5;
const FILE_NAME_CHARS_MAX: usize = 60;

pub struct RelayService {
    pub changes: Changes,
    pub sources: Arc<Sources>,
    pub send_budgets: Arc<SendBudgets>,
}

/// The form in which a client wants a song. The default is the original.
#[derive(Clone, Copy, Debug, Default)]
pub struct Wanted {
    /// An original above this bitrate is transcoded. 0 means that there is no cap.
    pub max_kbps: u32,
    pub format: Format,
    /// Where to start. Anything but 0 needs transcoding, because the original can't start later.
    pub start_secs: u32,
    /// Whether browsers are to save it as a file, under the song's title.
    pub is_attachment: bool,
}

/// What a client can play.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Format {
    #[default]
    Any,
    Opus,
    Mp3,
    /// The client asked for a codec that Jam does not encode, and may be unable to play Opus.
    OriginalOrMp3,
}

impl Wanted {
    /// Reads the query of a URL. Unknown parameters are ignored.
    fn parse(query: &str) -> Result<Self, ApiError> {
        let usage = || ApiError::bad_request("this address takes kbps=NUMBER and format=opus");
        let mut wanted = Self::default();
        for (name, value) in query.split('&').filter_map(|pair| pair.split_once('=')) {
            match name {
                "kbps" => wanted.max_kbps = value.parse().map_err(|_| usage())?,
                "format" if value == "opus" => wanted.format = Format::Opus,
                "format" => return Err(usage()),
                _ => {}
            }
        }
        Ok(wanted)
    }

    /// Whether a bitrate is within the cap.
    fn allows(self, kbps: u64) -> bool {
        self.max_kbps == 0 || kbps <= u64::from(self.max_kbps) * (100 + CAP_TOLERANCE_PERCENT) / 100
    }
}

impl RelayService {
    pub fn route(self: Arc<Self>) -> HttpRoutes<()> {
        HttpRoutes::default().route(paths::SOUND, get(serve)).with_state(self)
    }

    /// Answers a request for a song, if the caller may use and hear it.
    pub async fn respond(
        &self,
        who: &Requester,
        item: ItemId,
        wanted: Wanted,
        request: &Parts,
    ) -> Result<Response, ApiError> {
        let state = self.changes.read().await;
        let item = state.view().item_for(&viewer(&state, who, "")?, item)?.clone();
        who.expect_hear_item(&item).await?;

        let song = item.details();
        let original = self.sources.open_sound(&state, &item).await?;
        let sound = encode(original, &song, wanted).await?;

        let total = sound.info.total;
        let tag = format!("\"{:016x}\"", sound.info.tag);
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

        let (status, range, content_range) = match requested_range(request, &tag, total) {
            Range::Whole => (StatusCode::OK, 0..total, None),
            Range::Part { first, end } => {
                (StatusCode::PARTIAL_CONTENT, first..end, Some(format!("{first}-{}", end - 1)))
            }
            Range::Unsatisfiable => {
                (StatusCode::RANGE_NOT_SATISFIABLE, total..total, Some("*".to_owned()))
            }
        };
        if let Some(content_range) = content_range {
            response =
                response.header(header::CONTENT_RANGE, format!("bytes {content_range}/{total}"));
        }
        response = response.status(status).header(header::CONTENT_LENGTH, range.end - range.start);

        let body = if request.method == Method::HEAD {
            Body::empty()
        } else {
            let who = who.clone();
            let budget = self.send_budgets.of(RemoteAddress::of(&request.extensions));
            // A logout ends the stream at its next chunk.
            let chunks = sound.read(range).map(move |chunk| who.expect_logged_in().and(chunk));
            Body::from_stream(budget.sound(CHUNK_BYTES_MAX, chunks))
        };
        response.body(body).map_err(|error| ApiError::Unavailable(error.to_string()))
    }
}

/// Returns the form of a song that comes closest to what is wanted, and transcodes it if necessary.
async fn encode(original: Sound, song: &ItemDetails, wanted: Wanted) -> Result<Sound, ApiError> {
    let Wanted { max_kbps, format, start_secs, .. } = wanted;
    let kbps = average_kbps(original.info.total, song.length_ms.into());
    let cap_or = |default| if max_kbps == 0 { default } else { max_kbps };
    let original_fits =
        wanted.allows(kbps) && start_secs == 0 && (format != Format::Mp3 || song.codec == "mp3");

    match format {
        Format::Opus => original.as_opus(cap_or(DEFAULT_KBPS), start_secs).await,
        _ if original_fits => Ok(original),
        Format::Mp3 | Format::OriginalOrMp3 => {
            // MP3 needs about twice the bits of newer codecs.
            let enough = (2 * kbps).clamp(DEFAULT_KBPS.into(), BEST_KBPS.into()) as u32;
            let mp3 = original.as_mp3(cap_or(enough), start_secs).await;
            Ok(mp3.unwrap_or_else(|error| {
                tracing::warn!(%error, "an app asked for MP3, and gets the original");
                original
            }))
        }
        Format::Any => {
            let rest_ms = u64::from(song.length_ms).saturating_sub(u64::from(start_secs) * 1000);
            // WAV is preferred. It can fail, because hours of sound do not fit into a WAV file.
            if wanted.allows(kbps)
                && let Ok(wav) = original.as_wav(start_secs).await
                && wanted.allows(average_kbps(wav.info.total, rest_ms))
            {
                return Ok(wav);
            }
            original.as_opus(cap_or(BEST_KBPS), start_secs).await
        }
    }
}

fn average_kbps(bytes: u64, length_ms: u64) -> u64 {
    bytes * u64::from(u8::BITS) / length_ms.max(1)
}

async fn serve(
    State(service): State<Arc<RelayService>>,
    Path(song): Path<String>,
    request: Request,
) -> Result<Response, HttpError> {
    let (request, _) = request.into_parts();
    let Some(Selection::Song(item)) = Selection::parse(&song) else {
        return Err(ApiError::from(Rejection::item_unknown(&"such song")).into());
    };
    let wanted = Wanted::parse(request.uri.query().unwrap_or_default())?;

    let who = Requester::of(&request.extensions);
    Ok(service.respond(&who, item, wanted, &request).await?)
}

/// Returns the range that a request asks for. A client that has part of another version gets the
/// whole file (RFC 9110, 13.1.5).
fn requested_range(request: &Parts, tag: &str, total: u64) -> Range {
    let is_same_version = request.headers.get(header::IF_RANGE).is_none_or(|known| known == tag);
    if !is_same_version {
        return Range::Whole;
    }

    let range = request.headers.get(header::RANGE).and_then(|range| range.to_str().ok());
    range.map_or(Range::Whole, |range| parse_range(range, total))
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
