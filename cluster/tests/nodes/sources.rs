//! Music folders: scans, identity, outages, copies and covers.

mod access;
mod albums;
mod copies;
mod disk;
pub mod folder;
mod identity;
mod node;
mod outages;
mod relay;
mod scans;
