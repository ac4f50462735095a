//! `jam host --restore`, and folders made by `jam cluster restore`.

use std::fs::File;
use std::io::{BufReader, ErrorKind};
use std::path::Path;

use jam_backup::SEED;
use jam_commands::podcasts::Subscriptions;
use jam_listener::error::Failure;
use jam_listener::options::{Options, hosts};
use jam_listener::print::text;
use jam_proto::shard::Shard;
use jam_world::system;
use serde_json::json;

use super::args::HostArgs;
use super::folder::{BACKUPS, Folder, PASSWORD, SONGS, unusable};
use super::restored_party::RestoredParty;
use super::{backups, banner, feed_keys, founder, prompt, second_folder, swap};
use crate::cluster::backup::args::BackupPlace;
use crate::cluster::backup::choice::{Choice, choose, of_other_machines, warn_of_newer_in};
use crate::cluster::backup::encryption::SecretKeys;
use crate::cluster::backup::{self, attachments};

/// Restores a backup into the data folder at `path`, and returns that folder. The backup is staged
/// first, so a failure to read it leaves the current data in place.
pub(super) async fn run(
    typed: &Options,
    args: &HostArgs,
    from: &BackupPlace,
    path: &Path,
) -> Result<Folder, Failure> {
    let keys = SecretKeys::read(args.identity.as_deref())?;
    let Choice { place, mut warnings, has_newer } = choose(from, &keys)?;
    // A second folder may have been unplugged for a while.
    if !has_newer && let BackupPlace::Path(file) = &place {
        warnings.extend(warn_of_newer_in(&path.join(BACKUPS), file, &keys));
    }
    for warning in &warnings {
        banner::notice(typed, "backup_choice", warning).await;
    }

    let folder = swap::open(path).await?;
    let staged = stage(typed, args, &place, &keys, &folder).await;
    if staged.is_err() {
        // If this cleanup fails too, the next start discards what is left.
        let _ = swap::finish(&folder);
    }
    let what = staged?;

    if args.encrypt_to.is_none()
        && let BackupPlace::Path(file) = &place
        && let Some(key) = keys.public_key_of(file)
    {
        second_folder::inherit_key(typed, path, key).await?;
    }

    let mut state = folder.state();
    // The backup may be from before copying was turned on, which must not look like an operator's
    // choice.
    state.copied_sources.clear();
    let kept = swap::commit(&folder, &state)?;

    let mut text = format!("Restored {what}.{}", swap::describe(kept.as_deref()));
    let has_server = args.subsonic.is_some() || state.subsonic.is_some();
    if args.folders.is_empty() && state.music.is_empty() && !has_server {
        text += " To play your music folder, quit and run `jam host DIR`.";
    }
    banner::event(typed, "restored", &text, json!({"kept": kept.as_deref().map(text::path)})).await;
    Ok(folder)
}

/// Verifies and unpacks the backup beside the current data, and describes it.
async fn stage(
    typed: &Options,
    args: &HostArgs,
    from: &BackupPlace,
    keys: &SecretKeys,
    folder: &Folder,
) -> Result<String, Failure> {
    let new = swap::begin(folder)?;
    let state = backup::unpack(from, &new, keys).await?.state;
    RestoredParty::find(typed, &folder.state(), &state.shard)?;
    jam_backup::link_songs(&folder.node(), &new, state.songs().into_keys())?;

    let missing = attachments::count_missing(&state, &new);
    if missing > 0 {
        let text = format!(
            "The backup lacks the audio of {} that its machine had in no music folder. If a folder *.uploads belongs to it, put \
             that beside the file, and restore again.",
            text::count(missing, "song")
        );
        banner::notice(typed, "backup_incomplete", &text).await;
    }

    let subscriptions = match from {
        BackupPlace::Path(file) => gather_subscriptions(typed, file, keys, &state.shard).await,
        BackupPlace::Store(..) => Subscriptions::default(),
    };
    feed_keys::carry_over(&folder.node(), &new, &subscriptions.feed_keys)?;
    if !feed_keys::open_all(&new, &state.shard)? {
        let text = format!(
            "The backup lacks the key to podcast subscriptions or to stations with passwords. Once the party runs, copy the file \
             `feed-keys` from an old node's data folder into {}, or people must enter those addresses again.",
            text::path(&folder.node())
        );
        banner::notice(typed, "backup_incomplete", &text).await;
    }

    let day = backups::day(state.head.taken_unix);
    let what = format!("the backup of {day} ({})", backup::summary(&state));
    if folder.node().exists() {
        let cost = format!(
            "This replaces the party in {} with {what}. Later changes are undone, other devices must log in again, and other \
             machines need new tokens. App passwords and API tokens end. The current data is moved aside, not deleted.",
            folder.path.display()
        );
        prompt::confirm(typed, &cost, args.yes).await?;
    }

    Ok(match subscriptions.restore(typed).await? {
        0 => what,
        added => format!("{what}, and {}", text::count(added, "podcast subscription")),
    })
}

/// Each machine backs up only the subscriptions that were made on it.
async fn gather_subscriptions(
    typed: &Options,
    backup: &Path,
    keys: &SecretKeys,
    shard: &Shard,
) -> Subscriptions {
    let mut subscriptions = read_subscriptions(typed, backup, keys).await;
    for other in of_other_machines(backup, keys) {
        let mut more = read_subscriptions(typed, &other.file, keys).await;
        if !other.is_of_same_cluster {
            // These people may have unsubscribed since.
            more.leave_out_accounts_of(&subscriptions);
        }
        subscriptions.complete(more, shard);
    }
    subscriptions
}

/// Reads the podcast subscriptions beside a backup. A failure only gives a notice, because the
/// party is worth restoring without them.
async fn read_subscriptions(typed: &Options, backup: &Path, keys: &SecretKeys) -> Subscriptions {
    let file = attachments::subscriptions_of(backup);
    match attachments::read(&file, keys).and_then(|bytes| Subscriptions::decode(&bytes)) {
        Ok(subscriptions) => subscriptions,
        Err(error) => {
            if error.kind() != ErrorKind::NotFound {
                let file = text::path(&file);
                let text = format!("Can't restore the podcast subscriptions in {file}: {error}.");
                banner::notice(typed, "backup_incomplete", &text).await;
            }
            Subscriptions::default()
        }
    }
}

/// If the node is about to found a cluster from a backup, makes that backup's party this host's.
pub(super) async fn adopt(typed: &Options, folder: &Folder) -> Result<(), Failure> {
    let node = folder.node();
    let failed = |error| unusable(&folder.path, error);
    let seed = node.join(SEED);

    // `jam cluster restore` writes to the data folder itself, and not to the node's.
    if folder.path.join(SEED).exists() && jam_backup::expect_empty(&node).is_ok() {
        system::create_private_folder(&node).map_err(failed)?;
        for name in [SONGS, SEED] {
            swap::unless_missing(swap::rename(&folder.path.join(name), &node.join(name)))
                .map_err(failed)?;
        }
    }
    if !seed.try_exists().map_err(failed)? {
        return Ok(());
    }

    let file = BufReader::new(File::open(&seed).map_err(failed)?);
    let jam_backup::State { head, shard, .. } = jam_backup::read_state(file, &seed)?;
    let before = folder.state();
    let RestoredParty { host, room, assumptions } = RestoredParty::find(typed, &before, &shard)?;
    for assumption in &assumptions {
        banner::notice(typed, "assumed", assumption).await;
    }
    founder::appoint(typed, folder, head.clone(), shard.clone(), host.map(|host| host.id)).await?;

    folder.remove_login()?;
    if let Some(host) = host.filter(|host| host.id.to_wire() != before.person) {
        // The saved password is that of another account.
        folder.remove(PASSWORD)?;
        let token = text::path(&folder.path.join(hosts::ADMIN_TOKEN));
        let name = text::clean(&host.name.shown);
        let text = format!(
            "You are {name}, with the password from the backup. If you don't have it, run `jam people reset {}`.",
            shlex::try_join([name.as_str(), "--token-file", token.as_str()]).unwrap_or_default()
        );
        banner::notice(typed, "account", &text).await;
    }

    folder.update(|state| {
        state.is_joined = false;
        state.has_taken_over = false;
        state.replaces_founder = false;
        state.copying.mark_uncertain();
        state.person = host.map(|host| host.id.to_wire()).unwrap_or_default();
        state.reset_room();
        if let Some(room) = room {
            state.room = room.code().to_string();
            state.is_room_ready = true;
        }
        if head.keeps_logins && state.room == before.room {
            state.invite = before.invite;
        }
    })
}
