//! Shoutcast 1 answers `ICY 200 OK`, and speaks HTTP/1.0 apart from that.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, ReadBuf};

const ICY: &[u8] = b"ICY ";

/// Reads a response, with `HTTP/1.0` in place of a leading `ICY`.
pub(crate) struct IcyAsHttp<R> {
    inner: R,
    /// The first bytes, until they have been passed on.
    start: Vec<u8>,
    is_checked: bool,
}

impl<R> IcyAsHttp<R> {
    pub fn new(inner: R) -> Self {
        Self { inner, start: Vec::new(), is_checked: false }
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for IcyAsHttp<R> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        out: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();

        // Read until there are enough bytes to compare, or the stream ends.
        while !this.is_checked {
            let mut bytes = [0; ICY.len()];
            let mut read = ReadBuf::new(&mut bytes[this.start.len()..]);
            ready!(Pin::new(&mut this.inner).poll_read(context, &mut read))?;
            this.start.extend_from_slice(read.filled());
            this.is_checked = read.filled().is_empty() || this.start.len() == ICY.len();
            if this.start == ICY {
                this.start = b"HTTP/1.0 ".to_vec();
            }
        }

        if this.start.is_empty() {
            return Pin::new(&mut this.inner).poll_read(context, out);
        }
        let count = this.start.len().min(out.remaining());
        out.put_slice(this.start.drain(..count).as_slice());
        Poll::Ready(Ok(()))
    }
}
