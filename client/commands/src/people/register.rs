//! `jam register`

use std::path::PathBuf;

use clap::Args;
use jam_listener::error::Failure;
use jam_proto::wire::v1::Credentials;

use super::admit::{Way, admit_and_tell, parse};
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
    /// The link that a member made with `jam people invite`, or the setup code (claim) that the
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
        let from_file = self.invite_file.map(|path| {
            jam_files::settings::read(&path).map_err(|error| {
                Failure::local(format!("can't read the invite in {}", path.display()), error)
            })
        });
        let link = from_file.transpose()?.or(self.invite).as_deref().map(parse).transpose()?;
        let options = link
            .as_ref()
            .map_or_else(|| typed.clone(), |link| typed.following(link))
            .for_password()?;
        let asked = Credentials {
            name: self.name.map_or_else(|| typed.user(), Ok)?,
            password: Passwords::open(&options, &self.device)?.choose()?,
            invite: link.map(|link| link.secret.0.to_vec()).unwrap_or_default(),
            ..Credentials::default()
        };
        admit_and_tell(&options, Way::Register, asked, self.device).await
    }

    fn changes_something(&self) -> bool {
        true
    }
}
