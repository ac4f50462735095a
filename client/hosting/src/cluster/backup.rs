//! `jam cluster backup`, `backup check` and `restore`.

pub mod args;
pub(crate) mod attachments;
pub(crate) mod choice;
mod encrypted_file;
pub(crate) mod encryption;
pub(crate) mod listing;
pub(crate) mod unfinished;

use std::path::Path;

use jam_backup::{BackupName, BackupStore, Contents, Maker, State, Writer};
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::text::{self, count};
use jam_proto::error_code::ErrorCode;
use jam_proto::people::Kind;
use jam_proto::wire::v1::{BackupStateRequest, NoteBackupRequest};
use jam_world::system;
use serde_json::{Value, json};

use self::args::{BackupArgs, BackupPlace, BackupVerb};
use self::encryption::{PublicKey, SecretKeys, is_encrypted};
use super::download;

pub(super) async fn run(
    options: &Options,
    args: BackupArgs,
    output: Output,
) -> Result<(), Failure> {
    match (args.verb, args.to) {
        (Some(BackupVerb::Check { backup, identity }), _) => {
            check(&backup, &SecretKeys::read(identity.as_deref())?, output).await
        }
        (None, Some(to)) => {
            let key = PublicKey::parse(args.encrypt_to.as_deref())?;
            back_up(options, &to, args.songs, key.as_ref(), output).await
        }
        (None, None) => Err(Failure::Usage("give a destination for the backup".to_owned())),
    }
}

/// Verifies a backup in a file, a folder or a store, and prints what it holds.
async fn check(backup: &BackupPlace, keys: &SecretKeys, output: Output) -> Result<(), Failure> {
    let (path, contents) = match backup {
        BackupPlace::Path(path) if is_encrypted(path) => {
            (path.clone(), jam_backup::check_from(keys.open(path)?, path)?)
        }
        BackupPlace::Path(path) => (path.clone(), jam_backup::check(path)?),
        BackupPlace::Store(url, name) => {
            let store = BackupStore::open(url)?;
            let latest = store.latest_per_cluster().await?;
            if name.is_none() && latest.len() > 1 {
                let list = list(&store, &latest).await;
                output.remark(&format!(
                    "the store has backups of several clusters; checking the last of these:{list}"
                ));
            }
            let name = store.find(name.as_ref()).await?;
            (store.url_of(&name), store.check(&name).await?)
        }
    };

    show(&contents, Some(&path), &format!("{} is intact.", path.display()), output);
    Ok(())
}

/// Downloads the cluster's state, and with `with_songs` its songs, and writes them to `to`. It then
/// notifies the node, whose metrics show the last backup.
async fn back_up(
    options: &Options,
    to: &BackupPlace,
    with_songs: bool,
    key: Option<&PublicKey>,
    output: Output,
) -> Result<(), Failure> {
    if let BackupPlace::Store(url, Some(_)) = to {
        return Err(Failure::Usage(format!("a store names its backups itself; write to {url}")));
    }
    if key.is_some() {
        encrypted_file::expect_new_file(to)?;
    }

    let mut cluster = options.find_for_operator().await?;
    let state = download::state(&mut cluster, BackupStateRequest { whole_log: false }).await?;
    let (path, contents) = match (to, key) {
        (BackupPlace::Path(path), Some(key)) => {
            let written =
                encrypted_file::write(options, &mut cluster, state, with_songs, key, path);
            (path.clone(), Box::pin(written).await?)
        }
        (BackupPlace::Path(path), None) => {
            let mut writer = Writer::open_for(path, &state)?;
            if with_songs {
                let lacking = download::songs(options, &mut cluster, &state, &mut writer).await?;
                expect_none_lacking(attachments::count_required(&state, &lacking))?;
            }
            (path.clone(), writer.finish(state)?)
        }

        (BackupPlace::Store(url, _), _) => {
            let store = BackupStore::open(url)?;
            let mut upload = store.begin(state, with_songs, Maker::Manual).await?;
            let sent = if with_songs {
                download::songs_to_store(options, &mut cluster, &mut upload).await
            } else {
                Ok(0)
            };
            let (name, contents) = upload.finish(sent.and_then(expect_none_lacking)).await?;
            (store.url_of(&name), contents)
        }
    };

    cluster.extend(options.deadline);
    let noted = cluster.ask("the backup notification", async |client, _| {
        client.cluster().note_backup(NoteBackupRequest {}).await
    });
    if let Err(failure) = noted.await {
        output.remark(&format!("the node's metrics don't show this backup: {failure}"));
    }

    let mut conclusion = format!("{} is written.", path.display());
    if needs_feed_keys(&contents) {
        conclusion += "\nTo restore podcast subscriptions and stations with passwords, you also need the file `feed-keys` from a node's data folder. Save it once, and again after you remove a machine.";
    }
    show(&contents, Some(&path), &conclusion, output);
    Ok(())
}

/// Fails if the backup lacks any required song file.
fn expect_none_lacking(lacking: usize) -> Result<(), Failure> {
    if lacking == 0 {
        return Ok(());
    }
    let message = format!(
        "no node provided {} of songs, so the backup was not finished; see `jam cluster check`, and run the same command again",
        count(lacking, "file")
    );
    Err(Failure::refused(ErrorCode::TrackGone, message))
}

pub(super) async fn restore(
    backup: &BackupPlace,
    data: &Path,
    identity: Option<&Path>,
    output: Output,
) -> Result<(), Failure> {
    let keys = SecretKeys::read(identity)?;
    let choice = choice::choose(backup, &keys)?;
    for warning in &choice.warnings {
        output.warn(warning);
    }

    let contents = unpack(&choice.place, data, &keys).await?;
    show_restored(&contents, data, output);
    Ok(())
}

/// Verifies a backup, and copies it into an empty data folder.
pub(crate) async fn unpack(
    backup: &BackupPlace,
    data: &Path,
    keys: &SecretKeys,
) -> Result<Contents, Failure> {
    Ok(match backup {
        BackupPlace::Path(path) => unpack_path(path, data, keys)?,
        BackupPlace::Store(url, name) => {
            let store = BackupStore::open(url)?;
            let name = match name {
                Some(name) => store.find(Some(name)).await?,
                None => unambiguous_latest(&store).await?,
            };
            store.restore(&name, data).await?
        }
    })
}

fn unpack_path(path: &Path, data: &Path, keys: &SecretKeys) -> Result<Contents, Failure> {
    let mut contents = if is_encrypted(path) {
        jam_backup::restore_from(keys.open(path)?, path, data)?
    } else {
        jam_backup::restore(path, data)?
    };

    if let Err(failure) = attachments::restore_songs(path, data, keys, &mut contents) {
        // Without its seed, no node starts from the folder, and the restore can be repeated. The
        // failure of the restore is the one to report.
        let _ = std::fs::remove_file(data.join(jam_backup::SEED));
        return Err(failure);
    }

    // Another machine's files must not fail the restore, which counts the songs that it lacks.
    for other in choice::of_other_machines(path, keys) {
        if let Err(failure) = attachments::restore_songs(&other.file, data, keys, &mut contents) {
            tracing::warn!(%failure, "could not take songs from another machine's backup");
        }
    }
    Ok(contents)
}

/// The latest backup in a store, unless it may be that of a node which restarted on an empty disk.
async fn unambiguous_latest(store: &BackupStore) -> Result<BackupName, Failure> {
    let latest = store.latest_per_cluster().await?;
    let problem = match &latest[..] {
        [] => return Ok(store.find(None).await?),
        [only] if !is_empty(&store.state(only).await?) => return Ok(only.clone()),
        [_] => "the latest backup in the store is empty".to_owned(),
        several => format!("the store has backups of {} clusters", several.len()),
    };

    let list = list(store, &latest).await;
    let message = format!(
        "{problem}, so nothing was restored; give the URL of the backup that you want:{list}"
    );
    Err(Failure::refused(ErrorCode::NotConfirmed, message))
}

/// One indented line for each backup: its URL and what it holds.
async fn list(store: &BackupStore, names: &[BackupName]) -> String {
    let mut lines = String::new();
    for name in names {
        let holds =
            store.state(name).await.map_or_else(|error| error.to_string(), |state| summary(&state));
        lines += &format!("\n  {} ({holds})", store.url_of(name).display());
    }
    lines
}

/// Prints what a restored data folder holds, and the next steps.
pub(super) fn show_restored(contents: &Contents, data: &Path, output: Output) {
    let mut steps = format!(
        "{0} is ready. To start the new cluster:\n  \
         1. Stop every node of the old cluster, and move its data folder away.\n  \
         2. Run `jamd --found --data {0}`, log in, and join the others with empty folders and new tokens from `jam cluster invite`.\n     \
         With fixed peers, give that folder to the node with the lowest id in --peers, and start the others with empty folders.\n  \
         3. Run `jam cluster check` until no node lacks songs. Until then only that folder has them.\n\
         For a party, run `jam host --data {0} DIR` with your music folder instead.\n\
         Everybody has to log in again, guests need new links, and apps need new passwords or API tokens.\n\
         The new cluster will not overwrite a backup of the old one: rename that file, or `state.jam` in a backup folder.",
        data.display()
    );

    if contents.state.shard.people().machine_accounts().next().is_some() {
        steps += "\nThe accounts that came with other machines are locked, and are no operators, until those join again.";
    }
    if needs_feed_keys(contents) {
        steps += "\nCopy the file `feed-keys` from an old node's data folder into this one, or people must subscribe to their podcasts again, and enter the addresses of stations with passwords.";
    }
    if system::is_root() {
        steps += &format!(
            "\nWarning: these files belong to root. If jamd runs as the user jam, as in the package, run: chown -R jam: {}",
            data.display()
        );
    }
    if contents.lacking > 0 {
        steps += "\nSongs that are neither in this folder nor in --songs-store are removed from their queues after a minute.";
    }
    if is_empty(&contents.state) {
        steps += "\nWarning: this backup is empty. If you expected rooms or accounts, restore another one.";
    }

    show(contents, None, &steps, output);
}

fn needs_feed_keys(contents: &Contents) -> bool {
    contents.state.shard.address_keys().next().is_some()
}

fn show(contents: &Contents, backup: Option<&Path>, conclusion: &str, output: Output) {
    output.show(|| to_json(contents, backup), || format!("{}\n{conclusion}", describe(contents)));
}

#[derive(Default, PartialEq)]
struct Counts {
    rooms: usize,
    accounts: usize,
    songs: usize,
}

fn counts(state: &State) -> Counts {
    let shard = &state.shard;
    let accounts = shard.people().iter().filter(|person| person.kind != Kind::Guest);
    Counts {
        rooms: shard.rooms().count(),
        accounts: accounts.count(),
        songs: shard.tracks().count(),
    }
}

fn is_empty(state: &State) -> bool {
    counts(state) == Counts::default() && state.shard.library().item_count() == 0
}

pub(crate) fn summary(state: &State) -> String {
    let Counts { rooms, accounts, songs } = counts(state);
    format!("{}, {} and {}", count(rooms, "room"), count(accounts, "account"), count(songs, "song"))
}

/// Says when and where a backup was taken, what it holds, and which sound it lacks.
fn describe(contents: &Contents) -> String {
    let head = &contents.state.head;
    let files = match (contents.files, contents.lacking) {
        (0, 1..) => "without the songs' files".to_owned(),
        (_, 0) => format!("with all their files ({})", text::bytes(contents.bytes)),
        (files, lacking) => format!("with {files} of their {} files", files + lacking),
    };
    let uncopied = match contents.state.shard.uncopied_count() {
        0 => String::new(),
        songs => format!(
            "\nIt does not contain the sound of {} in the library, which only the music folders have. Back those up too.",
            count(songs, "song")
        ),
    };

    format!(
        "The state of {} at log entry {}, from node {} of cluster {}:\n{}, {files}.{uncopied}",
        jam_listener::print::dates::minute(head.taken_unix),
        head.index,
        head.place,
        hex::encode(&head.cluster_id),
        summary(&contents.state),
    )
}

fn to_json(contents: &Contents, backup: Option<&Path>) -> Value {
    let head = &contents.state.head;
    let Counts { rooms, accounts, songs } = counts(&contents.state);

    json!({
        "backup": backup.map(Path::to_string_lossy),
        "cluster": hex::encode(&head.cluster_id),
        "node": head.place,
        "version": head.version,
        "level": contents.state.shard.level().0,
        "taken_unix": head.taken_unix,
        "index": head.index,
        "unconfirmed": head.unconfirmed,
        "state_bytes": head.state_bytes,
        "rooms": rooms,
        "accounts": accounts,
        "songs": songs,
        "library_items": contents.state.shard.library().items().filter(|item| !item.is_hidden).count(),
        "library_not_contained": contents.state.shard.uncopied_count(),
        "empty": is_empty(&contents.state),
        "files": contents.files,
        "files_bytes": contents.bytes,
        "files_lacking": contents.lacking,
    })
}
