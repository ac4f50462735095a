//! `jam add --dry-run`: what would be added, and how much of it would be sent.

use std::fs::File;
use std::path::Path;

use jam_proto::error_code::ErrorCode;
use jam_proto::ids::TrackId;
use jam_proto::wire::v1 as wire;
use serde_json::json;

use crate::cli::target::Target;
use crate::error::Failure;
use crate::print::output::{Output, error_json};
use crate::print::text;
use crate::songs::order::Plan;
use crate::songs::upload::have;
use crate::songs::{self, playlist};

/// Looks at each file, and changes nothing.
pub(super) async fn show(target: &mut Target, plan: &Plan, output: Output) -> Result<(), Failure> {
    let (mut failed, mut to_send) = (0, 0);
    for (place, path) in plan.files.iter().enumerate() {
        let mut song = match look(target, path).await {
            Ok(song) => song,
            Err(failure) => {
                failed += 1;
                output.remark(&format!("jam: {}: {failure}", path.display()));
                if output.is_json() {
                    let mut line = error_json(&failure);
                    line["error"]["file"] = path.display().to_string().into();
                    output.show(|| line, String::new);
                }
                continue;
            }
        };
        if let Some(listed) = plan.titles.get(&place) {
            song.title = playlist::title_without(&song.artist, listed);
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

/// What would be queued.
struct Song {
    title: String,
    artist: String,
    bytes: u64,
    /// Of these, what the cluster lacks.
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

async fn look(target: &mut Target, path: &Path) -> Result<Song, Failure> {
    if let Some(id) = playlist::track_at(path) {
        let track =
            have(&mut target.cluster, id).await?.track.ok_or_else(|| playlist::gone(path))?;
        let wire::Track { title, artist, bytes, .. } = track;
        return Ok(Song { title, artist, bytes, missing: 0 });
    }
    let owned = path.to_owned();
    let read = tokio::task::spawn_blocking(move || read(&owned)).await;
    let (id, mut song) = read.map_err(|error| Failure::local("can't read it", error.into()))??;
    let have = have(&mut target.cluster, id).await?;
    song.missing = if have.track.is_some() { 0 } else { song.bytes.saturating_sub(have.offset) };
    Ok(song)
}

/// Blocks.
fn read(path: &Path) -> Result<(TrackId, Song), Failure> {
    let unreadable = |error| Failure::local("can't read it", error);
    let tags = jam_media::tags(path)
        .map_err(|refusal| Failure::refused(ErrorCode::UnsupportedSong, refusal.to_string()))?;
    let (id, bytes) = songs::hash(File::open(path).map_err(unreadable)?).map_err(unreadable)?;
    let title = songs::title_of(&tags, path);
    Ok((id, Song { title, artist: tags.artist.unwrap_or_default(), bytes, missing: bytes }))
}
