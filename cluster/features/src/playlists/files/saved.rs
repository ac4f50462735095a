//! Compares a file with what the caller has saved already, so that a second import makes no copies.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_files::nsp;
use jam_import::lists::{Lists, found_ids, has_lost_letters, name_for};
use jam_import::origins::{self, Joined};
use jam_import::plan::{Candidate, Plan, Record};
use jam_import::ratings::Export;
use jam_import::smart;
use jam_proto::library::{ItemId, PlaylistId};
use jam_proto::playlists::Playlist;

use super::preview::{Earlier, Found, List, Missing, Preview, Ratings, Smart, Song};
use crate::library::catalog::check_rules;
use crate::playlists::compare::Comparison;
use crate::playlists::ratings::imported;
use crate::playlists::reader::Reader;

/// The preview of a file's lists. `ids` has one for each of their songs.
pub(super) fn lists(reader: &Reader, parsed: Lists, ids: &[String], file: &str) -> Preview {
    let owned = owned(reader);
    let mut candidates = BTreeMap::new();
    let mut lists = Vec::new();
    for list in parsed.lists {
        let name = name_for(&list.title, Path::new(file));
        let songs = found_ids(&list.songs, ids);
        let record =
            Record { file: String::new(), name: name.clone(), songs, rows: BTreeMap::new() };

        let namesakes =
            candidates.entry(name.clone()).or_insert_with(|| namesakes(reader, &owned, &name));
        let earlier = take_earlier(namesakes, &record);
        let has_namesake = owned.iter().any(|own| own.name == name);
        lists.push(List {
            name,
            songs: list.songs,
            earlier,
            has_namesake,
            is_likes: list.is_likes,
            added_unix: list.added_unix,
            has_unread_dates: list.unread_dates > 0,
        });
    }

    let likes = reader.state.playlists().likes_of(&reader.user);
    let likes = likes.map(|likes| Comparison::new(reader, likes));
    let songs = parsed.songs.into_iter().zip(ids);
    let songs = songs.map(|(listed, id)| Song {
        has_lost_letters: has_lost_letters(&listed),
        listed,
        found: found(reader, id, likes.as_ref()),
    });
    Preview { songs: songs.collect(), lists, ..Preview::default() }
}

/// The preview of a smart playlist, which replaces the caller's of the same name.
pub(super) fn smart(reader: &Reader, list: nsp::SmartList, file: &str) -> Result<Smart, ApiError> {
    let name = name_for(&list.name, Path::new(file));
    let mut earlier = owned(reader);
    earlier.retain(|own| own.rules.is_some() && smart::is_same_name(&own.name, &name));
    if earlier.len() > 1 {
        return Err(refuse!(
            Invalid::same_names,
            "you have several smart playlists called '{name}'; rename one",
            name
        ));
    }

    let unknown_keys = list.unknown_keys.clone();
    let mut request = smart::request(list, name, earlier.is_empty());
    request.playlist = earlier.first().map(|own| own.id.to_string()).unwrap_or_default();
    let rules = request.rules.clone().unwrap_or_default();
    check_rules(&rules)?;

    // Results are cached by id, so the draft needs one of its own.
    let mut draft = Playlist::empty_likes(PlaylistId(rand::random()), reader.user.clone(), 0);
    draft.rules = Some(Arc::new(rules));
    let songs = reader.filled(&Arc::new(draft)).entries.len();
    Ok(Smart { request, songs, unknown_keys })
}

/// The preview of a file's stars, ratings and play counts, if it has any. `matches` has an id for
/// each of them.
pub(super) fn ratings(reader: &Reader, export: &Export, matches: &[String]) -> Option<Ratings> {
    if export.marked.is_empty() {
        return None;
    }

    let earlier = imported(reader).into_iter().filter_map(origins::Earlier::of);
    let earlier: Vec<_> = earlier.collect();
    let Joined { records, is_found, changes } = origins::join(export, matches, &earlier);

    let lacking = export.marked.iter().zip(is_found).filter(|(_, is_found)| !is_found);
    let missing = lacking.map(|(marked, _)| Missing {
        kind: marked.subject.kind(),
        title: marked.title.clone(),
        artist: marked.artist.clone(),
    });
    let missing: Vec<_> = missing.collect();
    let found = export.marked.len() - missing.len();
    Some(Ratings { records, missing, found, replaces: !earlier.is_empty(), changes })
}

fn owned(reader: &Reader) -> Vec<&Arc<Playlist>> {
    let mut lists = reader.state.playlists().playlists_shown_to(reader.state.view(), &reader.user);
    lists.retain(|list| list.owner == reader.user);
    lists
}

/// A playlist that may be an earlier import of a list.
struct Namesake<'a> {
    candidate: Candidate,
    comparison: Comparison<'a>,
}

/// A node keeps no record of imported playlists, so it knows them by their name and their songs.
fn namesakes<'a>(reader: &'a Reader, owned: &[&Arc<Playlist>], name: &str) -> Vec<Namesake<'a>> {
    let namesake = |list: &&Arc<Playlist>| Namesake {
        candidate: Candidate {
            list: reader.describe_filled(list),
            entries: list.entries.iter().map(|entry| reader.entry(list, entry)).collect(),
            record: None,
            compared: BTreeMap::new(),
        },
        comparison: Comparison::new(reader, list),
    };
    owned.iter().filter(|list| list.rules.is_none() && list.name == name).map(namesake).collect()
}

/// Removes the best candidate, so that no other list of the file takes it.
fn take_earlier(namesakes: &mut Vec<Namesake<'_>>, new: &Record) -> Option<Earlier> {
    for Namesake { candidate, comparison } in namesakes.iter_mut() {
        candidate.compared = new.songs.iter().map(|id| (id.clone(), comparison.song(id))).collect();
    }

    let related = namesakes.iter().enumerate();
    let related = related.filter_map(|(index, own)| Some((own.candidate.likeness(new)?, index)));
    let (_, best) = related.max()?;

    let earlier = namesakes.remove(best).candidate;
    let add = Plan::new(&earlier, new, false).add;
    Some(Earlier { id: earlier.list.row?.id, add })
}

fn found(reader: &Reader, id: &str, likes: Option<&Comparison<'_>>) -> Option<Found> {
    if id.is_empty() {
        return None;
    }

    // An upload that is not in the library has the id of its track, and no row.
    let row = ItemId::parse(id).map(|item| reader.song(item)).unwrap_or_default();
    let is_unliked = likes.is_some_and(|likes| likes.song(id).was_removed);
    Some(Found { id: id.to_owned(), title: row.title, artist: row.artist, is_unliked })
}
