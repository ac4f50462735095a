//! Compression of HTTP responses.

use std::io::Write;

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use http::{HeaderMap, HeaderValue, header};

/// A shorter body fits into one packet anyway.
const BYTES_MIN: usize = 1 << 10;
/// A longer body would hold up the other tasks of its thread.
const BYTES_MAX: usize = 256 << 10;
/// The level for a body that is sent only once.
const QUICK: Compression = Compression::new(2);

/// Whether a request's `Accept-Encoding` allows gzip.
pub fn is_accepted(request: &HeaderMap) -> bool {
    let headers = request.get_all(header::ACCEPT_ENCODING).into_iter();
    let lists = headers.filter_map(|value| value.to_str().ok());
    lists.flat_map(|list| list.split(',')).any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, ""));
        let is_refused = weight.trim().trim_start_matches("q=").parse() == Ok(0.0);
        name.trim().eq_ignore_ascii_case("gzip") && !is_refused
    })
}

/// Compresses a body that is kept and sent many times.
pub fn compress(body: &[u8]) -> Bytes {
    compress_with(Compression::default(), body)
}

/// Compresses the body of one response if the request allows it and its length makes it worthwhile.
/// Returns the headers that describe the result, and the result.
///
/// The body must hold no secret, because its compressed length reveals something about its content.
pub(crate) fn negotiate(request: &HeaderMap, body: Bytes) -> (HeaderMap, Bytes) {
    let mut headers = HeaderMap::new();
    headers.insert(header::VARY, HeaderValue::from_static("accept-encoding"));
    if !is_accepted(request) || !(BYTES_MIN..=BYTES_MAX).contains(&body.len()) {
        return (headers, body);
    }

    headers.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    (headers, compress_with(QUICK, &body))
}

fn compress_with(level: Compression, body: &[u8]) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::new(), level);
    let compressed = encoder.write_all(body).and_then(|()| encoder.finish());
    compressed.expect("a vector takes all bytes").into()
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use flate2::read::GzDecoder;

    use super::*;

    fn accepting(codings: &'static str) -> HeaderMap {
        HeaderMap::from_iter([(header::ACCEPT_ENCODING, HeaderValue::from_static(codings))])
    }

    #[test]
    fn gzip_must_be_named_and_not_refused() {
        for codings in ["gzip", "deflate, gzip, br", "GZIP;q=0.5"] {
            assert!(is_accepted(&accepting(codings)), "{codings}");
        }
        for codings in ["", "identity", "br, gzip;q=0", "gzip; q=0.0"] {
            assert!(!is_accepted(&accepting(codings)), "{codings}");
        }
    }

    #[test]
    fn a_body_is_compressed_only_if_the_headers_say_so() {
        let body = Bytes::from(vec![b'a'; BYTES_MIN]);
        let (headers, compressed) = negotiate(&accepting("gzip"), body.clone());
        let mut decoded = Vec::new();
        GzDecoder::new(&*compressed).read_to_end(&mut decoded).expect("gzip");

        assert_eq!(headers[header::CONTENT_ENCODING], "gzip");
        assert_eq!(decoded, body);

        for (codings, plain) in [("identity", body.clone()), ("gzip", body.slice(1..))] {
            let (headers, sent) = negotiate(&accepting(codings), plain.clone());
            assert!(!headers.contains_key(header::CONTENT_ENCODING));
            assert_eq!(sent, plain);
        }
    }
}
