//! The volume on this machine.

use jam_audio::Player;

const STEP_PERCENT: u8 = 5;

/// The volume, and whether it is muted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Volume {
    pub percent: u8,
    pub is_muted: bool,
}

impl Volume {
    pub fn new(percent: u8) -> Self {
        Self { percent, is_muted: false }
    }

    pub fn raise(&mut self) {
        self.percent = self.percent.saturating_add(STEP_PERCENT).min(100);
    }

    pub fn lower(&mut self) {
        self.percent = self.percent.saturating_sub(STEP_PERCENT);
    }

    pub fn toggle_mute(&mut self) {
        self.is_muted = !self.is_muted;
    }

    pub fn apply_to(self, player: &Player) {
        player.set_volume(f32::from(self.percent) / 100.0);
        player.set_muted(self.is_muted);
    }
}
