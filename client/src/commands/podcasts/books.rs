//! `jam podcast add`: audiobooks from this machine's files.

use std::path::{Path, PathBuf};

use futures_util::FutureExt;
use jam_files::convert::{Convertible, Ffmpeg};
use jam_media::{Header, Limits};
use jam_podcasts::key;
use jam_podcasts::split::{self, PART_MS_MAX, Part};
use jam_proto::limits::SONG_SECS_MAX;
use jam_proto::wire::v1::NewEpisode;

use super::index::wire_chapters;
use super::service::{Service, blocking, failure};
use super::transfer;
use crate::commands::file_failures::tell_skipped;
use crate::error::Failure;
use crate::print::text;
use crate::songs::order::Plan;
use crate::songs::prepare::unsupported;

const LIMITS: Limits = Limits { secs_max: 100 * 3600 };
/// The numbers that one file's parts may take. A part lasts an hour at least.
const PARTS_MAX: u32 = 128;

pub(super) async fn add(
    service: &mut Service<'_>,
    paths: &[PathBuf],
    title: Option<String>,
) -> Result<(), Failure> {
    if paths.iter().any(|path| path.to_string_lossy().contains("://")) {
        return Err(Failure::Usage(
            "this adds files; for a feed, use `jam podcast subscribe URL`".to_owned(),
        ));
    }
    let mut plan = Plan::of(paths)?;
    tell_skipped(service.options, &plan, service.output);
    // A cue sheet names its file once for each track.
    plan.files.dedup();
    for (index, path) in plan.files.iter().enumerate() {
        let file = BookFile { path, index: index as u32, is_alone: paths == [path.clone()] };
        if let Err(failure) = file.add(service, title.as_deref()).boxed_local().await {
            service.skip(&text::path(path), failure)?;
        }
    }
    service.outcome()
}

struct BookFile<'a> {
    path: &'a Path,
    /// Among the files of the command.
    index: u32,
    /// The command names just this file.
    is_alone: bool,
}

impl BookFile<'_> {
    async fn add(&self, service: &mut Service<'_>, title: Option<&str>) -> Result<(), Failure> {
        let path = self.path.to_owned();
        let (header, parts) = blocking(move || inspect(&path)).await?;
        let (whole, count) = (self.episode(header, title), parts.len());
        for (index, part) in parts.into_iter().enumerate() {
            let mut new = NewEpisode { chapters: wire_chapters(&part.chapters), ..whole.clone() };
            let mut cut = None;
            if count > 1 {
                new.title = format!("{}, part {} of {count}", whole.title, index + 1);
                (new.key, new.number) =
                    (key(&[&whole.key, &new.title]), whole.number + index as u32);
                let (book, is_last) = (self.path.to_owned(), index + 1 == count);
                cut = Some(
                    blocking(move || split::cut(&book, &part, is_last).map_err(failure)).await?,
                );
            }
            let path = cut.as_ref().map_or(self.path, |cut| cut.path.as_path());
            let kept = transfer::keep(service, path, new).await?;
            service.output.show(|| kept.json(), || text::table(&[kept.cells()]));
        }
        Ok(())
    }

    fn episode(&self, header: Header, book: Option<&str>) -> NewEpisode {
        let (tags, path) = (header.details, self.path.canonicalize().unwrap_or_default());
        let name =
            |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let or = |tag: String, other: String| if tag.is_empty() { other } else { tag };
        let title = or(tags.title, jam_media::title_from_file_name(&name(self.path)));
        let is_whole =
            self.is_alone || path.extension().is_some_and(|it| it.eq_ignore_ascii_case("m4b"));
        let untagged =
            if is_whole { title.clone() } else { name(jam_files::names::album_folder(&path)) };
        let show = book.map_or_else(|| or(tags.album, untagged), str::to_owned);
        // The artist is left out, since it may be the narrator of one part.
        let show_key = key(&["book", &show, if book.is_some() { "" } else { &tags.album_artist }]);
        let order = if self.is_alone { tags.number.clamp(1, 10_000) - 1 } else { self.index };
        NewEpisode {
            key: key(&[&show_key, &title, &header.fingerprint.to_string()]),
            show_key,
            show,
            author: or(tags.album_artist, tags.artist),
            title,
            book: true,
            number: order * PARTS_MAX + 1,
            ..NewEpisode::default()
        }
    }
}

/// A file's tags, and the parts in which it is uploaded. Blocks.
fn inspect(path: &Path) -> Result<(Header, Vec<Part>), Failure> {
    let file = jam_media::file(path).map_err(|error| Failure::local("can't read it", error))?;
    let (header, whole_ms_max) = match jam_media::read_header(file, LIMITS) {
        Ok(header) => (header, SONG_SECS_MAX as u32 * 1000),
        Err(refusal) => {
            let converter = Convertible::of(&refusal).zip(Ffmpeg::find(&std::env::temp_dir()));
            let (format, ffmpeg) = converter.ok_or_else(|| unsupported(refusal))?;
            (ffmpeg.header(path, format, LIMITS).map_err(unsupported)?, PART_MS_MAX)
        }
    };
    let chapters = transfer::chapters_of(path);
    let parts = match header.length_ms {
        length_ms if length_ms < whole_ms_max => vec![Part { span_ms: 0..length_ms, chapters }],
        length_ms => split::plan(length_ms, &chapters),
    };
    Ok((header, parts))
}
