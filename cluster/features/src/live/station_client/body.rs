//! Reads the start of a response until it is clear whether it is sound. Stations often state a
//! wrong media type, so only the bytes decide.

use std::num::NonZeroUsize;
use std::time::Duration;

use jam_fetch::Response;
use jam_files::stations::{self, StationListError};
use jam_sender::hls::PLAYLIST_BYTES_MAX;
use jam_sender::{SourceError, has_sound};
use tokio::time::{Instant, timeout_at};

/// The decoder searches this far for the first frame. Only an HLS playlist is read further.
const START_BYTES_MAX: usize = 1 << 20;
/// The start is examined again once it has grown by this much, and by a quarter. So the work stays
/// proportional to its length.
const GROWTH_BYTES_MIN: usize = 512;
/// Some servers give an endless stream a length above this.
const FILE_BYTES_MAX: usize = 1_000_000_000;
/// A jingle is short, and arrives as fast as the network allows.
const JINGLE_TIMEOUT: Duration = Duration::from_millis(500);

pub(super) enum Body {
    Sound,
    Unplayable(SourceError),
    /// It has ended or reached the limit, without any sound.
    Other,
}

/// Appends what it reads to `start`. A compressed body can only be a list, and is unpacked there.
pub(super) async fn examine(
    response: &mut Response,
    start: &mut Vec<u8>,
) -> Result<Body, jam_fetch::Error> {
    loop {
        let wanted = start.len() + GROWTH_BYTES_MIN.max(start.len() / 4);
        let has_ended = read_to(wanted.min(START_BYTES_MAX + 1), response, start).await?;
        if response.is_compressed(start) {
            read_to(PLAYLIST_BYTES_MAX + 1, response, start).await?;
            *start = response.unpack(std::mem::take(start), PLAYLIST_BYTES_MAX)?;
            return Ok(Body::Other);
        }

        match has_sound(start, title_interval(response)) {
            Ok(true) => return Ok(Body::Sound),
            Ok(false) if has_ended => return Ok(Body::Other),
            Ok(false) if start.len() > START_BYTES_MAX => {
                if matches!(stations::parse(start), Err(StationListError::Hls)) {
                    read_to(PLAYLIST_BYTES_MAX + 1, response, start).await?;
                }
                return Ok(Body::Other);
            }
            Ok(false) => {}
            Err(error) => return Ok(Body::Unplayable(error)),
        }
    }
}

/// Whether sound without a stated length ends at once. Appends what it reads to `start`.
pub(super) async fn is_jingle(
    response: &mut Response,
    start: &mut Vec<u8>,
    deadline: Instant,
) -> bool {
    if has_icy_headers(response) {
        return false;
    }

    let deadline = deadline.min(Instant::now() + JINGLE_TIMEOUT);
    let read = timeout_at(deadline, read_to(START_BYTES_MAX, response, start)).await;
    matches!(read, Ok(Ok(true)))
}

/// Reads until `start` has `length` bytes or more. Returns whether the body has ended before that.
pub(super) async fn read_to(
    length: usize,
    response: &mut Response,
    start: &mut Vec<u8>,
) -> Result<bool, jam_fetch::Error> {
    while start.len() < length {
        let Some(bytes) = response.chunk().await? else { return Ok(true) };
        start.extend_from_slice(&bytes);
    }
    Ok(false)
}

/// Whether the headers are those of a file, and not of a station.
pub(super) fn is_file(response: &Response) -> bool {
    numeric_header(response, "content-length").is_some_and(|bytes| bytes < FILE_BYTES_MAX)
        && !has_icy_headers(response)
}

/// The bytes of sound between two titles.
pub(super) fn title_interval(response: &Response) -> Option<NonZeroUsize> {
    numeric_header(response, "icy-metaint").and_then(NonZeroUsize::new)
}

fn has_icy_headers(response: &Response) -> bool {
    ["icy-name", "icy-metaint"].iter().any(|name| response.header(name).is_some())
}

fn numeric_header(response: &Response, header: &str) -> Option<usize> {
    std::str::from_utf8(response.header(header)?).ok()?.trim().parse().ok()
}
