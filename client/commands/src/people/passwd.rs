//! `jam passwd`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_proto::wire::v1::{Credentials, SetPasswordRequest};
use serde_json::json;

use super::account::require_login;
use super::calls::change;
use super::new_login::{LoginMethod, authenticate, parse_link};
use super::passwords::{DeviceArgs, Passwords};
use crate::common::run::{Context, Run};

/// Change your password, and log out on your other devices
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam passwd\n  jam passwd --reset 'https://jam.example.net/reset#…'\n\nA file or standard input has the old password on its first line and the new one on its second.\nWith --reset it has the new one only."
)]
pub struct PasswdArgs {
    /// The link that an operator made with `jam people reset`, if you have lost your password
    #[arg(long, value_name = "LINK", hide_env_values = true)]
    pub reset: Option<String>,
    #[command(flatten)]
    pub device: DeviceArgs,
}

impl Run for PasswdArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        match self.reset {
            Some(link) => recover(context.typed, &link, self.device).await,
            None => set_password(&context.typed.for_password()?, &self.device).await,
        }
    }

    fn changes_something(&self) -> bool {
        true
    }
}

async fn set_password(options: &Options, device: &DeviceArgs) -> Result<(), Failure> {
    require_login(options)?;
    let mut passwords = Passwords::open(options, device)?;
    let old = passwords.read("Old password")?;
    let password = passwords.choose()?;

    let request = SetPasswordRequest { old, password };
    change(options, "the new password", async |mut node| node.set_password(request.clone()).await)
        .await?;

    let text =
        || "Your password is changed, and your other devices and apps are logged out.".to_owned();
    options.output().show(|| json!({"changed": "password"}), text);
    Ok(())
}

/// Sets a new password with a reset link, and logs in.
async fn recover(typed: &Options, link: &str, device: DeviceArgs) -> Result<(), Failure> {
    let link = parse_link(link)?;
    let options = typed.following(&link).for_password()?;
    let password = Passwords::open(&options, &device)?.choose()?;
    let credentials =
        Credentials { password, invite: link.secret.0.to_vec(), ..Credentials::default() };
    authenticate(&options, LoginMethod::Recover, credentials, device).await
}
