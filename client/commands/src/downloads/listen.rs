//! `jam listen --offline`: chooses the songs, checks the lease, and looks for the cluster while
//! they play.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::offline::ledger::Ledger;
use jam_listener::offline::lists::{ListedSong, Lists};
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
/// How long the end waits for a node to take the last plays.
const LAST_CONTACT_TIMEOUT: Duration = Duration::from_millis(500);

pub(crate) async fn listen(
    options: &Options,
    word: Option<&str>,
    args: &PlayerArgs,
    shuffle: bool,
    line: CommandLine,
) -> Result<(), Failure> {
    let store = options.downloads()?.ok_or_else(no_downloads)?;
    let lists = Lists::read(&store)?;
    lists.songs().next().ok_or_else(no_downloads)?;
    expect_lease(options, &store).await?;
    let downloaded = Downloaded::new(store, &lists);
    let chosen = choose(&lists, word).into_iter();
    let mut queue: Vec<_> = chosen.filter_map(|song| downloaded.track(song)).collect();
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
    // Otherwise the next command that reaches a node reports them.
    let _ = timeout(LAST_CONTACT_TIMEOUT, try_contact(options)).await;
    Ok(())
}

/// Unlike the renewal that comes with every command, this one waits for an election to end.
async fn unlock(options: &Options) -> Result<u32, Failure> {
    let options = Options { quiet: true, ..options.clone() };
    super::renew(&options, &mut Box::pin(options.find()).await?, None).await
}

/// A lease that expires while the music plays does not stop it.
async fn expect_lease(options: &Options, store: &Store) -> Result<(), Failure> {
    if Ledger::read(store)?.is_locked()
        && let Err(failure) = unlock(options).await
    {
        tracing::debug!(%failure, "could not renew the lease");
    }
    if !Store::exists(store.folder()) {
        return Err(Failure::refused(ErrorCode::LoggedOut, Denial::LoggedOut.to_string()));
    }
    let ledger = Ledger::read(store)?;
    let Some(expired) = ledger.expires_unix().filter(|_| ledger.is_locked()) else { return Ok(()) };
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

/// The download of this name, or else each song once that matches all words.
fn choose<'a>(lists: &'a Lists, name: Option<&str>) -> Vec<&'a ListedSong> {
    if let Some(list) = lists.all.iter().find(|list| name.is_some_and(|name| list.is_named(name))) {
        return list.songs.iter().collect();
    }
    let words = name.unwrap_or_default().to_lowercase();
    let (mut chosen, mut seen) = (Vec::new(), BTreeSet::new());
    for list in &lists.all {
        for song in &list.songs {
            let text = format!("{} {} {} {}", list.title, song.artist, song.album, song.title)
                .to_lowercase();
            let matches = song.id == words || words.split_whitespace().all(|it| text.contains(it));
            if matches && seen.insert(&song.id) {
                chosen.push(song);
            }
        }
    }
    chosen
}
