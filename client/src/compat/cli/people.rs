//! The released commands about logins, accounts and invites.

use std::time::Duration;

use clap::Subcommand;
use jam_commands::common::values::lifetime;
use jam_commands::people::invite::InviteArgs;
use jam_commands::people::invites::uses;
use jam_commands::people::me::MeVerb;
use jam_commands::people::passwords::DeviceArgs;
use jam_commands::people::register::RegisterArgs;

/// Commands about people.
#[derive(Subcommand, Debug)]
pub enum PersonVerb {
    /// Create an invite link and a QR code for guests
    Invite(InviteArgs),
    /// List your open invites, or withdraw one
    #[command(after_help = "Examples:\n  jam invites\n  jam invites withdraw 3f9a1c20")]
    Invites {
        /// What to do instead of listing them
        #[command(subcommand)]
        verb: Option<InvitesVerb>,
    },
    /// Create an account, and log in on this device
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
