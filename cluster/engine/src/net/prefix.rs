//! Client addresses, at the granularity at which limits apply.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use http::Extensions;

/// The client's socket address. Every request that arrived over a connection has it as an
/// extension.
#[derive(Clone, Copy, Debug)]
pub struct RemoteAddress(pub SocketAddr);

impl RemoteAddress {
    /// Returns the client address from a request's extensions.
    pub fn of(extensions: &Extensions) -> Option<SocketAddr> {
        extensions.get().map(|Self(address)| *address)
    }

    /// Whether this is a loopback address: IPv4, IPv6, or IPv4 mapped into IPv6.
    pub fn is_loopback(&self) -> bool {
        self.0.ip().to_canonical().is_loopback()
    }
}

/// The addresses that one internet subscriber gets: an IPv4 address, or an IPv6 /64.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Prefix(IpAddr);

impl Prefix {
    /// Returns the prefix that contains `address`.
    pub fn of(address: IpAddr) -> Self {
        match address.to_canonical() {
            IpAddr::V6(address) if !address.is_loopback() => {
                Self(Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into())
            }
            address => Self(address),
        }
    }

    /// Returns the first address of the prefix. For IPv4, that is the address itself.
    pub fn address(self) -> IpAddr {
        self.0
    }
}
