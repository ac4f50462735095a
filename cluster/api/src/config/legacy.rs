//! Legacy mode: a node of the first release keeps its command line, which has only `--token-file`.
//!
//! The client token is then also the nodes' credential. Any listener could write to the log, so
//! there are no accounts.

use std::io;
use std::path::Path;

use jam_engine::time::saved::{Saved, Unusable};
use jam_proto::level::FeatureLevel;
use jam_world::{Disk, exists, replace_secret};

/// The last level without accounts. One node that stays here keeps them out of the whole cluster.
pub(super) const LEVEL_MAX: FeatureLevel = FeatureLevel::ORDERED;

/// The message that explains the mode, and how to end it.
pub(crate) const ADVICE: &str = "this node runs in legacy mode: the client token is also the nodes' credential, so claims, accounts \
    and newer cluster operations are refused. To end it, restart each node with --peer-token-file FILE --peer-token-optional \
    --insecure-listen, then again without --peer-token-optional";

/// The file in the data folder that records the mode. It holds [`ACTIVE`] or [`ENDED`].
const MARKER: &str = "legacy-mode";
const ACTIVE: &[u8] = b"active\n";
const ENDED: &[u8] = b"ended\n";
/// The first release wrote none of these, and later ones write some as soon as they run.
const LATER_FILES: [&str; 3] = ["clock.synced.json", "admin-token", "signing-key"];

/// Whether a node starts in legacy mode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LegacyMode {
    #[default]
    Off,
    Active,
    /// The node has peer credentials for the first time.
    Ending,
}

impl LegacyMode {
    /// Determines the mode from the data folder and the flags. Changes nothing.
    pub(super) fn of(
        disk: &dyn Disk,
        data: &Path,
        is_old_command_line: bool,
        has_peer_credentials: bool,
    ) -> io::Result<Self> {
        let applies = match read_marker(disk, &data.join(MARKER))? {
            Some(marker) => marker == ACTIVE,
            None => (is_old_command_line || has_peer_credentials) && is_first_release(disk, data),
        };
        Ok(match (applies, has_peer_credentials) {
            (false, _) => Self::Off,
            (true, false) => Self::Active,
            (true, true) => Self::Ending,
        })
    }

    /// Makes the decision durable. This must come before the node saves its clock, which identifies
    /// the first release.
    pub fn record(self, disk: &dyn Disk, data: &Path) -> io::Result<()> {
        match self {
            Self::Off => Ok(()),
            Self::Active => replace_secret(disk, &data.join(MARKER), ACTIVE),
            Self::Ending => replace_secret(disk, &data.join(MARKER), ENDED),
        }
    }
}

/// Fails with advice if the node of this data folder is in legacy mode.
pub fn refuse_legacy_mode(disk: &dyn Disk, data: &Path) -> io::Result<()> {
    match read_marker(disk, &data.join(MARKER))? {
        Some(marker) if marker == ACTIVE => Err(io::Error::other(ADVICE)),
        _ => Ok(()),
    }
}

/// Whether the data folder was last used by the first release. Later releases have the same format
/// number, but their saved clock has a header.
fn is_first_release(disk: &dyn Disk, data: &Path) -> bool {
    let clock = disk.read(&data.join("clock.json"));
    clock.is_ok_and(|clock| Saved::parse(&clock) == Err(Unusable::Headless))
        && LATER_FILES.iter().all(|name| matches!(exists(disk, &data.join(name)), Ok(false)))
}

/// Reads the marker file. A folder that can't be examined counts as having none, because opening
/// the folder later reports that error or waits for the disk.
fn read_marker(disk: &dyn Disk, marker: &Path) -> io::Result<Option<Vec<u8>>> {
    if !exists(disk, marker).unwrap_or(false) {
        return Ok(None);
    }
    disk.read(marker).map(Some)
}
