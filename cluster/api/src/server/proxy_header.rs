//! Reads the PROXY protocol header (version 2), in which a proxy names the client at the start of a
//! connection.

use std::io::{self, Cursor};
use std::net::SocketAddr;

use jam_world::Stream;
use proxy_header::{ParseConfig, ProxyHeader};
use tokio::io::{AsyncReadExt, join, split};

use super::proxies::UNKNOWN;

/// The first byte of the header. HTTP begins with a letter, and TLS with 22.
const FIRST_BYTE: u8 = b'\r';
/// The length of the header's fixed part, whose last two bytes give the length of the rest.
const FIXED_BYTES: usize = 16;
/// The offset of the byte whose low four bits hold the command.
const COMMAND_AT: usize = 12;
const COMMAND_MASK: u8 = 0x0f;
/// The command for a connection that the proxy makes on its own behalf.
const LOCAL: u8 = 0;

/// Reads the header, if there is one. Returns the rest of the stream and the client's address,
/// which is `None` if there is no header or the connection is the proxy's own. A client without an
/// IP address gets [`UNKNOWN`], because with `None` it could claim another address in an HTTP
/// header.
pub async fn read(mut stream: Stream) -> io::Result<(Stream, Option<SocketAddr>)> {
    let first = stream.read_u8().await?;
    if first != FIRST_BYTE {
        // There is no header, so the byte is put back in front of the stream.
        let (reader, writer) = split(stream);
        return Ok((Box::new(join(Cursor::new([first]).chain(reader), writer)), None));
    }

    let mut bytes = vec![first; FIXED_BYTES];
    stream.read_exact(&mut bytes[1..]).await?;
    let rest_bytes = u16::from_be_bytes([bytes[FIXED_BYTES - 2], bytes[FIXED_BYTES - 1]]);
    bytes.resize(FIXED_BYTES + usize::from(rest_bytes), 0);
    stream.read_exact(&mut bytes[FIXED_BYTES..]).await?;

    let config = ParseConfig { include_tlvs: false, allow_v1: false, allow_v2: true };
    let (header, _) = ProxyHeader::parse(&bytes, config).map_err(|why| {
        let why = format!("a proxy sent an invalid PROXY protocol header: {why}");
        io::Error::new(io::ErrorKind::InvalidData, why)
    })?;

    let is_local = bytes[COMMAND_AT] & COMMAND_MASK == LOCAL;
    let client = match header.proxied_address() {
        Some(address) => Some(address.source),
        None if is_local => None,
        None => Some(SocketAddr::new(UNKNOWN, 0)),
    };
    Ok((stream, client))
}

#[cfg(test)]
mod tests {
    use proxy_header::ProxiedAddress;
    use tokio::io::AsyncWriteExt;

    use super::*;

    /// Returns the client address that `bytes` name, and the bytes after the header.
    async fn parse(bytes: &[u8]) -> io::Result<(Option<SocketAddr>, Vec<u8>)> {
        let (mut there, here) = tokio::io::duplex(bytes.len());
        there.write_all(bytes).await?;
        drop(there);

        let (mut stream, client) = read(Box::new(here)).await?;
        let mut rest = Vec::new();
        stream.read_to_end(&mut rest).await?;
        Ok((client, rest))
    }

    fn address(text: &str) -> SocketAddr {
        text.parse().expect("an address")
    }

    #[tokio::test]
    async fn the_header_names_the_client() {
        for (client, proxy) in
            [("198.51.100.7:4711", "10.0.0.1:443"), ("[2001:db8::7]:4711", "[2001:db8::1]:443")]
        {
            let client = address(client);
            let mut bytes = [0; 100];
            let header = ProxyHeader::with_address(ProxiedAddress::stream(client, address(proxy)));
            let length = header.encode_to_slice_v2(&mut bytes).expect("the header fits");
            let all = [&bytes[..length], b"GET / HTTP/1.1"].concat();
            let (named, rest) = parse(&all).await.expect("a header");
            assert_eq!((named, &rest[..]), (Some(client), &b"GET / HTTP/1.1"[..]));
        }

        // The proxy's own connection, such as a health check.
        let (client, rest) = parse(b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0x").await.expect("a header");
        assert_eq!((client, &rest[..]), (None, &b"x"[..]));

        // For a client that has no IP address.
        let (client, _) = parse(b"\r\n\r\n\0\r\nQUIT\n\x21\0\0\0x").await.expect("a header");
        assert_eq!(client, Some(address("0.0.0.0:0")));
    }

    #[tokio::test]
    async fn a_connection_without_a_header_loses_no_bytes() {
        for bytes in ["GET / HTTP/1.1\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "\u{16}\u{3}\u{1}"]
        {
            let (client, rest) = parse(bytes.as_bytes()).await.expect("a connection");
            assert_eq!((client, &rest[..]), (None, bytes.as_bytes()));
        }

        let wrong = parse(b"\r\n\r\n\0\r\nQUIT!\x21\x11\0\0").await.expect_err("another signature");
        assert_eq!(wrong.kind(), io::ErrorKind::InvalidData);
        assert!(parse(b"\r\n\r\n").await.is_err(), "a truncated header");
    }
}
