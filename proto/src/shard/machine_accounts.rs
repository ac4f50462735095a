//! A cluster that starts from a backup has none of the old machines, so the accounts that came with them lose their rights.

use super::{Applied, Outcome, Shard};
use crate::ids::PersonId;
use crate::level::FeatureLevel;
use crate::wire::log::v1 as log;
use log::log_entry::Op;

impl Shard {
    /// Names who recovers or restores this state, so that [`Self::refounded`] leaves them their rights. Otherwise that is whoever
    /// did so the last time. Returns whether the state has changed.
    #[doc(hidden)]
    pub fn set_founders(&mut self, founders: &[PersonId]) -> bool {
        self.people.set_founders(founders)
    }

    /// Does what the removal of every machine but the founder would do: it locks their accounts, with all devices and app
    /// passwords, and ends their links, invitations and DJ roles.
    pub(super) fn lock_machine_accounts(&mut self) {
        let locked = self.people.end_rights_of_joined(self.aged(self.last_stamp));
        if locked.is_empty() {
            return;
        }
        // Below this level, their requests and lists would go with their roles.
        if self.has_songs_of(&locked) {
            self.apply_own(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::RESUME.0 }));
        }
        let times = self.stamp(self.epoch.term, &log::LogEntry::default());
        self.end_roles_of(&locked, times, &mut Applied::only(Outcome::Nothing));
    }

    fn has_songs_of(&self, people: &[PersonId]) -> bool {
        let orders = &self.features.orders;
        orders.current.iter().chain(orders.cleared.iter()).any(|(_, order)| {
            let requests = order.requests.iter().map(|row| &row.by);
            let mut authors = requests.chain(order.list().map(|list| &list.by));
            authors.any(|author| author.id().is_some_and(|id| people.contains(&id)))
        })
    }
}
