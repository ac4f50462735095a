//! The table of markers, and where a caller has seen each.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::fs;
use std::path::Path;

use super::party::Who;
use super::read_table;

/// How many routes a failure names for each marker.
const PLACES_SHOWN: usize = 12;

/// From the least guarded to the most. `markers.txt` explains them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Listening,
    Private,
    Secret,
}

struct Marker {
    text: String,
    kind: Kind,
    seen_by: Vec<Who>,
    /// For each route that has shown it, the first such request.
    places: BTreeMap<String, String>,
}

pub struct Sightings(Vec<Marker>);

impl Sightings {
    pub fn new() -> Self {
        Self(read_table("markers.txt").iter().map(|row| Marker::read(row)).collect())
    }

    /// Records the markers in these bytes that are at least as guarded as `least`. The first word
    /// of `place` names the route.
    pub fn search(&mut self, place: &str, bytes: &[u8], least: Kind) {
        let text = String::from_utf8_lossy(bytes);
        let route = place.split(' ').next().unwrap_or_default();
        for marker in self.0.iter_mut().filter(|marker| marker.kind >= least) {
            if text.contains(&marker.text) {
                marker.places.entry(route.to_owned()).or_insert_with(|| place.to_owned());
            }
        }
    }

    pub fn search_files(&mut self, path: &Path, least: Kind) {
        let Ok(entries) = fs::read_dir(path) else {
            let bytes = fs::read(path).expect("a file");
            return self.search(&path.display().to_string(), &bytes, least);
        };
        for entry in entries {
            self.search_files(&entry.expect("an entry").path(), least);
        }
    }

    /// Checks that the caller has seen exactly what the table says.
    pub fn expect_all_of(&self, who: Who) {
        let allowed = self.0.iter().filter(|marker| marker.seen_by.contains(&who));
        let unseen = allowed.filter(|marker| marker.places.is_empty());
        let unseen = BTreeSet::from_iter(unseen.map(|marker| &marker.text));
        let leaks = self.leaks(who);
        assert!(unseen.is_empty() && leaks.is_empty(), "{who:?} did not see {unseen:?}\n{leaks}");
    }

    pub fn expect_none_beyond(&self, who: Who) {
        let leaks = self.leaks(who);
        assert!(leaks.is_empty(), "{leaks}");
    }

    fn leaks(&self, who: Who) -> String {
        let mut leaks = String::new();
        for marker in self.0.iter().filter(|marker| !marker.seen_by.contains(&who)) {
            for place in marker.places.values().take(PLACES_SHOWN) {
                writeln!(leaks, "LEAK: {who:?} saw {} in {place}", marker.text).expect("a string");
            }
        }
        leaks
    }
}

impl Marker {
    fn read(row: &[String]) -> Self {
        let [text, kind, columns @ ..] = row else { panic!("{row:?} has no kind") };
        assert_eq!(columns.len(), Who::ALL.len(), "{text} needs a column for each caller");
        let kind = match kind.as_str() {
            "listening" => Kind::Listening,
            "private" => Kind::Private,
            "secret" => Kind::Secret,
            other => panic!("{other} is no kind of marker"),
        };

        let allowed = Who::ALL.into_iter().zip(columns).filter(|(_, column)| *column == "yes");
        let seen_by = allowed.map(|(who, _)| who).collect();
        Self { text: text.clone(), kind, seen_by, places: BTreeMap::new() }
    }
}
