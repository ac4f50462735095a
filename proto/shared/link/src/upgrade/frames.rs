//! The wire format of both ends: frames of a flag, a length and a payload, and HTTP/1.1 header
//! blocks.

use bytes::{BufMut, Bytes};
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use tokio::io::AsyncRead;
use tokio_util::codec::{FramedRead, LengthDelimitedCodec};

/// The flag, and the length as four big-endian bytes.
const PREFIX_BYTES: usize = 5;
/// The flag of an end frame, as in gRPC-Web.
const END_FLAG: u8 = 0x80;
/// The end frame of a client. When repeated, it is a keep-alive.
pub(super) const END: Bytes = Bytes::from_static(&[END_FLAG, 0, 0, 0, 0]);
/// A probe, its reply and most events fit. The buffer grows for a larger message.
const BUFFER_BYTES: usize = 512;
const HEADERS_MAX: usize = 64;

/// Yields whole frames, with their prefixes.
pub(super) type Frames<R> = FramedRead<R, LengthDelimitedCodec>;

pub(super) fn read<R: AsyncRead>(reader: R, payload_bytes_max: usize) -> Frames<R> {
    let codec = LengthDelimitedCodec::builder()
        .length_field_offset(1)
        .length_adjustment(PREFIX_BYTES as isize)
        .num_skip(0)
        .max_frame_length(payload_bytes_max)
        .new_codec();
    FramedRead::with_capacity(reader, codec, BUFFER_BYTES)
}

pub(super) fn is_end(frame: &[u8]) -> bool {
    frame.first() == Some(&END_FLAG)
}

/// Appends the header lines and the empty line after them.
pub(super) fn put_headers(out: &mut Vec<u8>, headers: &HeaderMap) {
    for (name, value) in headers {
        out.extend([name.as_str().as_bytes(), b": ", value.as_bytes(), b"\r\n"].concat());
    }
    out.extend(b"\r\n");
}

/// The end frame of a node, with the call's status.
pub(super) fn end_with(trailers: &HeaderMap) -> Vec<u8> {
    let mut block = Vec::new();
    put_headers(&mut block, trailers);

    let mut frame = vec![END_FLAG];
    frame.put_u32(block.len() as u32);
    frame.extend(block);
    frame
}

/// The inverse of [`end_with`].
pub(super) fn trailers(frame: &[u8]) -> Option<HeaderMap> {
    let mut lines = [httparse::EMPTY_HEADER; HEADERS_MAX];
    match httparse::parse_headers(frame.get(PREFIX_BYTES..)?, &mut lines).ok()? {
        httparse::Status::Complete((_, lines)) => header_map(lines),
        httparse::Status::Partial => None,
    }
}

/// The beginning of an answer to the upgrade request.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Head {
    Partial,
    NotHttp,
    Complete { bytes: usize, status: StatusCode, headers: HeaderMap },
}

pub(super) fn head(received: &[u8]) -> Head {
    let mut lines = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut response = httparse::Response::new(&mut lines);
    let bytes = match response.parse(received) {
        Ok(httparse::Status::Complete(bytes)) => bytes,
        Ok(httparse::Status::Partial) => return Head::Partial,
        Err(_) => return Head::NotHttp,
    };

    let status = response.code.and_then(|code| StatusCode::from_u16(code).ok());
    match status.zip(header_map(response.headers)) {
        Some((status, headers)) => Head::Complete { bytes, status, headers },
        None => Head::NotHttp,
    }
}

fn header_map(lines: &[httparse::Header<'_>]) -> Option<HeaderMap> {
    let pair = |line: &httparse::Header<'_>| {
        Some((HeaderName::try_from(line.name).ok()?, HeaderValue::from_bytes(line.value).ok()?))
    };
    lines.iter().map(pair).collect()
}

/// For the fuzz target: a head lies within its input, and accepted trailers survive a round trip.
pub fn check_parsers(input: &[u8]) {
    if let Head::Complete { bytes, .. } = head(input) {
        assert_eq!(head(&input[..bytes]), head(input));
    }
    if let Some(parsed) = trailers(input) {
        assert_eq!(trailers(&end_with(&parsed)), Some(parsed));
    }
}
