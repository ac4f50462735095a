//! `jam logout`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_proto::wire::v1::LogOutRequest;
use serde_json::json;

use super::account::{end_login, forget_login, require_login};
use super::calls::change;
use crate::common::run::{Context, Run};

/// Log out on this device, and remove its downloads; a guest's identity is deleted
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam logout\n  jam logout --everywhere")]
pub struct LogoutArgs {
    /// Log out on all your devices; the others only lock their downloads
    #[arg(long)]
    pub everywhere: bool,
}

impl Run for LogoutArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        log_out(options, if self.everywhere { Devices::All } else { Devices::This }).await
    }

    fn changes_something(&self) -> bool {
        true
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Devices {
    This,
    All,
}

/// Ends this device's login, or all logins of the account, and deletes the saved login.
pub(super) async fn log_out(options: &Options, devices: Devices) -> Result<(), Failure> {
    let everywhere = devices == Devices::All;
    let text = if everywhere {
        require_login(options)?;
        let request = LogOutRequest { everywhere, ..LogOutRequest::default() };
        change(options, "the logout", async |mut node| node.log_out(request.clone()).await).await?;
        "Logged out on all devices."
    } else if options.login.is_some() {
        if let Err(failure) = end_login(options).await {
            // The login is deleted anyway, so that no server can prevent a logout on this machine.
            forget_login(options).await?;
            let message = format!(
                "the login is gone from this machine, but the cluster may still list the device: {failure}"
            );
            return Err(Failure::refused(failure.code(), message));
        }
        "Logged out."
    } else {
        "You were not logged in."
    };

    forget_login(options).await?;
    options
        .output()
        .show(|| json!({"logged_out": true, "everywhere": everywhere}), || text.to_owned());
    Ok(())
}
