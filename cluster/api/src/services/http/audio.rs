//! Audio over plain HTTP: originals and segments, under names that say what they hold. So they
//! never change, and whatever caches HTTP may stand in front. `private`, since a token may be asked
//! for: a cache that is meant to share says so itself.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::response::Response;
use futures_util::stream;
use http::{Extensions, HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use jam_media::{SegmentInfo, picture_type, song_type};
use jam_people::Requester;
use jam_proto::error_code::METADATA_KEY;
use jam_proto::ids::TrackId;
use jam_proto::limits::CHUNK_BYTES_MAX;
use jam_proto::quality::Quality;
use jam_songs::blobs::{Blobs, SongError};
use jam_songs::packs::Rendition;
use serde_json::{Value, json};

use super::{Pages, answer, insert};
use crate::calls::gzip;
use crate::server::RemoteAddress;

/// The media type of what only Jam reads.
const UNNAMED: &str = "application/octet-stream";
const RECEIPT: HeaderName = HeaderName::from_static("jam-receipt");
/// Of an answer, with those that later layers add.
const HEADERS_MAX: usize = 12;
/// What a segment takes in a manifest in JSON, at most.
const SEGMENT_JSON_BYTES: usize = 160;

/// A song's original bytes, whole or from a range. They never change under their name.
pub(super) async fn original(
    State(pages): State<Arc<Pages>>,
    Path(name): Path<String>,
    extensions: Extensions,
    headers: HeaderMap,
) -> Response {
    let Some(track) = parse_track(&name) else {
        return answer(
            StatusCode::BAD_REQUEST,
            "a song's name is its BLAKE3 hash, 64 hex digits\n".to_owned(),
        );
    };
    let committed = pages
        .group
        .read(|shard| shard.track(&track).map(|track| (track.bytes, track.codec.clone())));
    let lacking =
        || answer(StatusCode::NOT_FOUND, "this node does not have this song\n".to_owned());
    let Some((total, codec)) = committed else { return lacking() };
    let part = match Part::of(&headers, total) {
        Ok(part) => part,
        Err(refusal) => return *refusal,
    };
    let Some(song) = pages.blobs.song(&track.into()).await else {
        return pages.blobs.outage_error().map_or_else(lacking, refused);
    };
    let kind = song_type(&song.head().await, &codec);
    let line = pages.lines.of(RemoteAddress::of(&extensions));
    let chunks = song.bytes(part.first, part.end - part.first);
    part.respond(Body::from_stream(line.sound(CHUNK_BYTES_MAX, chunks)), kind, &track.to_string())
}

/// A song's manifest at a quality, in its wire form. A rendition that was lost and made again has
/// another one, so it is asked for again after a while.
pub(super) async fn manifest(
    State(pages): State<Arc<Pages>>,
    Path((name, quality)): Path<(String, String)>,
    headers: HeaderMap,
) -> Response {
    let Some(of) = parse_rendition(&name, &quality) else { return no_rendition() };
    let pack = match pages.segments.pack(of).await {
        Ok(pack) => pack,
        Err(error) => return refused(error),
    };
    let (wire, name) = (pack.wire(), blake3::Hash::from(*pack.hash()).to_string());
    let known = headers.get(header::IF_NONE_MATCH).and_then(|known| known.to_str().ok());
    let mut response = match known {
        Some(known) if known.contains(&name) => {
            let mut response = Response::new(Body::empty());
            *response.status_mut() = StatusCode::NOT_MODIFIED;
            insert(&mut response, header::ETAG, &format!("\"{name}\""));
            response
        }
        _ => Part::whole(wire.len() as u64).respond(Body::from(wire), UNNAMED, &name),
    };
    insert(&mut response, header::CACHE_CONTROL, "private, max-age=60");
    response
}

/// What a web page needs of a manifest, as JSON.
pub(super) async fn manifest_json(
    State(pages): State<Arc<Pages>>,
    Path((name, quality)): Path<(String, String)>,
    extensions: Extensions,
    headers: HeaderMap,
) -> Response {
    let Some(of) = parse_rendition(&name, &quality) else { return no_rendition() };
    let pack = match pages.segments.pack(of).await {
        Ok(pack) => pack,
        Err(error) => return refused(error),
    };
    let (manifest, line) = (pack.manifest(), pages.lines.of(RemoteAddress::of(&extensions)));
    let _source = line.source(manifest.segments().len() * SEGMENT_JSON_BYTES).await;
    let segments = manifest.segments().iter().map(|segment| {
        let SegmentInfo { hash, first_frame, frames, preroll_frames, .. } = segment;
        let hash = hex::encode(hash);
        json!({"hash": hash, "first_frame": first_frame, "frames": frames, "preroll_frames": preroll_frames})
    });
    let (sample_rate, frames) = (manifest.sample_rate(), manifest.frames());
    let text =
        json!({"sample_rate": sample_rate, "frames": frames, "segments": Value::from_iter(segments)})
            .to_string();
    let (encoding, body) = gzip::negotiate(&headers, text.into());
    let mut response = Response::new(Body::from(line.whole_sound(body).await));
    response.headers_mut().extend(encoding);
    insert(&mut response, header::CONTENT_TYPE, "application/json");
    insert(&mut response, header::CACHE_CONTROL, "private, no-cache");
    let Some(url) = Requester::of(&extensions).cdn_url(of.track) else { return response };
    insert(&mut response, HeaderName::from_static("jam-cdn"), &url);
    with_receipt(&pages, response)
}

/// Whether [`segment`] is what answers a request.
pub fn is_segment_fetch(request: &Request) -> bool {
    request.method() == Method::GET && segment_path(request.uri().path()).is_some()
}

/// A segment's bytes, whole or from a range.
pub async fn segment(State(pages): State<Arc<Pages>>, request: Request) -> Response {
    let Some([name, quality, index, hash]) = segment_path(request.uri().path()) else {
        return no_rendition();
    };
    let (Some(of), Ok(index), Some(wanted)) =
        (parse_rendition(name, quality), index.parse(), parse_hash(hash))
    else {
        return no_rendition();
    };
    let line = pages.lines.of(RemoteAddress::of(request.extensions()));
    let found = async {
        // All of it is in memory until it is taken, also for a range.
        let room = line.piece(pages.segments.length(of, index).await?).await;
        Ok((pages.segments.segment(of, index, &wanted).await?, room))
    };
    let (bytes, room) = match found.await {
        Ok(found) => found,
        Err(error) => return refused(error),
    };
    match Part::of(request.headers(), bytes.len() as u64) {
        Ok(part) => {
            pages.segments.count_served(of);
            let bytes = bytes.slice(part.first as usize..part.end as usize);
            let body = Body::from(line.give_sound(bytes, room));
            with_receipt(&pages, part.respond(body, UNNAMED, hash))
        }
        Err(refusal) => *refusal,
    }
}

/// The parts of `/audio/TRACK/QUALITY/INDEX/HASH`.
fn segment_path(path: &str) -> Option<[&str; 4]> {
    let mut parts =
        path.strip_prefix("/audio/")?.split('/').map(|it| Some(it).filter(|it| !it.is_empty()));
    let named = [parts.next()??, parts.next()??, parts.next()??, parts.next()??];
    parts.next().is_none().then_some(named)
}

/// The same segment, decoded: stereo, 16 bits, little-endian, at the manifest's rate and with
/// exactly its frames.
pub(super) async fn pcm(
    State(pages): State<Arc<Pages>>,
    Path((name, quality, index, hash)): Path<(String, String, usize, String)>,
    extensions: Extensions,
) -> Response {
    let Some(of) = parse_rendition(&name, &quality) else { return no_rendition() };
    let Some(wanted) = parse_hash(&hash) else { return no_rendition() };
    let line = pages.lines.of(RemoteAddress::of(&extensions));
    let found = async {
        let source = line.source(pages.segments.pcm_length(of, index).await?).await;
        Ok((pages.segments.pcm(of, index, wanted).await?, source))
    };
    let (bytes, source) = match found.await {
        Ok(found) => found,
        Err(error) => return refused(error),
    };
    let whole = Part::whole(bytes.len() as u64);
    let chunks = (0..bytes.len()).step_by(CHUNK_BYTES_MAX).map(move |at| {
        // All of it is in memory until the last chunk is taken.
        let _held = &source;
        Ok::<_, Infallible>(bytes.slice(at..bytes.len().min(at + CHUNK_BYTES_MAX)))
    });
    let body = Body::from_stream(line.sound(CHUNK_BYTES_MAX, stream::iter(chunks)));
    with_receipt(&pages, whole.respond(body, UNNAMED, &format!("{hash}-pcm")))
}

/// A page's reports show by the receipt that it has fetched sound.
fn with_receipt(pages: &Pages, mut response: Response) -> Response {
    let receipt = (pages.receipt)();
    // `hex::encode` goes by characters, and takes several times as long.
    let mut digits = vec![0; 2 * receipt.len()];
    hex::encode_to_slice(receipt, &mut digits).expect("two digits for each byte");
    response.headers_mut().insert(RECEIPT, digits.try_into().expect("hex digits"));
    response
}

/// A song's cover: a JPEG, PNG, WebP or GIF, by its first bytes. Nothing else is called a picture.
pub(super) async fn cover(pages: State<Arc<Pages>>, name: Path<String>) -> Response {
    derived(pages, name, "cover", |head| picture_type(head).unwrap_or(UNNAMED)).await
}

/// A song's waveform: a byte for each point, at most 1,000 of equal length. Peaks, from 0, silence,
/// to 255, full scale.
pub(super) async fn waveform(pages: State<Arc<Pages>>, name: Path<String>) -> Response {
    derived(pages, name, "waveform", |_| UNNAMED).await
}

/// `kind`: the media type, by the first bytes.
async fn derived(
    State(pages): State<Arc<Pages>>,
    Path(name): Path<String>,
    what: &str,
    kind: impl FnOnce(&[u8]) -> &'static str,
) -> Response {
    let lacking = || answer(StatusCode::NOT_FOUND, format!("this song has no {what} here\n"));
    let track =
        parse_track(&name).and_then(|id| pages.group.read(|shard| shard.track(&id).cloned()));
    let found = track.as_ref().and_then(|track| Blobs::derived(track, what));
    let Some(id) = found else { return lacking() };
    let Some(total) = pages.group.read(|shard| shard.blob(&id)) else { return lacking() };
    let Some(song) = pages.blobs.song(&id).await else {
        return pages.blobs.outage_error().map_or_else(lacking, refused);
    };
    let kind = kind(&song.head().await);
    Part::whole(total).respond(Body::from_stream(song.bytes(0, total)), kind, &id.to_string())
}

pub(super) fn no_rendition() -> Response {
    let text = "write /audio/TRACK/original/… or /audio/TRACK/KBPS/…: manifest, or INDEX/HASH, where TRACK and HASH are BLAKE3 hashes, 64 hex digits\n";
    answer(StatusCode::BAD_REQUEST, text.to_owned())
}

pub(super) fn refused(error: SongError) -> Response {
    let status = match error {
        SongError::Gone(_) | SongError::ManifestChanged | SongError::Invalid(_) => {
            StatusCode::NOT_FOUND
        }
        // What is kept here can't be cut, and won't be.
        SongError::Unsupported(_) => StatusCode::NOT_FOUND,
        _ => StatusCode::SERVICE_UNAVAILABLE,
    };
    let mut response = answer(status, format!("{error}\n"));
    insert(&mut response, HeaderName::from_static(METADATA_KEY), error.code().as_str());
    response
}

/// What of something immutable is answered.
struct Part {
    first: u64,
    end: u64,
    total: u64,
    /// It was asked for by its bytes, even if they are all.
    is_range: bool,
}

impl Part {
    fn whole(total: u64) -> Self {
        Self { first: 0, end: total, total, is_range: false }
    }

    /// As the headers ask for, or the refusal.
    fn of(headers: &HeaderMap, total: u64) -> Result<Self, Box<Response>> {
        let wanted = headers.get(header::RANGE).and_then(|range| range.to_str().ok());
        match wanted.map(|range| parse_range(range, total)) {
            None | Some(Range::Whole) => Ok(Self::whole(total)),
            Some(Range::Part { first, end }) => Ok(Self { first, end, total, is_range: true }),
            Some(Range::Unsatisfiable) => {
                let mut response = answer(StatusCode::RANGE_NOT_SATISFIABLE, String::new());
                insert(&mut response, header::CONTENT_RANGE, &format!("bytes */{total}"));
                Err(Box::new(response))
            }
        }
    }

    /// It never changes under its name.
    fn respond(&self, body: Body, kind: &'static str, name: &str) -> Response {
        let Self { first, end, total, is_range } = *self;
        let mut response = Response::new(body);
        let headers = response.headers_mut();
        headers.reserve(HEADERS_MAX);
        headers.insert(header::CONTENT_LENGTH, (end - first).into());
        for (name, value) in [
            (header::CONTENT_TYPE, kind),
            // A browser that guessed could take what strangers have sent for a page of this node.
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
            (header::ACCEPT_RANGES, "bytes"),
            (header::CACHE_CONTROL, "private, max-age=31536000, immutable"),
        ] {
            headers.insert(name, HeaderValue::from_static(value));
        }
        insert(&mut response, header::ETAG, &["\"", name, "\""].concat());
        if is_range {
            *response.status_mut() = StatusCode::PARTIAL_CONTENT;
            let range = format!("bytes {first}-{}/{total}", end - 1);
            insert(&mut response, header::CONTENT_RANGE, &range);
        }
        response
    }
}

/// What a `Range` header asks for.
#[derive(Debug, PartialEq, Eq)]
pub enum Range {
    /// All of it: also when the header is of a kind that we may ignore (RFC 9110, 14.2).
    Whole,
    /// The bytes from `first` to before `end`: at least one.
    Part {
        /// The first byte.
        first: u64,
        /// Behind the last one.
        end: u64,
    },
    /// None of it.
    Unsatisfiable,
}

/// Reads a `Range` header for a song of `total` bytes.
pub fn parse_range(range: &str, total: u64) -> Range {
    let part = range.strip_prefix("bytes=").and_then(|range| range.split_once('-'));
    let parsed = part.map(|(first, last)| (first.trim().parse::<u64>().ok(), last.trim(), first));
    let (first, end) = match parsed {
        Some((Some(first), "", _)) => (first, total),
        Some((Some(first), last, _)) => match last.parse::<u64>() {
            Ok(last) if last >= first => (first, last.saturating_add(1).min(total)),
            _ => return Range::Whole,
        },
        Some((None, last, "")) => match last.parse::<u64>() {
            Ok(0) => return Range::Unsatisfiable,
            Ok(suffix) => (total.saturating_sub(suffix), total),
            Err(_) => return Range::Whole,
        },
        _ => return Range::Whole,
    };
    if first >= total { Range::Unsatisfiable } else { Range::Part { first, end } }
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
    fn ranges() {
        let part = |first, end| Range::Part { first, end };
        for (range, meant) in [
            ("bytes=0-", part(0, 100)),
            ("bytes=10-19", part(10, 20)),
            ("bytes=90-500", part(90, 100)),
            ("bytes=-10", part(90, 100)),
            ("bytes=-500", part(0, 100)),
            ("bytes=100-", Range::Unsatisfiable),
            ("bytes=-0", Range::Unsatisfiable),
            ("bytes=5-4", Range::Whole),
            ("bytes=0-1,5-6", Range::Whole),
            ("lines=0-1", Range::Whole),
            ("bytes=+1-2", part(1, 3)),
        ] {
            assert_eq!(parse_range(range, 100), meant, "{range}");
        }
        assert_eq!(parse_range("bytes=0-", 0), Range::Unsatisfiable);
    }

    #[test]
    fn only_the_path_of_a_segment_has_its_parts() {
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
