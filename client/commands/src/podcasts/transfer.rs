//! Brings one episode from its publisher, or one file from this machine, into the cluster.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use futures_util::FutureExt;
use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_listener::songs::order::Plan;
use jam_listener::songs::prepare::Preparer;
use jam_listener::songs::upload::upload;
use jam_podcasts::chapters::{self, Chapter};
use jam_podcasts::feed::{Episode, redact_chapters};
use jam_podcasts::fetch::{Limits, Request, Version};
use jam_podcasts::joined;
use jam_podcasts::subscription::Subscription;
use jam_proto::convert::cut_tag;
use jam_proto::error_code::ErrorCode;
use jam_proto::limits::SONG_SECS_MAX;
use jam_proto::wire::v1::NewEpisode;

use super::index::{Listed, wire_chapters};
use super::service::{Service, blocking, failure};
use crate::common::progress::Progress;

/// Downloads an episode with its cover and chapters, and uploads it to the cluster.
pub(super) async fn fetch(
    service: &mut Service<'_>,
    show: &Subscription,
    episode: &Episode,
) -> Result<Listed, Failure> {
    let allowed = [&show.allowed[..], &service.allowed[..]].concat();
    let local = |error| Failure::local("can't create a temporary file; check TMPDIR", error);
    let folder = tempfile::TempDir::with_prefix("jam-episode-").map_err(local)?;
    // The node learns the file's name, so it is not the one in the URL.
    let path = folder.path().join("Episode");
    let mut file = File::create(&path).map_err(local)?;

    service.output.remark(&format!("fetching {}", text::clean(&episode.title)));
    let url = episode.audio_url.as_str();
    let known = Version::default();
    let request = Request { url, allowed: &allowed, limits: Limits::EPISODE, known };
    request.fetch(&mut file).await.map_err(failure)?;
    if let Some(picture) = fetch_optional(show.feed.picture_url.as_deref(), &allowed).await {
        fs::write(folder.path().join("cover.jpg"), picture).map_err(local)?;
    }

    // Inserted advertisements shift the times, and only the file's own chapters account for that.
    let audio = path.clone();
    let mut chapters = blocking(move || Ok(chapters_of(&audio))).await?;
    if chapters.is_empty() {
        let json = fetch_optional(episode.chapters_url.as_deref(), &allowed).await;
        let linked = json.map(|json| chapters::of_json(&json)).filter(|linked| !linked.is_empty());
        chapters = linked.unwrap_or_else(|| episode.chapters.clone());
    }
    redact_chapters(&mut chapters, &[show.url.as_str(), url]);

    let new = NewEpisode { chapters: wire_chapters(&chapters), ..describe(show, episode) };
    match keep(service, &path, new.clone()).boxed_local().await {
        Err(refusal) if refusal.code() == ErrorCode::UnsupportedSong => {
            let unified = blocking(move || unify(&path)).await?.ok_or(refusal)?;
            keep(service, &unified, new).boxed_local().await
        }
        outcome => outcome,
    }
}

/// Gives an episode in the cluster the title that the feed has now. It keeps its audio, id and
/// position.
pub(super) async fn rename(
    service: &mut Service<'_>,
    show: &Subscription,
    listed: &Listed,
) -> Result<(), Failure> {
    if let Some(entry) = show.feed.episodes.iter().find(|entry| entry.key == listed.episode.key)
        && cut_tag(jam_media::clean(&entry.title)) != listed.row.title
        && !listed.row.track.is_empty()
        && !show.reissued.contains(&entry.key)
    {
        let new = NewEpisode {
            track: listed.row.track.clone(),
            chapters: listed.episode.chapters.clone(),
            ..describe(show, entry)
        };
        service.change(Some(new), Vec::new()).await?;
    }
    Ok(())
}

/// Describes an episode for the cluster, without its track and chapters.
fn describe(show: &Subscription, episode: &Episode) -> NewEpisode {
    NewEpisode {
        show_key: show.key.clone(),
        key: episode.key.clone(),
        show: show.feed.title.clone(),
        author: show.feed.author.clone(),
        title: episode.title.clone(),
        published_unix: episode.published_unix,
        notes: episode.notes.clone(),
        explicit: episode.explicit,
        subscribed_on: jam_world::system::host_name().unwrap_or_default(),
        ..NewEpisode::default()
    }
}

/// Converts an episode whose audio format changes midway, and returns the new file. It returns
/// `None` for any other episode. It blocks.
fn unify(episode: &Path) -> Result<Option<PathBuf>, Failure> {
    let output = episode.with_file_name("Converted episode");
    let done = joined::unify(episode, &output, jam_media::Limits { secs_max: SONG_SECS_MAX });
    done.map(|is_done| is_done.then_some(output))
        .map_err(|error| Failure::refused(ErrorCode::UnsupportedSong, error.to_string()))
}

/// Uploads a file, converted if necessary, and keeps it as an episode.
pub(super) async fn keep(
    service: &mut Service<'_>,
    path: &Path,
    new: NewEpisode,
) -> Result<Listed, Failure> {
    let plan = Plan { files: vec![path.to_owned()], ..Plan::default() };
    let mut song = Preparer::default().prepare(&plan, 0).await?;
    song.as_own = true;
    // A file that is not audio may be an error page that repeats the URL, so it is not offered to
    // the node.
    if let Err(refusal) = &song.details {
        return Err(jam_listener::songs::prepare::unsupported(refusal.clone()));
    }

    let progress = Progress::new(&plan, !service.output.is_json() && !service.options.quiet);
    let bar = progress.song(0, &text::clean(&new.title), song.file.size());
    let stage_bar = bar.clone();
    let deadline = service.options.deadline;
    let uploaded =
        upload(&mut service.cluster, &song, deadline, move |stage| stage_bar.show(stage)).await;
    bar.end();
    uploaded?;

    let new = NewEpisode { track: song.id.to_string(), ..new };
    let reply = service.change(Some(new), Vec::new()).await?;
    Ok(Listed::of(reply.kept.unwrap_or_default()))
}

/// Reads the chapters of a file. One that can't be opened has none, and its upload reports the
/// error. It blocks.
pub(super) fn chapters_of(path: &Path) -> Vec<Chapter> {
    let read = jam_media::file(path).map(jam_media::read_chapters).unwrap_or_default();
    read.into_iter()
        .map(|chapter| Chapter { start_ms: chapter.start_ms, title: chapter.title })
        .collect()
}

/// Downloads a picture or a chapters file. The episode plays without it, so a failure gives `None`.
async fn fetch_optional(url: Option<&str>, allowed: &[String]) -> Option<Vec<u8>> {
    let mut body = Vec::new();
    let request = Request { url: url?, allowed, limits: Limits::EXTRA, known: Version::default() };
    request.fetch(&mut body).await.ok()?;
    Some(body)
}
