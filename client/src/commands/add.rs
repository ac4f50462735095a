//! `jam add`: songs to the cluster, and into a room's queue.

use std::fs::File;
use std::path::Path;

use jam_proto::convert::cut_tag;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::TrackId;
use jam_proto::limits::SONG_BYTES_MAX;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::command::Kind;
use serde_json::json;

use super::View;
use super::dry_run;
use super::edit::claim;
use super::progress::{Progress, SongBar};
use crate::cli::target::Target;
use crate::cli::{AddArgs, Options};
use crate::error::Failure;
use crate::net::session::Session;
use crate::print::output::{Output, error_json};
use crate::print::text;
use crate::songs;
use crate::songs::order::{Plan, Unread};
use crate::songs::playlist;
use crate::songs::steady::{Steady, changed};
use crate::songs::upload::{Uploaded, known, upload};

/// A file that the cluster holds and that waits to be queued.
struct Ready<'a> {
    /// Its place on the command line, which names its step.
    place: usize,
    path: &'a Path,
    id: TrackId,
    /// `None`: a list names it by its address on a node.
    file: Option<Steady>,
    uploaded: Uploaded,
    /// What a list calls it.
    listed: Option<&'a str>,
}

pub(super) async fn add(options: &Options, args: &AddArgs, output: Output) -> Result<(), Failure> {
    let (mut target, files) = Target::find_in(options, &args.words, |word| word.exists()).await?;
    if files.is_empty() {
        return Err(Failure::Usage("say which files or folders to add".into()));
    }
    let plan = Plan::of(files)?;
    tell_skipped(options, &plan, output);
    // Whoever mistyped the room shall hear it before an album is uploaded.
    View::of(&mut target).await?;
    if args.dry_run {
        return dry_run::show(&mut target, &plan, output).await;
    }
    let session = claim(options, &target, &format!("add next={} {files:?}", args.next))?;
    let progress = Progress::new(&plan.files, !output.is_json());
    let adding = Adding { options, args, output, target, session, progress, failed: Vec::new() };
    adding.run(&plan).await
}

fn tell_skipped(options: &Options, plan: &Plan, output: Output) {
    if options.verbose || plan.skipped.len() == 1 {
        for path in &plan.skipped {
            output.remark(&format!("skipped {}: not a song", path.display()));
        }
    } else if !plan.skipped.is_empty() {
        let files = text::count(plan.skipped.len(), "file");
        output.remark(&format!("skipped {files} that are not songs; -v lists them"));
    }
    for Unread { folder, why } in &plan.unread {
        output.remark(&format!("skipped the folder {}: {why}", folder.display()));
    }
}

struct Adding<'a> {
    options: &'a Options,
    args: &'a AddArgs,
    output: Output,
    target: Target,
    session: Session,
    progress: Progress,
    failed: Vec<Failure>,
}

impl Adding<'_> {
    async fn run(mut self, plan: &Plan) -> Result<(), Failure> {
        let total = plan.files.len();
        if let Err(failure) = self.add_all(plan).await {
            // What is left was not refused, it was not asked for: the command line stays unfinished, so that running it
            // again adds the rest and nothing twice.
            if matches!(failure, Failure::Refused { .. }) && total > 1 {
                self.output.remark("run the same command again to add the rest; what is queued already is not queued twice");
            }
            return Err(failure);
        }
        self.session.finish()?;
        match self.failed.pop() {
            None => Ok(()),
            Some(only) if total == 1 => Err(only),
            Some(_) => Err(Failure::Some { failed: self.failed.len() + 1, total }),
        }
    }

    async fn add_all(&mut self, plan: &Plan) -> Result<(), Failure> {
        let mut ready = Vec::new();
        let total = plan.files.len();
        for (place, path) in plan.files.iter().enumerate() {
            let listed = plan.titles.get(&place).map(String::as_str);
            match self.bring(place, path, listed).await {
                // Each goes right behind the current song, so the last one goes first; the uploads come before, lest
                // a song ends in between.
                Ok(song) if self.args.next => ready.push(song),
                Ok(song) => self.queue_or_note(song, total).await?,
                Err(failure) => self.note(path, failure, total)?,
            }
        }
        for song in ready.into_iter().rev() {
            self.queue_or_note(song, total).await?;
        }
        Ok(())
    }

    /// Hashes a file and uploads what the cluster lacks of it.
    async fn bring<'p>(
        &mut self,
        place: usize,
        path: &'p Path,
        listed: Option<&'p str>,
    ) -> Result<Ready<'p>, Failure> {
        if let Some(id) = playlist::track_at(path) {
            let uploaded =
                known(&mut self.target.cluster, id).await?.ok_or_else(|| playlist::gone(path))?;
            return Ok(Ready { place, path, id, file: None, uploaded, listed });
        }
        let file = Steady::of(path)?;
        let size = file.size();
        if size > SONG_BYTES_MAX {
            let limit = text::bytes(SONG_BYTES_MAX);
            return Err(Failure::refused(
                ErrorCode::Limit,
                format!("{} is larger than {limit}, the limit for a song", path.display()),
            ));
        }
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let bar = self.progress.song(place, &name, size);
        let sent = self.send(path, file, &bar).await;
        bar.end();
        let (id, uploaded) = sent?;
        Ok(Ready { place, path, id, file: Some(file), uploaded, listed })
    }

    async fn send(
        &mut self,
        path: &Path,
        file: Steady,
        bar: &SongBar,
    ) -> Result<(TrackId, Uploaded), Failure> {
        let unreadable = |error| Failure::local(format!("can't read {}", path.display()), error);
        let owned = path.to_owned();
        let hashed = tokio::task::spawn_blocking(move || songs::hash(File::open(owned)?)).await;
        let (id, hashed_bytes) =
            hashed.map_err(std::io::Error::other).and_then(|hashed| hashed).map_err(unreadable)?;
        if hashed_bytes != file.size() {
            return Err(changed(path));
        }
        let (bar, patience) = (bar.clone(), self.options.deadline);
        let told = move |at| bar.sent(at);
        let uploaded = upload(&mut self.target.cluster, path, id, file, patience, told).await?;
        Ok((id, uploaded))
    }

    async fn queue_or_note(&mut self, song: Ready<'_>, total: usize) -> Result<(), Failure> {
        let path = song.path;
        match self.queue(song).await {
            Ok(()) => Ok(()),
            Err(failure) => self.note(path, failure, total),
        }
    }

    async fn queue(&mut self, mut song: Ready<'_>) -> Result<(), Failure> {
        let step = format!("{} {}", song.place, song.id);
        let track = TrackId::from_wire(&song.uploaded.track.id)?;
        let title = other_title(&song).await;
        let enqueue =
            wire::Enqueue { track: track.to_wire(), next: self.args.next, title: title.clone() };
        let command = wire::Command { kind: Some(Kind::Enqueue(enqueue)) };
        self.target.cluster.extend(self.options.deadline);
        let mut queued = match self.session.resume(&mut self.target.cluster, &step).await? {
            Some(settled) => Ok(settled),
            None => {
                self.session
                    .submit(&mut self.target.cluster, &step, &self.target.room, command.clone())
                    .await
            }
        };
        if matches!(&queued, Err(failure) if failure.code() == ErrorCode::TrackGone)
            && let Some(file) = song.file
        {
            // It was collected between our look and the queue: once more from the start.
            let patience = self.options.deadline;
            song.uploaded =
                upload(&mut self.target.cluster, song.path, song.id, file, patience, |_| {})
                    .await?;
            self.target.cluster.extend(patience);
            queued = self
                .session
                .submit(&mut self.target.cluster, &step, &self.target.room, command)
                .await;
        }
        let queued = queued?;
        if !title.is_empty() {
            song.uploaded.track.title = title;
        }
        self.show(track, &song.uploaded, queued.reply.entry, queued.earlier);
        Ok(())
    }

    fn show(&self, id: TrackId, uploaded: &Uploaded, entry: u64, earlier: bool) {
        let Uploaded { track, bytes_sent, missing_ms } = uploaded;
        let json = || {
            json!({
                "entry": entry,
                "track": id.to_string(),
                "title": track.title,
                "artist": track.artist,
                "frames": track.frames,
                "sample_rate": track.sample_rate,
                "bytes_sent": bytes_sent,
                "missing_ms": missing_ms,
            })
        };
        let text = || {
            let song = text::song(&track.title, &track.artist);
            let note = match (earlier, bytes_sent) {
                (true, _) => "queued by the previous run".to_owned(),
                (false, 0) => "the cluster had it already".to_owned(),
                (false, sent) => format!("{} sent", text::bytes(*sent)),
            };
            let missing = match missing_ms {
                0 => String::new(),
                ms => format!("; the last {ms} ms are missing"),
            };
            format!("{entry:>4}  {song}  ({note}{missing})")
        };
        self.progress.around(|| self.output.show(json, text));
    }

    /// One file that failed does not stop the others, unless they would all fail alike.
    fn note(&mut self, path: &Path, failure: Failure, total: usize) -> Result<(), Failure> {
        if failure.exit_code() == 3 || ends_all(&failure.code()) {
            return Err(failure);
        }
        if total > 1 {
            let remark = format!("jam: {}: {failure}", path.display());
            self.progress.around(|| self.output.remark(&remark));
            if self.output.is_json() {
                let mut line = error_json(&failure);
                line["error"]["file"] = path.display().to_string().into();
                self.output.show(|| line, String::new);
            }
        }
        self.failed.push(failure);
        Ok(())
    }
}

/// What the song is called here, if its track has another title: as a list has it, or as its file does, if the cluster had
/// its bytes already. Else nothing.
async fn other_title(song: &Ready<'_>) -> String {
    let track = &song.uploaded.track;
    let title = match song.listed {
        Some(listed) => {
            let title = playlist::title_without(&track.artist, &text::clean(listed));
            Some(cut_tag(title)).filter(|title| !title.trim().is_empty())
        }
        None if song.uploaded.bytes_sent > 0 || song.file.is_none() => None,
        None => {
            let path = song.path.to_owned();
            tokio::task::spawn_blocking(move || songs::title(&path)).await.ok().flatten()
        }
    };
    title.filter(|title| *title != track.title).unwrap_or_default()
}

/// Failures that are not about this file.
fn ends_all(code: &ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::NoQuorum
            | ErrorCode::NoLeader
            | ErrorCode::SessionsFull
            | ErrorCode::SessionExpired
            | ErrorCode::Unreachable
            | ErrorCode::Unavailable
            | ErrorCode::Timeout
            | ErrorCode::UploadBroken
            | ErrorCode::Unauthenticated
            | ErrorCode::LoggedOut
            | ErrorCode::NotAllowed
            | ErrorCode::Forbidden
            | ErrorCode::RoomUnknown
            | ErrorCode::QueueFull
            | ErrorCode::SessionDamaged
    )
}
