//! Which URLs and addresses may be fetched. These functions are pure.

#[cfg(test)]
mod tests;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use url::{Host, Url};

use crate::Error;

/// The longest URL that is parsed.
pub const URL_BYTES_MAX: usize = 8 << 10;

/// Parses an http or https URL, and removes its fragment.
pub fn parse(text: &str) -> Result<Url, Error> {
    if text.len() > URL_BYTES_MAX {
        return Err(Error::LongUrl);
    }
    let url = Url::parse(text.trim()).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let mut url = url.ok_or(Error::NotHttp)?;
    url.set_fragment(None);
    Ok(url)
}

/// Resolves a link relative to `base`. It inherits the user name and password only within the same
/// origin.
pub fn resolve(base: &Url, link: &str) -> Result<Url, Error> {
    let joined = base.join(link).map_err(|_| Error::NotHttp)?;
    let mut url = parse(joined.as_str())?;
    if url.origin() == base.origin() && url.username().is_empty() {
        url.set_username(base.username()).map_err(|()| Error::NotHttp)?;
        url.set_password(base.password()).map_err(|()| Error::NotHttp)?;
    }
    Ok(url)
}

/// Whether a saved address may be replaced with another. It never moves from HTTPS to plain HTTP.
pub fn may_move(from: &Url, to: &Url) -> bool {
    from.scheme() == "http" || to.scheme() == "https"
}

/// Normalises an allowed host, with an optional port, to its spelling in a parsed URL.
pub fn parse_allowed(text: &str) -> Result<String, Error> {
    if let Ok(address) = text.parse::<Ipv6Addr>() {
        return Ok(Host::<String>::Ipv6(address).to_string());
    }

    let split =
        text.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse::<u16>().ok()?)));
    let (host, port) = match split {
        Some((host, port)) => (host, Some(port)),
        None => (text, None),
    };
    let host = Host::parse(host).map_err(|_| {
        Error::Invalid("give a host name or an address, such as nas.local".to_owned())
    })?;
    Ok(port.map_or_else(|| host.to_string(), |port| format!("{host}:{port}")))
}

/// `HOST:PORT`, also where the URL leaves out the port.
pub fn host_and_port(url: &Url) -> String {
    let host = url.host_str().unwrap_or_default();
    format!("{host}:{}", url.port_or_known_default().unwrap_or_default())
}

/// Whether `allowed`, from [`parse_allowed`], names the URL's host.
pub fn is_allowed(url: &Url, allowed: &[String]) -> bool {
    let with_port = host_and_port(url);
    allowed.iter().any(|host| Some(host.as_str()) == url.host_str() || *host == with_port)
}

/// Whether an address is on the public internet.
pub fn is_public(address: IpAddr) -> bool {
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
    // "This network", carrier-grade NAT, protocol assignments, benchmarking, multicast and
    // reserved.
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
