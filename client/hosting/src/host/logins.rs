//! Decides whether a recovery keeps logins, links and app passwords, and tracks the time after
//! which it may lack their revocations.

use std::convert::Infallible;
use std::fs;
use std::io::{IsTerminal, stdin};
use std::path::Path;
use std::time::Duration;

use jam_commands::people::invites;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::dates;
use jam_world::World;
use jam_world::system::sync_path;
use tokio::time::sleep;

use super::args::HostArgs;
use super::folder::{Folder, unusable};
use super::{prompt, quorum, swap};

/// Holds a cluster's id and a time in seconds since 1970. The node has every change that was
/// acknowledged before that time.
const SYNCED: &str = "synced";
/// Each record is a write to the disk, and an earlier time than necessary does no harm.
const RECORD_EVERY: Duration = Duration::from_secs(300);
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// In the node's folder. App passwords are derived from these keys, which are in neither the log
/// nor a backup.
const APP_KEYS: &str = "app-keys";

/// What a recovery does with logins, links and app passwords.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Logins {
    Keep,
    End,
    Ask,
}

impl Logins {
    pub fn of(args: &HostArgs) -> Self {
        if args.keep_logins {
            Self::Keep
        } else if args.yes || !stdin().is_terminal() {
            Self::End
        } else {
            Self::Ask
        }
    }

    /// The lines about logins in the list of a recovery's costs.
    pub fn cost(self, synced_unix: Option<i64>) -> String {
        match self {
            Self::Keep => format!(
                "- Logins, links, app passwords and API tokens are kept. {}\n  - Machines need new tokens.",
                risk(synced_unix)
            ),
            Self::End => "- Other devices must log in again. Guests need the new link, apps new passwords, and machines new tokens.\n  \
                          - Scripts and Home Assistant need new API tokens.\n  \
                          - Guests lose their names in the queue, the history and the recap.\n  \
                          - With --keep-logins, logins, links, app passwords, API tokens and guests stay."
                .to_owned(),
            Self::Ask => "- Machines need new tokens. The next question is whether to keep logins, links and app passwords.".to_owned(),
        }
    }

    /// Returns whether to keep the logins, and asks the user if necessary.
    pub async fn decide(self, synced_unix: Option<i64>) -> bool {
        if self != Self::Ask {
            return self == Self::Keep;
        }
        let question = format!(
            "If you end the logins, other devices must log in again, guests need the new link and lose their names, and apps need \
             new passwords or API tokens.\nIf you keep them, they go on working. {}\nKeep logins, links and app passwords?",
            risk(synced_unix)
        );
        prompt::agrees(&question).await
    }
}

fn risk(synced_unix: Option<i64>) -> String {
    let since = match synced_unix {
        Some(unix) => dates::minute(unix),
        None => "this machine last had a quorum, at an unknown time,".to_owned(),
    };
    format!(
        "A logout, ban or revocation since {since} may be missing here, and you would have to repeat it."
    )
}

/// The time up to which the node in the host's folder `data` is known to have every change of this
/// cluster.
pub(super) fn sync_time(data: &Path, cluster_id: &[u8]) -> Option<i64> {
    let text = fs::read_to_string(data.join(SYNCED)).ok()?;
    let (cluster, unix) = text.trim().split_once(' ')?;
    if cluster != hex::encode(cluster_id) {
        return None;
    }
    unix.parse().ok()
}

/// Keeps [`sync_time`] current while the party runs.
pub(super) async fn record_sync_time(admin: &Options, folder: &Folder) -> Infallible {
    let mut is_recorded = false;
    loop {
        let status = quorum::ready(admin).await;
        // A single machine never needs a recovery, so its disk may rest.
        let running = status.nodes.iter().filter(|node| node.alive).count();
        if !is_recorded || running > 1 {
            match record(admin, folder, &status.cluster_id).await {
                Ok(()) => is_recorded = true,
                Err(failure) => tracing::debug!(%failure, "could not record the time of a quorum"),
            }
        }

        sleep(if is_recorded { RECORD_EVERY } else { RETRY_PAUSE }).await;
    }
}

async fn record(admin: &Options, folder: &Folder, cluster_id: &[u8]) -> Result<(), Failure> {
    let now_unix = World::real().clock.unix_secs();
    // The node answers this only after it has caught up with the leader.
    invites::list_open(admin).await?;
    folder.write(SYNCED, &format!("{} {now_unix}", hex::encode(cluster_id)))
}

/// Copies the keys of app passwords to the `new` node's folder, if the current node has any.
pub(super) fn copy_app_keys(folder: &Folder, new: &Path) -> Result<(), Failure> {
    let copy = new.join(APP_KEYS);
    let copied = fs::copy(folder.node().join(APP_KEYS), &copy)
        .and_then(|_| sync_path(&copy))
        .and_then(|()| sync_path(new));
    swap::unless_missing(copied).map_err(|error| unusable(&folder.path, error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_recorded_time_counts_only_for_its_own_cluster() {
        let data = tempfile::tempdir().expect("a folder");
        assert_eq!(sync_time(data.path(), &[0xab]), None);
        for (text, time) in [("ab 1700\n", Some(1700)), ("cd 1700\n", None), ("ab soon", None)] {
            fs::write(data.path().join(SYNCED), text).expect("a file");
            assert_eq!(sync_time(data.path(), &[0xab]), time, "{text}");
        }
    }

    #[test]
    fn keeping_logins_warns_since_when_revocations_may_be_missing() {
        let unix = 1_800_000_000;
        assert!(Logins::Keep.cost(Some(unix)).contains(&dates::minute(unix)));
        assert!(Logins::Keep.cost(None).contains("unknown time"));
    }
}
