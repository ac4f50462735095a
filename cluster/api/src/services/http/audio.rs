//! Audio over plain HTTP: originals and segments. Their URLs contain the hash of their content, so
//! they never change, and any HTTP cache can be put in front of a node.
//!
//! Responses are `private`, because a request may need a token. A cache that is meant to be
//! shared must be configured to override that.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::response::Response;
use futures_util::stream;
use http::{Extensions, HeaderMap, HeaderName, Method, StatusCode, header};
use jam_media::{SegmentInfo, picture_type, song_type};
use jam_people::Requester;
use jam_proto::error_code::METADATA_KEY;
use jam_proto::ids::TrackId;
use jam_proto::limits::CHUNK_BYTES_MAX;
use jam_proto::quality::Quality;
use jam_songs::blobs::{Blobs, SongError};
use jam_songs::packs::Rendition;
use serde_json::{Value, json};

use super::range::Part;
use super::{Pages, set_header, text_response};
use crate::calls::gzip;
use crate::server::RemoteAddress;

/// The media type of data that only Jam reads.
const OCTET_STREAM: &str = "application/octet-stream";
const RECEIPT: HeaderName = HeaderName::from_static("jam-receipt");
/// The maximum size of one segment's entry in a JSON manifest.
const SEGMENT_JSON_BYTES: usize = 160;

/// Serves a song's original bytes, or a range of them.
pub(super) async fn original(
    State(pages): State<Arc<Pages>>,
    Path(name): Path<String>,
    extensions: Extensions,
    headers: HeaderMap,
) -> Response {
    let Some(track) = parse_track(&name) else {
        return text_response(
            StatusCode::BAD_REQUEST,
            "a song's name is its BLAKE3 hash, 64 hex digits\n".to_owned(),
        );
    };

    let committed = pages.group.read(|shard| {
        let track = shard.track(&track).filter(|track| track.provisional.is_none())?;
        Some((track.bytes, track.codec.clone()))
    });
    let not_found =
        || text_response(StatusCode::NOT_FOUND, "this node does not have this song\n".to_owned());
    let Some((total, codec)) = committed else { return not_found() };
    let part = match Part::of(&headers, total) {
        Ok(part) => part,
        Err(refusal) => return *refusal,
    };
    let Some(song) = pages.blobs.song(&track.into()).await else {
        return pages.blobs.outage_error().map_or_else(not_found, error_response);
    };

    let head = song.head().await;
    let media_type = song_type(&head, &codec);
    let budget = pages.send_budgets.of(RemoteAddress::of(&extensions));
    let chunks = song.bytes(part.first, part.end - part.first);
    let body = Body::from_stream(budget.sound(CHUNK_BYTES_MAX, chunks));
    part.respond(body, media_type, &track.to_string())
}

/// Serves a song's manifest at a quality, in its wire form. It may be cached only briefly, because
/// a rendition that is lost and made again has another manifest.
pub(super) async fn manifest(
    State(pages): State<Arc<Pages>>,
    Path((name, quality)): Path<(String, String)>,
    headers: HeaderMap,
) -> Response {
    let Some(rendition) = parse_rendition(&name, &quality) else { return invalid_path() };
    let pack = match pages.segments.pack(rendition).await {
        Ok(pack) => pack,
        Err(error) => return error_response(error),
    };

    let wire = pack.wire();
    let etag = blake3::Hash::from(*pack.hash()).to_string();
    let cached_etags = headers.get(header::IF_NONE_MATCH).and_then(|value| value.to_str().ok());
    let mut response = if cached_etags.is_some_and(|cached| cached.contains(&etag)) {
        let mut response = Response::new(Body::empty());
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        set_header(&mut response, header::ETAG, &format!("\"{etag}\""));
        response
    } else {
        Part::whole(wire.len() as u64).respond(Body::from(wire), OCTET_STREAM, &etag)
    };
    set_header(&mut response, header::CACHE_CONTROL, "private, max-age=60");
    response
}

/// Serves the parts of a manifest that a web page needs, as JSON.
pub(super) async fn manifest_json(
    State(pages): State<Arc<Pages>>,
    Path((name, quality)): Path<(String, String)>,
    extensions: Extensions,
    headers: HeaderMap,
) -> Response {
    let Some(rendition) = parse_rendition(&name, &quality) else { return invalid_path() };
    let pack = match pages.segments.pack(rendition).await {
        Ok(pack) => pack,
        Err(error) => return error_response(error),
    };

    let manifest = pack.manifest();
    let budget = pages.send_budgets.of(RemoteAddress::of(&extensions));
    let _source = budget.source(manifest.segments().len() * SEGMENT_JSON_BYTES).await;
    let segments = manifest.segments().iter().map(|segment| {
        let SegmentInfo { hash, first_frame, frames, preroll_frames, .. } = segment;
        let hash = hex::encode(hash);
        json!({"hash": hash, "first_frame": first_frame, "frames": frames, "preroll_frames": preroll_frames})
    });
    let text = json!({
        "sample_rate": manifest.sample_rate(),
        "frames": manifest.frames(),
        "segments": Value::from_iter(segments),
    })
    .to_string();

    let (encoding, body) = gzip::negotiate(&headers, text.into());
    let body = budget.whole_sound(body).await;
    let mut response = Response::new(Body::from(body));
    response.headers_mut().extend(encoding);
    set_header(&mut response, header::CONTENT_TYPE, "application/json");
    set_header(&mut response, header::CACHE_CONTROL, "private, no-cache");

    // A page that fetches its segments from a CDN gets its receipt here instead.
    let Some(url) = Requester::of(&extensions).cdn_url(rendition.track) else { return response };
    set_header(&mut response, HeaderName::from_static("jam-cdn"), &url);
    with_receipt(&pages, response)
}

/// Whether a request is one for [`segment`].
pub fn is_segment_fetch(request: &Request) -> bool {
    request.method() == Method::GET && segment_path(request.uri().path()).is_some()
}

/// Serves a segment's bytes, or a range of them.
pub async fn segment(State(pages): State<Arc<Pages>>, request: Request) -> Response {
    let Some([name, quality, index, hash]) = segment_path(request.uri().path()) else {
        return invalid_path();
    };
    let Some(rendition) = parse_rendition(name, quality) else { return invalid_path() };
    let Ok(index) = index.parse() else { return invalid_path() };
    let Some(expected_hash) = parse_hash(hash) else { return invalid_path() };

    let budget = pages.send_budgets.of(RemoteAddress::of(request.extensions()));
    let load = async {
        // The whole segment stays in memory until it is sent, even if only a range is requested.
        let length = pages.segments.length(rendition, index).await?;
        let share = budget.piece(length).await;
        let bytes = pages.segments.segment(rendition, index, &expected_hash).await?;
        Ok((bytes, share))
    };
    let (bytes, share) = match load.await {
        Ok(loaded) => loaded,
        Err(error) => return error_response(error),
    };

    match Part::of(request.headers(), bytes.len() as u64) {
        Ok(part) => {
            pages.segments.count_served(rendition);
            let bytes = bytes.slice(part.first as usize..part.end as usize);
            let body = Body::from(budget.give_sound(bytes, share));
            with_receipt(&pages, part.respond(body, OCTET_STREAM, hash))
        }
        Err(refusal) => *refusal,
    }
}

/// Splits `/audio/TRACK/QUALITY/INDEX/HASH` into its four parameters, none of which may be empty.
fn segment_path(path: &str) -> Option<[&str; 4]> {
    let mut parts = path.strip_prefix("/audio/")?.split('/');
    let parameters = [parts.next()?, parts.next()?, parts.next()?, parts.next()?];
    if parts.next().is_some() || parameters.contains(&"") {
        return None;
    }
    Some(parameters)
}

/// Serves a segment decoded: stereo, 16 bits, little-endian, at the manifest's rate and with
/// exactly its frames.
pub(super) async fn pcm(
    State(pages): State<Arc<Pages>>,
    Path((name, quality, index, hash)): Path<(String, String, usize, String)>,
    extensions: Extensions,
) -> Response {
    let Some(rendition) = parse_rendition(&name, &quality) else { return invalid_path() };
    let Some(expected_hash) = parse_hash(&hash) else { return invalid_path() };

    let budget = pages.send_budgets.of(RemoteAddress::of(&extensions));
    let load = async {
        let length = pages.segments.pcm_length(rendition, index).await?;
        let source = budget.source(length).await;
        let bytes = pages.segments.pcm(rendition, index, expected_hash).await?;
        Ok((bytes, source))
    };
    let (bytes, source) = match load.await {
        Ok(loaded) => loaded,
        Err(error) => return error_response(error),
    };

    let whole = Part::whole(bytes.len() as u64);
    let chunks = (0..bytes.len()).step_by(CHUNK_BYTES_MAX).map(move |start| {
        // The whole segment stays in memory until the last chunk is taken, so its share of the
        // budget is held that long.
        let _held = &source;
        Ok::<_, Infallible>(bytes.slice(start..bytes.len().min(start + CHUNK_BYTES_MAX)))
    });
    let body = Body::from_stream(budget.sound(CHUNK_BYTES_MAX, stream::iter(chunks)));
    with_receipt(&pages, whole.respond(body, OCTET_STREAM, &format!("{hash}-pcm")))
}

/// Adds a receipt, by which a page's reports prove that it has fetched audio.
fn with_receipt(pages: &Pages, mut response: Response) -> Response {
    let receipt = (pages.receipt)();
    // `hex::encode` works character by character, and takes several times as long.
    let mut digits = vec![0; 2 * receipt.len()];
    hex::encode_to_slice(receipt, &mut digits).expect("two digits for each byte");
    response.headers_mut().insert(RECEIPT, digits.try_into().expect("hex digits"));
    response
}

/// Serves a song's cover. Only a JPEG, PNG, WebP or GIF, recognized by its first bytes, gets the
/// media type of an image.
pub(super) async fn cover(pages: State<Arc<Pages>>, name: Path<String>) -> Response {
    derived(pages, name, "cover", |head| picture_type(head).unwrap_or(OCTET_STREAM)).await
}

/// Serves a song's waveform: one byte for each of at most 1,000 intervals of equal length. It is
/// the interval's peak, from 0 for silence to 255 for full scale.
pub(super) async fn waveform(pages: State<Arc<Pages>>, name: Path<String>) -> Response {
    derived(pages, name, "waveform", |_| OCTET_STREAM).await
}

/// Serves the file named `what` that was derived from a song. `media_type_of` is given its first
/// bytes.
async fn derived(
    State(pages): State<Arc<Pages>>,
    Path(name): Path<String>,
    what: &str,
    media_type_of: impl FnOnce(&[u8]) -> &'static str,
) -> Response {
    let not_found =
        || text_response(StatusCode::NOT_FOUND, format!("this song has no {what} here\n"));
    let track =
        parse_track(&name).and_then(|id| pages.group.read(|shard| shard.track(&id).cloned()));
    let found = track.as_ref().and_then(|track| Blobs::derived(track, what));
    let Some(id) = found else { return not_found() };
    let Some(total) = pages.group.read(|shard| shard.blob(&id)) else { return not_found() };
    let Some(file) = pages.blobs.song(&id).await else {
        return pages.blobs.outage_error().map_or_else(not_found, error_response);
    };

    let head = file.head().await;
    let media_type = media_type_of(&head);
    let body = Body::from_stream(file.bytes(0, total));
    Part::whole(total).respond(body, media_type, &id.to_string())
}

/// The response to a path that names no valid rendition or segment.
pub(super) fn invalid_path() -> Response {
    let text = "write /audio/TRACK/original/… or /audio/TRACK/KBPS/…: manifest, or INDEX/HASH, where TRACK and HASH are BLAKE3 hashes, 64 hex digits\n";
    text_response(StatusCode::BAD_REQUEST, text.to_owned())
}

/// The response to an error of the song store.
pub(super) fn error_response(error: SongError) -> Response {
    let status = match error {
        SongError::Gone(_) | SongError::ManifestChanged | SongError::Invalid(_) => {
            StatusCode::NOT_FOUND
        }
        // This node's copy can't be cut into segments, and a retry would not change that.
        SongError::Unsupported(_) => StatusCode::NOT_FOUND,
        _ => StatusCode::SERVICE_UNAVAILABLE,
    };

    let mut response = text_response(status, format!("{error}\n"));
    set_header(&mut response, HeaderName::from_static(METADATA_KEY), error.code().as_str());
    response
}

/// Reads a song's name: its BLAKE3 hash, 64 hex digits.
pub fn parse_track(name: &str) -> Option<TrackId> {
    parse_hash(name).map(TrackId)
}

pub(super) fn parse_hash(name: &str) -> Option<[u8; 32]> {
    blake3::Hash::from_hex(name).ok().map(Into::into)
}

pub(super) fn parse_rendition(name: &str, quality: &str) -> Option<Rendition> {
    let quality = match quality {
        "original" => Quality::Original,
        kbps => Quality::Opus(kbps.parse().ok()?),
    };
    Some(Rendition { track: parse_track(name)?, quality })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_segment_path_is_split_into_parameters() {
        assert_eq!(segment_path("/audio/a/160/1/b"), Some(["a", "160", "1", "b"]));
        for other in
            ["/audio/a/160/manifest", "/audio/a/160/1/b/pcm", "/audio/a/160/1/", "/a/a/160/1/b"]
        {
            assert_eq!(segment_path(other), None, "{other}");
        }
    }

    #[test]
    fn tracks_are_named_by_their_hash() {
        let track = TrackId([0xab; 32]);
        assert_eq!(parse_track(&track.to_string()), Some(track));
        assert_eq!(parse_track("zz"), None);
        assert_eq!(parse_track(&"+1".repeat(32)), None);
    }
}
