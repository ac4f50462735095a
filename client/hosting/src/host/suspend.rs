//! A friend's machine hands back its vote before it sleeps, and takes part again when it wakes.

#[cfg(target_os = "linux")]
mod logind;

use std::convert::Infallible;
use std::future::pending;

use jam_listener::options::Options;

use super::folder::Folder;

/// Without logind, a machine that sleeps keeps its vote, like one that has crashed.
#[cfg_attr(not(target_os = "linux"), allow(unused_variables, reason = "only Linux has logind"))]
pub(super) async fn run(admin: &Options, folder: &Folder) -> Infallible {
    #[cfg(target_os = "linux")]
    if folder.state().is_joined
        && let Err(error) = logind::follow(admin).await
    {
        tracing::info!(%error, "can't watch for sleep, so this machine keeps its vote then");
    }
    pending().await
}
