//! Which URLs and addresses may be fetched. These functions are pure, and nodes follow the same
//! rules.

use std::net::IpAddr;

use jam_fetch::address::{self, URL_BYTES_MAX};
use url::Url;

use crate::Error;

/// An http or https URL, without its fragment.
pub fn parse(text: &str) -> Result<Url, Error> {
    address::parse(text).map_err(invalid)
}

/// A host that the user allows, with an optional port, spelled as in a parsed URL.
pub fn parse_allowed(text: &str) -> Result<String, Error> {
    address::parse_allowed(text).map_err(invalid)
}

/// Refuses a URL unless the user allowed its host, or all `addresses` to which that resolves are
/// public.
pub fn check(url: &Url, addresses: &[IpAddr], allowed: &[String]) -> Result<(), Error> {
    if address::is_allowed(url, allowed) || addresses.iter().copied().all(address::is_public) {
        return Ok(());
    }
    Err(Error::Private(url.host_str().unwrap_or_default().to_owned()))
}

pub(crate) fn invalid(error: jam_fetch::Error) -> Error {
    match error {
        jam_fetch::Error::NotHttp => Error::NotHttp,
        jam_fetch::Error::LongUrl => {
            Error::Limit(format!("the URL has more than {URL_BYTES_MAX} bytes"))
        }
        other => Error::Invalid(other.to_string()),
    }
}
