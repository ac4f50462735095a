//! Recognizes the files that have come from another source, whose items are not marked as missing.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_proto::library::{Item, ItemId, Library, Likeness, SourceId};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::ItemDetails;
use tokio::time::timeout;

use super::batch::ScannedSong;
use super::identity::{Candidates, Keys};
use super::recut::FileSizes;
use super::root::Lane;
use super::{Sources, stamp};

/// If a folder takes longer than this to look up a file, none of its files counts as gone.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// The items of other sources that a scan may find.
#[derive(Default)]
pub(super) struct Arrivals {
    pub candidates: Candidates,
    /// Any subfolder may hold restricted songs. This is not assumed in a first scan, which shows
    /// its songs at once.
    suspects_all: bool,
    /// The names of the restricted sources that have candidates.
    restricted_names: BTreeSet<String>,
    /// By fingerprint, the restrictions that songs of other sources have kept from a move.
    kept: BTreeMap<u64, BTreeSet<SourceId>>,
    sizes: FileSizes,
    /// The other sources that this node reads from local folders.
    neighbors: BTreeSet<SourceId>,
    /// Their items that have been made candidates, which must not happen twice.
    considered: BTreeSet<ItemId>,
}

impl Arrivals {
    /// Finds the items that may have moved to the source `to`: those of absent sources, and of this
    /// node's offline ones. This node's restricted items count too, so that a move does not expose
    /// them before their old folder is scanned. `library` is the state at the start of the scan.
    pub async fn find(
        sources: &Sources,
        state: &Shard,
        library: Library,
        to: SourceId,
    ) -> Result<Self, ApiError> {
        let absent = sources.absent_sources(state);
        let nearby: BTreeSet<_> = library
            .sources()
            .filter(|(_, source)| {
                sources.reader_of(source).is_some_and(|folder| folder.server.is_none())
            })
            .map(|(id, _)| id)
            .collect();
        sources.changes.compute(move || Self::among(&library, to, &absent, &nearby)).await
    }

    /// The computation of [`Self::find`]. `nearby` has the sources that this node reads from local
    /// folders. Items are matched by sound, or by all rules if `to` has succeeded their absent
    /// source.
    fn among(
        library: &Library,
        to: SourceId,
        absent: &BTreeSet<SourceId>,
        nearby: &BTreeSet<SourceId>,
    ) -> Self {
        let own = library.source(to).cloned().unwrap_or_default();
        let mut found = Self::default();
        let mut keys = BTreeMap::new();

        for item in library.items() {
            let Some((from, source)) = item.source.zip(library.source_of(item)) else { continue };
            if from == to {
                found.suspects_all |= !item.restricted_by().is_empty();
                continue;
            }

            // What a missing file adds must end with its return, so no new song may keep that.
            for id in item.earlier_sources().iter().filter(|id| **id != to) {
                found.kept.entry(item.details().fingerprint()).or_default().insert(*id);
            }

            let is_absent = absent.contains(&from);
            let is_limited = library.is_limited(item);
            let may_have_moved =
                is_absent || nearby.contains(&from) && (is_limited || !source.is_online);
            if !may_have_moved {
                continue;
            }

            if is_limited && !found.restricted_names.contains(&source.name) {
                found.restricted_names.insert(source.name.clone());
                found.suspects_all |= own.batches > 0;
            }

            if !item.is_missing {
                let all = Keys::new(to, &item.details());
                let is_renamed = is_absent && own.predecessor == Some(from);
                keys.insert(item.id, if is_renamed { all } else { all.by_sound() });
            }
        }

        let neighbors = nearby.iter().copied().filter(|id| *id != to).collect();
        let considered = keys.keys().copied().collect();
        let sizes = FileSizes::of(library);
        Self { candidates: Candidates::new(keys), sizes, neighbors, considered, ..found }
    }

    /// Adds the items of this node's other folders that have the sound of a new song in `to`. It
    /// may have been moved from there, before that folder was scanned.
    pub fn consider(&mut self, library: &Library, to: SourceId, song: &ItemDetails) {
        if self.neighbors.is_empty() {
            return;
        }

        for item in library.sounding_like(&Likeness::new(to, song)) {
            let is_nearby = item.source.is_some_and(|from| self.neighbors.contains(&from));
            if is_nearby && !item.is_missing && self.considered.insert(item.id) {
                self.candidates.add(item.id, Keys::new(to, &item.details()).by_sound());
            }
        }
    }

    /// Whether a new song must wait until it is known which songs have moved into its folder.
    pub fn may_be_restricted(&self, song: &ItemDetails) -> bool {
        self.restricting(song).next().is_some()
            || !self.sizes.restricting(song).is_empty()
            || folders_of(song).any(|folder| {
                let name = folder.file_name().unwrap_or_default().to_string_lossy();
                self.suspects_all || self.restricted_names.contains(&*name)
            })
    }

    /// The restrictions that a new song shares with moved songs of the same sound. Its file may be
    /// the original, whose item followed a copy while this folder was dropped.
    pub fn restricting(&self, song: &ItemDetails) -> impl Iterator<Item = SourceId> {
        self.kept.get(&song.fingerprint()).into_iter().flatten().copied()
    }

    /// The restrictions, apart from those of `to` itself, of an image that is now cut into `songs`.
    pub fn restricting_image(&self, songs: &[ScannedSong], to: SourceId) -> BTreeSet<SourceId> {
        let sources = songs.iter().flat_map(|song| self.sizes.restricting(&song.details));
        sources.filter(|id| *id != to).collect()
    }

    /// Leaves out the candidates for `files` whose own file is still in its folder: those were
    /// copied, not moved.
    pub async fn exclude_present(&mut self, sources: &Sources, library: &Library, files: &[Keys]) {
        let ids: BTreeSet<ItemId> =
            files.iter().flat_map(|file| self.candidates.all_matching(file)).collect();

        let mut hung = BTreeSet::new();
        for item in ids.into_iter().filter_map(|id| library.item(id)) {
            let Some(folder) = library.source_of(item).and_then(|it| sources.reader_of(it)) else {
                continue;
            };

            let path = item.details().file.unwrap_or_default().path;
            let is_gone = folder.root.clone().run(Lane::Scan, move |root| {
                root.open(stamp::path(&path))
                    .is_err_and(|error| error.kind() == ErrorKind::NotFound)
            });
            if !hung.contains(&item.source) {
                match timeout(LOOKUP_TIMEOUT, is_gone).await {
                    Ok(Ok(true)) => continue,
                    Ok(Ok(false)) => {}
                    _ => hung.extend([item.source]),
                }
            }

            self.candidates.remove(item.id);
        }
    }
}

/// For each subfolder of a source, the earlier sources that restrict all songs below it. A new song
/// there is restricted too.
#[derive(Default)]
pub(super) struct Subfolders(BTreeMap<PathBuf, Vec<SourceId>>);

impl Subfolders {
    /// Finds, for each subfolder, the restrictions that all present songs below it have in common.
    pub fn of(library: &Library, source: SourceId) -> Self {
        let is_here = |item: &Item| item.source == Some(source) && !item.is_missing;
        let items = || library.items().filter(|item| is_here(item));
        let mut all = Self::default();
        if items().all(|item| item.restricted_by().is_empty()) {
            return all;
        }

        for item in items() {
            for folder in folders_of(&item.details()) {
                let by = item.restricted_by();
                let common = all.0.entry(folder.to_owned()).or_insert_with(|| by.to_vec());
                common.retain(|id| by.contains(id));
            }
        }
        all
    }

    pub fn restricting(&self, song: &ItemDetails) -> &[SourceId] {
        folders_of(song).find_map(|folder| self.0.get(folder)).map_or(&[], Vec::as_slice)
    }
}

/// The folders above a song's file, innermost first, without the root of the source.
fn folders_of(song: &ItemDetails) -> impl Iterator<Item = &Path> {
    let folders = song.file.iter().flat_map(|file| stamp::path(&file.path).ancestors().skip(1));
    folders.filter(|folder| !folder.as_os_str().is_empty())
}
