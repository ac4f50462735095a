//! The flags of backups that the cluster makes by itself.

use std::num::NonZeroUsize;
use std::time::Duration;

use clap::Args;
use jam_store::StoreUrl;

use super::values::grace;

/// Whether the leader makes backups, and how.
#[derive(Clone, Debug, Args)]
pub struct BackupFlags {
    /// Where the leader puts backups with all songs: s3://BUCKET/PREFIX or file:///FOLDER; give all
    /// nodes the same
    #[arg(long, value_name = "URL")]
    pub backup_store: Option<StoreUrl>,
    /// How often the leader makes a backup
    #[arg(long, value_name = "1d|6h|30m", default_value = "6h", value_parser = grace)]
    pub backup_every: Duration,
    /// How many backups to keep; older ones are removed, with the songs that only they need
    #[arg(long, value_name = "N", default_value = "14")]
    pub backup_keep: NonZeroUsize,
}

/// The same, where backups are asked for.
#[derive(Clone, Debug)]
pub struct BackupSchedule {
    /// Where they go.
    pub store: StoreUrl,
    /// From one to the next.
    pub every: Duration,
    /// How many stay.
    pub keep: NonZeroUsize,
}

impl BackupFlags {
    pub(super) fn schedule(self) -> Option<BackupSchedule> {
        let (every, keep) = (self.backup_every, self.backup_keep);
        Some(BackupSchedule { store: self.backup_store?, every, keep })
    }
}
