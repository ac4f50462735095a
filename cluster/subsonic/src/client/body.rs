//! The body of a response. Its start tells a file from an error, since neither the status nor the
//! content type does.

use reqwest::Response;
use reqwest::header::TRANSFER_ENCODING;

use super::error::Error;

const HEAD_BYTES: usize = 64;

/// A file that is arriving.
pub struct Body {
    response: Response,
    head: Vec<u8>,
    length: Option<u64>,
}

impl Body {
    pub(super) async fn open(mut response: Response) -> Result<Self, Error> {
        let (length, mut head) = (response.content_length(), Vec::new());
        while head.len() < HEAD_BYTES
            && let Some(chunk) = response.chunk().await?
        {
            head.extend_from_slice(&chunk);
        }
        Ok(Self { response, head, length })
    }

    /// Its size, if the server states it.
    pub fn length(&self) -> Option<u64> {
        self.length
    }

    /// Whether a broken connection is an error. Otherwise it looks like the end of the file.
    pub fn is_delimited(&self) -> bool {
        self.length.is_some() || self.response.headers().contains_key(TRANSFER_ENCODING)
    }

    /// The next bytes: at least `bytes_min`, except at the end. `None` follows that.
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

    pub(super) fn is_file(&self) -> bool {
        let start = self.head.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&self.head);
        self.status() == 200 && !matches!(start.trim_ascii_start(), [] | [b'{' | b'<', ..])
    }

    pub(super) async fn collect(mut self, bytes_max: usize) -> Result<Vec<u8>, Error> {
        let too_large = || Error::TooLarge(format!("{} MiB", bytes_max >> 20));
        if self.length > Some(bytes_max as u64) {
            return Err(too_large());
        }
        let bytes = self.read(bytes_max + 1).await?.unwrap_or_default();
        if bytes.len() > bytes_max { Err(too_large()) } else { Ok(bytes) }
    }
}
