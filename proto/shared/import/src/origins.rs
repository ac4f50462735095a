//! Joins an import of stars, ratings and play counts with the earlier ones.
//!
//! `Ratings.Import` replaces all imported records, so what is to stay must be sent again. Each
//! record has its *origins*: the rows of other players that it was made from. A row stays with the
//! song that it was first imported to, whatever it matches today. It goes only when its own source
//! drops it. A record without origins is from an earlier release, and stays until a row replaces
//! it.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::playlists::ORIGINS_MAX;
use jam_proto::wire::v1::{ImportOrigin, ImportedRecord, RatedRow, Row};
use serde::Serialize;

use crate::ratings::{Export, Keys, Marked};

/// A song, an album or an artist with what was imported for it before.
pub struct Earlier {
    row: Row,
    record: ImportedRecord,
}

/// The outcome of an import.
pub struct Joined {
    /// All records to send, in order.
    pub records: Vec<ImportedRecord>,
    /// Whether each of [`Export::marked`] has a place in the library.
    pub is_found: Vec<bool>,
    pub changes: Changes,
}

/// How the records differ from the earlier ones.
#[derive(Default, Serialize)]
pub struct Changes {
    pub added: usize,
    /// Records with other values, apart from those in `dropped`.
    pub updated: usize,
    pub dropped: Vec<Dropped>,
}

/// Something that loses an imported star, rating or play count. What the person has liked or rated
/// in Jam stays all the same.
#[derive(Serialize)]
pub struct Dropped {
    pub kind: String,
    pub title: String,
    pub artist: String,
    pub starred: bool,
    pub rating: u32,
    pub plays: u32,
}

/// The earlier records that one source's rows went to.
struct Places<'a> {
    by_names: BTreeMap<u64, Vec<&'a Earlier>>,
    /// Only rows whose names the source no longer has, since a server may use an id again.
    by_foreign_id: BTreeMap<u64, Vec<&'a Earlier>>,
}

/// Records by id, in the order in which they were first named.
#[derive(Default)]
struct Records {
    all: Vec<ImportedRecord>,
    index_by_id: BTreeMap<String, usize>,
}

impl Earlier {
    /// Returns `None` for something that was only rated in Jam.
    pub fn of(rated: RatedRow) -> Option<Self> {
        Some(Self { record: rated.imported?, row: rated.row.unwrap_or_default() })
    }

    fn is_available(&self) -> bool {
        !matches!(self.row.state.as_str(), "missing" | "restricted")
    }
}

/// `matches` has the id that each of the export's marks matches today, or an empty one.
pub fn join(export: &Export, matches: &[String], earlier: &[Earlier]) -> Joined {
    let places = Places::new(export, earlier);
    let mut records = Records::default();
    let mut is_found = Vec::new();
    for (marked, matched) in export.marked.iter().zip(matches) {
        let ids = places.ids_for(marked.keys, matched);
        is_found.push(!ids.is_empty());
        for id in ids {
            add_row(records.entry(id), export.source, marked);
        }
    }

    for Earlier { record: old, .. } in earlier {
        keep_earlier(&mut records, export, old);
    }
    for record in records.all.iter_mut().filter(|record| !record.origins.is_empty()) {
        sum_up(record);
    }

    let changes = Changes::between(earlier, &records);
    // A node takes the last star of an album or an artist for the newest.
    records.all.sort_by_key(|record| record.starred_unix);
    Joined { records: records.all, is_found, changes }
}

fn add_row(record: &mut ImportedRecord, source: u64, marked: &Marked) {
    let ImportedRecord { starred, starred_unix, rating, plays, played_unix, .. } = marked.record;
    let Keys { names, foreign_id } = marked.keys;
    record.origins.push(ImportOrigin { source, names, foreign_id, starred, rating, plays });
    record.played_unix = record.played_unix.max(played_unix);
    if record.starred_unix == 0 {
        record.starred_unix = starred_unix;
    }
}

/// Adds what stays of an earlier record. The export's own rows must have been added already.
fn keep_earlier(records: &mut Records, export: &Export, old: &ImportedRecord) {
    let has_new_rows = records.index_by_id.contains_key(&old.id);
    if old.origins.is_empty() {
        if !has_new_rows {
            records.entry(&old.id).clone_from(old);
        }
        return;
    }

    let is_unlisted = |origin: &ImportOrigin| {
        let keys = Keys { names: origin.names, foreign_id: origin.foreign_id };
        !keys.all().any(|key| export.listed.contains(&key))
    };
    let stays = |origin: &&ImportOrigin| {
        origin.source != export.source
            || (export.is_partial && !has_new_rows && is_unlisted(origin))
    };
    for origin in old.origins.iter().filter(stays) {
        let record = records.entry(&old.id);
        record.origins.push(*origin);
        record.played_unix = record.played_unix.max(old.played_unix);
    }
}

/// Derives a record's values from its origins, of which the latest import's come first. Plays add
/// up only within one source, since players often take over each other's counts.
fn sum_up(record: &mut ImportedRecord) {
    let origins = &record.origins;
    record.starred = origins.iter().any(|origin| origin.starred);

    let rating_source = origins.iter().find(|origin| origin.rating > 0).map(|origin| origin.source);
    let rated = origins.iter().filter(|origin| Some(origin.source) == rating_source);
    record.rating = rated.map(|origin| origin.rating).max().unwrap_or(0);

    let mut plays_by_source = BTreeMap::<u64, u32>::new();
    for origin in origins {
        let plays = plays_by_source.entry(origin.source).or_default();
        *plays = plays.saturating_add(origin.plays);
    }
    record.plays = plays_by_source.into_values().max().unwrap_or(0);

    record.origins.truncate(ORIGINS_MAX);
}

impl<'a> Places<'a> {
    fn new(export: &Export, earlier: &'a [Earlier]) -> Self {
        let mut places = Self { by_names: BTreeMap::new(), by_foreign_id: BTreeMap::new() };
        for place in earlier {
            for origin in place.record.origins.iter().filter(|row| row.source == export.source) {
                places.by_names.entry(origin.names).or_default().push(place);
                if origin.foreign_id != 0 && !export.listed.contains(&origin.names) {
                    places.by_foreign_id.entry(origin.foreign_id).or_default().push(place);
                }
            }
        }
        places
    }

    /// Where a row goes: where it went before, and to its match if nothing of that is available.
    fn ids_for<'b>(&'b self, keys: Keys, matched: &'b str) -> BTreeSet<&'b str> {
        let known = self.by_names.get(&keys.names).or(self.by_foreign_id.get(&keys.foreign_id));
        let known = known.map(Vec::as_slice).unwrap_or_default();

        let mut ids: BTreeSet<&str> = known.iter().map(|place| place.record.id.as_str()).collect();
        if !matched.is_empty() && !known.iter().any(|place| place.is_available()) {
            ids.insert(matched);
        }
        ids
    }
}

impl Records {
    fn entry(&mut self, id: &str) -> &mut ImportedRecord {
        let index = *self.index_by_id.entry(id.to_owned()).or_insert(self.all.len());
        if index == self.all.len() {
            self.all.push(ImportedRecord { id: id.to_owned(), ..ImportedRecord::default() });
        }
        &mut self.all[index]
    }
}

impl Changes {
    fn between(earlier: &[Earlier], records: &Records) -> Self {
        let nothing = ImportedRecord::default();
        let mut changes = Self { added: records.all.len(), ..Self::default() };
        for Earlier { row, record: old } in earlier {
            let new = records.index_by_id.get(&old.id).map(|index| &records.all[*index]);
            if new.is_some() {
                changes.added = changes.added.saturating_sub(1);
            }

            let new = new.unwrap_or(&nothing);
            let dropped = Dropped {
                kind: row.r#type.clone(),
                title: row.title.clone(),
                artist: row.artist.clone(),
                starred: old.starred && !new.starred,
                rating: if new.rating == 0 { old.rating } else { 0 },
                plays: if new.plays == 0 { old.plays } else { 0 },
            };
            if dropped.starred || dropped.rating > 0 || dropped.plays > 0 {
                changes.dropped.push(dropped);
            } else if (old.starred, old.rating, old.plays) != (new.starred, new.rating, new.plays) {
                changes.updated += 1;
            }
        }
        changes
    }
}
