//! Uploads files, and queues them.

mod album;
mod copies;
mod downloads;
mod queued;

use std::path::{Path, PathBuf};

use jam_listener::error::Failure;
use jam_listener::net::session::Session;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::songs::order::Plan;
use jam_listener::songs::playlist;
use jam_listener::songs::prepare::{Prepared, Preparer};
use jam_listener::songs::steady::expect_complete;
use jam_listener::songs::upload::{Uploaded, known, upload};
use jam_proto::command::Command;
use jam_proto::convert::cut_tag;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{EntryId, TrackId};
use jam_proto::library::ItemId;
use jam_proto::limits::QUEUE_ENTRIES_MAX;
use jam_proto::loudness::Gain;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::command::Kind;
use rand::seq::SliceRandom;

use self::album::{Albums, Survey};
use self::downloads::Downloads;
use self::queued::{Queued, QueuedTrack};
use super::dry_run;
use crate::common::add_items::AddItems;
use crate::common::edit::claim;
use crate::common::file_failures::{ends_command, report_failed, report_skipped};
use crate::common::hosted::{self, Hosted};
use crate::common::locations::item_at;
use crate::common::once::RequestId;
use crate::common::order::show::report_wait;
use crate::common::progress::{Progress, SongBar};
use crate::common::room_library;
use crate::common::view::View;

/// A file that the cluster holds and that waits to be queued.
struct Ready<'a> {
    /// Its place on the command line, which names its step.
    place: usize,
    path: &'a Path,
    id: TrackId,
    /// `None`: it is a song of the library, or a list names it by its address on a node.
    file: Option<Prepared>,
    uploaded: Uploaded,
    /// What a list calls it.
    listed: Option<&'a str>,
    /// Set if it is added with other songs of its album.
    album_gain: Option<Gain>,
}

/// A song of the plan that can be queued now.
enum Song<'a> {
    Uploaded(Box<Ready<'a>>),
    /// An exported list names a song of the library.
    Item(ItemId),
}

pub(super) async fn add_files(
    options: &Options,
    mut target: Target,
    files: &[PathBuf],
    args: &AddItems,
    output: Output,
) -> Result<(), Failure> {
    let mut plan = Plan::of(files)?;
    report_skipped(options, &plan, output);
    if plan.files.len() > QUEUE_ENTRIES_MAX {
        let message = format!(
            "these are {} songs, and the limit of a queue is {QUEUE_ENTRIES_MAX}; add fewer, or use `jam library add`",
            plan.files.len()
        );
        return Err(Failure::refused(ErrorCode::QueueFull, message));
    }
    // Reading a large folder may have taken longer than the deadline.
    target.cluster.extend(options.deadline);
    // Whoever mistyped the room shall hear it before an album is uploaded.
    let albums = Albums::new(files, args, &View::of(&mut target).await?);
    let mut downloads = Downloads::fetch(&mut plan, files, &target, output).await?;
    if let Some(failed) = downloads.failed.first_entry().filter(|_| args.dry_run) {
        return Err(failed.remove());
    }
    target.cluster.extend(options.deadline);
    let hosted = hosted::resolve(options, &mut target.cluster, &mut plan, !args.dry_run).await?;
    if args.dry_run {
        return dry_run::show(options, &mut target, &plan, &hosted, output).await;
    }
    let verb = if args.flags.now { "play" } else { "add" };
    let intent = format!("{verb} next={} {files:?}", args.next);
    let session = claim(options, &target, &intent)?;
    let request = RequestId::open(options, &target.cluster, &(&target.room, &intent))?;
    let progress = Progress::new(&plan, !output.is_json());
    let adding = Adding {
        options,
        args,
        output,
        target,
        session,
        progress,
        preparer: Preparer::default(),
        albums,
        hosted,
        downloads,
        failed: Vec::new(),
        request: request.text.clone(),
        has_items: false,
    };
    request.close(adding.run(&plan).await)
}

struct Adding<'a> {
    options: &'a Options,
    args: &'a AddItems,
    output: Output,
    target: Target,
    session: Session,
    progress: Progress,
    preparer: Preparer,
    albums: Albums,
    hosted: Hosted,
    downloads: Downloads,
    failed: Vec<Failure>,
    /// For songs of the library, which the session does not record.
    request: String,
    has_items: bool,
}

impl Adding<'_> {
    async fn run(mut self, plan: &Plan) -> Result<(), Failure> {
        let total = plan.files.len();
        let first = self.add_all(plan).await.inspect_err(|failure| {
            // What is left was not refused, it was not asked for: the command line stays
            // unfinished, so that running it again adds the rest and nothing twice.
            if matches!(failure, Failure::Refused { .. }) && total > 1 && !self.has_items {
                self.output.remark("run the same command again to add the rest; what is queued already is not queued twice");
            }
        })?;
        self.session.finish()?;
        drop(self.progress);
        if let Some(entry) = first.filter(|_| !self.args.flags.now) {
            report_wait(self.options, &mut self.target, entry, self.output).await;
        }
        match self.failed.pop() {
            None => Ok(()),
            Some(only) if total == 1 => Err(only),
            Some(_) => Err(Failure::Some { failed: self.failed.len() + 1, total }),
        }
    }

    /// Returns the new entry that waits ahead of the others.
    async fn add_all(&mut self, plan: &Plan) -> Result<Option<u64>, Failure> {
        let (mut ready, mut first) = (Vec::new(), None);
        let mut places: Vec<usize> = (0..plan.files.len()).collect();
        if self.args.flags.shuffle {
            places.shuffle(&mut rand::rng());
        }
        let mut album = Survey::default();
        for (at, &place) in places.iter().enumerate() {
            if album.is_done() {
                album = self.survey(plan, &places[at..]).await;
            }
            let song = match (album.advance(), item_at(&plan.files[place], &self.target)) {
                (Some(brought), _) => brought.map(|song| album.levelled(song)),
                (None, Some(item)) => Ok(Song::Item(item)),
                (None, None) => self.bring(plan, place).await.map(|song| album.levelled(song)),
            };
            match song {
                Ok(song) if self.args.flags.now && first.is_none() => {
                    first = self.queue_and_show(plan, place, song).await?;
                    if let Some(entry) = first {
                        self.jump(EntryId(entry)).await?;
                    }
                }
                // Each goes right behind the current song, so the last one goes first; the uploads
                // come before, lest a song ends in between.
                Ok(song) if self.goes_next() => ready.push((place, song)),
                Ok(song) => first = first.or(self.queue_and_show(plan, place, song).await?),
                Err(failure) => self.note(&plan.files[place], failure, plan.files.len())?,
            }
        }
        Ok(self.queue_backwards(plan, ready).await?.or(first))
    }

    fn goes_next(&self) -> bool {
        self.args.next || self.args.flags.now
    }

    async fn jump(&mut self, entry: EntryId) -> Result<(), Failure> {
        let (cluster, room) = (&mut self.target.cluster, &self.target.room);
        if self.session.resume(cluster, "play").await?.is_none() {
            self.session.submit(cluster, "play", room, Command::Jump { entry }.to_wire()).await?;
        }
        Ok(())
    }

    /// Has the cluster copy a song of its library, or hashes a file and uploads what the cluster
    /// lacks of it.
    async fn bring<'p>(&mut self, plan: &'p Plan, place: usize) -> Result<Ready<'p>, Failure> {
        let (path, listed) =
            (plan.files[place].as_path(), plan.titles.get(&place).map(String::as_str));
        if let Some(failure) = self.downloads.failed.remove(&place) {
            return Err(failure);
        }
        if let Some(id) = playlist::track_at(path) {
            let uploaded =
                known(&mut self.target.cluster, id).await?.ok_or_else(|| playlist::gone(path))?;
            return Ok(Ready { place, path, id, file: None, uploaded, listed, album_gain: None });
        }
        if !self.hosted.contains_key(&place) {
            expect_complete(path)?;
        }
        let mut bar = self.progress.file(plan, place);
        if self.hosted.contains_key(&place) {
            let copied = self.copy_hosted(place, Some(&bar)).await;
            bar.end();
            let uploaded = copied?;
            let id = TrackId::from_wire(&uploaded.track.id)?;
            return Ok(Ready { place, path, id, file: None, uploaded, listed, album_gain: None });
        }
        let sent = self.send(plan, place, &mut bar).await;
        bar.end();
        let (file, uploaded) = sent?;
        Ok(Ready { place, path, id: file.id, file: Some(file), uploaded, listed, album_gain: None })
    }

    async fn send(
        &mut self,
        plan: &Plan,
        place: usize,
        bar: &mut SongBar,
    ) -> Result<(Prepared, Uploaded), Failure> {
        let song = self.preparer.prepare(plan, place).await?;
        bar.resize(song.file.size());
        let (bar, patience) = (bar.clone(), self.options.deadline);
        let told = move |stage| bar.show(stage);
        let uploaded = upload(&mut self.target.cluster, &song, patience, told).await?;
        if let Some(lyrics) = &song.lyrics
            && let Err(warning) = lyrics.attach(&self.target.cluster, song.id, patience).await
        {
            self.progress.suspend(|| self.output.remark(&warning));
        }
        Ok((song, uploaded))
    }

    async fn queue_item(&mut self, place: usize, item: ItemId) -> Result<Queued, Failure> {
        self.has_items = true;
        let asked = wire::QueueRequest {
            id: item.to_string(),
            when: if self.goes_next() { "next" } else { "end" }.to_owned(),
            request: format!("{}-{place}", self.request),
            ..Default::default()
        };
        let reply = room_library::queue(self.options, &mut self.target, asked).await?;
        Ok(Queued::Item(Box::new(reply)))
    }

    async fn queue(&mut self, mut song: Ready<'_>) -> Result<Queued, Failure> {
        let step = format!("{} {}", song.place, song.id);
        let track = TrackId::from_wire(&song.uploaded.track.id)?;
        let hosted = self.hosted.get(&song.place).cloned();
        let title = other_title(&song, hosted.as_ref());
        let enqueue = wire::Enqueue {
            track: track.to_wire(),
            next: self.goes_next(),
            title: title.clone(),
            album_gain: song.album_gain.map(|gain| gain.0),
        };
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
            && (song.file.is_some() || hosted.is_some())
        {
            // It was collected between our look and the queue: once more from the start.
            let patience = self.options.deadline;
            song.uploaded = match &song.file {
                Some(file) => upload(&mut self.target.cluster, file, patience, |_| {}).await?,
                None => self.copy_hosted(song.place, None).await?,
            };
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
        Ok(Queued::Track(Box::new(QueuedTrack {
            id: track,
            uploaded: song.uploaded,
            song: hosted.map(|song| song.id),
            entry: queued.reply.entry,
            is_earlier: queued.earlier,
        })))
    }

    /// One file that failed does not stop the others, unless they would all fail alike.
    fn note(&mut self, path: &Path, failure: Failure, total: usize) -> Result<(), Failure> {
        if ends_command(&failure) {
            return Err(failure);
        }
        if total > 1 {
            self.progress.suspend(|| report_failed(path, &failure, self.output));
        }
        self.failed.push(failure);
        Ok(())
    }
}

/// What the song is called here, if its track has another title: as a list or the library has it,
/// or as its file does, if the cluster had its bytes already. Else nothing.
fn other_title(song: &Ready<'_>, hosted: Option<&wire::IdentifiedSong>) -> String {
    let track = &song.uploaded.track;
    let own = song.file.as_ref().and_then(|file| file.details.as_ref().ok());
    let own = own.filter(|_| song.uploaded.bytes_sent == 0).map(|details| &details.title);
    let cataloged = hosted.map(|song| cut_tag(song.title.clone()));
    let own = cataloged.as_ref().or(own);
    let tags = [own.unwrap_or(&track.title), &track.artist, &track.album].map(String::as_str);
    let title = song
        .listed
        .and_then(|listed| playlist::new_title(listed, song.path, tags))
        .or(own.cloned());
    title.filter(|title| *title != track.title).unwrap_or_default()
}
