//! Has the log record this machine's account and room, so that a restore, or a machine that
//! replaces this one, need not guess them.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1::RecordHostingRequest;

use super::folder::Folder;

/// Returns `false` if the feature level does not allow that yet.
pub(super) async fn commit(admin: &Options, folder: &Folder) -> Result<bool, Failure> {
    let mut cluster = admin.find_for_operator().await?;
    if cluster.status().level < FeatureLevel::MACHINES.0 {
        return Ok(false);
    }

    let state = folder.state();
    let request =
        RecordHostingRequest { device: state.device, has_taken_over: state.has_taken_over };
    let asked = cluster.ask("the record of the party", async |node, _| {
        node.machines().record_hosting(request.clone()).await
    });
    let is_host = asked.await?.is_host;

    if state.is_joined {
        folder.update(|state| {
            state.replaces_founder = is_host;
            state.is_visiting &= !is_host;
        })?;
    }
    Ok(true)
}
