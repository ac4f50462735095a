//! Writes a response's body, decompressed and within a limit. Some servers compress although nobody
//! asked them to.

use std::io::{self, ErrorKind, Write};

use flate2::write::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};

/// No feed, picture or audio file starts with it, so it is more reliable than the header.
const GZIP_FIRST_BYTE: u8 = 0x1f;
const ZLIB_METHOD: u8 = 8;

pub(super) enum Body<'a> {
    Plain(Limited<'a>),
    Gzip(Box<MultiGzDecoder<Limited<'a>>>),
    Zlib(ZlibDecoder<Limited<'a>>),
    Deflate(DeflateDecoder<Limited<'a>>),
}

/// Fails with [`ErrorKind::FileTooLarge`] beyond its limit.
pub(super) struct Limited<'a> {
    pub out: &'a mut (dyn Write + Send),
    pub bytes_left: u64,
}

impl<'a> Body<'a> {
    /// `head` is the start of the body. `is_deflated` is what `Content-Encoding` says.
    pub fn new(head: &[u8], is_deflated: bool, out: Limited<'a>) -> Self {
        match head.first() {
            Some(&GZIP_FIRST_BYTE) => Self::Gzip(Box::new(MultiGzDecoder::new(out))),
            Some(byte) if is_deflated && byte & 15 == ZLIB_METHOD => {
                Self::Zlib(ZlibDecoder::new(out))
            }
            Some(_) if is_deflated => Self::Deflate(DeflateDecoder::new(out)),
            _ => Self::Plain(out),
        }
    }

    pub fn push(&mut self, chunk: &[u8]) -> io::Result<()> {
        match self {
            Self::Plain(out) => out.write_all(chunk),
            Self::Gzip(out) => out.write_all(chunk),
            Self::Zlib(out) => out.write_all(chunk),
            Self::Deflate(out) => out.write_all(chunk),
        }
    }

    pub fn finish(self) -> io::Result<()> {
        match self {
            Self::Plain(mut out) => out.flush(),
            Self::Gzip(out) => out.finish()?.flush(),
            Self::Zlib(out) => out.finish()?.flush(),
            Self::Deflate(out) => out.finish()?.flush(),
        }
    }
}

impl Write for Limited<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let left = self.bytes_left.checked_sub(bytes.len() as u64);
        self.bytes_left = left.ok_or(ErrorKind::FileTooLarge)?;
        self.out.write_all(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}
