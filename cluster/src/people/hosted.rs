//! What `jam host` tells its node through the data folder: its room and its account.

use std::io;
use std::path::Path;

use jam_world::Disk;
use serde::Deserialize;

use super::files::read;

const FILE: &str = "party";

#[derive(Deserialize)]
pub(crate) struct Hosted {
    pub room: String,
    /// Empty until the host has registered.
    #[serde(with = "hex")]
    pub person: Vec<u8>,
}

impl Hosted {
    /// `None`: `jam host` does not run this node. Blocks.
    pub fn read(disk: &dyn Disk, data: &Path) -> io::Result<Option<Self>> {
        Ok(read(disk, &data.join(FILE))?.map(|text| serde_json::from_str(&text)).transpose()?)
    }
}
