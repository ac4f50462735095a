//! The URLs and hosts that a user gives, parsed by the same rules as on a node.

use jam_fetch::address;
use url::Url;

use crate::Error;

/// An http or https URL, without its fragment.
pub fn parse(text: &str) -> Result<Url, Error> {
    Ok(address::parse(text)?)
}

/// A host that the user allows, with an optional port, spelled as in a parsed URL.
pub fn parse_allowed(text: &str) -> Result<String, Error> {
    Ok(address::parse_allowed(text)?)
}
