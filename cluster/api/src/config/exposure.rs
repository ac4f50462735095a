//! Whether a URL says that other machines reach this node.

use std::net::IpAddr;

use http::Uri;

/// Names are not resolved: one that means this machine here may mean a proxy elsewhere.
pub(super) fn is_public(url: &Uri) -> bool {
    let host = url.host().unwrap_or_default().trim_matches(['[', ']', '.']);
    match host.parse::<IpAddr>() {
        Ok(address) => !address.to_canonical().is_loopback(),
        Err(_) => !host.rsplit('.').next().is_some_and(|it| it.eq_ignore_ascii_case("localhost")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_hosts_are_not_public() {
        let of = |host| is_public(&format!("http://{host}:80").parse().expect("a URL"));
        for host in ["LocalHost", "jam.localhost.", "127.0.0.2", "[::1]"] {
            assert!(!of(host), "{host}");
        }
        for host in ["jam.local", "localhost.example", "127.0.0.1.example", "192.0.2.1", "[::]"] {
            assert!(of(host), "{host}");
        }
    }
}
