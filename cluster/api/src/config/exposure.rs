//! Decides whether a URL implies that other machines reach this node.

use std::net::IpAddr;

use http::Uri;

/// Whether the URL's host is anything but loopback. Names are not resolved, because a name that
/// resolves to loopback here may resolve to a proxy elsewhere.
pub(super) fn is_public(url: &Uri) -> bool {
    let host = url.host().unwrap_or_default().trim_matches(['[', ']', '.']);
    match host.parse::<IpAddr>() {
        Ok(address) => !address.to_canonical().is_loopback(),
        Err(_) => {
            let last_label = host.rsplit('.').next();
            !last_label.is_some_and(|label| label.eq_ignore_ascii_case("localhost"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_hosts_are_not_public() {
        let is_public_host = |host| is_public(&format!("http://{host}:80").parse().expect("a URL"));
        for host in ["LocalHost", "jam.localhost.", "127.0.0.2", "[::1]"] {
            assert!(!is_public_host(host), "{host}");
        }
        for host in ["jam.local", "localhost.example", "127.0.0.1.example", "192.0.2.1", "[::]"] {
            assert!(is_public_host(host), "{host}");
        }
    }
}
