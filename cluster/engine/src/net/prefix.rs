//! Where clients come from, as far as limits tell them apart.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use http::Extensions;

/// Where a request comes from: an extension of each request that came over a connection.
#[derive(Clone, Copy, Debug)]
pub struct RemoteAddress(pub SocketAddr);

impl RemoteAddress {
    /// That of the request which has these.
    pub fn of(extensions: &Extensions) -> Option<SocketAddr> {
        extensions.get().map(|Self(address)| *address)
    }

    /// Whether it is this machine's own, in IPv4, IPv6 or the one within the other.
    pub fn is_loopback(&self) -> bool {
        self.0.ip().to_canonical().is_loopback()
    }
}

/// What one line gets: an IPv4 address, or an IPv6 /64.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Prefix(IpAddr);

impl Prefix {
    /// That of an address.
    pub fn of(address: IpAddr) -> Self {
        match address.to_canonical() {
            IpAddr::V6(address) if !address.is_loopback() => {
                Self(Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into())
            }
            address => Self(address),
        }
    }

    /// Its first address, or all of it.
    pub fn address(self) -> IpAddr {
        self.0
    }
}
