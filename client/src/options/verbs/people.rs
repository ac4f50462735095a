//! The commands about logins, accounts and invites.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use jam_cli::time_span;
use jam_proto::limits::INVITE_SECS_MAX;
use jam_proto::people::Role;
use jam_proto::settings::Cap;

use super::RoomArg;

/// Commands about people.
#[derive(Subcommand, Debug)]
pub enum PersonVerb {
    /// Create an invite link and a QR code for guests
    #[command(
        after_help = "Examples:\n  jam invite\n  jam invite \"Friday night\" --as dj --for 6h --uses 1\n\nRoles:\n  listener  listens and views the queue\n  guest     also adds songs, and removes or skips their own\n  dj        also plays, pauses, seeks, and edits the whole queue"
    )]
    Invite(InviteArgs),
    /// List your open invites, or withdraw one
    #[command(after_help = "Examples:\n  jam invites\n  jam invites withdraw 3f9a1c20")]
    Invites {
        /// What to do instead of listing them
        #[command(subcommand)]
        verb: Option<InvitesVerb>,
    },
    /// Create an account, and log in on this device
    #[command(
        after_help = "Examples:\n  jam register ann --invite 'https://jam.example.net/register#…'\n  jam register ann --invite-file ./n1/claim      as the first operator"
    )]
    Register(RegisterArgs),
    /// Log in on this device
    #[command(
        after_help = "Examples:\n  jam login ann\n  jam login ann --device kitchen --password-file secret.txt"
    )]
    Login {
        /// The name of your account [default: --user]
        name: Option<String>,
        /// This device
        #[command(flatten)]
        device: DeviceArgs,
    },
    /// Log out on this device; a guest's identity is deleted
    #[command(after_help = "Examples:\n  jam logout\n  jam logout --everywhere")]
    Logout {
        /// Log out on all your devices
        #[arg(long)]
        everywhere: bool,
    },
    /// Show who you are logged in as
    #[command(after_help = "Example:\n  jam whoami")]
    Whoami,
    /// Change your password, and log out on your other devices
    #[command(
        after_help = "Examples:\n  jam passwd\n  jam passwd --reset 'https://jam.example.net/reset#…'\n\nA file or standard input has the old password on its first line and the new one on its second.\nWith --reset it has the new one only."
    )]
    Passwd {
        /// The link that an operator made with `jam people reset`, if you have lost your password
        #[arg(long, value_name = "LINK", hide_env_values = true)]
        reset: Option<String>,
        /// This device
        #[command(flatten)]
        device: DeviceArgs,
    },
    /// List the devices on which you are logged in, or log one out
    #[command(after_help = "Examples:\n  jam devices\n  jam devices forget kitchen")]
    Devices {
        /// What to do instead of listing them
        #[command(subcommand)]
        verb: Option<DevicesVerb>,
    },
    /// Change your name, export your data, or delete your account
    #[command(subcommand, after_help = "Example:\n  jam me export")]
    Me(MeVerb),
    /// List accounts and guests, invite somebody to register, or reset or delete an account
    #[command(after_help = "Examples:\n  jam people           for operators\n  jam people invite")]
    People {
        /// What to do instead of listing them
        #[command(subcommand)]
        verb: Option<PeopleVerb>,
    },
}

impl PersonVerb {
    pub(super) fn changes_something(&self) -> bool {
        !matches!(
            self,
            Self::Whoami
                | Self::Me(MeVerb::Export)
                | Self::Invites { verb: None }
                | Self::Devices { verb: None }
                | Self::People { verb: None }
        )
    }
}

/// `jam invite`
#[derive(Args, Debug)]
pub struct InviteArgs {
    /// Which room
    #[command(flatten)]
    pub room: RoomArg,
    /// What the guests may do
    #[arg(long = "as", value_name = "ROLE", default_value = "guest", value_parser = role())]
    pub role: Role,
    /// How long the link is valid, such as 30m, 24h or 7d; guests who have joined stay
    #[arg(long = "for", value_name = "TIME", default_value = "24h", value_parser = lifetime)]
    pub lifetime: Duration,
    /// How many guests can use it
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = uses())]
    pub uses: u32,
}

/// `jam invites`
#[derive(Subcommand, Debug)]
pub enum InvitesVerb {
    /// Withdraw an invite; people who have already used it stay
    #[command(after_help = "Example:\n  jam invites withdraw 3f9a1c20")]
    Withdraw {
        /// The invite's link, or its id (or a prefix) from `jam invites`
        invite: String,
    },
}

/// `jam register`
#[derive(Args, Debug)]
pub struct RegisterArgs {
    /// What others will call you [default: --user]
    pub name: Option<String>,
    /// The link that a member made with `jam people invite`, or the setup code (claim) that the first node printed
    #[arg(long, value_name = "LINK", hide_env_values = true)]
    pub invite: Option<String>,
    /// Read the invite from this file instead of --invite
    #[arg(long, value_name = "FILE", conflicts_with = "invite")]
    pub invite_file: Option<PathBuf>,
    /// This device
    #[command(flatten)]
    pub device: DeviceArgs,
}

/// What a device logs in with.
#[derive(Args, Debug, Default)]
pub struct DeviceArgs {
    /// A file that holds the password [default: ask for it, or read standard input]
    #[arg(long, value_name = "FILE")]
    pub password_file: Option<PathBuf>,
    /// What `jam devices` calls this device [default: the name of this machine]
    #[arg(long, value_name = "NAME")]
    pub device: Option<String>,
}

/// `jam devices`
#[derive(Subcommand, Debug)]
pub enum DevicesVerb {
    /// Log out one of your devices
    #[command(after_help = "Example:\n  jam devices forget kitchen")]
    Forget {
        /// The device's name, id or id prefix
        device: String,
    },
}

/// `jam me`
#[derive(Subcommand, Debug)]
pub enum MeVerb {
    /// Change your name, in all rooms and their histories
    #[command(after_help = "Example:\n  jam me rename Annie")]
    Rename {
        /// What others will call you, and what you log in with
        name: String,
    },
    /// Print all data that the cluster stores about you, as JSON
    #[command(after_help = "Example:\n  jam me export > me.json")]
    Export,
    /// Delete your account, and remove your name from all rooms; your songs stay in their queues
    #[command(after_help = "Example:\n  jam me delete")]
    Delete {
        /// Don't ask for confirmation; without a terminal, as in scripts, jam never asks
        #[arg(long)]
        yes: bool,
    },
}

/// `jam people`
#[derive(Subcommand, Debug)]
pub enum PeopleVerb {
    /// Create a registration link
    #[command(
        after_help = "Examples:\n  jam people invite\n  jam people invite --uses 5 --for 30d"
    )]
    Invite {
        /// Make the new account an operator (operators only)
        #[arg(long, conflicts_with = "uses")]
        operator: bool,
        /// How long the link is valid
        #[arg(long = "for", value_name = "TIME", default_value = "7d", value_parser = lifetime)]
        lifetime: Duration,
        /// How many accounts can register with it
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = uses())]
        uses: u32,
    },
    /// Revoke an account's password and logins, and create a password reset link (operators)
    #[command(
        after_help = "Example:\n  jam people reset ann\n\nWithout a login, on a node's machine:\n  jam people reset ann --token-file /var/lib/jam/admin-token \\\n    --servers https://host1:7701 --ca /etc/jam/ca.pem"
    )]
    Reset {
        /// A name or an id, as `jam people` lists them
        name: String,
    },
    /// Delete an account or a guest, and remove the name from all rooms (operators)
    #[command(
        after_help = "Examples:\n  jam people forget ann\n  jam people forget ann --unverified"
    )]
    Forget {
        /// A name or an id, as `jam people` lists them
        name: String,
        /// Remove a name that was used without a login
        #[arg(long)]
        unverified: bool,
        /// Don't ask for confirmation; without a terminal, as in scripts, jam never asks
        #[arg(long)]
        yes: bool,
    },
}

fn role() -> impl TypedValueParser<Value = Role> {
    PossibleValuesParser::new(Role::INVITED.map(Role::as_str))
        .try_map(|name| Role::parse(&name).ok_or("is not a role"))
}

fn uses() -> impl TypedValueParser<Value = u32> {
    clap::value_parser!(u32).range(1..=Cap::InviteUses.ceiling() as i64)
}

pub(super) fn lifetime(text: &str) -> Result<Duration, String> {
    let span = time_span(text)?;
    match (1..=INVITE_SECS_MAX.into()).contains(&span.as_secs()) {
        true => Ok(span),
        false => Err(format!("must be from 1s to {}d", INVITE_SECS_MAX / 86_400)),
    }
}
