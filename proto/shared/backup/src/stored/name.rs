//! The name of a backup in a store, such as `2026-12-25T184230Z_5b915550_12_scheduled.jam`: time,
//! cluster, log index and maker.

use std::fmt;
use std::str::FromStr;
use std::time::{Duration, UNIX_EPOCH};

use jam_proto::wire::v1::BackupHead;

/// How much of the cluster id a name has. It is enough to distinguish the clusters of one store.
const CLUSTER_BYTES: usize = 4;

/// Who made a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Maker {
    /// An operator. Nothing removes such a backup.
    Manual,
    /// A cluster's leader, which also removes it.
    Scheduled,
}

/// The name of a backup. Names of one cluster sort by log index, because a node's clock may be
/// wrong.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BackupName {
    pub(super) cluster: String,
    index: u64,
    /// Seconds since 1970.
    pub taken_unix: i64,
    maker: Maker,
    pub(super) is_finished: bool,
}

impl BackupName {
    pub(super) fn of(head: &BackupHead, maker: Maker) -> Self {
        // humantime can't format a year after 9999.
        let taken_unix = head.taken_unix.clamp(0, u32::MAX.into());
        let cluster = short(&head.cluster_id);
        Self { cluster, index: head.index, taken_unix, maker, is_finished: true }
    }

    pub(super) fn unfinished(&self) -> Self {
        Self { is_finished: false, ..self.clone() }
    }

    /// Whether this is a finished, scheduled backup of that cluster.
    pub fn is_scheduled_by(&self, cluster_id: &[u8]) -> bool {
        self.is_finished && self.maker == Maker::Scheduled && self.is_of(cluster_id)
    }

    pub(super) fn is_of(&self, cluster_id: &[u8]) -> bool {
        self.cluster == short(cluster_id)
    }
}

fn short(cluster_id: &[u8]) -> String {
    hex::encode(&cluster_id[..CLUSTER_BYTES.min(cluster_id.len())])
}

impl fmt::Display for BackupName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let taken = UNIX_EPOCH + Duration::from_secs(self.taken_unix.unsigned_abs());
        // Some file systems allow no colon in a name.
        let taken = humantime::format_rfc3339_seconds(taken).to_string().replace(':', "");
        let maker = match self.maker {
            Maker::Manual => "manual",
            Maker::Scheduled => "scheduled",
        };
        let end = if self.is_finished { "" } else { ".part" };
        write!(out, "{taken}_{}_{}_{maker}.jam{end}", self.cluster, self.index)
    }
}

impl FromStr for BackupName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let name = parse(text).filter(|name| name.to_string() == text);
        name.ok_or_else(|| format!("'{text}' is not a name of a backup in a store; leave it out"))
    }
}

/// Parses `TIME_CLUSTER_INDEX_MAKER.jam`. Any text after `.jam` marks an unfinished backup.
fn parse(text: &str) -> Option<BackupName> {
    let (stem, end) = text.split_once(".jam")?;
    let [time, cluster, index, maker] = stem.split('_').collect::<Vec<_>>().try_into().ok()?;

    // Put back the colons of `2026-12-25T18:42:30Z`.
    let time = format!("{}:{}:{}", time.get(..13)?, time.get(13..15)?, time.get(15..)?);
    let taken = humantime::parse_rfc3339(&time).ok()?.duration_since(UNIX_EPOCH).ok()?;

    Some(BackupName {
        cluster: cluster.to_owned(),
        index: index.parse().ok()?,
        taken_unix: u32::try_from(taken.as_secs()).ok()?.into(),
        maker: if maker == "scheduled" { Maker::Scheduled } else { Maker::Manual },
        is_finished: end.is_empty(),
    })
}
