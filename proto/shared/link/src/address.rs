//! Parses and validates the addresses of nodes.

use std::fmt;
use std::net::Ipv6Addr;
use std::str::FromStr;

/// The address of a node: `HOST:PORT`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Address(String);

/// The error for a text that is not a valid address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{shown}' is not an address: {why}")]
pub struct NotAnAddress {
    /// The start of the text, escaped for a terminal.
    shown: String,
    why: &'static str,
}

impl Address {
    /// Parses `HOST:PORT`. An IPv6 address is in brackets. A leading `http://`, and then a trailing
    /// `/`, are ignored.
    ///
    /// # Errors
    /// If the text is not a valid address.
    pub fn parse(text: &str) -> Result<Self, NotAnAddress> {
        let text = text.trim();
        let wrong = |why| {
            let beginning: String = text.chars().take(SHOWN_CHARS_MAX).collect();
            Err(NotAnAddress { shown: beginning.escape_debug().to_string(), why })
        };

        let bare = match text.split_once("://") {
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("http") => {
                rest.strip_suffix('/').unwrap_or(rest)
            }
            Some(_) => return wrong("nodes speak plain HTTP; write HOST:PORT"),
            None => text,
        };

        if !bare.is_ascii() {
            return wrong("write the name in its ASCII form, which begins with xn--");
        }
        if bare.parse::<Ipv6Addr>().is_ok() {
            return wrong("write an IPv6 address as [ADDRESS]:PORT");
        }

        let Some((host, port)) = bare.rsplit_once(':') else {
            return wrong("the port is missing; write HOST:PORT");
        };
        if !is_host(host) {
            return wrong("write HOST:PORT, and an IPv6 address as [ADDRESS]:PORT");
        }
        let is_port = port.bytes().all(|digit| digit.is_ascii_digit())
            && port.parse::<u16>().is_ok_and(|port| port > 0);
        if !is_port {
            return wrong("the port must be a number from 1 to 65535");
        }

        Ok(Self(bare.to_owned()))
    }

    /// The name or the IP address, without brackets.
    pub fn host(&self) -> &str {
        let host = self.0.rsplit_once(':').map_or(&*self.0, |(host, _)| host);
        host.trim_matches(['[', ']'])
    }
}

/// How much of an invalid address an error shows.
const SHOWN_CHARS_MAX: usize = 80;
/// The longest DNS name (RFC 1035, section 2.3.4). The limit also ensures that the name fits into a
/// URI.
const NAME_CHARS_MAX: usize = 253;

/// Whether it is a name, an IPv4 address, or an IPv6 address in brackets.
fn is_host(host: &str) -> bool {
    match host.strip_prefix('[') {
        Some(rest) => rest.strip_suffix(']').is_some_and(|v6| v6.parse::<Ipv6Addr>().is_ok()),
        None => {
            let fits = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
            (1..=NAME_CHARS_MAX).contains(&host.len()) && host.chars().all(fits)
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}

/// Several addresses, as `--servers` takes them: separated by commas or blanks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Addresses(pub Vec<Address>);

impl FromStr for Addresses {
    type Err = NotAnAddress;

    /// # Errors
    /// The error of the first invalid address.
    fn from_str(text: &str) -> Result<Self, NotAnAddress> {
        let parts = text.split(|c: char| c == ',' || c.is_whitespace());
        parts
            .filter(|part| !part.is_empty())
            .map(Address::parse)
            .collect::<Result<_, _>>()
            .map(Self)
    }
}
