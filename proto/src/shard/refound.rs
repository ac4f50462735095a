//! The state with which a new cluster starts from the backup of another one.

use super::{Shard, levels};
use crate::convert::Malformed;
use crate::level::FeatureLevel;
use crate::people::{Actor, Kind};
use crate::wire::log::v1 as log;
use log::log_entry::Op;

impl Shard {
    /// Keeps rooms, tracks and accounts, and drops what only the old cluster could vouch for: logins, invites, signing keys,
    /// sessions, live sound, votes to skip, and who held which place. A login or an invite may have been withdrawn since the backup.
    ///
    /// The new cluster has had no leader, and no node has its shared time, so its first leader begins a new clock epoch.
    ///
    /// # Errors
    /// If this state does not survive its own encoding, which is a bug.
    pub fn refounded(self) -> Result<Self, Malformed> {
        self.refound(false)
    }

    /// As [`Self::refounded`], but guests, logins, invites and app passwords stay, also those whose revocation this state lacks.
    #[doc(hidden)]
    pub fn refounded_with_logins(self) -> Result<Self, Malformed> {
        self.refound(true)
    }

    fn refound(mut self, keeps_logins: bool) -> Result<Self, Malformed> {
        // The backup may be from the moment in which a leader waited for listeners.
        if self.outage().is_some() {
            self.apply_own(Op::EndOutage(log::EndOutage::default()));
        }
        self.end_all_live();
        if !keeps_logins {
            self.forget_guests();
        }
        self.lock_machine_accounts();
        let mut wire = self.to_wire();
        (wire.sessions, wire.replacements, wire.next_node, wire.machines) = Default::default();
        // Raft terms restart, and a leader would mistake an old epoch with its term number for its own.
        let epoch = self.epoch.epoch;
        wire.epoch = Some(log::ClockEpoch { epoch, ..Default::default() });
        wire.succession = Some(log::Succession { epoch, ..Default::default() });
        for rules in wire.rooms.iter_mut().filter_map(|room| room.rules.as_mut()) {
            (rules.voters, rules.votes_needed) = Default::default();
        }
        for source in wire.library.iter_mut().flat_map(|library| &mut library.sources) {
            source.online = false;
            source.restored = true;
        }
        wire.speakers.iter_mut().for_each(|speakers| speakers.accounts.clear());
        if let Some(people) = &mut wire.people {
            people.keys.clear();
        }
        if !keeps_logins {
            end_logins(&mut wire);
        }
        Self::from_wire(&wire)
    }

    /// Guests can log in only with their device, and devices are dropped, so they are forgotten.
    fn forget_guests(&mut self) {
        // Below this level, their requests would go with them.
        if self.has_requests_of_guests() {
            self.apply_own(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::RESUME.0 }));
        }
        for guest in self.people.clone().iter().filter(|person| person.kind == Kind::Guest) {
            let forget = Actor::Admin.asks(log::people_change::Kind::Forget(guest.id.to_wire()));
            self.apply_own(Op::People(Box::new(forget)));
        }
    }

    fn has_requests_of_guests(&self) -> bool {
        let orders = self.features.orders.current.iter().chain(self.features.orders.cleared.iter());
        let mut requests = orders.flat_map(|(_, order)| &order.requests);
        requests.any(|row| row.by.id().is_some_and(|id| self.is_guest(id)))
    }

    pub(super) fn apply_own(&mut self, op: Op) {
        let level = levels::needed(&op).0;
        self.apply(self.epoch.term, &log::LogEntry { op: Some(op), level, ..Default::default() });
    }
}

fn end_logins(wire: &mut log::ShardSnapshot) {
    wire.scrobbling.iter_mut().for_each(crate::plays::scrobbling::drop_secrets);
    for inbox in wire.playlists.iter_mut().flat_map(|lists| &mut lists.inboxes) {
        inbox.invitations.clear();
    }
    if let Some(people) = &mut wire.people {
        people.invites.clear();
        people.app_passwords.clear();
        people.people.iter_mut().for_each(|person| person.devices.clear());
    }
}
