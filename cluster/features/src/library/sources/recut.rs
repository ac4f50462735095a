//! Keeps a disc image restricted when it gains, loses or changes its cue sheet.
//!
//! A track's fingerprint includes its bounds, so such an image seems to hold new songs. It is
//! recognized by the size of its file. That is a guess, which `--unrestrict-moved` undoes.

use std::collections::BTreeSet;

use jam_proto::library::{Item, ItemId, Library, SourceId};
use jam_proto::wire::log::v1::{ItemDetails, ItemFile};

/// Which part of its file a song is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Whole,
    Track,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    file_bytes: u64,
    part: Part,
    item: ItemId,
}

/// The items of a library, by the size of their files. Empty if no source is limited.
#[derive(Default)]
pub(super) struct FileSizes {
    library: Library,
    entries: BTreeSet<Entry>,
}

impl Part {
    fn of(file: &ItemFile) -> Self {
        if file.cue_start == 0 && file.cue_end == 0 { Self::Whole } else { Self::Track }
    }
}

impl FileSizes {
    /// Looks at every item.
    pub fn of(library: &Library) -> Self {
        if !library.all_sources().any(|(_, source)| source.is_limited()) {
            return Self::default();
        }

        let entries = library.items().filter_map(|item| {
            let file = item.details().file?;
            Some(Entry { file_bytes: file.bytes, part: Part::of(&file), item: item.id })
        });
        Self { library: library.clone(), entries: entries.collect() }
    }

    /// The sources that restrict a song because they restrict its image, as it was cut before.
    pub fn restricting(&self, song: &ItemDetails) -> BTreeSet<SourceId> {
        let Some(file) = &song.file else { return BTreeSet::new() };

        let mut sources = BTreeSet::new();
        for item in self.other_cuts(file) {
            // A song that is cut as before follows the rules for moves and copies.
            let is_same_song = item.details().fingerprint() == file.fingerprint;
            let is_public = !item.is_missing && !self.library.is_limited(item);
            if is_same_song || is_public {
                return BTreeSet::new();
            }

            if self.library.source_of(item).is_some_and(|source| source.is_limited()) {
                sources.extend(item.source);
            }
            sources.extend(item.restricted_by());
        }
        sources
    }

    /// The items whose file has this size, unless both they and `file` are whole files.
    fn other_cuts(&self, file: &ItemFile) -> impl Iterator<Item = &Item> {
        let part = match Part::of(file) {
            Part::Whole => Part::Track,
            Part::Track => Part::Whole,
        };
        let first = Entry { file_bytes: file.bytes, part, item: ItemId(0) };
        let last = Entry { file_bytes: file.bytes, part: Part::Track, item: ItemId(u32::MAX) };

        let entries = self.entries.range(first..=last);
        entries.filter_map(|entry| self.library.item(entry.item)).map(AsRef::as_ref)
    }
}
