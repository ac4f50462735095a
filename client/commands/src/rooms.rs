//! The commands that create rooms, show them and change their settings.

pub mod close;
pub mod create;
pub mod list;
pub mod rename;
pub mod settings;
pub mod status;
pub mod use_room;
pub mod wait;
