//! Unpacks a body. Some servers compress whatever the request accepts.

use std::io::{self, Read};

use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};

/// No playlist or sound starts with these bytes, so they are more reliable than the header.
const GZIP_SIGNATURE: [u8; 3] = [0x1f, 0x8b, 8];
const ZLIB_METHOD: u8 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Compression {
    Gzip,
    Zlib,
    /// What some servers send as `deflate`, which should be zlib.
    BareDeflate,
    Unsupported,
}

impl Compression {
    /// `encoding` is the `Content-Encoding` header, and `start` is the start of the body.
    pub(crate) fn of(encoding: &[u8], start: &[u8]) -> Option<Self> {
        if start.starts_with(&GZIP_SIGNATURE) {
            return Some(Self::Gzip);
        }

        let method = start.first()? & 0x0f;
        match encoding.trim_ascii().to_ascii_lowercase().as_slice() {
            b"deflate" if method == ZLIB_METHOD => Some(Self::Zlib),
            b"deflate" => Some(Self::BareDeflate),
            b"br" | b"zstd" | b"compress" => Some(Self::Unsupported),
            _ => None,
        }
    }

    /// Unpacks no more than the first `bytes_max` bytes.
    pub(crate) fn unpack(self, packed: &[u8], bytes_max: usize) -> io::Result<Vec<u8>> {
        let decoder: Box<dyn Read + '_> = match self {
            Self::Gzip => Box::new(MultiGzDecoder::new(packed)),
            Self::Zlib => Box::new(ZlibDecoder::new(packed)),
            Self::BareDeflate => Box::new(DeflateDecoder::new(packed)),
            Self::Unsupported => return Err(io::ErrorKind::Unsupported.into()),
        };

        let mut body = Vec::new();
        decoder.take(bytes_max as u64).read_to_end(&mut body)?;
        Ok(body)
    }
}

#[cfg(test)]
mod tests {
    use flate2::read::{DeflateEncoder, GzEncoder, ZlibEncoder};

    use super::*;

    const TEXT: &[u8] = b"#EXTM3U\n#EXTINF:4,\n7.ts\n";

    fn packed(mut encoder: impl Read) -> Vec<u8> {
        let mut bytes = Vec::new();
        encoder.read_to_end(&mut bytes).expect("it is in memory");
        bytes
    }

    #[test]
    fn gzip_and_both_kinds_of_deflate_are_unpacked_up_to_the_limit() {
        let level = flate2::Compression::default();
        for (encoding, body) in [
            ("gzip", packed(GzEncoder::new(TEXT, level))),
            ("", packed(GzEncoder::new(TEXT, level))),
            ("Deflate", packed(ZlibEncoder::new(TEXT, level))),
            ("deflate", packed(DeflateEncoder::new(TEXT, level))),
        ] {
            let compression = Compression::of(encoding.as_bytes(), &body).expect(encoding);
            assert_eq!(compression.unpack(&body, 100).expect(encoding), TEXT);
            assert_eq!(compression.unpack(&body, 7).expect(encoding), b"#EXTM3U");
        }
    }

    #[test]
    fn plain_text_is_left_alone_and_a_broken_transfer_is_an_error() {
        assert_eq!(Compression::of(b"gzip", TEXT), None);
        assert_eq!(Compression::of(b"utf-8", TEXT), None);

        let body = packed(GzEncoder::new(TEXT, flate2::Compression::default()));
        assert!(Compression::Gzip.unpack(&body[..body.len() - 9], 100).is_err());
    }
}
