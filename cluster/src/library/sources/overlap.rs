//! Estimates how many songs a folder and a source have in common, by their sound.

use std::collections::BTreeSet;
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
    // The catalog has no fingerprint of a whole cue image, so its size stands in.
    let mark = |file: &ItemFile| if file.cue_start == 0 { file.fingerprint } else { file.bytes };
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
    // The sample of a large folder may miss all songs of a small source, so those are also looked for at their paths.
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
            files.push((file.path, file.bytes));
        }
    }
    Ok((files, listing))
}
