//! Carries the second folder and its key into another data folder of this machine.
//!
//! A party moves there when this machine joins a friend's recovery of it, or restores one that it
//! had joined. The host's account keeps its id through both, and no other party has that id.

use std::path::{Path, PathBuf};

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::text;

use super::settings::SecondFolder;
use crate::host::folder::{Folder, read_state};
use crate::host::{banner, defaults};

/// Takes over what this data folder has not chosen itself. Call this once the host has logged in.
pub(in crate::host) async fn inherit(options: &Options, folder: &Folder) {
    let others = defaults::neighbors(options, folder);
    match take_over(&folder.path, &folder.state().person, &others) {
        Ok(None) => {}
        Ok(Some(settings)) => banner::notice(options, "backup_folder", &describe(&settings)).await,
        Err(failure) => {
            let text = format!("Can't take over this party's earlier --backup-folder: {failure}");
            banner::notice(options, "no_backup", &text).await;
        }
    }
}

/// Returns the settings of `data` if they have changed.
fn take_over(
    data: &Path,
    host: &[u8],
    others: &[PathBuf],
) -> Result<Option<SecondFolder>, Failure> {
    let Some(earlier) = last_used(data, host, others)? else { return Ok(None) };
    let saved = SecondFolder::read(data)?;

    let mut settings = saved.choices();
    if !saved.has_chosen_folder() {
        settings.folder = earlier.folder;
    }
    if !saved.has_chosen_encryption() {
        settings.encrypt_to = earlier.encrypt_to;
        settings.is_plain_chosen = earlier.is_plain_chosen;
    }
    if settings == saved.choices() {
        return Ok(None);
    }

    settings.write(data)?;
    Ok(Some(settings).filter(|settings| settings.folder.is_some()))
}

/// The settings that the host's party last copied with in another data folder.
fn last_used(
    data: &Path,
    host: &[u8],
    others: &[PathBuf],
) -> Result<Option<SecondFolder>, Failure> {
    // A damaged state is reported when its own folder is opened.
    let has_same_host =
        |other: &Path| read_state(other).ok().flatten().is_some_and(|state| state.person == host);

    let mut found = Vec::new();
    for other in others.iter().filter(|other| *other != data && has_same_host(other)) {
        found.push(SecondFolder::read(other)?);
    }
    found.retain(|settings| settings.folder.is_some());
    Ok(found.into_iter().max_by_key(|settings| settings.copied_unix))
}

fn describe(settings: &SecondFolder) -> String {
    let folder = settings.folder.as_deref().map(text::path).unwrap_or_default();
    let how = if settings.encrypt_to.is_some() { "encrypted and copied" } else { "copied" };
    format!(
        "This party's backups are {how} to {folder}, with the settings that it had on this machine \
         before. `--backup-folder none` ends that."
    )
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const ANN: &[u8] = &[1];

    fn data_folder(home: &Path, name: &str, person: &[u8], settings: &SecondFolder) -> PathBuf {
        let data = home.join(name);
        fs::create_dir(&data).expect("a folder");
        let state = format!(r#"{{"person":"{}"}}"#, hex::encode(person));
        fs::write(data.join("host.json"), state).expect("a state");
        settings.write(&data).expect("saved");
        data
    }

    fn copying_to(folder: &str, copied_unix: i64) -> SecondFolder {
        SecondFolder {
            folder: Some(folder.into()),
            encrypt_to: Some(format!("the key of {folder}")),
            copied_unix: Some(copied_unix),
            ..SecondFolder::default()
        }
    }

    /// The settings that a data folder of Ann's ends up with.
    fn inherited(own: &SecondFolder) -> SecondFolder {
        let home = tempfile::tempdir().expect("a folder");
        let others = [
            data_folder(home.path(), "oldest", ANN, &copying_to("stick", 1)),
            data_folder(home.path(), "before", ANN, &copying_to("usb", 2)),
            data_folder(home.path(), "unrelated", &[2], &copying_to("nas", 3)),
        ];
        let data = data_folder(home.path(), "now", ANN, own);

        take_over(&data, ANN, &others).expect("taken over");
        assert!(take_over(&data, ANN, &others).expect("repeated").is_none());
        SecondFolder::read(&data).expect("the settings")
    }

    #[test]
    fn the_last_folder_and_key_of_the_same_party_are_taken_over() {
        assert!(inherited(&SecondFolder::default()) == copying_to("usb", 2).choices());
    }

    #[test]
    fn what_the_user_has_chosen_since_stays() {
        let moved = inherited(&SecondFolder { folder: Some("new".into()), ..Default::default() });
        assert_eq!(moved.folder, Some("new".into()));
        assert_eq!(moved.encrypt_to.as_deref(), Some("the key of usb"));

        let plain = inherited(&SecondFolder { is_plain_chosen: true, ..Default::default() });
        assert_eq!((plain.folder, plain.encrypt_to), (Some("usb".into()), None));

        let declined = inherited(&SecondFolder { is_declined: true, ..Default::default() });
        assert_eq!(declined.folder, None);
    }
}
