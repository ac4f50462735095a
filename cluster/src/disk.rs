//! The data folder: its identity, free space and temporary files.

pub mod identity;
pub mod space;
pub(crate) mod temp_file;
pub(crate) mod wait;
