//! `jam cluster backup`, `backup check` and `restore`.

use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use jam_backup::{Contents, Writer};
use jam_proto::error_code::ErrorCode;
use jam_proto::people::Kind;
use jam_proto::wire::v1::NoteBackupRequest;
use serde_json::{Value, json};

use super::download;
use crate::cli::{BackupArgs, BackupVerb, Options};
use crate::error::Failure;
use crate::output::Output;
use crate::text::{self, count};

pub(super) async fn run(
    options: &Options,
    args: BackupArgs,
    output: Output,
) -> Result<(), Failure> {
    match (args.verb, args.to) {
        (Some(BackupVerb::Check { backup }), _) => {
            show(&jam_backup::check(&backup)?, &format!("{} is whole.", backup.display()), output);
            Ok(())
        }
        (None, Some(to)) => back_up(options, &to, args.songs, output).await,
        (None, None) => Err(Failure::Usage("say where the backup is to be written".to_owned())),
    }
}

async fn back_up(
    options: &Options,
    to: &Path,
    with_songs: bool,
    output: Output,
) -> Result<(), Failure> {
    if to.to_string_lossy().contains("://") {
        let advice =
            "a backup is a file or a folder on this machine; copy it to a store afterwards";
        return Err(Failure::Usage(advice.to_owned()));
    }
    let mut cluster = options.find_for_operator().await?;
    let state = download::state(&mut cluster, false).await?;
    let mut writer = Writer::open(to)?;
    if with_songs
        && let lacking @ 1.. = download::songs(options, &mut cluster, &state, &mut writer).await?
    {
        let message = format!(
            "no node gave {} of songs, so the backup was not finished; see `jam cluster check`, and run the same command again",
            count(lacking, "file")
        );
        return Err(Failure::refused(ErrorCode::TrackGone, message));
    }
    let contents = writer.finish(state)?;
    cluster.extend(options.deadline);
    let noted = cluster.ask("the note of the backup", async |door, _| {
        door.cluster().note_backup(NoteBackupRequest {}).await
    });
    if let Err(failure) = noted.await {
        output.remark(&format!("the node's metrics don't show this backup: {failure}"));
    }
    show(&contents, &format!("{} is written.", to.display()), output);
    Ok(())
}

pub(super) fn restore(backup: &Path, data: &Path, output: Output) -> Result<(), Failure> {
    show_restored(&jam_backup::restore(backup, data)?, data, output);
    Ok(())
}

/// Says what a data folder holds now, and how to go on.
pub(super) fn show_restored(contents: &Contents, data: &Path, output: Output) {
    let mut steps = format!(
        "{0} is ready. To found the new cluster:\n  \
         1. Stop every node of the old cluster, and move its data folder away.\n  \
         2. Start the first node of --peers with --data {0}, and the others with empty folders.\n  \
         3. Run `jam cluster check` until no node lacks songs. Until then only that folder has them.\n\
         Everybody has to log in again, and guests need new links.",
        data.display()
    );
    if contents.lacking > 0 {
        steps += "\nSongs that neither this folder nor --songs-store has leave their queues after a minute.";
    }
    show(contents, &steps, output);
}

fn show(contents: &Contents, last_words: &str, output: Output) {
    output.show(|| to_json(contents), || format!("{}\n{last_words}", describe(contents)));
}

/// The rooms, the accounts and the songs of a state.
fn counts(contents: &Contents) -> [usize; 3] {
    let shard = &contents.state.shard;
    let accounts = shard.people().iter().filter(|person| person.kind != Kind::Guest);
    [shard.rooms().count(), accounts.count(), shard.tracks().count()]
}

fn describe(contents: &Contents) -> String {
    let (head, [rooms, accounts, songs]) = (&contents.state.head, counts(contents));
    // humantime writes no year behind 9999.
    let taken = Duration::from_secs(head.taken_unix.clamp(0, u32::MAX.into()).unsigned_abs());
    let files = match (contents.files, contents.lacking) {
        (0, 1..) => "without the songs' files".to_owned(),
        (_, 0) => format!("with all their files ({})", text::bytes(contents.bytes)),
        (files, lacking) => format!("with {files} of their {} files", files + lacking),
    };
    format!(
        "The state of {} at log entry {}, from node {} of cluster {}:\n{}, {} and {}, {files}.",
        humantime::format_rfc3339_seconds(UNIX_EPOCH + taken),
        head.index,
        head.place,
        hex::encode(&head.cluster_id),
        count(rooms, "room"),
        count(accounts, "account"),
        count(songs, "song"),
    )
}

fn to_json(contents: &Contents) -> Value {
    let (head, [rooms, accounts, songs]) = (&contents.state.head, counts(contents));
    json!({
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
        "files": contents.files,
        "files_bytes": contents.bytes,
        "files_lacking": contents.lacking,
    })
}
