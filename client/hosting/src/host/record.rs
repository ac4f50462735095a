//! Has the log record this machine's account and room, so that a restore, or a machine that
//! replaces this one, need not guess them.

use jam_commands::people::calls;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_proto::wire::v1::{LogOutRequest, MeRequest, RecordHostingRequest};

use super::account::DEVICE;
use super::folder::Folder;
use super::ownership;

pub(super) async fn commit(
    admin: &Options,
    user: &Options,
    folder: &Folder,
) -> Result<(), Failure> {
    let mut cluster = admin.find_for_operator().await?;
    let state = folder.state();
    let request = RecordHostingRequest {
        device: state.device,
        has_taken_over: state.has_taken_over,
        // Without a user name, the account's name decides.
        user: admin.user().unwrap_or_default(),
    };
    let asked = cluster.ask("the record of the party", async |node, _| {
        node.machines().record_hosting(request.clone()).await
    });
    let reply = asked.await?;
    ownership::record(folder, cluster.id(), reply.owner())?;

    let is_host = reply.is_host;
    if !state.is_joined || state.replaces_founder == is_host {
        return Ok(());
    }
    if is_host {
        log_out_earlier_machines(user).await?;
    }
    folder.update(|state| {
        state.replaces_founder = is_host;
        if is_host && state.is_visiting {
            // The room keeps the settings that the host has given it.
            state.is_visiting = false;
            state.is_room_ready = true;
        }
    })
}

/// The removal of a founder of an earlier release could not end its login, which was not recorded.
async fn log_out_earlier_machines(user: &Options) -> Result<(), Failure> {
    let me = calls::ask(user, "your account", async |mut node| node.me(MeRequest::default()).await);
    for device in me.await?.devices {
        if device.name != DEVICE || device.is_this {
            continue;
        }

        let request = LogOutRequest { device: device.id, everywhere: false };
        calls::change(user, "the logout", async |mut node| node.log_out(request.clone()).await)
            .await?;
    }
    Ok(())
}
