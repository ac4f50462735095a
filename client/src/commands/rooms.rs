//! The commands that create rooms, show them and change their settings.

pub(super) mod settings;
pub(super) mod status;
pub(super) mod wait;
