//! Shoutcast 1 answers `ICY 200 OK`, and speaks HTTP/1.0 apart from that. Icecast ends a
//! TLS connection without `close_notify`.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, ReadBuf};

const ICY: &[u8] = b"ICY ";

/// Reads a response, with `HTTP/1.0` in place of a leading `ICY`.
pub(crate) struct IcyAsHttp<R> {
    inner: R,
    /// The first bytes, until they have been passed on.
    start: Vec<u8>,
    is_checked: bool,
    /// Set if the response starts with `ICY`.
    is_icy: Arc<AtomicBool>,
}

impl<R> IcyAsHttp<R> {
    pub fn new(inner: R, is_icy: Arc<AtomicBool>) -> Self {
        Self { inner, start: Vec::new(), is_checked: false, is_icy }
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
            ready!(poll_until_closed(&mut this.inner, context, &mut read))?;
            this.start.extend_from_slice(read.filled());
            this.is_checked = read.filled().is_empty() || this.start.len() == ICY.len();
            if this.start == ICY {
                this.start = b"HTTP/1.0 ".to_vec();
                this.is_icy.store(true, Ordering::Relaxed);
            }
        }

        if this.start.is_empty() {
            return poll_until_closed(&mut this.inner, context, out);
        }
        let count = this.start.len().min(out.remaining());
        out.put_slice(this.start.drain(..count).as_slice());
        Poll::Ready(Ok(()))
    }
}

/// Reads, and takes a missing `close_notify` for a normal end. hyper still reports a body that is
/// shorter than its length, or that lacks its last chunk.
fn poll_until_closed(
    reader: &mut (impl AsyncRead + Unpin),
    context: &mut Context<'_>,
    out: &mut ReadBuf<'_>,
) -> Poll<io::Result<()>> {
    match ready!(Pin::new(reader).poll_read(context, out)) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Poll::Ready(Ok(())),
        read => Poll::Ready(read),
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;

    use super::*;

    struct Failing(io::ErrorKind);

    impl AsyncRead for Failing {
        fn poll_read(
            self: Pin<&mut Self>,
            _: &mut Context<'_>,
            _: &mut ReadBuf<'_>,
        ) -> Poll<io::Result<()>> {
            Poll::Ready(Err(self.0.into()))
        }
    }

    async fn read_until(kind: io::ErrorKind) -> io::Result<String> {
        let stream = AsyncReadExt::chain(&b"ICY 200 OK"[..], Failing(kind));
        let mut reader = IcyAsHttp::new(stream, Arc::default());
        let mut text = String::new();
        reader.read_to_string(&mut text).await?;
        Ok(text)
    }

    #[tokio::test]
    async fn a_missing_close_notify_is_a_normal_end() {
        let text = read_until(io::ErrorKind::UnexpectedEof).await;
        assert_eq!(text.expect("a normal end"), "HTTP/1.0 200 OK");
        assert!(read_until(io::ErrorKind::ConnectionReset).await.is_err());
    }
}
