//! Gathers a station's chunks, so that the decoder gets them in batches.
//!
//! A server may send each frame of 26 ms as a chunk of its own. A busy machine takes longer than
//! that to wake the decoder and to return from a sleep, so it would fall further behind with each
//! chunk.

use std::time::Duration;

use jam_fetch::Response;
use tokio::time::timeout;

use super::body::read_to;

/// A batch is complete this long after its first chunk, or with this many bytes.
const GATHER_TIME: Duration = Duration::from_millis(100);
const GATHER_BYTES: usize = 64 * 1024;

pub(super) struct Batch {
    pub bytes: Vec<u8>,
    /// How the body has ended after these bytes, if it has.
    pub end: Option<Result<(), jam_fetch::Error>>,
}

impl Batch {
    /// Waits for a chunk, and adds those that follow it soon.
    pub async fn gather(response: &mut Response) -> Self {
        let mut bytes = Vec::new();
        let mut has_ended = read_to(1, response, &mut bytes).await;
        if has_ended == Ok(false) {
            let rest = read_to(GATHER_BYTES, response, &mut bytes);
            has_ended = timeout(GATHER_TIME, rest).await.unwrap_or(Ok(false));
        }

        let end = match has_ended {
            Ok(false) => None,
            Ok(true) => Some(Ok(())),
            Err(error) => Some(Err(error)),
        };
        Self { bytes, end }
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::net::SocketAddr;
    use std::sync::Arc;

    use futures_util::FutureExt;
    use futures_util::future::{BoxFuture, ready};
    use jam_fetch::{Fetcher, Request, address};
    use jam_world::{Listener, Net, Stream, World};
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
    use tokio::time::sleep;

    use super::*;

    /// A network on which every host sends the letters a to f as chunks, one every 26 ms.
    #[derive(Debug)]
    struct Station {
        /// What it sends last, before it closes the connection.
        ending: &'static str,
    }

    impl Net for Station {
        fn dial(&self, _: String) -> BoxFuture<'static, io::Result<Stream>> {
            let (near, far) = duplex(4096);
            tokio::spawn(serve(far, self.ending));
            let stream: Stream = Box::new(near);
            ready(Ok(stream)).boxed()
        }

        fn listen(&self, _: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
            ready(Err(io::ErrorKind::Unsupported.into())).boxed()
        }
    }

    async fn serve(mut connection: DuplexStream, ending: &str) -> io::Result<()> {
        let mut request = Vec::new();
        while !request.ends_with(b"\r\n\r\n") {
            request.push(connection.read_u8().await?);
        }

        connection.write_all(b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n").await?;
        for letter in 'a'..='f' {
            sleep(Duration::from_millis(26)).await;
            connection.write_all(format!("1\r\n{letter}\r\n").as_bytes()).await?;
        }
        connection.write_all(ending.as_bytes()).await
    }

    async fn first_two_batches(station: Station) -> [Batch; 2] {
        let world = World { net: Arc::new(station), ..World::real() };
        let request = Request::get(address::parse("http://11.0.0.1/").expect("an address"));
        let mut response = Fetcher::new(&world, &[]).send(request).await.expect("a response");
        [Batch::gather(&mut response).await, Batch::gather(&mut response).await]
    }

    #[tokio::test(start_paused = true)]
    async fn the_chunks_of_a_tenth_of_a_second_make_one_batch() {
        let [first, second] = first_two_batches(Station { ending: "0\r\n\r\n" }).await;

        assert_eq!(first.bytes, b"abcd");
        assert_eq!(first.end, None);
        assert_eq!(second.bytes, b"ef");
        assert_eq!(second.end, Some(Ok(())));
    }

    #[tokio::test(start_paused = true)]
    async fn what_came_before_a_break_is_kept() {
        let [_, last] = first_two_batches(Station { ending: "" }).await;

        assert_eq!(last.bytes, b"ef");
        assert!(matches!(last.end, Some(Err(_))), "{:?}", last.end);
    }
}
