//! The cluster's settings, and how much of each cap is in use.

use super::Shard;
use crate::convert::Malformed;
use crate::settings::{Cap, Settings};
use crate::wire::log::v1 as log;

impl Shard {
    /// The settings in force.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// How much of a cap is in use, which may exceed a lowered cap. `None` for the caps on a single room or invite.
    pub fn used(&self, cap: Cap) -> Option<usize> {
        match cap {
            Cap::Accounts => Some(self.people.account_count()),
            Cap::Guests => Some(self.people.guest_count()),
            Cap::Rooms => Some(self.rooms.len()),
            Cap::Invites => Some(self.people.invite_count()),
            Cap::Sessions => Some(self.sessions.count()),
            Cap::StateMib => Some(self.held.div_ceil(1 << 20) as usize),
            Cap::Members | Cap::InviteUses => None,
        }
    }

    pub(super) fn set_setting(&mut self, setting: &log::ClusterSetting) -> Result<(), Malformed> {
        let changed = self.settings.with(&setting.name, &setting.value);
        self.settings = changed.map_err(|_| Malformed::Missing("a valid cluster setting"))?;
        self.sessions.set_limit(self.settings.cap(Cap::Sessions));
        Ok(())
    }
}
