//! How whoever takes part in a run reaches its nodes.

use jam_link::{Address, Options, channel};
use jam_world::World;
use tonic::transport::Channel;

/// A channel to a node that this runner started, or was told of. It connects when it is first used.
pub fn node(world: &World, address: &str, options: Options) -> Channel {
    let address =
        Address::parse(address).expect("a run has the addresses that its nodes were started with");
    channel(world, &address, options)
}
