//! What a data folder remembers about its second folder.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_world::{World, replace_secret};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::cluster::backup::encryption::{PublicKey, STORE_REFUSAL};
use crate::host::args::HostArgs;
use crate::host::banner;
use crate::host::folder::unusable;

/// In the data folder. The node reads it for the operator's page.
const FILE: &str = "second-folder.json";

/// The settings, which later runs keep, and how the last copy went.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct SecondFolder {
    pub folder: Option<PathBuf>,
    /// The last `--backup-folder` was `none`.
    pub is_declined: bool,
    pub encrypt_to: Option<String>,
    /// The last `--encrypt-to` was `none`.
    pub is_plain_chosen: bool,
    pub copied_unix: Option<i64>,
    pub problem: Option<String>,
    pub has_warned_of_password: bool,
}

/// Refuses a wrong `--encrypt-to` before anything starts.
pub(in crate::host) fn check_key(args: &HostArgs) -> Result<(), Failure> {
    let has_store = std::env::var_os("JAM_BACKUP_STORE").is_some_and(|store| !store.is_empty());
    match PublicKey::parse(args.encrypt_to.as_deref())? {
        Some(_) if has_store => {
            Err(Failure::Usage(format!("JAM_BACKUP_STORE is set, and {STORE_REFUSAL}")))
        }
        _ => Ok(()),
    }
}

/// Saves the flags, if any were given. Each keeps its last value otherwise, so a new folder stays
/// encrypted.
pub(in crate::host) async fn configure(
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
    let is_declined = args.backup_folder.as_ref().map_or(saved.is_declined, |_| folder.is_none());
    let encrypt_to =
        args.encrypt_to.clone().or_else(|| saved.encrypt_to.clone()).filter(|key| key != "none");
    let is_plain_chosen =
        args.encrypt_to.as_ref().map_or(saved.is_plain_chosen, |key| key == "none");

    if folder.is_none() && args.encrypt_to.is_some() && encrypt_to.is_some() {
        let text = "No backup is encrypted yet: --encrypt-to applies to the copies in --backup-folder DIR.";
        banner::notice(local, "unencrypted", text).await;
    }

    if folder == saved.folder && encrypt_to == saved.encrypt_to {
        return SecondFolder { is_declined, is_plain_chosen, ..saved }.write(data);
    }

    if encrypt_to.is_some() {
        warn_of_plain_copies(local, &saved).await;
    }
    SecondFolder { folder, is_declined, encrypt_to, is_plain_chosen, ..SecondFolder::default() }
        .write(data)
}

/// Goes on encrypting to the key of a restored backup, unless this data folder has its own choice.
pub(in crate::host) async fn inherit_key(
    typed: &Options,
    data: &Path,
    key: &str,
) -> Result<(), Failure> {
    let saved = SecondFolder::read(data)?;
    if saved.has_chosen_encryption() {
        return Ok(());
    }

    SecondFolder { encrypt_to: Some(key.to_owned()), ..saved.choices() }.write(data)?;

    let text = "Copies in --backup-folder will be encrypted to the same key as this backup. \
                `--encrypt-to KEY` changes the key, and `--encrypt-to none` stops encrypting.";
    banner::event(typed, "encrypted", text, json!({"key": key})).await;
    warn_of_plain_copies(typed, &saved).await;
    Ok(())
}

/// Warns that earlier copies are not encrypted. Call this when a key is set.
async fn warn_of_plain_copies(options: &Options, before: &SecondFolder) {
    if let Some(earlier) = &before.folder
        && before.copied_unix.is_some()
        && before.encrypt_to.is_none()
    {
        let text = format!(
            "The earlier copies in {} are not encrypted. Delete their subfolders once the new copies are there.",
            text::path(earlier)
        );
        banner::notice(options, "unencrypted", &text).await;
    }
}

pub(super) fn cannot_copy(folder: &Path, error: io::Error) -> Failure {
    Failure::local(format!("can't copy to {}", text::path(folder)), error)
}

impl SecondFolder {
    /// Whether the user has named a folder, or `none`.
    pub fn has_chosen_folder(&self) -> bool {
        self.folder.is_some() || self.is_declined
    }

    /// Whether the user has named a key, or `none`.
    pub fn has_chosen_encryption(&self) -> bool {
        self.encrypt_to.is_some() || self.is_plain_chosen
    }

    /// The settings, without the outcome of any copy.
    pub fn choices(&self) -> Self {
        Self { copied_unix: None, problem: None, has_warned_of_password: false, ..self.clone() }
    }

    pub fn read(data: &Path) -> Result<Self, Failure> {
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

    pub fn write(&self, data: &Path) -> Result<(), Failure> {
        let bytes = serde_json::to_vec(self).map_err(|error| unusable(data, error.into()))?;
        replace_secret(World::real().disk.as_ref(), &data.join(FILE), &bytes)
            .map_err(|error| unusable(data, error))
    }
}
