//! The OpenSubsonic API at `/rest`. It translates requests into calls to the node's own services,
//! which check the rights, and translates the state into the protocol's elements.

mod browse;
mod call;
mod elements;
mod failure;
mod index;
mod jukebox;
mod lists;
mod media;
mod personal;
mod playlists;
mod podcasts;
mod remote;
mod rooms;
mod route;
mod search;
mod stations;
mod system;
mod view;

pub use self::call::Services;
pub use self::route::router;
