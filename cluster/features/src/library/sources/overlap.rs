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

/// `None`: the folder has no file that can be read. Blocks.
pub(super) fn measure(
    root: &Root,
    library: &Library,
    source: SourceId,
) -> io::Result<Option<Overlap>> {
    let (files, listing) = list(root)?;
    let items = library.items().filter(|it| it.source == Some(source) && !it.is_missing);
    // One for each file: of a cue sheet, the last track.
    let indexed: Vec<ItemFile> =
        items.filter_map(|item| item.details().file).filter(|file| file.cue_end == 0).collect();
    let marks: BTreeSet<u64> = indexed.iter().map(mark).collect();
    let (mut read, mut songs, mut known) = (0_usize, 0_usize, 0_usize);
    for (path, bytes) in sample(&files) {
        let header = headers::header(root, path);
        read += usize::from(!matches!(header, Err(Refusal::Unreadable(_))));
        if let Ok(header) = header {
            songs += 1;
            known += usize::from(marks.contains(&header.fingerprint) || marks.contains(bytes));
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
            0 => headers::header(root, path).is_ok_and(|it| it.fingerprint == file.fingerprint),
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
    let (mut sampled, mut songs) = (BTreeMap::new(), 0);
    for (path, bytes) in sample(&files) {
        if let Ok(header) = headers::header(root, path) {
            songs += usize::from(!sampled.contains_key(&header.fingerprint));
            sampled.extend([(header.fingerprint, path), (*bytes, path)]);
        }
    }
    // Of each source: its files, the sampled ones that it has, and how many of those lie as they
    // did.
    let mut counts = BTreeMap::<SourceId, (usize, BTreeSet<&PathBuf>, usize)>::new();
    for item in library.items() {
        let Some(source) = item.source.filter(|id| absent.contains(id)) else { continue };
        let Some(file) = item.details().file.filter(|file| file.cue_end == 0) else { continue };
        let (all, known, in_place) = counts.entry(source).or_default();
        *all += 1;
        if let Some(path) = sampled.get(&mark(&file)) {
            known.insert(*path);
            *in_place += usize::from(stamp::path(&file.path).ends_with(path));
        }
    }
    let known_to_any = counts.values().flat_map(|it| &it.1).collect::<BTreeSet<_>>().len();
    let fitting = counts.iter().filter(|(_, (all, known, in_place))| {
        let has_most_of_source = in_place * files.len() * 2 > all * sample(&files).count();
        known.len() == known_to_any && (in_place * 2 > songs || has_most_of_source)
    });
    let is_limited = |id: &SourceId| library.source(*id).is_some_and(|it| it.is_limited());
    Ok(fitting.map(|(id, _)| *id).max_by_key(is_limited))
}

/// The catalog has no fingerprint of a whole cue image, so its size stands in.
fn mark(file: &ItemFile) -> u64 {
    if file.cue_start == 0 { file.fingerprint } else { file.bytes }
}

fn sample<T>(all: &[T]) -> impl Iterator<Item = &T> {
    all.iter().step_by(all.len().div_ceil(SAMPLE).max(1))
}

/// The paths and sizes, and a hash of the paths and stamps.
fn list(root: &Root) -> io::Result<(Vec<(PathBuf, u64)>, u64)> {
    let (mut walk, mut files, mut listing) = (Walk::new(root)?, Vec::new(), 0_u64);
    while !walk.is_done() {
        walk.advance(root, 1)?;
        for file in walk.changed.drain(..) {
            listing ^= hash(&[file.path.as_os_str().as_encoded_bytes(), &file.stamp.to_le_bytes()]);
            files.push((file.path, file.stat.len));
        }
    }
    Ok((files, listing))
}
