//! The longer lead time of an announcement that plays at once.
//!
//! A bridge plays half a second ahead of its room, so with the usual lead time it misses the
//! beginning of a change. That is a song's silent start, but it may be all of a doorbell's chime.

use jam_proto::time::Flicks;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{change_live, library_change};

/// With the usual 400 ms, this covers a bridge's default buffer and the download of the clip.
const CLIP_LEAD: Flicks = Flicks::from_millis(400);

/// What an operation adds to the room's lead time.
pub(super) fn added_by(op: &Op) -> Flicks {
    if let Op::Library(change) = op
        && let Some(library_change::Kind::ChangeLive(live)) = &change.kind
        && let Some(change_live::Kind::PlayClip(_)) = &live.kind
    {
        return CLIP_LEAD;
    }
    Flicks::ZERO
}
