//! `jam listen --offline`: chooses the songs, checks the lease, and looks for the cluster while
//! they play.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::offline::ledger::Ledger;
use jam_listener::offline::lists::{ListedSong, Lists};
use jam_listener::offline::positions::{FINISHED_MS, Positions};
use jam_listener::offline::source::Downloaded;
use jam_listener::offline::store::Store;
use jam_listener::options::Options;
use jam_listener::options::player_args::PlayerArgs;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::people::Denial;
use jam_screen::commands::CommandLine;
use jam_screen::join::play_offline;
use rand::seq::SliceRandom;
use tokio::time::{sleep, timeout};

use super::{day, no_downloads, try_contact};

const CONTACT_INTERVAL: Duration = Duration::from_secs(60);
/// How long the command waits at its end for a node to accept the last plays.
const LAST_CONTACT_TIMEOUT: Duration = Duration::from_millis(500);

/// Plays the downloaded songs that `word` selects, or all of them.
pub(crate) async fn listen(
    options: &Options,
    word: Option<&str>,
    args: &PlayerArgs,
    shuffle: bool,
    line: CommandLine,
) -> Result<(), Failure> {
    let store = options.downloads()?.ok_or_else(no_downloads)?;
    let lists = Lists::read(&store)?;
    if lists.songs().next().is_none() {
        return Err(no_downloads());
    }
    require_unlocked(options, &store).await?;

    let downloaded = Downloaded::new(store, &lists);
    let mut chosen = choose(&lists, word);
    chosen.retain(|song| downloaded.track(song).is_some());
    // Unreadable positions must not keep the music from playing.
    drop_finished(&mut chosen, &Positions::read(&downloaded.store).unwrap_or_default());

    let mut queue: Vec<_> = chosen.into_iter().filter_map(|song| downloaded.track(song)).collect();
    if queue.is_empty() {
        let word = text::clean(word.ok_or_else(no_downloads)?);
        let why =
            format!("no downloaded song matches '{word}'; `jam downloads` lists what is here");
        return Err(Failure::refused(ErrorCode::ItemUnknown, why));
    }
    if shuffle {
        queue.shuffle(&mut rand::rng());
    }

    tokio::select! {
        ended = play_offline(options, args, downloaded, &queue, line) => ended?,
        never = look_for_cluster(options) => match never {},
    }

    // If this times out, the next command that reaches a node reports the plays.
    let _ = timeout(LAST_CONTACT_TIMEOUT, try_contact(options)).await;
    Ok(())
}

/// Renews the lease. Unlike the renewal that comes with every command, this one waits for an
/// election to end.
async fn unlock(options: &Options) -> Result<u32, Failure> {
    let options = Options { quiet: true, ..options.clone() };
    let mut cluster = Box::pin(options.find()).await?;
    super::renew(&options, &mut cluster, None).await
}

/// Fails if the login has ended, or if the lease has expired and can't be renewed. It is checked
/// only at the start, so a later lock does not stop the music.
async fn require_unlocked(options: &Options, store: &Store) -> Result<(), Failure> {
    if Ledger::read(store)?.is_locked()
        && let Err(failure) = unlock(options).await
    {
        tracing::debug!(%failure, "could not renew the lease");
    }

    // Contacting the cluster removes the downloads if this device was logged out.
    if !Store::exists(store.folder()) {
        return Err(Failure::refused(ErrorCode::LoggedOut, Denial::LoggedOut.to_string()));
    }

    let ledger = Ledger::read(store)?;
    if ledger.is_logged_out {
        let why = "your downloads are locked, since this device's login has ended; nothing was deleted, so run `jam login`";
        return Err(Failure::refused(ErrorCode::LoggedOut, why));
    }

    let Some(expired) = ledger.expires_unix() else { return Ok(()) };
    if !ledger.is_locked() {
        return Ok(());
    }
    let why = format!(
        "your downloads are locked, since their lease expired on {}; nothing was deleted, so connect to the cluster and try again",
        day(expired)
    );
    Err(Failure::refused(ErrorCode::LeaseExpired, why))
}

async fn look_for_cluster(options: &Options) -> Infallible {
    loop {
        try_contact(options).await;
        sleep(CONTACT_INTERVAL).await;
    }
}

/// Leaves out the episodes that were heard to their end, unless there is nothing else.
fn drop_finished(songs: &mut Vec<&ListedSong>, positions: &Positions) {
    let is_open = |song: &&ListedSong| positions.ms_of(&song.id) != Some(FINISHED_MS);
    if songs.iter().any(is_open) {
        songs.retain(is_open);
    }
}

/// The songs of the download with this name, or else the songs that match all its words, without
/// duplicates.
fn choose<'a>(lists: &'a Lists, name: Option<&str>) -> Vec<&'a ListedSong> {
    if let Some(list) = lists.all.iter().find(|list| name.is_some_and(|name| list.is_named(name))) {
        return list.songs.iter().collect();
    }

    let words = name.unwrap_or_default().to_lowercase();
    let mut chosen = Vec::new();
    let mut seen = BTreeSet::new();
    for list in &lists.all {
        for song in &list.songs {
            let text = format!("{} {} {} {}", list.title, song.artist, song.album, song.title)
                .to_lowercase();
            let matches =
                song.id == words || words.split_whitespace().all(|word| text.contains(word));
            if matches && seen.insert(&song.id) {
                chosen.push(song);
            }
        }
    }
    chosen
}
