//! Which URLs and addresses may be fetched. These functions are pure.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use url::{Host, Url};

use crate::Error;

const URL_BYTES_MAX: usize = 8 << 10;

/// An http or https URL, without its fragment.
pub fn parse(text: &str) -> Result<Url, Error> {
    if text.len() > URL_BYTES_MAX {
        return Err(Error::Limit(format!("the URL has more than {URL_BYTES_MAX} bytes")));
    }
    let url = Url::parse(text.trim()).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let mut url = url.ok_or(Error::NotHttp)?;
    url.set_fragment(None);
    Ok(url)
}

/// A host that the user allows, with an optional port, spelled as in a parsed URL.
pub fn parse_allowed(text: &str) -> Result<String, Error> {
    if let Ok(address) = text.parse::<Ipv6Addr>() {
        return Ok(Host::<String>::Ipv6(address).to_string());
    }
    let split = text.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let (host, port): (_, Option<u16>) = split.map_or((text, None), |it| (it.0, Some(it.1)));
    let host = Host::parse(host).map_err(|_| {
        Error::Invalid("give a host name or an address, such as nas.local".to_owned())
    })?;
    Ok(port.map_or_else(|| host.to_string(), |port| format!("{host}:{port}")))
}

/// Refuses a URL unless the user allowed its host, or all `addresses` to which that resolves are public.
pub fn check(url: &Url, addresses: &[IpAddr], allowed: &[String]) -> Result<(), Error> {
    let host = url.host_str().unwrap_or_default();
    let with_port = format!("{host}:{}", url.port_or_known_default().unwrap_or_default());
    if allowed.iter().any(|it| it == host || *it == with_port)
        || addresses.iter().all(|address| is_public(*address))
    {
        return Ok(());
    }
    Err(Error::Private(host.to_owned()))
}

fn is_public(address: IpAddr) -> bool {
    let address = match address.to_canonical() {
        IpAddr::V4(address) => return is_public_v4(address),
        IpAddr::V6(address) => address,
    };
    match address.segments() {
        // NAT64 and 6to4 lead to the IPv4 address that they contain.
        [0x64, 0xff9b, 0, 0, 0, 0, high, low] | [0x2002, high, low, ..] => {
            is_public_v4((u32::from(high) << 16 | u32::from(low)).into())
        }
        // Protocol assignments such as Teredo, and documentation.
        [0x2001, 0..=0x1ff | 0xdb8, ..] => false,
        [first, ..] => (0x2000..0x3fff).contains(&first),
    }
}

fn is_public_v4(address: Ipv4Addr) -> bool {
    // "This network", carrier-grade NAT, protocol assignments, benchmarking, multicast and reserved.
    let is_special = matches!(
        address.octets(),
        [0, ..] | [100, 64..=127, ..] | [192, 0, 0, _] | [198, 18 | 19, ..] | [224..=255, ..]
    );
    !(is_special
        || address.is_private()
        || address.is_loopback()
        || address.is_link_local()
        || address.is_documentation())
}
