//! The address that a request came from, in the forms that the log and the rate limits use.
//!
//! When the table of sessions is full, those of the origin that holds the most are closed first.
//! For that, the log must know which sessions came from the same address, but not the address
//! itself, so it gets a keyed digest. Anybody who has the log and the cluster's id can try all
//! addresses. The digest therefore hides an address from a reader, but not from a search.

use std::net::IpAddr;

use jam_engine::net::prefix::Prefix;
use jam_proto::ids::Origin;
use tonic::Request;

use crate::server::RemoteAddress;

/// Keeps these digests apart from all others that are made with the cluster's id.
const CONTEXT: &str = "jam 2026-11-30 where a session's client came from";
/// The length of a /64 prefix, which is what one subscriber gets.
const IPV6_PREFIX_BYTES: usize = 8;

/// The bytes of an OpenSession's `origin`. Empty for a request that came over no connection.
pub fn for_log<T>(request: &Request<T>, cluster_id: &[u8]) -> Vec<u8> {
    of_request(request, cluster_id).map(|origin| origin.to_wire()).unwrap_or_default()
}

/// The address of a request's sender, reduced to the prefix by which this node's rate limits
/// distinguish clients.
pub fn address_prefix<T>(request: &Request<T>) -> Option<IpAddr> {
    let RemoteAddress(address) = request.extensions().get::<RemoteAddress>()?;
    Some(Prefix::of(address.ip()).address())
}

/// The origin of a request's sender, or `None` if it came over no connection.
pub fn of_request<T>(request: &Request<T>, cluster_id: &[u8]) -> Option<Origin> {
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
    fn the_origin_is_logged_only_for_a_request_with_a_connection() {
        let address: SocketAddr = "192.0.2.1:80".parse().expect("an address");
        let mut request = Request::new(());
        assert_eq!(for_log(&request, b"a"), b"");

        request.extensions_mut().insert(RemoteAddress(address));
        assert_eq!(for_log(&request, b"a"), of("192.0.2.1", b"a").to_wire());
    }
}
