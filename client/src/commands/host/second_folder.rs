//! `--backup-folder`: copies of the automatic backups on another disk. A disk that is missing or hangs holds up nothing else.

mod mirror;

use std::convert::Infallible;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use jam_world::{World, replace_secret};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::Notify;
use tokio::time::timeout;

use self::mirror::Mirror;
use super::folder::{self, BACKUPS, unusable};
use super::{backup_thread, banner};
use crate::cli::{HostArgs, Options};
use crate::commands::cluster::backup::encryption::{PublicKey, STORE_REFUSAL};
use crate::error::Failure;
use crate::print::text;

/// In the data folder. The node reads it for the operator's page.
const FILE: &str = "second-folder.json";
const RETRY_PAUSE: Duration = Duration::from_secs(5 * 60);

/// The copy at the exit may begin while the thread of an earlier one still runs.
static COPYING: Mutex<()> = Mutex::new(());

/// The settings, which later runs keep, and how the last copy went.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct SecondFolder {
    folder: Option<PathBuf>,
    encrypt_to: Option<String>,
    copied_unix: Option<i64>,
    problem: Option<String>,
}

/// Refuses a wrong `--encrypt-to` before anything starts.
pub(super) fn check_key(args: &HostArgs) -> Result<(), Failure> {
    let has_store = std::env::var_os("JAM_BACKUP_STORE").is_some_and(|it| !it.is_empty());
    match PublicKey::parse(args.encrypt_to.as_deref())? {
        Some(_) if has_store => {
            Err(Failure::Usage(format!("JAM_BACKUP_STORE is set, and {STORE_REFUSAL}")))
        }
        _ => Ok(()),
    }
}

/// Saves the flags, if any were given. Each keeps its last value otherwise, so a new folder stays encrypted.
pub(super) async fn configure(
    local: &Options,
    args: &HostArgs,
    data: &Path,
) -> Result<(), Failure> {
    if args.backup_folder.is_none() && args.encrypt_to.is_none() {
        return Ok(());
    }
    let saved = SecondFolder::read(data)?;
    let folder = match &args.backup_folder {
        None => saved.folder.clone(),
        Some(given) if given.as_os_str() == "none" => None,
        Some(given) => Some(std::path::absolute(given).map_err(|error| cannot_copy(given, error))?),
    };
    let encrypt_to =
        args.encrypt_to.clone().or_else(|| saved.encrypt_to.clone()).filter(|it| it != "none");
    if folder.is_none() && args.encrypt_to.is_some() && encrypt_to.is_some() {
        let text = "No backup is encrypted yet: --encrypt-to applies to the copies in --backup-folder DIR.";
        banner::notice(local, "unencrypted", text).await;
    }
    if folder == saved.folder && encrypt_to == saved.encrypt_to {
        return Ok(());
    }
    if let Some(earlier) = saved.folder.filter(|_| saved.copied_unix.is_some())
        && saved.encrypt_to.is_none()
        && encrypt_to.is_some()
    {
        let text = format!(
            "The earlier copies in {} are not encrypted. Delete their subfolders once the new copies are there.",
            text::path(&earlier)
        );
        banner::notice(local, "unencrypted", &text).await;
    }
    SecondFolder { folder, encrypt_to, ..SecondFolder::default() }.write(data)
}

/// Copies the backups of `cluster` whenever one was `written`, and retries after a failure.
pub(super) async fn run(
    admin: &Options,
    data: &Path,
    cluster: &str,
    written: &Notify,
) -> Infallible {
    let mut reported = String::new();
    written.notified().await;
    loop {
        let outcome = copy(data, cluster).await;
        let message = match &outcome {
            Ok(None) => String::new(),
            Ok(Some(folder)) => format!("The backups are copied to {}", text::path(folder)),
            Err(failure) => format!("The backups are only on this disk: {failure}"),
        };
        match &outcome {
            _ if message == reported => {}
            Ok(None) => {}
            Ok(Some(folder)) => {
                let fields = json!({"folder": text::path(folder)});
                banner::event(admin, "backup_copied", &message, fields).await;
            }
            Err(_) => banner::notice(admin, "no_backup", &message).await,
        }
        reported = message;
        match outcome {
            Ok(_) => written.notified().await,
            // Either way it is time to try again.
            Err(_) => _ = timeout(RETRY_PAUSE, written.notified()).await,
        }
    }
}

/// Returns the folder with the copies. `None`: there is no second folder.
pub(super) async fn copy(data: &Path, cluster: &str) -> Result<Option<PathBuf>, Failure> {
    let data = data.to_owned();
    let cluster = cluster.to_owned();
    backup_thread::on_thread(move || {
        let _turn = COPYING.lock().unwrap_or_else(PoisonError::into_inner);
        let mut second = SecondFolder::read(&data)?;
        let Some(root) = second.folder.clone() else { return Ok(None) };
        // Several machines and clusters may share the second folder, and each deletes only in its own part.
        let machine = folder::read_state(&data)?.unwrap_or_default().name;
        let mut name = format!("{machine}-{cluster}");
        // A backup must not share songs that were encrypted to an earlier key.
        if let Some(key) = &second.encrypt_to {
            name += &format!("-{}", &blake3::hash(key.as_bytes()).to_hex()[..8]);
        }
        let mirror = Mirror {
            from: data.join(BACKUPS),
            to: root.join(name),
            suffix: format!("-{cluster}.jam"),
            key: PublicKey::parse(second.encrypt_to.as_deref())?,
        };
        let outcome = mirror.update().map_err(|error| cannot_copy(&root, error));
        second.problem = outcome.as_ref().err().map(ToString::to_string);
        if outcome.is_ok() {
            second.copied_unix = Some(World::real().clock.unix_secs());
        }
        second.write(&data)?;
        outcome.map(|()| Some(mirror.to))
    })
    .await
}

fn cannot_copy(folder: &Path, error: io::Error) -> Failure {
    Failure::local(format!("can't copy to {}", text::path(folder)), error)
}

impl SecondFolder {
    fn read(data: &Path) -> Result<Self, Failure> {
        let file = data.join(FILE);
        match fs::read(&file) {
            Ok(bytes) => serde_json::from_slice(&bytes).map_err(|error| {
                let what = format!(
                    "{} is damaged; delete it, and give --backup-folder and any --encrypt-to again",
                    text::path(&file)
                );
                Failure::local(what, error.into())
            }),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Self::default()),
            Err(error) => Err(unusable(data, error)),
        }
    }

    fn write(&self, data: &Path) -> Result<(), Failure> {
        let bytes = serde_json::to_vec(self).map_err(|error| unusable(data, error.into()))?;
        replace_secret(World::real().disk.as_ref(), &data.join(FILE), &bytes)
            .map_err(|error| unusable(data, error))
    }
}
