//! Before guests had stays, they lost access only after a long absence by the calendar.
//!
//! `apply` only stores dates. A node compares them with its own clock before it proposes a refresh,
//! so a wrong date changes nothing.

use crate::limits::DEVICE_IDLE_SECS_MAX;
use crate::people::{Change, Kind, People};
use crate::time::SharedTime;

impl People {
    /// Whether a change would give a token to a guest who has been away for too long.
    pub(crate) fn is_for_lapsed_guest(&self, change: &Change, now_unix: i64) -> bool {
        let device = match change {
            Change::Refresh { device, .. } => *device,
            Change::Enter { device, .. } => device.id,
            _ => return false,
        };

        let seen = self.of_device(device).and_then(|person| self.guest_dates.get(&person.id));
        seen.is_some_and(|seen| now_unix.saturating_sub(*seen) > DEVICE_IDLE_SECS_MAX)
    }

    /// Records the date on which a guest got a token, after the change was applied. A stored date
    /// never moves back, so a clock that is behind locks nobody out.
    pub(super) fn record_token(&mut self, change: &Change, now: SharedTime, now_unix: i64) {
        let device = match change {
            Change::Refresh { device, .. } => Some(*device),
            other => other.new_device().map(|device| device.id),
        };
        let owner = device.and_then(|id| self.of_device(id));
        let guest = owner.filter(|person| person.kind == Kind::Guest);
        if let Some(id) = guest.map(|guest| guest.id) {
            let seen = self.guest_dates.entry(id).or_default();
            *seen = now_unix.max(*seen);
        }

        if self.guest_dates.len() < self.guests {
            self.estimate_missing_dates(now, now_unix);
        }
    }

    /// Guests from before the upgrade have no date. They have been idle for at least the time that
    /// the cluster has counted.
    fn estimate_missing_dates(&mut self, now: SharedTime, now_unix: i64) {
        for guest in self.people.values().filter(|person| person.kind == Kind::Guest) {
            let seen = guest.devices.values().map(|device| device.seen).max().unwrap_or(now);
            let idle_secs = (now.as_millis() - seen.as_millis()) / 1000;
            self.guest_dates.entry(guest.id).or_insert(now_unix.saturating_sub(idle_secs));
        }
    }
}
