//! `--backup-folder`: copies of the automatic backups on another disk. A disk that is missing or
//! hangs holds up nothing else.

mod inheritance;
mod mirror;
mod settings;

use std::convert::Infallible;
use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::LocalBoxFuture;
use indicatif::ProgressBar;
use jam_fetch::Url;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_world::World;
use serde_json::json;
use tokio::sync::Notify;
use tokio::time::timeout;

pub(super) use self::inheritance::inherit;
use self::mirror::Mirror;
use self::settings::{SecondFolder, cannot_copy};
pub(super) use self::settings::{check_key, configure, inherit_key};
use super::backup_thread::on_thread;
use super::banner;
use super::folder::{self, BACKUPS};
use crate::cluster::backup::encryption::PublicKey;
use crate::cluster::backup::listing::has_encrypted_backups;

const RETRY_PAUSE: Duration = Duration::from_secs(5 * 60);

/// The folder with the copies, or `None` if there is nothing to copy or no second folder.
pub(super) type Copied = Result<Option<PathBuf>, Failure>;

/// Makes the copies of one run of `jam host`.
pub(super) struct Copier {
    pub data: PathBuf,
    /// The start of the cluster's id, in hex, once the node has reported it.
    pub cluster: OnceLock<String>,
    /// Counts the bytes of the running copy. The bar is hidden unless somebody waits for the copy.
    pub progress: ProgressBar,
    /// The copy at the exit may begin while the thread of an earlier one still runs.
    copying: Mutex<()>,
    /// A station's password was copied unencrypted, and the user has not been told yet.
    has_exposed_password: AtomicBool,
}

/// Copies the backups whenever one was `written`, and retries after a failure. It notifies
/// `outcome_changed` when a copy has ended differently from the one before.
pub(super) async fn run(
    admin: &Options,
    copier: &Arc<Copier>,
    written: &Notify,
    outcome_changed: &Notify,
) -> Infallible {
    let mut reported = String::new();
    written.notified().await;
    loop {
        let outcome = copier.start().await;
        copier.warn_of_password(admin).await;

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
            Err(failure) if failure.code() == ErrorCode::NotConfirmed => {
                banner::notice(admin, "unencrypted", &message).await;
            }
            Err(_) => banner::notice(admin, "no_backup", &message).await,
        }
        if message != reported {
            outcome_changed.notify_one();
        }
        reported = message;

        match outcome {
            Ok(_) => written.notified().await,
            Err(_) => {
                // After a new backup or a timeout alike, it is time to try again.
                let _ = timeout(RETRY_PAUSE, written.notified()).await;
            }
        }
    }
}

impl Copier {
    pub fn new(data: &Path) -> Arc<Self> {
        Arc::new(Self {
            data: data.to_owned(),
            cluster: OnceLock::new(),
            progress: ProgressBar::hidden(),
            copying: Mutex::new(()),
            has_exposed_password: AtomicBool::new(false),
        })
    }

    /// Whether this run has a second folder. Settings that can't be read may name one.
    pub fn has_work(&self) -> bool {
        let has_none =
            SecondFolder::read(&self.data).is_ok_and(|settings| settings.folder.is_none());
        self.cluster.get().is_some() && !has_none
    }

    /// Starts a copy, which runs whether or not the result is awaited.
    pub fn start(self: &Arc<Self>) -> LocalBoxFuture<'static, Copied> {
        let copier = Arc::clone(self);
        on_thread(move || copier.copy()).boxed_local()
    }

    /// Runs `work` on the second folder, if there is one, while no copy runs. This blocks.
    pub fn with_second_folder(&self, work: impl FnOnce(&Path)) -> Result<(), Failure> {
        let _copying = self.copying.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(root) = SecondFolder::read(&self.data)?.folder {
            work(&root);
        }
        Ok(())
    }

    pub async fn warn_of_password(&self, options: &Options) {
        if self.has_exposed_password.swap(false, Ordering::Relaxed) {
            let text = "The copies in the second folder are not encrypted, and hold the password \
                        in a station's address. To encrypt them, give --encrypt-to a public key \
                        from `age-keygen`.";
            banner::notice(options, "unencrypted", text).await;
        }
    }

    /// Updates the second folder, and records the outcome in its settings. This blocks.
    fn copy(&self) -> Copied {
        let _copying = self.copying.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(cluster) = self.cluster.get() else { return Ok(None) };
        let saved = SecondFolder::read(&self.data)?;
        let mut second = saved.clone();
        let Some(root) = second.folder.clone() else { return Ok(None) };
        let mirror = self.mirror(&root, cluster, second.encrypt_to.as_deref())?;

        let fresh = mirror.due_backups();
        let outcome = expect_no_downgrade(&second, &root)
            .and_then(|()| mirror.update().map_err(|error| cannot_copy(&root, error)));
        second.problem = outcome.as_ref().err().map(ToString::to_string);
        if outcome.is_ok() {
            second.copied_unix = Some(World::real().clock.unix_secs());
        }

        // Even a copy that has failed may have written some of the fresh backups.
        let may_expose = mirror.key.is_none() && !second.has_warned_of_password;
        if may_expose
            && mirror.to.is_dir()
            && fresh.iter().any(|backup| has_station_password(backup))
        {
            second.has_warned_of_password = true;
            self.has_exposed_password.store(true, Ordering::Relaxed);
        }

        // Retries for a missing disk must not keep the local disk awake.
        if second != saved {
            second.write(&self.data)?;
        }
        outcome.map(|()| Some(mirror.to))
    }

    /// The mirror from this machine's backups to its own subfolder of `root`, which is named after
    /// the machine, the cluster and the key.
    fn mirror(&self, root: &Path, cluster: &str, key: Option<&str>) -> Result<Mirror, Failure> {
        // Several machines and clusters may share the second folder, and each deletes only in its
        // own part.
        let machine = folder::read_state(&self.data)?.unwrap_or_default().name;
        let mut name = format!("{machine}-{cluster}");
        // A backup must not share songs that were encrypted to an earlier key.
        if let Some(key) = key {
            name += &format!("-{}", &blake3::hash(key.as_bytes()).to_hex()[..8]);
        }

        Ok(Mirror {
            from: self.data.join(BACKUPS),
            to: root.join(name),
            suffix: format!("-{cluster}.jam"),
            key: PublicKey::parse(key)?,
            progress: self.progress.clone(),
        })
    }
}

/// Refuses a plain copy beside encrypted ones, unless the user has asked for that. Another machine
/// may begin to encrypt at any time.
fn expect_no_downgrade(second: &SecondFolder, root: &Path) -> Result<(), Failure> {
    if second.has_chosen_encryption() || !has_encrypted_backups(root) {
        return Ok(());
    }
    let why = format!(
        "{} holds encrypted backups, and the new ones would be unencrypted; start again with \
         `--encrypt-to KEY`, or with `--encrypt-to none` to allow that",
        text::path(root)
    );
    Err(Failure::refused(ErrorCode::NotConfirmed, why))
}

/// A backup that can't be read counts as having none.
fn has_station_password(backup: &Path) -> bool {
    let Ok(file) = File::open(backup) else { return false };
    let Ok(state) = jam_backup::read_state(BufReader::new(file), backup) else { return false };
    let lists = state.shard.to_wire().stations;
    let mut stations = lists.iter().flat_map(|list| &list.stations);
    stations.any(|station| Url::parse(&station.url).is_ok_and(|url| url.password().is_some()))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use jam_backup::{State, Writer};
    use jam_proto::level::FeatureLevel;
    use jam_proto::shard::Shard;
    use jam_proto::wire::log::v1::{SavedStation, SavedStations};
    use jam_proto::wire::v1::BackupHead;

    use super::*;
    use crate::cluster::backup::encryption::test_keys::PUBLIC;

    /// A new data folder, which copies to `disk` beside it.
    fn machine(home: &Path, name: &str, settings: SecondFolder) -> Arc<Copier> {
        let data = home.join(name);
        let disk = home.join("disk");
        for folder in [&data.join(BACKUPS), &disk] {
            fs::create_dir_all(folder).expect("a folder");
        }
        SecondFolder { folder: Some(disk), ..settings }.write(&data).expect("saved");

        let copier = Copier::new(&data);
        copier.cluster.get_or_init(|| name.to_owned());
        back_up(&copier, "http://radio.example/open");
        copier
    }

    /// Writes a backup with one saved station.
    fn back_up(copier: &Copier, url: &str) {
        let station = SavedStation { id: 1, url: url.to_owned(), ..Default::default() };
        let list = SavedStations { owner: "ann".to_owned(), last_id: 1, stations: vec![station] };
        let mut snapshot = Shard::default().to_wire();
        snapshot.level = FeatureLevel::LIVE.0;
        snapshot.stations = vec![list];
        let shard = Shard::from_wire(&snapshot).expect("a state");

        let name = format!("latest-{}.jam", copier.cluster.get().expect("a cluster"));
        let head = BackupHead { cluster_id: vec![1; 16], ..BackupHead::default() };
        let writer = Writer::open(&copier.data.join(BACKUPS).join(name)).expect("a writer");
        writer.finish(State::of(head, shard)).expect("a backup");
    }

    fn encrypted() -> SecondFolder {
        SecondFolder { encrypt_to: Some(PUBLIC.to_owned()), ..SecondFolder::default() }
    }

    #[test]
    fn plain_copies_are_written_beside_encrypted_ones_only_on_request() {
        let home = tempfile::tempdir().expect("a folder");
        let earlier = machine(home.path(), "earlier", SecondFolder::default());
        earlier.copy().expect("copied");
        machine(home.path(), "old", encrypted()).copy().expect("copied");

        let refusal = machine(home.path(), "new", SecondFolder::default()).copy();
        assert!(refusal.is_err_and(|it| it.to_string().contains("--encrypt-to none")));
        assert_eq!(fs::read_dir(home.path().join("disk")).expect("a folder").count(), 2);

        let chosen = SecondFolder { is_plain_chosen: true, ..SecondFolder::default() };
        machine(home.path(), "new", chosen).copy().expect("it was asked for");

        let stopped = earlier.copy();
        assert!(stopped.is_err_and(|it| it.to_string().contains("--encrypt-to KEY")));
        assert!(SecondFolder::read(&earlier.data).expect("the settings").problem.is_some());
    }

    #[test]
    fn a_retry_for_a_missing_disk_writes_nothing() {
        let home = tempfile::tempdir().expect("a folder");
        let copier = machine(home.path(), "host", SecondFolder::default());
        fs::remove_dir(home.path().join("disk")).expect("removed");
        assert!(copier.copy().is_err());
        let file = copier.data.join("second-folder.json");
        let marked = fs::read_to_string(&file).expect("the settings") + "  ";
        fs::write(&file, &marked).expect("written");

        assert!(copier.copy().is_err());

        assert_eq!(fs::read_to_string(&file).expect("the settings"), marked);
    }

    #[test]
    fn a_stations_password_in_a_plain_copy_is_reported_once() {
        const PRIVATE: &str = "http://dj:secret@radio.example/jazz";
        let home = tempfile::tempdir().expect("a folder");
        let reports = |copier: &Copier| {
            copier.copy().expect("copied");
            copier.has_exposed_password.swap(false, Ordering::Relaxed)
        };

        let plain = machine(home.path(), "plain", SecondFolder::default());
        assert!(!reports(&plain));
        back_up(&plain, PRIVATE);
        assert!(reports(&plain));
        assert!(!reports(&plain));

        let safe = machine(home.path(), "safe", encrypted());
        back_up(&safe, PRIVATE);
        assert!(!reports(&safe));
    }
}
