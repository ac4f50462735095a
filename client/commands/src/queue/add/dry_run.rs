//! `jam add --dry-run`: shows what would be added, and how much of it would be sent.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_listener::songs::order::Plan;
use jam_listener::songs::playlist;
use jam_listener::songs::prepare::{Preparer, unsupported};
use jam_listener::songs::upload::have;
use jam_proto::wire::v1 as wire;
use serde_json::json;

use crate::common::catalog::Catalog;
use crate::common::file_failures::report_failed;
use crate::common::hosted::Hosted;
use crate::common::locations::item_at;

/// Inspects and prints each file, and changes nothing.
pub(super) async fn show(
    options: &Options,
    target: &mut Target,
    plan: &Plan,
    hosted: &Hosted,
    output: Output,
) -> Result<(), Failure> {
    let mut failed = 0;
    let mut to_send = 0;
    let mut preparer = Preparer::default();
    for (index, path) in plan.files.iter().enumerate() {
        let mut song = match inspect(options, target, &mut preparer, plan, hosted, index).await {
            Ok(song) => song,
            Err(failure) => {
                failed += 1;
                report_failed(path, &failure, output);
                continue;
            }
        };
        if let Some(listed) = plan.titles.get(&index) {
            let listed_title =
                playlist::new_title(listed, path, &song.title, &song.artist, &song.album);
            song.title = listed_title.unwrap_or(song.title);
        }

        to_send += song.missing;
        output.show(
            || {
                json!({
                    "file": path.display().to_string(),
                    "title": song.title,
                    "artist": song.artist,
                    "bytes": song.bytes,
                    "bytes_to_send": song.missing,
                })
            },
            || format!("{}  ({})", text::song(&song.title, &song.artist), song.note()),
        );
    }

    let songs = text::count(plan.files.len() - failed, "song");
    output.remark(&format!("{songs} would be added, and {} sent", text::bytes(to_send)));
    match failed {
        0 => Ok(()),
        failed => Err(Failure::Some { failed, total: plan.files.len() }),
    }
}

/// A song that would be queued.
struct Song {
    title: String,
    artist: String,
    album: String,
    bytes: u64,
    /// How many of these bytes the cluster lacks.
    missing: u64,
}

impl Song {
    fn note(&self) -> String {
        match self.missing {
            0 => "the cluster has it".to_owned(),
            missing => format!("{} to send", text::bytes(missing)),
        }
    }
}

/// Describes the song at `index` of the plan. It is a file of the library, the address of a library
/// song or of an upload, or a file to upload.
async fn inspect(
    options: &Options,
    target: &mut Target,
    preparer: &mut Preparer,
    plan: &Plan,
    hosted: &Hosted,
    index: usize,
) -> Result<Song, Failure> {
    let path = &plan.files[index];
    if let Some(wire::IdentifiedSong { title, artist, .. }) = hosted.get(&index).cloned() {
        let bytes = plan.bytes(index);
        return Ok(Song { title, artist, album: String::new(), bytes, missing: 0 });
    }

    if let Some(id) = item_at(path, target) {
        let wire::Row { title, artist, album, .. } =
            Catalog::of(options, target)?.resolve(&id.to_string(), "").await?;
        return Ok(Song { title, artist, album, bytes: 0, missing: 0 });
    }

    if let Some(id) = playlist::track_at(path) {
        target.cluster.extend(options.deadline);
        let reply = have(&mut target.cluster, id).await?;
        let track = reply.track.ok_or_else(|| playlist::gone(path))?;
        let wire::Track { title, artist, album, bytes, .. } = track;
        return Ok(Song { title, artist, album, bytes, missing: 0 });
    }

    let song = preparer.prepare(plan, index).await?;
    let tags = song.details.map_err(unsupported)?;
    let bytes = song.file.size();

    target.cluster.extend(options.deadline);
    let have = have(&mut target.cluster, song.id).await?;
    let missing = if have.track.is_some() { 0 } else { bytes.saturating_sub(have.offset) };
    Ok(Song { title: tags.title, artist: tags.artist, album: tags.album, bytes, missing })
}
