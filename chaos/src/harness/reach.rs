//! Opens channels from the participants of a run to its nodes.

use jam_link::{Address, Options, channel};
use jam_world::World;
use tonic::transport::Channel;

/// A channel to a node that this runner started or was given. It connects on first use.
pub fn node(world: &World, address: &str, options: Options) -> Channel {
    let address =
        Address::parse(address).expect("a run has the addresses that its nodes were started with");
    channel(world, &address, options)
}
