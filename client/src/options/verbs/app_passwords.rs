//! `jam app-password`

use clap::Subcommand;

#[derive(Subcommand, Debug)]
pub(crate) enum AppPasswordVerb {
    /// Generate a password for one app, and show it once
    #[command(after_help = "Example:\n  jam app-password create phone")]
    Create {
        /// What you call the app or its device
        name: String,
    },
    /// List the names of your app passwords
    #[command(after_help = "Example:\n  jam app-password list")]
    List,
    /// Make a password invalid at every node
    #[command(after_help = "Example:\n  jam app-password revoke phone")]
    Revoke {
        /// An exact name or an id, as `jam app-password list` shows them
        name: String,
    },
}
