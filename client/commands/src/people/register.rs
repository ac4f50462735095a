//! `jam register`

use std::path::PathBuf;

use clap::Args;
use jam_listener::error::Failure;
use jam_proto::wire::v1::Credentials;

use super::new_login::{LoginMethod, authenticate, parse_link};
use super::passwords::{DeviceArgs, Passwords};
use crate::common::run::{Context, Run};

/// Create an account, and log in on this device
#[derive(Args, Debug, Clone)]
#[command(
    after_help = "Examples:\n  jam register ann --invite 'https://jam.example.net/register#…'\n  jam register ann --invite-file ./n1/claim      as the first operator"
)]
pub struct RegisterArgs {
    /// What others will call you [default: --user]
    pub name: Option<String>,
    /// The link that an operator made with `jam people invite`, or the setup code (claim) that the
    /// first node printed
    #[arg(long, value_name = "LINK", hide_env_values = true)]
    pub invite: Option<String>,
    /// Read the invite from this file instead of --invite
    #[arg(long, value_name = "FILE", conflicts_with = "invite")]
    pub invite_file: Option<PathBuf>,
    /// This device
    #[command(flatten)]
    pub device: DeviceArgs,
}

impl Run for RegisterArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let typed = context.typed;
        let invite = match self.invite_file {
            Some(path) => Some(jam_files::settings::read(&path).map_err(|error| {
                Failure::local(format!("can't read the invite in {}", path.display()), error)
            })?),
            None => self.invite,
        };
        let link = invite.as_deref().map(parse_link).transpose()?;
        let options = match &link {
            Some(link) => typed.following(link).for_password()?,
            None => typed.for_password()?,
        };

        let name = match self.name {
            Some(name) => name,
            None => typed.user()?,
        };
        let password = Passwords::open(&options, &self.device)?.choose()?;
        let credentials = Credentials {
            name,
            password,
            invite: link.map(|link| link.secret.0.to_vec()).unwrap_or_default(),
            ..Credentials::default()
        };
        authenticate(&options, LoginMethod::Register, credentials, self.device).await
    }

    fn changes_something(&self) -> bool {
        true
    }
}
