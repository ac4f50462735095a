//! The flags that load, check and print the configuration.

use std::path::PathBuf;

/// Where further settings are, and whether only to look at them.
#[derive(Clone, Debug, clap::Args)]
pub struct FileFlags {
    /// A TOML file whose keys are these flags, as in: data = "/var/lib/jam". Environment variables
    /// and flags override it
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Validate the settings, and the tokens and certificates that they name, and exit without
    /// starting the node
    #[arg(long)]
    pub check_config: bool,
    /// Print the settings as TOML, each with its source, and exit without starting the node
    #[arg(long)]
    pub print_config: bool,
}
