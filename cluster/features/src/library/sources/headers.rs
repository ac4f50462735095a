//! Reads the header of a changed file, and makes its catalog entries: one, or one for each track of
//! its cue sheet.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use jam_files::{convert, cue, lists, names, own};
use jam_import::lists::list_problem;
use jam_media::{Header, Limits, MoreDetails, Refusal};
use jam_proto::library::DETAILS_BYTES_MAX;
use jam_proto::limits::{SONG_BYTES_MAX, SONG_SECS_MAX};
use jam_proto::phrase;
use jam_proto::phrase::Phrased;
use jam_proto::wire::log::v1::{ItemDetails, ItemFile};
use jam_world::Cursor;
use prost::Message;

use super::folder::Unindexed;
use super::root::{Root, phrased, unreadable, unreadable_file};
use super::walk::{Changed, Images, Siblings, name};
use crate::library::details::{self, LIMITS, paths};

/// The limits of a song apply to the tracks of an image, not to the whole.
pub(super) const IMAGE_LIMITS: Limits = Limits { secs_max: u64::MAX };
const SPLIT_ADVICE: &str =
    "add an audiobook with `jam podcast add FILE`, or split music with a cue sheet";

/// The songs of a file.
pub(super) struct Entries {
    pub songs: Vec<ItemDetails>,
    /// Why some tracks of an image are not among them.
    pub left_out: Option<Phrased>,
}

/// Why a file gives no song.
pub(super) enum Skip {
    Refused(Unindexed),
    /// `path` is that of the file or of its cue sheet.
    Unreadable {
        path: PathBuf,
        reason: Phrased,
    },
    /// It is being written.
    Unfinished,
}

/// Reads the songs of a file. `source` is the source's name. Blocks.
pub(super) fn read(root: &Root, source: &str, file: &Changed) -> Result<Entries, Skip> {
    let refused = |reason| Skip::Refused(Unindexed { stamp: Some(file.stamp), reason });
    let failed = |path: &Path, reason| Skip::Unreadable { path: path.to_owned(), reason };

    if names::is_cue_sheet(name(&file.path)) {
        return Err(match read_sheet(root, &file.path) {
            Err(error) if may_be_temporary(&error) => failed(&file.path, unreadable_file(&error)),
            Err(error) => refused(Some(error.downcast().map_or_else(Phrased::other, list_problem))),
            Ok(_) => refused(None),
        });
    }

    match has_own_contents(root, &file.path) {
        Ok(true) => return Err(refused(None)),
        Ok(false) => {}
        Err(error) => return Err(failed(&file.path, Phrased::other(unreadable(error)))),
    }

    let images = file.siblings.images.get_or_init(|| images(root, &file.siblings));
    let described = images.files.get(name(&file.path));
    let image = described.filter(|described| described.is_image());
    if image.is_none() {
        if let Some(sheet) = images.unreadable.iter().find(|sheet| may_describe(sheet, file)) {
            return Err(failed(sheet, phrase!(bad_cue_sheet, "its cue sheet can't be read")));
        }
        if file.stat.len > SONG_BYTES_MAX {
            let limit = SONG_BYTES_MAX >> 30;
            let reason = phrase!(large_song, "a song may have {limit} GiB; {SPLIT_ADVICE}");
            return Err(refused(Some(reason)));
        }
    }

    let mut songs = entries(root, source, file, described).map_err(|refusal| match refusal {
        Refusal::Unreadable(_) => failed(&file.path, Phrased::other(refusal)),
        Refusal::TooLong { .. } => {
            refused(Some(phrased(format!("{refusal}; {SPLIT_ADVICE}"), refusal)))
        }
        // ffmpeg may be installed by the next scan of this folder.
        _ if convert::Convertible::of(&refusal).is_some() => {
            let reason = Some(phrased(convert::explain(&refusal), refusal));
            Skip::Refused(Unindexed { stamp: None, reason })
        }
        _ => refused(Some(phrased(refusal.to_string(), refusal))),
    })?;
    if songs.iter().any(|song| song.encoded_len() > DETAILS_BYTES_MAX) {
        let reason = phrase!(long_tags, "its path and tags are too long; shorten them");
        return Err(refused(Some(reason)));
    }

    let is_too_long = |song: &ItemDetails| u64::from(song.length_ms) > SONG_SECS_MAX * 1000;
    let left_out = songs.iter().find(|song| is_too_long(song)).map(|song| {
        let number = song.number;
        Phrased::other(format!(
            "track {number} is longer than {SONG_SECS_MAX} seconds, the limit; split it in the cue sheet"
        ))
    });
    let left_out = left_out.or_else(|| {
        let number = image?.tracks.get(songs.len())?.details.number;
        Some(Phrased::other(format!(
            "it ends before track {number} of its cue sheet; correct the sheet, or get a complete copy"
        )))
    });
    songs.retain(|song| !is_too_long(song));
    if songs.is_empty() { Err(refused(left_out)) } else { Ok(Entries { songs, left_out }) }
}

/// Whether the bytes of a file show that it is Jam's. It opens none that is named like a song.
/// Blocks.
pub(super) fn has_own_contents(root: &Root, path: &Path) -> io::Result<bool> {
    if !own::may_have_own_contents(name(path)) {
        return Ok(false);
    }

    // Hashing a whole file may take longer than a guarded read is allowed to.
    let (file, _) = root.guarded(path, || root.open(path))?;
    own::has_own_contents(name(path), Cursor::new(file))
}

/// Reads a header without the limits of a song, since the file may be a cue image. Blocks.
pub(super) fn header(root: &Root, path: &Path) -> Result<Header, Refusal> {
    header_and_more(root, path, IMAGE_LIMITS).map(|(header, _)| header)
}

fn header_and_more(
    root: &Root,
    path: &Path,
    limits: Limits,
) -> Result<(Header, MoreDetails), Refusal> {
    let read =
        root.guarded(path, || Ok(jam_media::read_header_and_more(root.media(path)?, limits)));
    read.map_err(unreadable)?.or_else(|refusal| {
        root.with_ffmpeg(path, refusal, |ffmpeg, path, format| {
            ffmpeg.header_and_more(path, format, limits)
        })
    })
}

/// Makes the entry of a file, or one entry for each of its tracks if a cue sheet has `described`
/// it. An embedded cover is preferred to a picture in the folder, and a disc's folder may use the
/// picture above it.
fn entries(
    root: &Root,
    source: &str,
    file: &Changed,
    described: Option<&cue::File>,
) -> Result<Vec<ItemDetails>, Refusal> {
    let limits = if described.is_some_and(cue::File::is_image) { IMAGE_LIMITS } else { LIMITS };
    let (mut whole, more) = header_and_more(root, &file.path, limits)?;
    if described.is_some_and(|it| it.tracks.iter().any(|track| track.doubts_length_of(&whole))) {
        let count = || Ok(jam_media::counted_length_ms(root.media(&file.path)?, limits));
        whole.length_ms = root.guarded(&file.path, count).map_err(unreadable)??;
    }

    let bytes = |path: &Path| path.as_os_str().as_encoded_bytes().to_vec();
    let entry = |header: Header, cue_start, cue_end| {
        let fingerprint = header.fingerprint;
        let tags = details::of_tags(header, more.clone());
        let is_disc =
            || file.path.parent().is_some_and(|folder| paths::is_within_album(&tags, folder));
        let cover_above = || match file.siblings.cover_above.as_deref() {
            Some(cover) if is_disc() => Some(cover),
            _ => None,
        };
        let cover = if tags.has_cover { None } else { file.cover.as_deref().or_else(cover_above) };

        let tagged = ItemDetails {
            has_cover: tags.has_cover || cover.is_some(),
            lacks_artist_tag: tags.artist.is_empty(),
            file: Some(ItemFile {
                path: bytes(&file.path),
                bytes: file.stat.len,
                stamp: file.stamp,
                fingerprint,
                cover_path: cover.map(bytes).unwrap_or_default(),
                remote_id: String::new(),
                cue_start,
                cue_end,
            }),
            ..tags
        };
        details::in_source(tagged, source)
    };

    match described.filter(|described| described.names_its_songs(!whole.details.album.is_empty())) {
        Some(described) => {
            let tracks = described.tracks.iter().map(|track| track.within(&whole));
            let present = tracks
                .map_while(|track| Some(entry(track.header(&whole).ok()?, track.start, track.end)));
            Ok(present.collect())
        }
        None => {
            // A whole file has no cue start or end.
            let song = entry(whole, 0, 0);
            let open = || root.media(&file.path).ok();
            let read = root.guarded(&file.path, || Ok(details::spoken::with_chapters(song, open)));
            Ok(vec![read.map_err(unreadable)?])
        }
    }
}

/// Reads the cue sheets of a folder. A sheet that fails here is reported when the scan reaches the
/// sheet itself.
fn images(root: &Root, siblings: &Siblings) -> Images {
    let mut images = Images::default();
    let mut described = Vec::<(&OsString, cue::File)>::new();
    for path in &siblings.sheets {
        let sheet = read_sheet(root, path);
        if sheet.as_ref().is_err_and(may_be_temporary) {
            images.unreadable.push(path.clone());
        }

        let files = sheet.unwrap_or_default().files;
        if files.iter().any(cue::File::is_image) {
            let find = |file: cue::File| Some((file.find(name(path), &siblings.names)?, file));
            described.extend(files.into_iter().filter_map(find));
        }
    }

    described.sort_by_key(|(found, file)| file.rank_for(found));
    for (found, file) in described {
        images.files.entry(found.clone()).or_insert(file);
    }
    images
}

/// Whether a file looks like the image of a sheet that can't be read. As one song, it would replace
/// its tracks.
fn may_describe(sheet: &Path, file: &Changed) -> bool {
    let is_only_song = file.siblings.names.len() == file.siblings.sheets.len() + 1;
    let stem = sheet.with_extension("");
    file.items.len() > 1
        || is_only_song
        || stem == file.path
        || stem == file.path.with_extension("")
}

/// Fails with `InvalidData` if the file is not a cue sheet.
fn read_sheet(root: &Root, path: &Path) -> io::Result<cue::Sheet> {
    let text = root.guarded(path, || lists::read_text(Cursor::new(root.open(path)?.0)))?;
    cue::parse(&text).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Whether an error of [`read_sheet`] may be temporary.
fn may_be_temporary(error: &io::Error) -> bool {
    error.kind() != io::ErrorKind::InvalidData
}
