//! Many guests behind one address load the page at once.

use super::*;

const PHONES: usize = 200;
/// The number of connections that a browser opens.
const CONNECTIONS: usize = 6;
const FILES_EACH: usize = 10;

/// Sends a request, and returns whether the whole response arrived.
async fn fetch(stream: &mut Stream) -> bool {
    let mut response = Vec::new();
    // The one-way delay of a busy Wi-Fi network.
    sleep(Duration::from_millis(300)).await;
    let mut is_open =
        stream.write_all(b"GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n").await.is_ok();
    while is_open && !response.ends_with(b"ready") {
        is_open = stream.read_buf(&mut response).await.is_ok_and(|bytes| bytes > 0);
    }
    is_open
}

/// Fetches the page's files over one connection at a time. As in a browser, a request is repeated
/// if a reused connection turns out to be closed, but not if a new one does.
async fn load(server: &TestServer) -> bool {
    let mut open: Option<Stream> = None;
    for _ in 0..FILES_EACH {
        if let Some(stream) = &mut open
            && fetch(stream).await
        {
            continue;
        }
        if !fetch(open.insert(server.raw(b"").await)).await {
            return false;
        }
    }
    true
}

#[tokio::test(start_paused = true)]
async fn two_hundred_phones_at_one_address_load_the_page_at_once() {
    let server = TestServer::for_address([192, 0, 2, 1]);
    let loaded = join_all((0..PHONES * CONNECTIONS).map(|_| load(&server))).await;
    let complete = loaded.chunks(CONNECTIONS).filter(|phone| !phone.contains(&false));
    assert_eq!(complete.count(), PHONES);
}
