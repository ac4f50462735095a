//! Guests who are kept for a day after their logout, without a device. Otherwise anybody could fill
//! a queue and then escape a ban, and the removal of their requests, by logging out.

use super::person::{Kind, Person};
use super::{Applying, People};
use crate::ids::PersonId;
use crate::time::{Flicks, SharedTime};

/// Longer than a party lasts.
const KEPT_FOR: Flicks = Flicks::from_secs(24 * 3600);
/// The most guests that are forgotten with one request, which bounds its work.
const SWEPT_MAX: usize = 64;

impl People {
    /// Ends a guest's login for good, and keeps the guest.
    pub(crate) fn log_out_and_keep(&mut self, guest: PersonId, now: SharedTime) {
        self.edit(guest, |person| person.devices.clear());
        self.logged_out_guests.insert(guest, now);
    }

    pub(crate) fn logged_out_guests(&self) -> impl Iterator<Item = &Person> {
        let people = self.logged_out_guests.keys().filter_map(|id| self.get(*id));
        people.filter(|person| person.kind == Kind::Guest)
    }
}

impl Applying<'_> {
    /// Forgets the guests whose day is over.
    pub(super) fn forget_logged_out_guests(&mut self) {
        let kept_since = self.now - KEPT_FOR;
        let people = &*self.state;
        let is_due =
            |id: &PersonId| people.logged_out_guests.get(id).is_some_and(|at| *at < kept_since);

        let guests = people.logged_out_guests().map(|guest| guest.id);
        let due: Vec<_> = guests.filter(is_due).take(SWEPT_MAX).collect();
        for guest in due {
            self.remove(guest);
        }
    }
}
