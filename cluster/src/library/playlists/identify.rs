//! Finds the songs of an imported list. A wrong song is worse than a reported gap, so unlike search this allows no typos.
//!
//! The request is indexed, not the catalog: one pass over the items answers it, and nothing stays in memory between imports.

mod clues;

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::library::{ItemId, Selection};
use jam_proto::wire::v1::{IdentifyReply, IdentifyRequest, ListedSong};

use self::clues::{Clues, Fit, keys_of};
use super::reader::{Reader, expect_one_page};
use crate::error::api_error::ApiError;

/// The best item for one song so far.
#[derive(Clone, Copy)]
struct Best {
    fit: Fit,
    item: ItemId,
    is_tied: bool,
}

pub(super) fn identify(reader: &Reader, asked: IdentifyRequest) -> Result<IdentifyReply, ApiError> {
    expect_one_page(asked.songs.len())?;
    let clues: Vec<_> = asked.songs.iter().map(Clues::new).collect();
    let mut wanted: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (index, song) in clues.iter().enumerate() {
        song.keys().for_each(|key| wanted.entry(key).or_default().push(index));
    }
    let mut best: Vec<Option<Best>> = vec![None; clues.len()];
    for item in
        reader.state.library().items().filter(|item| reader.state.may_use(&reader.viewer, item))
    {
        let details = item.details();
        let songs: BTreeSet<_> = keys_of(&details)
            .iter()
            .filter_map(|key| wanted.get(key.as_str()))
            .flatten()
            .copied()
            .collect();
        for index in songs {
            let Some(fit) = clues[index].fit(&details, reader.state.state_of(item).is_playable())
            else {
                continue;
            };
            match &mut best[index] {
                Some(best) if best.fit >= fit => best.is_tied |= best.fit == fit,
                worse => *worse = Some(Best { fit, item: item.id, is_tied: false }),
            }
        }
    }
    let id = |(song, best): (&ListedSong, Option<Best>)| {
        let best = best.filter(|best| !best.is_tied || best.fit.names_the_song());
        exported_track(reader, &song.path)
            .or(best.map(|best| best.item.to_string()))
            .unwrap_or_default()
    };
    Ok(IdentifyReply { ids: asked.songs.iter().zip(best).map(id).collect() })
}

/// Jam's own exports name an upload by its address on a node.
fn exported_track(reader: &Reader, location: &str) -> Option<String> {
    let id = format!("track-{}", location.rsplit_once("/audio/")?.1);
    let Selection::Track(track) = Selection::parse(&id)? else { return None };
    let may_hear = reader.user.id().is_none_or(|person| reader.state.may_hear(person, &track));
    (may_hear && reader.state.track(&track).is_some()).then_some(id)
}
