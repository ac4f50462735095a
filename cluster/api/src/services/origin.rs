//! The address that a request came from, in the forms that the log and the rate limits use.
//!
//! When the table of sessions is full, those of the origin that holds the most are closed first.
//! For that, the log must know which sessions came from the same address, but not the address
//! itself, so it gets a keyed digest. Anybody who has the log and the cluster's id can try all
//! addresses. The digest therefore hides an address from a reader, but not from a search.

use std::net::IpAddr;

use jam_engine::net::prefix::Prefix;
use jam_proto::ids::Origin;
use jam_proto::level::FeatureLevel;
use tonic::Request;

use crate::server::RemoteAddress;

/// Keeps these digests apart from all others that are made with the cluster's id.
const CONTEXT: &str = "jam 2026-11-30 where a session's client came from";
/// The length of a /64 prefix, which is what one subscriber gets.
const IPV6_PREFIX_BYTES: usize = 8;

/// The bytes of an OpenSession's `origin`. Empty while the feature level in force does not have it,
/// and for a request that came over no connection.
pub fn of_request<T>(request: &Request<T>, cluster_id: &[u8], level: FeatureLevel) -> Vec<u8> {
    let remote = request.extensions().get::<RemoteAddress>();
    match remote {
        Some(RemoteAddress(address)) if level >= FeatureLevel::GUARDED => {
            digest(address.ip(), cluster_id).to_wire()
        }
        _ => Vec::new(),
    }
}

/// The address of a request's sender, reduced to the prefix by which this node's rate limits
/// distinguish clients.
pub fn address_prefix<T>(request: &Request<T>) -> Option<IpAddr> {
    let RemoteAddress(address) = request.extensions().get::<RemoteAddress>()?;
    Some(Prefix::of(address.ip()).address())
}

/// The origin of a stream's client. It is not written to the log, and so needs no feature level. It
/// is `None` for a request that came over no connection.
pub fn of_stream<T>(request: &Request<T>, cluster_id: &[u8]) -> Option<Origin> {
    let RemoteAddress(address) = request.extensions().get()?;
    Some(digest(address.ip(), cluster_id))
}

/// Hashes an address. There is one origin for each IPv4 address, and one for each IPv6 /64.
fn digest(address: IpAddr, cluster_id: &[u8]) -> Origin {
    let key = blake3::derive_key(CONTEXT, cluster_id);
    let hash = match address.to_canonical() {
        IpAddr::V4(address) => blake3::keyed_hash(&key, &address.octets()),
        IpAddr::V6(address) => blake3::keyed_hash(&key, &address.octets()[..IPV6_PREFIX_BYTES]),
    };

    let mut origin = Origin::default();
    let bytes = origin.0.len();
    origin.0.copy_from_slice(&hash.as_bytes()[..bytes]);
    origin
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;

    fn of(address: &str, cluster_id: &[u8]) -> Origin {
        digest(address.parse().expect("an address"), cluster_id)
    }

    #[test]
    fn each_ipv4_address_and_each_ipv6_prefix_is_one_origin() {
        assert_ne!(of("192.0.2.1", b"a"), of("192.0.2.2", b"a"));
        assert_eq!(of("192.0.2.1", b"a"), of("::ffff:192.0.2.1", b"a"));
        assert_eq!(of("2001:db8::1", b"a"), of("2001:db8::ffff:2", b"a"));
        assert_ne!(of("2001:db8::1", b"a"), of("2001:db8:0:1::1", b"a"));
        assert_ne!(of("192.0.2.1", b"a"), of("192.0.2.1", b"b"), "another cluster");
    }

    #[test]
    fn the_origin_is_logged_only_from_its_feature_level_on() {
        let address: SocketAddr = "192.0.2.1:80".parse().expect("an address");
        let mut request = Request::new(());
        assert_eq!(of_request(&request, b"a", FeatureLevel::GUARDED), b"", "over no connection");

        request.extensions_mut().insert(RemoteAddress(address));
        assert_eq!(of_request(&request, b"a", FeatureLevel::FIRST), b"");
        let origin = of_request(&request, b"a", FeatureLevel::GUARDED);
        assert_eq!(origin, of("192.0.2.1", b"a").to_wire());
    }
}
