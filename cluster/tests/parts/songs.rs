//! Replication of songs among three nodes.
#![allow(clippy::disallowed_methods)]
#![allow(missing_docs)]

mod ahead;
mod early;
mod faulty_mirror;
mod forgotten;
mod full;
mod limited_disk;
mod lost;
mod mirroring;
mod mirrors;
mod repair;
mod segments;
mod trio;
mod upload;
