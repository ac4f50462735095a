//! Long-lived connections to the nodes.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use jam_world::World;
use tonic::transport::Channel;

use crate::{Address, Options, channel};

/// Keeps one channel to each address for each kind of traffic `T`, so that the kinds don't delay
/// each other. With `()` there is one kind.
#[derive(Debug)]
pub struct ChannelPool<T = ()> {
    world: World,
    options: Options,
    channels: Mutex<BTreeMap<(Address, T), Channel>>,
}

impl<T: Ord> ChannelPool<T> {
    /// Creates an empty pool.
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

    /// Drops the shared channel to a node that has stopped answering. The next use connects again.
    pub fn forget(&self, address: &Address, traffic: T) {
        self.channels().remove(&(address.clone(), traffic));
    }

    /// Opens an unshared channel to a node, so that no other traffic queues on it.
    pub fn own(&self, address: &Address) -> Channel {
        channel(&self.world, address, self.options)
    }

    fn channels(&self) -> MutexGuard<'_, BTreeMap<(Address, T), Channel>> {
        self.channels.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
