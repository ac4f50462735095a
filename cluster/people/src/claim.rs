//! The claim, or setup code: a secret in a data folder, with which the first operator registers.
//!
//! Anybody who may write to the folder can put a secret into `claim.new`. The node commits its
//! hash, which voids every earlier claim, and renames the file to `claim`. If the cluster already
//! has an operator, the node removes the file instead.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use jam_proto::error_code::ErrorCode;
use jam_proto::people::secrets::InviteSecret;
use jam_proto::people::{Actor, Purpose};
use jam_proto::wire::log::v1::NewInvite;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_world::{Disk, replace_secret};

use super::directory::Directory;
use super::files::read;

const PROPOSED: &str = "claim.new";
const COMMITTED: &str = "claim";
const LIFETIME: Duration = Duration::from_secs(24 * 3600);

/// Receives the first claim of a cluster. It is called once, on the founding node.
pub type OnClaim = Arc<dyn Fn(InviteSecret) + Send + Sync>;

/// The state of a proposed claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// The node has not committed it yet.
    Proposed,
    /// The claim is valid.
    Committed,
    /// The cluster has an operator.
    Refused,
}

/// Leaves a new claim in a data folder, for its node to commit. Blocks.
pub fn propose(disk: &dyn Disk, data: &Path) -> io::Result<InviteSecret> {
    let secret = InviteSecret(rand::random());
    replace_secret(disk, &data.join(PROPOSED), format!("{}\n", secret.reveal()).as_bytes())?;
    Ok(secret)
}

/// Returns the state of a claim that was proposed. Blocks.
pub fn state(disk: &dyn Disk, data: &Path, secret: InviteSecret) -> io::Result<State> {
    for (file, state) in [(PROPOSED, State::Proposed), (COMMITTED, State::Committed)] {
        if read(disk, &data.join(file))? == Some(secret.reveal()) {
            return Ok(state);
        }
    }
    Ok(State::Refused)
}

/// Whether any claim waits to be committed. Blocks.
pub fn is_waiting(disk: &dyn Disk, data: &Path) -> io::Result<bool> {
    Ok(read(disk, &data.join(PROPOSED))?.is_some())
}

/// The data folder, if its node has ever committed a claim. Blocks.
pub(super) fn folder_with_claim(disk: &dyn Disk, data: &Path) -> io::Result<Option<PathBuf>> {
    Ok(read(disk, &data.join(COMMITTED))?.map(|_| data.to_owned()))
}

/// The message that explains how to use a claim.
pub fn advice(secret: InviteSecret) -> String {
    format!(
        "To become the operator of this cluster, enter this code in its web page or run within 24 hours:\n  jam register NAME --invite {}",
        secret.reveal()
    )
}

/// Commits the claim that waits in the node's folder. Returns it if it is valid now.
pub(super) async fn commit(directory: &Directory) -> anyhow::Result<Option<InviteSecret>> {
    let text = directory.in_folder(|disk, data| read(disk, &data.join(PROPOSED))).await?;
    let Some(secret) = text.as_deref().and_then(InviteSecret::parse) else { return Ok(None) };

    let claim = NewInvite {
        id: secret.id().to_wire(),
        purpose: Some(Purpose::Claim.to_wire()),
        lifetime_secs: LIFETIME.as_secs() as u32,
        uses: 1,
        label: None,
        replaces: None,
    };
    let is_accepted = match directory.change(Actor::Admin, Kind::Invite(claim)).await {
        Ok(()) => true,
        // The cluster already has an operator.
        Err(refusal) if refusal.code() == ErrorCode::Forbidden => false,
        Err(error) => return Err(error.into()),
    };

    let update_files = move |disk: &dyn Disk, data: &Path| {
        match state(disk, data, secret)? {
            State::Proposed if is_accepted => {
                disk.rename(&data.join(PROPOSED), &data.join(COMMITTED))?
            }
            State::Proposed => disk.remove(&data.join(PROPOSED))?,
            // A newer claim has replaced this one.
            State::Committed | State::Refused => {}
        }
        disk.sync_folder(data)
    };
    directory.in_folder(update_files).await?;
    Ok(is_accepted.then_some(secret))
}
