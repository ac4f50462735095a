//! Whether other people can open a link.

use std::net::IpAddr;
use std::time::Duration;

use jam_link::Address;
use tokio::time::timeout;
use tonic::transport::Uri;

use super::connection::Dialer;

const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Whether a URL's host is a loopback or wildcard address, which leads each machine to itself.
pub fn is_local_only(url: &str) -> bool {
    let url = url.parse::<Uri>().unwrap_or_default();
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']).to_ascii_lowercase();
    let ip = host.parse::<IpAddr>().map(|ip| ip.to_canonical());
    host.rsplit('.').next() == Some("localhost")
        || ip.is_ok_and(|ip| ip.is_loopback() || ip.is_unspecified())
}

/// A warning if a link may not work for others. `node` is the advertised address in the link, if it
/// has one. It is probed without credentials.
pub async fn warning(link: &str, node: Option<&str>, dialer: &Dialer) -> Option<String> {
    let problem = if is_local_only(link) {
        "this link works only on the node's own machine".to_owned()
    } else {
        let node = Address::parse(node?).ok()?;
        if let Ok(Ok(_)) = timeout(PROBE_TIMEOUT, dialer.dial(&node)).await {
            return None;
        }
        format!("nothing answers at {node}, so this link may not work")
    };
    Some(format!("{problem}; give jamd a reachable --advertise or --public-url, or use `jam host`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_and_wildcard_links_are_recognized() {
        let is_local = |host| is_local_only(&format!("http://{host}:7700/j/CODE#secret"));
        assert_eq!(["127.0.1.1", "0.0.0.0", "[::1]", "[::]", "LocalHost"].map(is_local), [true; 5]);
        assert_eq!(["192.168.1.2", "[fd00::1]", "localhost.example"].map(is_local), [false; 3]);
    }
}
