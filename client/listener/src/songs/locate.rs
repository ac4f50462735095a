//! Finds the files that a playlist means, also if it was written on another machine.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};

use jam_files::location::{fold, fold_among, is_web_address, spellings};

/// The last components of another machine's path that are looked for here.
const SUFFIX_COMPONENTS_MAX: usize = 8;

/// One path for each location of a list in `folder`. Without an unambiguous match, it is a path
/// that does not exist.
pub(super) fn locate(folder: &Path, locations: &[&str]) -> Vec<PathBuf> {
    let mut finder = Finder { folder, listings: BTreeMap::new() };
    let found: Vec<_> = locations.iter().map(|location| finder.find(location)).collect();

    // `A/01.mp3` and `B/01.mp3` can't both be the `01.mp3` beside the list. Paths under different
    // roots may come from two machines.
    let mut claims = BTreeMap::<_, Option<&str>>::new();
    for (found, location) in found.iter().zip(locations) {
        if let Found::BySuffix(path) = found {
            let claim = claims.entry((path, root(location))).or_insert(Some(*location));
            *claim = claim.filter(|first| first == location);
        }
    }

    let paths = found.iter().zip(locations).map(|(found, location)| match found {
        Found::Whole(path) => path.clone(),
        Found::BySuffix(path) if claims[&(path, root(location))].is_some() => path.clone(),
        _ => folder.join(&spellings(&location.replace('\\', "/"))[0]),
    });
    paths.collect()
}

/// The drive or the first folder of a location.
fn root(location: &str) -> &str {
    location.split(['/', '\\']).find(|part| !part.is_empty()).unwrap_or_default()
}

enum Found {
    Whole(PathBuf),
    BySuffix(PathBuf),
    Nothing,
}

struct Finder<'a> {
    folder: &'a Path,
    /// The names in each folder by their folded form; `None` if several have that form.
    listings: BTreeMap<PathBuf, BTreeMap<String, Option<OsString>>>,
}

impl Finder<'_> {
    /// Finds the file for a location in a playlist. It tries each spelling as it is, then with
    /// folded names, and last by the end of its path.
    fn find(&mut self, location: &str) -> Found {
        if is_web_address(location) {
            return Found::Whole(location.into());
        }

        let folder = self.folder;
        let mut paths = spellings(location);
        let at_home =
            |path: &PathBuf| Some(std::env::home_dir()?.join(path.strip_prefix("~").ok()?));
        let expanded: Vec<_> = paths.iter().filter_map(at_home).collect();
        paths.extend(expanded);

        let exact = paths.iter().map(|path| folder.join(path)).find(|path| path.exists());
        let whole = exact.or_else(|| paths.iter().find_map(|path| self.folded(folder, path)));
        if let Some(path) = whole {
            return Found::Whole(path);
        }
        paths.iter().find_map(|path| self.by_suffix(path)).map_or(Found::Nothing, Found::BySuffix)
    }

    /// For a path from another machine, the longest suffix that exists beside the list, or beside
    /// the list's folder.
    fn by_suffix(&mut self, path: &Path) -> Option<PathBuf> {
        let folder = self.folder;
        let parts: Vec<_> = path.components().collect();
        // Only a path that starts with `/`, `~`, `..` or a drive is searched by its suffix.
        let first = parts.first()?.as_os_str().as_encoded_bytes();
        if !matches!(first, [b'/' | b'~'] | [b'.', b'.'] | [_, b':']) {
            return None;
        }

        (1..parts.len().min(SUFFIX_COMPONENTS_MAX + 1)).rev().find_map(|count| {
            let suffix: PathBuf = parts[parts.len() - count..].iter().collect();
            if let Some(beside) = self.folded(folder, &suffix) {
                return Some(beside);
            }
            // A file name alone is not looked for in the parent folder.
            if count == 1 {
                return None;
            }
            self.folded(&folder.join(".."), &suffix)
        })
    }

    /// The file at `path`, regardless of letter case and Unicode normalisation.
    fn folded(&mut self, base: &Path, path: &Path) -> Option<PathBuf> {
        let mut at = base.to_owned();
        for part in path.components() {
            match part {
                Component::Normal(name) if !at.join(name).exists() => {
                    let listing = self.listings.entry(at.clone()).or_insert_with(|| listing(&at));
                    at.push(listing.get(&fold(name))?.as_ref()?);
                }
                _ => at.push(part),
            }
        }
        at.is_file().then_some(at)
    }
}

fn listing(folder: &Path) -> BTreeMap<String, Option<OsString>> {
    let names = names_in(folder);
    let fold = fold_among(&names);

    let mut listing = BTreeMap::new();
    for name in &names {
        listing.entry(fold(name)).and_modify(|other| *other = None).or_insert(Some(name.clone()));
    }
    listing
}

/// The names in a folder, which is the current one if the path is empty. A folder that can't be
/// read counts as empty.
pub(super) fn names_in(folder: &Path) -> Vec<OsString> {
    let entries = std::fs::read_dir(folder.join(".")).into_iter().flatten().flatten();
    entries.map(|entry| entry.file_name()).collect()
}
