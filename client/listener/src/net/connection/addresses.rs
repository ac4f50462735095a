//! Lists of nodes' addresses.

use jam_link::Address;

/// Appends the addresses that `all` lacks.
pub(crate) fn add_missing(all: &mut Vec<Address>, more: &[Address]) {
    for address in more {
        if !all.contains(address) {
            all.push(address.clone());
        }
    }
}

/// The valid ones among addresses that a node has sent.
pub(crate) fn parse_all(addresses: &[String]) -> Vec<Address> {
    addresses.iter().filter_map(|address| Address::parse(address).ok()).collect()
}
