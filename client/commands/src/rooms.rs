//! The commands that create rooms, show them and change their settings.

pub(crate) mod close;
pub(crate) mod create;
pub(crate) mod list;
pub(crate) mod rename;
pub(crate) mod settings;
pub(crate) mod status;
pub(crate) mod use_room;
pub(crate) mod wait;
