//! `jam cluster backup`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

/// `jam cluster backup`
#[derive(Args, Debug, Clone)]
#[command(subcommand_negates_reqs = true)]
pub struct BackupArgs {
    /// Where to write it. A folder (one that exists, or a name that ends with /) keeps its songs from one backup to the next
    #[arg(value_name = "FILE|DIR", required = true)]
    pub to: Option<PathBuf>,
    /// Also copy the files of all songs
    #[arg(long)]
    pub songs: bool,
    /// What to do instead of making one.
    #[command(subcommand)]
    pub verb: Option<BackupVerb>,
}

/// What is done with a backup that is there.
#[derive(Subcommand, Debug, Clone)]
pub enum BackupVerb {
    /// Read all of a backup, check it, and say what it holds; this needs no node
    #[command(after_help = "Example:\n  jam cluster backup check monday.jam")]
    Check {
        /// The backup
        #[arg(value_name = "FILE|DIR")]
        backup: PathBuf,
    },
}
