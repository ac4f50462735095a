//! Retires the keys that nodes share outside the log, when a node is removed.
//!
//! The removed machine may keep its copy of the keys and of the state. So what it could log in with
//! ends, and new secrets get new keys. The old keys still decrypt what was stored before.

use super::Shard;

impl Shard {
    /// The stamp of the last removal of a node, or 0. A key is used for new secrets only in the
    /// epoch in which it was made.
    pub fn key_epoch(&self) -> i64 {
        self.key_epoch
    }

    /// The ids of the keys that decrypt the addresses of feeds and stations.
    pub fn address_keys(&self) -> impl Iterator<Item = u64> {
        let features = &self.features;
        let stations = features.stations.sealing_keys().chain(features.live.sealing_keys());
        features.subscriptions.sealing_keys().chain(stations)
    }

    /// Begins a new epoch, and ends the app passwords and the links that the old keys reveal.
    pub(super) fn retire_keys(&mut self) {
        let now = self.core.aged(self.core.last_stamp);
        self.key_epoch = self.core.last_stamp.0;
        self.core.people.app_passwords.end_passwords();
        self.core.people.end_stored_links(now);
    }
}
