//! Searches for renderers by multicast (UPnP Device Architecture, section 1).

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use futures_util::future::join_all;
use jam_lan::Address;
use socket2::SockRef;
use tokio::net::UdpSocket;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::http::Location;
use crate::access;
use crate::config::Config;

const PORT: u16 = 1900;
const GROUP_V4: Ipv4Addr = Ipv4Addr::new(239, 255, 255, 250);
/// The link-local group (annex A).
const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 0xc);
const ANSWER_BYTES_MAX: usize = 2048;
/// The limit for each search.
const ANSWERS_MAX: usize = 1024;

/// Reports the renderers on all allowed networks, again and again.
pub(super) async fn search(config: Config, found: mpsc::Sender<Location>) {
    // Wi-Fi loses multicast, so the first searches follow each other quickly.
    for seconds in [2, 2, 4].into_iter().chain(std::iter::repeat(10)) {
        let end = Instant::now() + Duration::from_secs(seconds);
        let subnets = access::subnets();
        let allowed = |address| access::is_allowed(&config, &subnets, address);
        let mut sources = config.scope().per_network();
        sources.retain(|own| !own.is_p2p && allowed(own.ip()));

        let searches =
            sources.into_iter().map(|own| timeout_at(end, search_from(own, allowed, &found)));
        for result in join_all(searches).await {
            if let Ok(Err(error)) = result {
                tracing::debug!(%error, "can't search a network for renderers");
            }
        }
        sleep_until(end).await;
    }
}

/// Sends one search from a local address, and reports the renderers that answer.
async fn search_from(
    own: Address,
    allowed: impl Fn(IpAddr) -> bool,
    found: &mpsc::Sender<Location>,
) -> io::Result<()> {
    let socket = UdpSocket::bind((own.ip(), 0)).await?;
    let group = match own.ip() {
        IpAddr::V4(ip) => {
            SockRef::from(&socket).set_multicast_if_v4(&ip)?;
            socket.set_multicast_ttl_v4(2)?;
            SocketAddr::from((GROUP_V4, PORT))
        }
        IpAddr::V6(_) => {
            SockRef::from(&socket).set_multicast_if_v6(own.index)?;
            SocketAddr::from((GROUP_V6, PORT))
        }
    };

    let search = format!(
        "M-SEARCH * HTTP/1.1\r\nHOST: {group}\r\nMAN: \"ssdp:discover\"\r\nMX: 1\r\n\
         ST: urn:schemas-upnp-org:device:MediaRenderer:1\r\n\r\n"
    );
    socket.send_to(search.as_bytes(), group).await?;

    let mut answer = [0; ANSWER_BYTES_MAX];
    for _ in 0..ANSWERS_MAX {
        let (length, sender) = socket.recv_from(&mut answer).await?;
        if allowed(sender.ip())
            && let Some(location) = parse(&answer[..length], sender.ip())
        {
            found.send(location).await.map_err(io::Error::other)?;
        }
    }
    Ok(())
}

/// Where a renderer's description is, if that is at the address that answered.
pub(crate) fn parse(answer: &[u8], sender: IpAddr) -> Option<Location> {
    let answer = String::from_utf8_lossy(answer);
    let header = |wanted: &str| {
        let mut headers = answer.lines().filter_map(|line| line.split_once(':'));
        Some(headers.find(|(name, _)| name.trim().eq_ignore_ascii_case(wanted))?.1.trim())
    };

    header("ST").filter(|target| target.contains(":MediaRenderer:"))?;
    Location::parse(header("LOCATION")?).filter(|location| location.ip() == sender)
}
