//! One person's ratings, and what they imported from another player.
//!
//! The two are stored apart, so that an import can be replaced without touching what the person did
//! in Jam. Imported counts are not plays, which keeps them out of reports, pools and popularity.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use imbl::OrdMap;

use crate::convert::Malformed;
use crate::library::{Group, GroupKind, ItemId, Library};
use crate::wire::log::v1 as log;
use crate::wire::v1::ImportOrigin;

/// The best rating.
pub const STARS_MAX: u32 = 5;
/// Ratings that one person gives, and also the records of one import.
pub const RATINGS_MAX: usize = 200_000;
/// Records in one batch of an import.
pub const IMPORT_BATCH_MAX: usize = 500;
/// Origins of one imported record.
pub const ORIGINS_MAX: usize = 8;

/// What can be rated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// A song. These sort first, so the groups can be found without visiting them.
    Song(ItemId),
    /// An album or an artist.
    Group(Group),
}

/// One person's ratings and their import. Clones share all data.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Ratings {
    /// The ratings given in Jam. A 0 hides an imported rating.
    pub(crate) own: OrdMap<Subject, u32>,
    pub(crate) imported: OrdMap<Subject, Imported>,
    /// The rows of other players that the imported records were made from.
    pub(crate) origins: OrdMap<Subject, Arc<[ImportOrigin]>>,
    pub(crate) run: log::ImportRun,
}

/// The imported data about one subject.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Imported {
    /// The rating, or 0 if there is none.
    pub rating: u32,
    /// How often the song was played in the other player.
    pub plays: u32,
    /// When it was last played there, or 0 if that is unknown.
    pub played_unix: u32,
    /// The number of the import run that wrote the three fields above.
    pub(crate) run: u32,
    /// The number of the last run that starred it, or 0.
    pub(crate) starred_in: u32,
    /// Whether an import made the like and the person has not touched it since, so that an import
    /// may remove it.
    pub(crate) owns_like: bool,
}

impl Subject {
    /// Parses the id of a song, an album or an artist.
    pub fn parse(text: &str) -> Option<Self> {
        let group = || Group::parse(text).filter(|group| group.kind != GroupKind::Genre);
        ItemId::parse(text).map(Self::Song).or_else(|| group().map(Self::Group))
    }

    /// Its current id, after any merges and renames.
    pub fn current(self, library: &Library) -> Self {
        match self {
            Self::Song(id) => Self::Song(library.item(id).map_or(id, |item| item.id)),
            Self::Group(group) => Self::Group(library.resolve(group)),
        }
    }
}

impl Imported {
    /// Whether it is starred in the other player.
    pub fn is_starred(&self) -> bool {
        self.starred_in != 0
    }

    /// Combines two records. Those of one run add up, and a later run replaces an earlier one.
    pub(crate) fn with(self, other: Self) -> Self {
        let run = self.run.max(other.run);
        let unless_outdated =
            |record: Self| if record.run == run { record } else { Self::default() };
        let one = unless_outdated(self);
        let two = unless_outdated(other);

        Self {
            rating: one.rating.max(two.rating),
            plays: one.plays.saturating_add(two.plays),
            played_unix: one.played_unix.max(two.played_unix),
            run,
            starred_in: self.starred_in.max(other.starred_in),
            owns_like: self.owns_like || other.owns_like,
        }
    }
}

impl Ratings {
    /// The rating given in Jam, or else the imported one, or else 0.
    pub fn rating(&self, subject: Subject) -> u32 {
        let imported = || self.imported(subject).map_or(0, |record| record.rating);
        self.own.get(&subject).copied().unwrap_or_else(imported)
    }

    /// The imported data about a subject.
    pub fn imported(&self, subject: Subject) -> Option<&Imported> {
        self.imported.get(&subject)
    }

    /// The rows of other players that a subject's imported record was made from.
    pub fn origins(&self, subject: Subject) -> &[ImportOrigin] {
        self.origins.get(&subject).map(|origins| &origins[..]).unwrap_or_default()
    }

    pub(crate) fn add_origins(&mut self, subject: Subject, more: &[ImportOrigin]) {
        if more.is_empty() {
            return;
        }
        let all = self.origins(subject).iter().chain(more).take(ORIGINS_MAX).copied().collect();
        self.origins.insert(subject, all);
    }

    /// All subjects that have a rating or an imported record.
    pub fn subjects(&self) -> BTreeSet<Subject> {
        let rated = self.own.iter().filter(|(_, stars)| **stars != 0).map(|(subject, _)| subject);
        rated.chain(self.imported.keys()).copied().collect()
    }

    pub(crate) fn records(&self) -> usize {
        self.own.len() + self.imported.len()
    }

    pub(crate) fn has(&self, subject: Subject) -> bool {
        self.own.contains_key(&subject) || self.imported.contains_key(&subject)
    }

    pub(crate) fn owns_like(&self, subject: Subject) -> bool {
        self.imported(subject).is_some_and(|record| record.owns_like)
    }

    /// Makes an imported like the person's own, so that no import removes it.
    pub(crate) fn release_like(&mut self, subject: Subject) {
        if self.owns_like(subject) {
            self.imported.entry(subject).or_default().owns_like = false;
        }
    }

    /// Moves the data of `drop` to `keep`. Of two ratings, the higher one stays.
    pub(crate) fn merge(&mut self, keep: Subject, drop: Subject) {
        if let Some(stars) = self.own.remove(&drop) {
            let kept = self.own.entry(keep).or_default();
            *kept = stars.max(*kept);
        }
        if let Some(record) = self.imported.remove(&drop) {
            let kept = self.imported.entry(keep).or_default();
            *kept = kept.with(record);
        }
        if let Some(origins) = self.origins.remove(&drop) {
            self.add_origins(keep, &origins);
        }
    }

    /// The albums and artists among them. One may be listed twice.
    pub(crate) fn groups(&self) -> Vec<Group> {
        let first = Subject::Group(Group { kind: GroupKind::Album, key: 0 });
        let own = self.own.range(first..).map(|(subject, _)| *subject);
        let imported = self.imported.range(first..).map(|(subject, _)| *subject);

        let as_group = |subject| match subject {
            Subject::Group(group) => Some(group),
            Subject::Song(_) => None,
        };
        own.chain(imported).filter_map(as_group).collect()
    }

    /// Moves albums and artists to the ids that they have now, for reading.
    pub(crate) fn follow_renames(&mut self, library: &Library) {
        for old in self.groups() {
            self.follow_rename(old, library.resolve(old));
        }
    }

    /// Like [`Self::follow_renames`], for storing. A rating keeps its anchor unless `changed` has
    /// the current id of its group.
    pub(crate) fn follow_renames_for_change(&mut self, library: &Library, changed: &[Subject]) {
        for old in self.groups() {
            let current = library.resolve(old);
            if !library.is_anchor(old) || changed.contains(&Subject::Group(current)) {
                self.follow_rename(old, current);
            }
        }
    }

    fn follow_rename(&mut self, old: Group, current: Group) {
        if current != old {
            self.merge(Subject::Group(current), Subject::Group(old));
        }
    }

    /// Returns `None` if it is empty.
    pub(super) fn to_wire(&self) -> Option<log::StoredRatings> {
        if *self == Self::default() {
            return None;
        }

        let own = self.own.iter();
        let own = own.map(|(id, rating)| log::SetRating { id: id.to_string(), rating: *rating });
        let imported = self.imported.iter().map(|(id, record)| {
            let Imported { rating, plays, played_unix, run, starred_in, owns_like } = *record;
            let origins = self.origins(*id).to_vec();
            let id = id.to_string();
            log::StoredImported {
                id,
                rating,
                plays,
                played_unix,
                run,
                starred_in,
                owns_like,
                origins,
            }
        });

        Some(log::StoredRatings {
            own: own.collect(),
            imported: imported.collect(),
            run: Some(self.run),
        })
    }

    pub(super) fn from_wire(wire: &log::StoredRatings) -> Result<Self, Malformed> {
        let subject = |id: &str| Subject::parse(id).ok_or(Malformed::Missing("what is rated"));
        let mut all = Self { run: wire.run.unwrap_or_default(), ..Self::default() };

        for stored in &wire.own {
            all.own.insert(subject(&stored.id)?, stored.rating);
        }

        for stored in &wire.imported {
            let log::StoredImported {
                rating, plays, played_unix, run, starred_in, owns_like, ..
            } = *stored;
            let record = Imported { rating, plays, played_unix, run, starred_in, owns_like };
            let subject = subject(&stored.id)?;
            all.imported.insert(subject, record);
            all.add_origins(subject, &stored.origins);
        }
        Ok(all)
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Song(id) => id.fmt(out),
            Self::Group(group) => group.fmt(out),
        }
    }
}
