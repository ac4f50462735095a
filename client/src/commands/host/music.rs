//! The host's folders: validates them, starts their music, and has other machines copy it.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::sources_client::SourcesClient;
use tokio::time::sleep;

use super::banner::notice;
use super::party::Party;
use crate::commands::View;
use crate::commands::edit::Editor;
use crate::error::Failure;
use crate::print::output::Output;
use crate::print::text;

/// While the first song is awaited, and afterwards.
const FAST_POLL: Duration = Duration::from_millis(100);
const SLOW_POLL: Duration = Duration::from_secs(1);
/// The node copies and decodes the first song before it answers.
const FIRST_COPY_TIMEOUT: Duration = Duration::from_secs(120);

/// Returns the absolute path of a music folder.
pub(super) fn validate(folder: &Path) -> Result<PathBuf, Failure> {
    let name = text::clean(&folder.to_string_lossy());
    let unreadable = |error| Failure::local(format!("can't read the music folder {name}"), error);
    let problem = match fs::read_dir(folder).map(|mut entries| entries.next().is_some()) {
        Ok(true) => return fs::canonicalize(folder).map_err(unreadable),
        Ok(false) => "is empty; put songs into it, mount its drive, or name another folder",
        Err(error) => match error.kind() {
            ErrorKind::NotFound => "does not exist; check the path, or mount its drive",
            ErrorKind::NotADirectory => "is a file; name the folder that holds your songs",
            _ => return Err(unreadable(error)),
        },
    };
    Err(Failure::refused(ErrorCode::Local, format!("the music folder {name} {problem}")))
}

/// Starts the music as soon as there is some, and reports the result of the scan.
pub(super) async fn start(party: &Party<'_>) {
    let state = party.folder.state();
    // A machine that joins leaves the queue as it finds it.
    let (mut is_started, mut is_reported) = (state.is_joined, false);
    let (request, mut last_failure) = (hex::encode(rand::random::<[u8; 16]>()), None);
    while !is_started || !is_reported {
        let step = async {
            let status = status(party).await?;
            is_started = is_started || play(party, status.items > 0, &request).await?;
            let is_scanned =
                |it: &wire::SourceStatus| it.scanned_unix > 0 || !it.problem.is_empty();
            let scanned = status.sources.iter().filter(|source| is_scanned(source)).count();
            let has_no_source = state.music.is_empty() && state.subsonic.is_none();
            if !is_reported && !status.scanning && (scanned > 0 || has_no_source) {
                is_reported = true;
                notice(&party.user, "library", &summary(&status, state.subsonic.is_some())).await;
            }
            Ok::<(), Failure>(())
        };
        if let Err(failure) = step.await
            && last_failure.replace(failure.code()) != Some(failure.code())
        {
            notice(&party.user, "not_started", &format!("Can't start the music yet: {failure}"))
                .await;
        }
        let is_urgent = !is_started && !is_reported && last_failure.is_none();
        sleep(if is_urgent { FAST_POLL } else { SLOW_POLL }).await;
    }
}

/// Resumes the queue, or fills an empty one from the library. False: there is nothing to play yet.
async fn play(party: &Party<'_>, has_songs: bool, request: &str) -> Result<bool, Failure> {
    let mut target = party.target().await?;
    let view = View::of(&mut target).await?;
    if view.heard().is_none() {
        if !has_songs {
            return Ok(false);
        }
        let request = wire::QueueRequest {
            room: party.room.to_string(),
            id: "library".to_owned(),
            shuffle: true,
            request: request.to_owned(),
            ..Default::default()
        };
        target.cluster.allow_slow_answers();
        target.cluster.extend(FIRST_COPY_TIMEOUT);
        let queued = target.cluster.ask("the library's songs", async |node, _| {
            node.service(LibraryClient::new).queue(request.clone()).await
        });
        queued.await?;
        target.cluster.extend(party.user.deadline);
    } else if view.sounding().playing || is_paused_by_hand(&view) {
        return Ok(true);
    }
    Editor::of(&party.user, target, Output::silent()).play().await.map(|()| true)
}

/// The cluster also pauses a room by itself, when nobody listens.
fn is_paused_by_hand(view: &View) -> bool {
    view.room.stopped().is_some_and(|action| action.by.id().is_some())
}

fn summary(status: &wire::LibraryStatus, has_server: bool) -> String {
    let mut text = match (status.items, status.sources.len()) {
        (0, 0) => {
            "There is no music yet. Run `jam add FILE`, or start with `jam host DIR`.".to_owned()
        }
        (0, _) if has_server => "The library has no songs yet.".to_owned(),
        (0, _) => {
            "No songs were found in the music folder. The music starts when you put some there."
                .to_owned()
        }
        (items, _) => format!("The library has {}.", text::count(items as usize, "song")),
    };
    if status.skipped > 0 {
        let files = text::count(status.skipped as usize, "file");
        text += &format!(" Skipped {files}; `jam library status` says why.");
    }
    for source in status.sources.iter().filter(|source| !source.problem.is_empty()) {
        text += &format!("\n{}: {}", text::clean(&source.name), text::clean(&source.problem));
    }
    text
}

/// Sets each source, once, to copy everything, so that the party outlives the machine that has it.
pub(super) async fn copy_everything(party: &Party<'_>) -> Result<(), Failure> {
    let done = party.folder.state().copied_sources;
    for source in status(party).await?.sources.iter().filter(|it| !done.contains(&it.name)) {
        let request = wire::ConfigureLibraryRequest {
            source: source.name.clone(),
            copy_all: Some(true),
            ..Default::default()
        };
        let mut cluster = party.user.find().await?;
        cluster
            .ask("copying", async |node, _| {
                node.service(LibraryClient::new).configure(request.clone()).await
            })
            .await?;
        party.folder.update(|state| state.copied_sources.push(source.name.clone()))?;
        let name = text::clean(&source.name);
        let text =
            format!("Copying {name} to all machines. `jam library status` shows the progress.");
        notice(&party.user, "copying", &text).await;
    }
    Ok(())
}

async fn status(party: &Party<'_>) -> Result<wire::LibraryStatus, Failure> {
    let mut cluster = party.admin.find_for_operator().await?;
    let asked = cluster.ask("the library's status", async |node, _| {
        node.service(SourcesClient::new).status(wire::LibraryStatusRequest {}).await
    });
    asked.await
}
