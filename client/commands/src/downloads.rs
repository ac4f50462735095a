//! `jam downloads`, and what it shares with `jam download` and `jam listen --offline`.

pub(crate) mod listen;
pub mod update;

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::fs::{File, TryLockError};
use std::time::Duration;

use clap::{Args, Subcommand};
use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::offline::ledger::Ledger;
use jam_listener::offline::lists::{List, Lists};
use jam_listener::offline::positions::{Conflict, FINISHED_MS, Positions};
use jam_listener::offline::store::Store;
use jam_listener::options::Options;
use jam_listener::print::dates::day;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::LeaseRequest;
use jam_proto::wire::v1::offline_client::OfflineClient;
use jam_screen::commands::JobKind;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::common::run::{Context, Run};

pub(crate) use listen::listen;

const NO_DOWNLOADS: &str = "you have no downloads here; `jam download likes` makes one, and --servers finds those from another cluster";
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How often a command that keeps running renews the lease.
const RENEW_INTERVAL: Duration = Duration::from_secs(600);
const DAY_SECS: u32 = 24 * 3600;
const ID_COLUMNS: usize = 25;

/// List or remove this device's downloads
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam downloads\n  jam downloads remove \"Road trip\"\n  jam downloads lease 90d"
)]
pub struct DownloadsArgs {
    #[command(subcommand)]
    pub(crate) verb: Option<DownloadsVerb>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum DownloadsVerb {
    /// Remove one download from this device
    #[command(after_help = "Example:\n  jam downloads remove \"Road trip\"")]
    Remove {
        /// Its id or its exact name
        #[arg(value_name = "ID")]
        name: String,
    },
    /// Remove all of your downloads from this device
    #[command(after_help = "Example:\n  jam downloads clear")]
    Clear,
    /// Show how long downloads play without contact, or set it (for operators)
    #[command(after_help = "Examples:\n  jam downloads lease 90d\n  jam downloads lease off")]
    Lease {
        /// A time such as 30d, or off
        #[arg(value_name = "TIME", value_parser = lease_secs)]
        secs: Option<u32>,
    },
    /// List them, as `jam downloads` does
    #[command(after_help = "Example:\n  jam downloads list")]
    List,
}

impl Run for DownloadsArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        match self.verb.unwrap_or(DownloadsVerb::List) {
            DownloadsVerb::List => show(options),
            DownloadsVerb::Remove { name } => remove(options, Some(&name)).await,
            // Without a name, all downloads are removed.
            DownloadsVerb::Clear => remove(options, None).await,
            DownloadsVerb::Lease { secs } => lease(options, secs).await,
        }
    }

    fn changes_something(&self) -> bool {
        !matches!(self.verb, None | Some(DownloadsVerb::List | DownloadsVerb::Lease { secs: None }))
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// Renews the lease of the downloads at intervals. It runs concurrently with every command.
pub async fn keep_renewing(typed: &Options) -> Infallible {
    loop {
        sleep(RENEW_INTERVAL).await;
        check_in(typed).await;
    }
}

/// Contacts the cluster if there are downloads.
pub async fn check_in(typed: &Options) {
    let options = typed.logged_in();
    if matches!(options.downloads(), Ok(Some(_))) {
        try_contact(&options).await;
    }
}

/// Connects to a node and prints nothing. Connecting renews the lease and reports the plays, or
/// learns that the login has ended.
async fn try_contact(options: &Options) {
    let options = Options { quiet: true, ..options.clone() };
    if let Err(failure) = Box::pin(options.find()).await {
        tracing::debug!(%failure, "no contact for the downloads");
    }
}

/// Lists the downloads, followed by the space that they use, the state of their lease, and the
/// plays that are not reported yet.
fn show(options: &Options) -> Result<(), Failure> {
    let output = options.output();
    let Some(store) = options.downloads()? else {
        output.remark(NO_DOWNLOADS);
        return Ok(());
    };

    let lists = Lists::read(&store)?;
    let ledger = Ledger::read(&store)?;
    for list in &lists.all {
        let (mut object, words) = summary(&store, list);
        object["locked"] = ledger.is_locked().into();
        object["expires_unix"] = json!(ledger.expires_unix());
        output.show(
            || object,
            || format!("{}  {words}", text::pad(&text::clean(&list.id), ID_COLUMNS)),
        );
    }

    show_conflicts(options, &lists, &Positions::read(&store)?);

    let lease = match ledger.expires_unix() {
        _ if ledger.is_logged_out => "locked until you log in again".to_owned(),
        None => "they play without contact".to_owned(),
        Some(_) if ledger.is_locked() => "locked until this device reaches its cluster".to_owned(),
        Some(expires) => format!("without contact they play until {}", day(expires)),
    };
    let used = text::bytes(store.used_bytes());
    let limit = text::bytes(lists.bytes_max);
    let state = format!("{used} of {limit} used; {lease}");
    output.remark(if lists.all.is_empty() { NO_DOWNLOADS } else { &state });
    if ledger.unsent_plays() > 0 {
        output.remark(&format!("{} to report", text::count(ledger.unsent_plays(), "play")));
    }
    Ok(())
}

/// Names both positions where the cluster and this device have disagreed, since only one of them
/// can be resumed.
fn show_conflicts(options: &Options, lists: &Lists, positions: &Positions) {
    let place = |ms: u32| match ms {
        FINISHED_MS => "the end".to_owned(),
        ms => text::clock(Flicks::from_millis(ms.into())),
    };

    let mut seen = BTreeSet::new();
    for song in lists.songs().filter(|song| seen.insert(song.id.clone())) {
        if let Some(Conflict { here_ms, elsewhere_ms }) = positions.conflict_of(&song.id) {
            options.output().remark(&format!(
                "{}: this device stopped at {}, and another at {}",
                text::clean(&song.title),
                place(here_ms),
                place(elsewhere_ms)
            ));
        }
    }
}

/// Removes the download with this name, or all of them. Unreported plays are kept.
async fn remove(options: &Options, name: Option<&str>) -> Result<(), Failure> {
    let store = options.downloads()?.ok_or_else(no_downloads)?;
    let _lock = lock(options, &store).await?;

    let mut lists = Lists::read(&store)?;
    let is_selected = |list: &mut List| name.is_none_or(|name| list.is_named(name));
    let removed: Vec<List> = lists.all.extract_if(.., is_selected).collect();
    if let Some(name) = name
        && removed.len() != 1
    {
        let which = if removed.is_empty() { "no download has" } else { "several downloads have" };
        let why =
            format!("{which} the name '{}'; give an id from `jam downloads`", text::clean(name));
        return Err(Failure::refused(ErrorCode::ItemUnknown, why));
    }

    lists.save(&store)?;
    for List { id, title, .. } in removed {
        let words = format!("Removed {} from this device.", text::clean(&title));
        options.output().show(|| json!({"removed": id, "title": title}), || words);
    }
    Ok(())
}

/// `jam downloads lease`
async fn lease(options: &Options, set_secs: Option<u32>) -> Result<(), Failure> {
    let mut cluster = options.find().await?;
    let secs = renew(options, &mut cluster, set_secs).await?;

    let time = match secs % DAY_SECS {
        0 => text::count((secs / DAY_SECS) as usize, "day"),
        _ => humantime::format_duration(Duration::from_secs(secs.into())).to_string(),
    };
    let words = match secs {
        0 => "There is no lease: downloads play without contact.".to_owned(),
        _ => format!("Downloads play for {time} after a device's last contact."),
    };

    options.output().show(|| json!({"lease_secs": secs}), || words);
    Ok(())
}

/// Reads or sets the cluster's lease, and applies it to this device's downloads.
async fn renew(
    options: &Options,
    cluster: &mut ClusterConnection,
    set_secs: Option<u32>,
) -> Result<u32, Failure> {
    cluster.extend(options.deadline);
    let asking = cluster.ask("the lease", async |node, _| {
        node.service(OfflineClient::new).lease(LeaseRequest { set_secs }).await
    });
    let secs = asking.await?.lease_secs;

    // Without a state folder there are no downloads to renew.
    if let Ok(folder) = options.downloads_from(cluster)
        && Store::exists(&folder)
    {
        Ledger::renew(&Store::open(&folder)?, &options.contact(cluster)?, secs)?;
    }
    Ok(secs)
}

/// Waits until no other command is changing the downloads. The lock is held until the file is
/// dropped.
async fn lock(options: &Options, store: &Store) -> Result<File, Failure> {
    let file = store.lock_file("download")?;
    let mut has_waited = false;
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::Error(error)) => return Err(store.failure(error)),
            Err(TryLockError::WouldBlock) if has_waited => sleep(LOCK_POLL_INTERVAL).await,
            Err(TryLockError::WouldBlock) => {
                options.output().remark("waiting for another `jam download` to finish");
                has_waited = true;
            }
        }
    }
}

/// Describes how much of a list is downloaded, as JSON and as text.
fn summary(store: &Store, list: &List) -> (Value, String) {
    let mut files: Vec<&str> = list.songs.iter().filter_map(|song| song.playable(store)).collect();
    let downloaded = files.len();
    let songs = list.songs.len();
    // A song that is listed twice takes its space only once.
    files.sort_unstable();
    files.dedup();
    let bytes: u64 = files.iter().map(|file| store.size(file)).sum();

    let kind = list.id.split_once('-').map_or("playlist", |(kind, _)| kind);
    let kind = if kind == "track" { "song" } else { kind };
    let object = json!({
        "type": kind,
        "id": list.id,
        "title": list.title,
        "kbps": list.kbps,
        "songs": songs,
        "downloaded": downloaded,
        "bytes": bytes,
    });

    let quality = match list.kbps {
        0 => "original quality".to_owned(),
        kbps => format!("up to {kbps} kbit/s"),
    };
    let title = text::clean(&list.title);
    let songs = text::count(songs, "song");
    let size = text::bytes(bytes);
    (object, format!("{title}: {downloaded} of {songs}, {size}, {quality}"))
}

fn no_downloads() -> Failure {
    Failure::refused(ErrorCode::ItemUnknown, NO_DOWNLOADS)
}

/// Parses the length of the lease, where `off` is 0. A bare number is refused, since 30 may mean
/// days.
fn lease_secs(text: &str) -> Result<u32, String> {
    const SECS_MAX: u64 = 3650 * 24 * 3600;
    match humantime::parse_duration(text).map(|time| time.as_secs()) {
        _ if text == "off" => Ok(0),
        Ok(secs @ 1..=SECS_MAX) => Ok(secs as u32),
        _ => Err("must be a time from 1s to 3650d, such as 30d, or off".to_owned()),
    }
}
