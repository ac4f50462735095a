//! Music folders: scans, identity, outages, copies and covers.

mod access;
mod albums;
mod browsing;
mod copies;
mod disk;
mod drives;
mod edits;
mod identity;
mod long;
mod moves;
mod node;
mod outages;
mod relay;
mod scans;
mod space;
mod watches;
