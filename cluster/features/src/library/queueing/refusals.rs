//! Explains why a song or a selection can't be queued.

use jam_proto::command::Rejection;
use jam_proto::error_code::ErrorCode;
use jam_proto::library::{Item, ItemId, ItemState, Selection, Viewer};
use jam_proto::phrase;
use jam_proto::shard::Shard;

/// The reason why a viewer gets no songs from a selection. `selection` is `None` for songs that the
/// request names.
pub(super) fn no_songs(state: &Shard, viewer: &Viewer, selection: Option<Selection>) -> Rejection {
    let Some(selection) = selection else { return Rejection::item_unknown(&"such songs") };
    let reason = state.view().restriction_in(viewer, selection);
    reason.unwrap_or_else(|| Rejection::item_unknown(&format_args!("songs in `{selection}`")))
}

/// The reason why a selection can't begin with this song.
pub(super) fn not_in(
    state: &Shard,
    viewer: &Viewer,
    song: Option<ItemId>,
    selection: Option<Selection>,
) -> Rejection {
    let within = selection.map(|selection| format!(" in `{selection}`")).unwrap_or_default();
    let reason = song.and_then(|id| state.view().restriction_in(viewer, Selection::Song(id)));
    reason.unwrap_or_else(|| Rejection::item_unknown(&format_args!("such song{within}")))
}

/// Refuses a song that has no copy and can't be copied now.
pub(crate) fn expect_playable(state: &Shard, item: &Item) -> Result<(), Rejection> {
    explain_unplayable(state, item, "this song")
}

/// As [`expect_playable`], for the first of `count` songs of which none is playable.
pub(super) fn expect_first_playable(
    state: &Shard,
    first: &Item,
    count: usize,
) -> Result<(), Rejection> {
    match count {
        0 | 1 => expect_playable(state, first),
        _ => explain_unplayable(state, first, "none of these songs can be played: the first"),
    }
}

/// Fails with the reason and with advice if an item can't be played. `subject` names it in the
/// message.
fn explain_unplayable(state: &Shard, item: &Item, subject: &str) -> Result<(), Rejection> {
    let why = match state.state_of(item) {
        ItemState::Copied | ItemState::Indexed => return Ok(()),
        ItemState::Offline => {
            phrase!(
                source_offline,
                "{subject} has no copy on the nodes, and its music folder or server is offline, or its file can't be read now; choose another song, or try again when that is back"
            )
        }
        ItemState::Missing => {
            phrase!(
                file_missing,
                "{subject} has no copy on the nodes, and its file is missing or damaged; choose another song, or put the file back"
            )
        }
    };

    Err(Rejection::phrased(ErrorCode::NotCopied, why))
}
