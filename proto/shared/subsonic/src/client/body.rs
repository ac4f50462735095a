//! The body of a response. Its first bytes distinguish a file from an error, since neither the
//! status nor the content type does.

use reqwest::Response;
use reqwest::header::TRANSFER_ENCODING;

use super::codes::HTTP_OK;
use super::error::Error;

/// How many bytes are read ahead to recognize an error.
const HEAD_BYTES: usize = 64;
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// A file that is being downloaded.
pub struct Body {
    response: Response,
    /// The bytes that were read ahead and have not been returned yet.
    head: Vec<u8>,
    length: Option<u64>,
}

impl Body {
    pub(super) async fn open(mut response: Response) -> Result<Self, Error> {
        let length = response.content_length();
        let mut head = Vec::new();
        while head.len() < HEAD_BYTES
            && let Some(chunk) = response.chunk().await?
        {
            head.extend_from_slice(&chunk);
        }
        Ok(Self { response, head, length })
    }

    /// The file's size, if the server states it.
    pub fn length(&self) -> Option<u64> {
        self.length
    }

    /// Whether the response marks its end, so that a broken connection is an error. Otherwise that
    /// looks like the end of the file.
    pub fn is_delimited(&self) -> bool {
        self.length.is_some() || self.response.headers().contains_key(TRANSFER_ENCODING)
    }

    /// Reads at least `bytes_min` bytes, or fewer at the end of the file. Returns `None` after the
    /// end.
    pub async fn read(&mut self, bytes_min: usize) -> Result<Option<Vec<u8>>, Error> {
        let mut bytes = std::mem::take(&mut self.head);
        while bytes.len() < bytes_min
            && let Some(chunk) = self.response.chunk().await?
        {
            bytes.extend_from_slice(&chunk);
        }
        Ok((!bytes.is_empty()).then_some(bytes))
    }

    pub(super) fn status(&self) -> u16 {
        self.response.status().as_u16()
    }

    /// Whether this is a successful response that is neither empty nor JSON or XML.
    pub(super) fn is_file(&self) -> bool {
        let start = self.head.strip_prefix(BYTE_ORDER_MARK).unwrap_or(&self.head);
        self.status() == HTTP_OK && !matches!(start.trim_ascii_start(), [] | [b'{' | b'<', ..])
    }

    /// Reads the whole body, which may have at most `bytes_max` bytes.
    pub(super) async fn collect(mut self, bytes_max: usize) -> Result<Vec<u8>, Error> {
        let too_large = || Error::TooLarge(format!("{} MiB", bytes_max >> 20));
        if self.length > Some(bytes_max as u64) {
            return Err(too_large());
        }

        let bytes = self.read(bytes_max + 1).await?.unwrap_or_default();
        if bytes.len() > bytes_max { Err(too_large()) } else { Ok(bytes) }
    }
}
