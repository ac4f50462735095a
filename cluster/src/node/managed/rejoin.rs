//! A removed node that is given a new join token starts over, and keeps its old data aside.

use std::io;
use std::path::Path;

use anyhow::Context;
use jam_api::config::JoinToken;
use jam_api::config::managed::Managed;
use jam_api::config::node_file::NodeFile;
use jam_engine::disk::identity::{FILE, RAFT};
use jam_engine::group::unique::evidence::Unfit;
use jam_songs::blobs::SONGS;
use jam_world::{Disk, World, exists, make_lasting_folder};

use super::enroll::{Inviter, request};

/// The files and folders that belong to one node id. `cluster` moves last, so that the same command
/// continues after a crash.
const MOVED: [&str; 7] =
    [RAFT, FILE, SONGS, "signing-key", "clock.json", "clock.synced.json", "cluster"];

pub(super) fn token_hash(token: &JoinToken) -> String {
    blake3::hash(&token.secret).to_string()
}

/// Returns `saved`, unless the token's machine says that this node was removed.
pub(super) async fn unless_removed(
    world: &World,
    data: &Path,
    settings: &Managed,
    saved: Option<NodeFile>,
) -> anyhow::Result<Option<NodeFile>> {
    let Some(file) = saved.clone() else { return Ok(saved) };
    let Some(token) = &settings.token else { return Ok(saved) };
    let Some(id) = file.id else { return Ok(saved) };
    if file.joined_with == Some(token_hash(token)) {
        return Ok(saved);
    }

    let enrolled = Inviter::of(token).ask(world, request(&file, settings)).await;
    let is_removed = enrolled
        .is_err_and(|error| matches!(error.downcast_ref(), Some(Unfit::RemovedMachine { .. })));
    if !is_removed {
        return Ok(saved);
    }

    let aside = data.join(format!("removed-{id}"));
    move_aside(world.disk.as_ref(), data, &aside).with_context(|| {
        format!(
            "node {id} was removed, and its data can't be moved to {}; use an empty --data",
            aside.display()
        )
    })?;
    tracing::warn!(kept = %aside.display(), "node {id} was removed, so this machine joins as a new node");
    Ok(None)
}

/// Durably moves the data of the old node id into `aside`. Blocks.
fn move_aside(disk: &dyn Disk, data: &Path, aside: &Path) -> io::Result<()> {
    make_lasting_folder(disk, aside)?;
    for name in MOVED {
        if exists(disk, &data.join(name))? {
            disk.rename(&data.join(name), &aside.join(name))?;
            disk.sync_folder(aside)?;
            disk.sync_folder(data)?;
        }
    }
    Ok(())
}
