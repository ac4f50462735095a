//! The cluster's settings, and how much of each cap is in use.

use super::Shard;
use super::weight::MIB_BYTES;
use crate::convert::Malformed;
use crate::settings::{Cap, Settings, Toggle};
use crate::wire::log::v1 as log;

impl Shard {
    /// The settings in force.
    pub fn settings(&self) -> &Settings {
        &self.core.settings
    }

    /// How much of a cap is in use, which may exceed a lowered cap. `None` for the caps on a single
    /// room or invite.
    pub fn used(&self, cap: Cap) -> Option<usize> {
        match cap {
            Cap::Accounts => Some(self.core.people.account_count()),
            Cap::Guests => Some(self.core.people.guest_count()),
            Cap::Rooms => Some(self.core.rooms.len()),
            Cap::Invites => Some(self.core.people.invite_count()),
            Cap::Sessions => Some(self.sessions.count()),
            Cap::StateMib => Some(self.core.rooms_weight.div_ceil(MIB_BYTES) as usize),
            Cap::Members | Cap::InviteUses => None,
        }
    }

    pub(super) fn set_setting(&mut self, setting: &log::ClusterSetting) -> Result<(), Malformed> {
        let changed = self.core.settings.with(&setting.name, &setting.value);
        self.core.settings = changed.map_err(|_| Malformed::Missing("a valid cluster setting"))?;
        self.sessions.set_limit(self.core.settings.cap(Cap::Sessions));

        let reports_private = self.core.settings.is_on(Toggle::ReportPrivatePlays);
        self.features.plays.report_private_from(reports_private.then_some(self.core.last_stamp));
        Ok(())
    }

    /// The weight of all rooms, in bytes. It is at most [`Cap::StateMib`], except for what predates
    /// that limit and for the history of repeating queues.
    pub fn held(&self) -> u64 {
        self.core.rooms_weight
    }
}
