//! Carries the keys of podcast subscriptions and stations into backups, and into the node folder of
//! a restore or a recovery. They decrypt the addresses of feeds and stations, and nothing else.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use jam_listener::error::Failure;
use jam_proto::people::secrets::key_id;
use jam_proto::shard::Shard;
use jam_world::{World, replace_secret};

use super::folder::unusable;

/// In the node's folder, with one key a line.
const FILE: &str = "feed-keys";

/// The keys in a node's folder. Neither it nor the file need exist.
pub(super) fn read(node: &Path) -> Result<BTreeSet<String>, Failure> {
    match fs::read(node.join(FILE)) {
        Ok(file) => Ok(String::from_utf8_lossy(&file).lines().map(str::to_owned).collect()),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(BTreeSet::new()),
        Err(error) => Err(unusable(node, error)),
    }
}

/// Whether a node's folder has every key that this state needs.
pub(super) fn open_all(node: &Path, state: &Shard) -> Result<bool, Failure> {
    let lines = read(node)?;
    let keys = lines.iter().filter_map(|line| hex::decode(line.trim()).ok());
    let ids: BTreeSet<u64> = keys.map(|key| key_id(&key)).collect();
    Ok(state.address_keys().all(|id| ids.contains(&id)))
}

/// Gives the `new` folder the keys of the `current` one, and those from a backup.
pub(super) fn carry_over(
    current: &Path,
    new: &Path,
    from_backup: &BTreeSet<String>,
) -> Result<(), Failure> {
    let text: String = read(current)?.union(from_backup).map(|key| key.clone() + "\n").collect();
    if text.is_empty() {
        return Ok(());
    }
    replace_secret(&*World::real().disk, &new.join(FILE), text.as_bytes())
        .map_err(|error| unusable(new, error))
}
