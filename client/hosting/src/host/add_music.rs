//! `jam host --add DIR` while the party runs.
//!
//! The request is a file in the data folder, which only its owner can write. The running host
//! passes it to its node through their pipe, and saves the folders once the node has accepted them.
//! No step uses the network, where even loopback may be the end of a tunnel.

use std::convert::Infallible;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use jam_commands::common::hosted::folders::MusicFolder;
use jam_listener::error::Failure;
use jam_listener::options::{Options, hosts};
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_world::system::{is_locked, other_owner};
use jam_world::{World, replace_secret};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::args::HostArgs;
use super::folder::{Folder, unusable};
use super::node::MusicPipe;
use super::sources::Sources;
use super::{banner, defaults};

/// The requesting process holds this lock, so requests take turns and end with their process.
const LOCK: &str = "add-music.lock";
const REQUEST: &str = "add-music-request.json";
const ANSWER: &str = "add-music-answer.json";
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// A host that has just started answers once its node does.
const TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Serialize, Deserialize)]
struct Request {
    id: u64,
    /// As [`Sources::folders`].
    folders: Vec<OsString>,
}

#[derive(Serialize, Deserialize)]
struct Answer {
    /// That of the request.
    id: u64,
    outcome: Result<Added, Refusal>,
}

/// The names of the new sources.
type Added = Vec<String>;

#[derive(Serialize, Deserialize)]
enum Refusal {
    Usage(String),
    Failed(String),
}

/// The data folder of the running host, if the command line only adds folders to one.
pub(super) fn running_host(options: &Options, args: &HostArgs) -> Result<Option<PathBuf>, Failure> {
    let needs_start =
        args.subsonic.is_some() || args.join.is_some() || args.recover || args.restore.is_some();
    if !args.add || args.folders.is_empty() || needs_start {
        return Ok(None);
    }
    running_folder(options, args)
}

/// The data folder of the running host that the command line means.
pub(super) fn running_folder(
    options: &Options,
    args: &HostArgs,
) -> Result<Option<PathBuf>, Failure> {
    let data = defaults::path(options, args)?;
    if is_locked(&data) {
        return Ok(Some(data));
    }
    if args.data.is_some() || args.rejoin || args.has_listen {
        return Ok(None);
    }

    // The only party on this machine may be a friend's, or have a --data of its own.
    match &hosts::logins(&options.state_dir()?)[..] {
        [login] => Ok(login.parent().map(Path::to_owned)),
        _ => Ok(None),
    }
}

/// Asks the host that uses the folder `data` to add the folders, and prints its answer.
pub(super) async fn request(
    options: &Options,
    data: &Path,
    sources: &Sources,
) -> Result<(), Failure> {
    expect_same_user(data)?;

    let request = Request { id: rand::random(), folders: sources.folders() };
    let Ok(answered) = timeout(TIMEOUT, exchange(data, &request)).await else {
        let last = "the running `jam host` does not answer".to_owned();
        return Err(Failure::Unknown { what: "adding the folder".to_owned(), last });
    };

    // A machine may run several parties.
    let party = format!("the party that runs in {}", text::clean(&data.to_string_lossy()));
    match answered.map_err(|error| unusable(data, error))?.outcome {
        Ok(added) => options.output().show(|| json!({"added": added}), || summary(&added, &party)),
        Err(Refusal::Usage(why)) => return Err(Failure::Usage(why)),
        Err(Refusal::Failed(why)) => return Err(Failure::refused(ErrorCode::Local, why)),
    }
    Ok(())
}

/// The host could not read a request that root has written, and its user could not open the lock
/// afterwards. The node has written its token as that user.
pub(super) fn expect_same_user(data: &Path) -> Result<(), Failure> {
    // Without a token, the exchange reports what is wrong.
    let Ok(Some(owner)) = other_owner(&data.join(hosts::ADMIN_TOKEN)) else { return Ok(()) };
    let advice = format!("run this as the user who hosts the party: sudo -u '#{owner}' jam host …");
    Err(Failure::refused(ErrorCode::Local, advice))
}

async fn exchange(data: &Path, request: &Request) -> io::Result<Answer> {
    let lock = File::create(data.join(LOCK))?;
    while lock.try_lock().is_err() {
        sleep(POLL_INTERVAL).await;
    }

    write(&data.join(REQUEST), request)?;
    loop {
        sleep(POLL_INTERVAL).await;
        if let Some(answer) = read::<Answer>(&data.join(ANSWER))
            && answer.id == request.id
        {
            return Ok(answer);
        }
    }
}

/// Answers requests for as long as the party runs.
pub(super) async fn serve(local: &Options, folder: &Folder, mut pipe: MusicPipe) -> Infallible {
    let request_file = folder.path.join(REQUEST);
    let is_awaited = || is_locked(&folder.path.join(LOCK));

    loop {
        sleep(POLL_INTERVAL).await;
        let Some(request) = read::<Request>(&request_file) else { continue };
        if fs::remove_file(&request_file).is_err() || !is_awaited() {
            continue;
        }

        let outcome = add(folder, &mut pipe, &request.folders).await;
        let outcome = outcome.map_err(|failure| match failure {
            Failure::Usage(why) => Refusal::Usage(why),
            other => Refusal::Failed(other.to_string()),
        });
        let answer = Answer { id: request.id, outcome };
        if let Err(error) = write(&folder.path.join(ANSWER), &answer) {
            tracing::warn!(%error, "can't answer `jam host --add`");
        }

        if let Ok(added) = &answer.outcome
            && !added.is_empty()
        {
            banner::notice(local, "folder_added", &summary(added, "the running party")).await;
        }
    }
}

async fn add(
    folder: &Folder,
    pipe: &mut MusicPipe,
    folders: &[OsString],
) -> Result<Added, Failure> {
    let sources = Sources::adding(folders);
    let additions = sources.additions(&folder.state().music)?;
    pipe.add(&additions).await?;
    sources.save(folder)?;

    let name =
        |word: &OsString| MusicFolder::split(word).source_name().to_string_lossy().into_owned();
    Ok(additions.iter().map(name).collect())
}

fn summary(added: &[String], party: &str) -> String {
    if added.is_empty() {
        return format!("This music is already in {party}.");
    }
    let names = text::clean(&added.join(", "));
    format!("Added {names} to {party}. `jam library status` shows the scan.")
}

/// Returns `None` if there is no such message, which is the usual case.
fn read<T: DeserializeOwned>(path: &Path) -> Option<T> {
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}

fn write(path: &Path, message: &impl Serialize) -> io::Result<()> {
    replace_secret(World::real().disk.as_ref(), path, &serde_json::to_vec(message)?)
}
