//! Long-lived connections to the nodes.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use jam_world::World;
use tonic::transport::Channel;

use crate::{Address, Options, channel};

/// One channel to each address for each kind of traffic `T`: what must not wait for each other has
/// its own connection. With `()` there is one kind.
#[derive(Debug)]
pub struct ChannelPool<T = ()> {
    world: World,
    options: Options,
    channels: Mutex<BTreeMap<(Address, T), Channel>>,
}

impl<T: Ord> ChannelPool<T> {
    /// No connection yet.
    pub fn new(world: &World, options: Options) -> Self {
        Self { world: world.clone(), options, channels: Mutex::default() }
    }

    /// The shared channel to a node. It connects when it is first used, and again whenever it has
    /// to.
    pub fn to(&self, address: &Address, traffic: T) -> Channel {
        let mut channels = self.channels();
        let kept = channels.entry((address.clone(), traffic));
        kept.or_insert_with(|| self.own(address)).clone()
    }

    /// Lets go of the shared channel to a node that has fallen silent. The next one connects anew.
    pub fn forget(&self, address: &Address, traffic: T) {
        self.channels().remove(&(address.clone(), traffic));
    }

    /// A channel of one's own to a node, which nothing else queues on.
    pub fn own(&self, address: &Address) -> Channel {
        channel(&self.world, address, self.options)
    }

    fn channels(&self) -> MutexGuard<'_, BTreeMap<(Address, T), Channel>> {
        self.channels.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
