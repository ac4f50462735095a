//! The flags for scheduled backups.

use std::num::NonZeroUsize;
use std::time::Duration;

use clap::Args;
use jam_store::StoreUrl;

use super::values::time_span;

/// Whether the leader makes backups, and how.
#[derive(Clone, Debug, Args)]
pub struct BackupFlags {
    /// Where the leader puts backups with all songs: s3://BUCKET/PREFIX or file:///FOLDER; give all
    /// nodes the same
    #[arg(long, value_name = "URL")]
    pub backup_store: Option<StoreUrl>,
    /// How often the leader makes a backup
    #[arg(long, value_name = "1d|6h|30m", default_value = "6h", value_parser = time_span)]
    pub backup_every: Duration,
    /// How many backups to keep; older ones are removed, with the songs that only they need
    #[arg(long, value_name = "N", default_value = "14")]
    pub backup_keep: NonZeroUsize,
}

/// The schedule of backups, if `--backup-store` is given.
#[derive(Clone, Debug)]
pub struct BackupSchedule {
    /// The store that receives the backups.
    pub store: StoreUrl,
    /// The interval between two backups.
    pub every: Duration,
    /// How many backups are kept.
    pub keep: NonZeroUsize,
}

impl BackupFlags {
    pub(super) fn schedule(self) -> Option<BackupSchedule> {
        let store = self.backup_store?;
        Some(BackupSchedule { store, every: self.backup_every, keep: self.backup_keep })
    }
}
