//! Byte ranges of immutable resources (RFC 9110, 14).

use axum::body::Body;
use axum::response::Response;
use http::{HeaderMap, HeaderValue, StatusCode, header};

use super::{set_header, text_response};

/// The number of headers that a response reserves room for, including those that later layers add.
const HEADERS_MAX: usize = 12;

/// The bytes of an immutable resource that a response holds: from `first` to before `end`.
pub(super) struct Part {
    pub first: u64,
    pub end: u64,
    /// The length of the whole resource.
    total: u64,
    /// Whether a range was requested, even one that covers all bytes.
    is_range: bool,
}

impl Part {
    pub fn whole(total: u64) -> Self {
        Self { first: 0, end: total, total, is_range: false }
    }

    /// Returns the part that the `Range` header asks for, or the response that refuses it.
    pub fn of(headers: &HeaderMap, total: u64) -> Result<Self, Box<Response>> {
        let wanted = headers.get(header::RANGE).and_then(|range| range.to_str().ok());
        match wanted.map(|range| parse_range(range, total)) {
            None | Some(Range::Whole) => Ok(Self::whole(total)),
            Some(Range::Part { first, end }) => Ok(Self { first, end, total, is_range: true }),
            Some(Range::Unsatisfiable) => {
                let mut response = text_response(StatusCode::RANGE_NOT_SATISFIABLE, String::new());
                set_header(&mut response, header::CONTENT_RANGE, &format!("bytes */{total}"));
                Err(Box::new(response))
            }
        }
    }

    /// Makes the response, which may be cached for as long as a client likes.
    pub fn respond(&self, body: Body, media_type: &'static str, etag: &str) -> Response {
        let Self { first, end, total, is_range } = *self;
        let mut response = Response::new(body);

        let headers = response.headers_mut();
        headers.reserve(HEADERS_MAX);
        headers.insert(header::CONTENT_LENGTH, (end - first).into());
        for (name, value) in [
            (header::CONTENT_TYPE, media_type),
            // A browser that guessed the type could take an untrusted upload for a page of this
            // node.
            (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
            (header::ACCEPT_RANGES, "bytes"),
            (header::CACHE_CONTROL, "private, max-age=31536000, immutable"),
        ] {
            headers.insert(name, HeaderValue::from_static(value));
        }
        set_header(&mut response, header::ETAG, &["\"", etag, "\""].concat());

        if is_range {
            *response.status_mut() = StatusCode::PARTIAL_CONTENT;
            let range = format!("bytes {first}-{}/{total}", end - 1);
            set_header(&mut response, header::CONTENT_RANGE, &range);
        }
        response
    }
}

/// What a `Range` header asks for.
#[derive(Debug, PartialEq, Eq)]
pub enum Range {
    /// The whole resource. This is also the result for a header that a server may ignore (RFC 9110,
    /// 14.2).
    Whole,
    /// The bytes from `first` to before `end`: at least one.
    Part {
        /// The first byte.
        first: u64,
        /// The position after the last byte.
        end: u64,
    },
    /// The range includes no byte of the resource.
    Unsatisfiable,
}

/// Reads a `Range` header for a song of `total` bytes.
pub fn parse_range(range: &str, total: u64) -> Range {
    let bounds = range.strip_prefix("bytes=").and_then(|bounds| bounds.split_once('-'));
    let Some((first, last)) = bounds else { return Range::Whole };
    let last = last.trim();

    let (first, end) = match first.trim().parse::<u64>() {
        // `bytes=FIRST-`
        Ok(first) if last.is_empty() => (first, total),
        // `bytes=FIRST-LAST`
        Ok(first) => match last.parse::<u64>() {
            Ok(last) if last >= first => (first, last.saturating_add(1).min(total)),
            _ => return Range::Whole,
        },
        // `bytes=-SUFFIX`
        Err(_) if first.is_empty() => match last.parse::<u64>() {
            Ok(0) => return Range::Unsatisfiable,
            Ok(suffix) => (total.saturating_sub(suffix), total),
            Err(_) => return Range::Whole,
        },
        Err(_) => return Range::Whole,
    };

    if first >= total { Range::Unsatisfiable } else { Range::Part { first, end } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_clamped_to_the_song_and_an_unsupported_one_is_ignored() {
        let part = |first, end| Range::Part { first, end };
        for (range, expected) in [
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
            assert_eq!(parse_range(range, 100), expected, "{range}");
        }
        assert_eq!(parse_range("bytes=0-", 0), Range::Unsatisfiable);
    }
}
