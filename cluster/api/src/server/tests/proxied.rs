//! Clients behind a proxy, over real sockets.

use ::proxy_header::{ProxiedAddress, ProxyHeader};
use tokio::net::TcpStream;

use super::stuck::start_server;
use super::*;

/// Returns the client address that the server sees for a request whose connection begins with
/// `opening`.
async fn client_address(at: SocketAddr, opening: &[u8], forwarded_for: &str) -> String {
    let mut client = TcpStream::connect(at).await.expect("connects");
    let request = format!(
        "GET /who HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: {forwarded_for}\r\n\
         Connection: close\r\n\r\n"
    );
    client.write_all(&[opening, request.as_bytes()].concat()).await.expect("sent");

    let mut response = String::new();
    // A connection that is refused may end with an error.
    let _ = client.read_to_string(&mut response).await;
    let text = response.split("\r\n\r\n").nth(1).unwrap_or_default();
    text.rsplit_once(':').map(|(host, _)| host.to_owned()).unwrap_or_default()
}

/// Encodes a PROXY protocol header that names `client`.
fn proxy_header_for(client: &str) -> Vec<u8> {
    let address = |text: &str| text.parse().expect("an address");
    let address = ProxiedAddress::stream(address(client), address("192.0.2.1:443"));
    let mut bytes = vec![0; 100];
    let length =
        ProxyHeader::with_address(address).encode_to_slice_v2(&mut bytes).expect("the header fits");
    bytes.truncate(length);
    bytes
}

#[tokio::test]
async fn a_client_behind_a_trusted_proxy_gets_its_own_address() {
    let proxies = "127.0.0.1".parse().expect("a proxy");
    let (at, _, _stop) = start_server(Rules { proxies, ..Rules::default() }).await;
    assert_eq!(client_address(at, b"", "1.2.3.4, 198.51.100.7").await, "Some(198.51.100.7");

    let proxied = proxy_header_for("198.51.100.8:4711");
    assert_eq!(
        client_address(at, &proxied, "1.2.3.4").await,
        "Some(198.51.100.8",
        "that client is not a proxy"
    );

    let proxied = proxy_header_for("127.0.0.1:4711");
    assert_eq!(
        client_address(at, &proxied, "198.51.100.9").await,
        "Some(198.51.100.9",
        "a proxy behind a proxy"
    );
}

#[tokio::test]
async fn an_untrusted_peer_cannot_name_a_client() {
    let (at, _, _stop) = start_server(Rules::default()).await;
    assert_eq!(client_address(at, b"", "198.51.100.7").await, "Some(127.0.0.1");
    assert_eq!(
        client_address(at, &proxy_header_for("198.51.100.8:4711"), "").await,
        "",
        "the header is not valid HTTP"
    );
}
