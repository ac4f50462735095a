//! The songs of sources that an operator has hidden.

use jam_engine::error::api_error::ApiError;
use jam_features::library::queueing::parse_id;
use jam_features::library::rows;
use jam_proto::command::Rejection;
use jam_proto::library::{Item, Selection};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::ConfigureLibrary;
use jam_proto::wire::v1::HiddenSongs;

/// The tags of a row may take 16 KiB, and a reply 4 MiB.
const PAGE_ROWS: usize = 200;

/// One page of the hidden songs. Looks at every item.
pub(super) fn page(state: &Shard, offset: usize) -> HiddenSongs {
    let items = state.library().items();
    let hidden: Vec<_> = items.filter(|item| item.is_hidden && has_source(state, item)).collect();

    let shown = hidden.iter().skip(offset).take(PAGE_ROWS);
    HiddenSongs {
        rows: shown.map(|item| rows::song(state, item)).collect(),
        total: hidden.len() as u32,
    }
}

/// The operation that restores these songs.
pub(super) fn restoration(state: &Shard, ids: &[String]) -> Result<ConfigureLibrary, ApiError> {
    let mut restore_items = Vec::new();
    for id in ids {
        let Selection::Song(song) = parse_id(id)? else {
            return Err(ApiError::bad_request("only songs can be restored"));
        };
        let item = state.library().item(song).filter(|item| has_source(state, item));
        restore_items.push(item.ok_or_else(|| Rejection::item_unknown(id))?.id.0);
    }
    Ok(ConfigureLibrary { restore_items, ..ConfigureLibrary::default() })
}

/// Uploads and episodes have no source, and are private while they are hidden.
fn has_source(state: &Shard, item: &Item) -> bool {
    let source = item.source.and_then(|id| state.library().source(id));
    source.is_some_and(|source| !source.is_forgotten)
}
