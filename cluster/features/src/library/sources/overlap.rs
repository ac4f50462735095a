//! Estimates how many songs a folder and a source have in common, by their sound.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;

use jam_media::Refusal;
use jam_proto::library::{Library, SourceId};
use jam_proto::wire::log::v1::ItemFile;

use super::root::Root;
use super::walk::Walk;
use super::{headers, stamp};
use crate::library::details::hash;

/// Files that are read on each side.
const SAMPLE: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Overlap {
    /// How much of the folder the source has.
    pub folder_percent: usize,
    /// How much of the source the folder has. `None`: the source has no files.
    pub source_percent: Option<usize>,
    /// Changes with any file of the folder.
    listing: u64,
}

struct ListedFile {
    path: PathBuf,
    bytes: u64,
}

/// How the files of one absent source compare with the sample of a folder.
#[derive(Default)]
struct SourceCounts<'a> {
    /// All files of the source.
    files: usize,
    /// The sampled files that the source has.
    known: BTreeSet<&'a PathBuf>,
    /// How many of those have kept their relative path.
    unmoved: usize,
}

/// `None`: the folder has no file that can be read. Blocks.
pub(super) fn measure(
    root: &Root,
    library: &Library,
    source: SourceId,
) -> io::Result<Option<Overlap>> {
    let (files, listing) = list(root)?;
    let items = library.items().filter(|item| item.source == Some(source) && !item.is_missing);
    // One for each file: of a cue sheet, the last track.
    let indexed: Vec<ItemFile> =
        items.filter_map(|item| item.details().file).filter(|file| file.cue_end == 0).collect();
    let marks: BTreeSet<u64> = indexed.iter().map(mark).collect();

    let mut read = 0_usize;
    let mut songs = 0_usize;
    let mut known = 0_usize;
    for ListedFile { path, bytes } in sample(&files) {
        let header = headers::header(root, path);
        if !matches!(header, Err(Refusal::Unreadable(_))) {
            read += 1;
        }
        if let Ok(header) = header {
            songs += 1;
            if marks.contains(&header.fingerprint) || marks.contains(bytes) {
                known += 1;
            }
        }
    }
    if read == 0 {
        return Ok(None);
    }

    // The sample of a large folder may miss all songs of a small source, so those are also looked
    // for at their paths.
    let unmoved = sample(&indexed).filter(|file| {
        let path = stamp::path(&file.path);
        match file.cue_start {
            0 => headers::header(root, path)
                .is_ok_and(|header| header.fingerprint == file.fingerprint),
            _ => root.open(path).is_ok_and(|(_, stat)| stat.len == file.bytes),
        }
    });

    let by_path = (unmoved.count() * 100).checked_div(sample(&indexed).count());
    let by_sound = (files.len() * known * 100).checked_div(read * indexed.len());
    Ok(Some(Overlap {
        folder_percent: known * 100 / songs.max(1),
        source_percent: by_path.max(by_sound),
        listing,
    }))
}

/// The one of the `absent` sources that the folder was, or was a part of. A folder that unites
/// several has none. Blocks.
pub(super) fn predecessor(
    root: &Root,
    library: &Library,
    absent: &BTreeSet<SourceId>,
) -> io::Result<Option<SourceId>> {
    let (files, _) = list(root)?;
    let mut sampled = BTreeMap::new();
    let mut songs = 0;
    for ListedFile { path, bytes } in sample(&files) {
        if let Ok(header) = headers::header(root, path) {
            if !sampled.contains_key(&header.fingerprint) {
                songs += 1;
            }
            sampled.extend([(header.fingerprint, path), (*bytes, path)]);
        }
    }

    let mut by_source = BTreeMap::<SourceId, SourceCounts>::new();
    for item in library.items() {
        let Some(source) = item.source.filter(|id| absent.contains(id)) else { continue };
        let Some(file) = item.details().file.filter(|file| file.cue_end == 0) else { continue };
        let counts = by_source.entry(source).or_default();
        counts.files += 1;
        if let Some(path) = sampled.get(&mark(&file)) {
            counts.known.insert(*path);
            if stamp::path(&file.path).ends_with(path) {
                counts.unmoved += 1;
            }
        }
    }

    let known_to_any =
        by_source.values().flat_map(|counts| &counts.known).collect::<BTreeSet<_>>().len();
    let fitting = by_source.iter().filter(|(_, counts)| {
        let has_most_of_source =
            counts.unmoved * files.len() * 2 > counts.files * sample(&files).count();
        counts.known.len() == known_to_any && (counts.unmoved * 2 > songs || has_most_of_source)
    });
    let is_limited = |id: &SourceId| library.source(*id).is_some_and(|source| source.is_limited());
    Ok(fitting.map(|(id, _)| *id).max_by_key(is_limited))
}

/// The value by which a file is recognized. The catalog has no fingerprint of a whole cue image, so
/// its size stands in.
fn mark(file: &ItemFile) -> u64 {
    if file.cue_start == 0 { file.fingerprint } else { file.bytes }
}

fn sample<T>(all: &[T]) -> impl Iterator<Item = &T> {
    all.iter().step_by(all.len().div_ceil(SAMPLE).max(1))
}

/// The files of a folder, and a hash of their paths and stamps.
fn list(root: &Root) -> io::Result<(Vec<ListedFile>, u64)> {
    let mut walk = Walk::new(root)?;
    let mut files = Vec::new();
    let mut listing = 0_u64;
    while !walk.is_done() {
        walk.advance(root, 1)?;
        for file in walk.changed.drain(..) {
            listing ^= hash(&[file.path.as_os_str().as_encoded_bytes(), &file.stamp.to_le_bytes()]);
            files.push(ListedFile { path: file.path, bytes: file.stat.len });
        }
    }
    Ok((files, listing))
}
