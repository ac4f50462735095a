//! Copies a deferred song to a majority before proposing a command that names it. Otherwise `apply`
//! would reject the command.

use futures_util::future::BoxFuture;
use jam_proto::ids::{RoomCode, TrackId};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::v1::command::Kind;
use tokio::time::{Instant, timeout_at};

use super::Forwarder;
use crate::error::api_error::ApiError;

/// Copies a track to a majority, or returns why it could not. It is a callback because song storage
/// is a layer above this one.
pub(crate) type Confirm =
    Box<dyn Fn(TrackId) -> BoxFuture<'static, Result<(), String>> + Send + Sync>;

impl Forwarder {
    /// Installs the callback that copies tracks. Only the first call has an effect.
    pub fn confirm_with(&self, confirm: Confirm) {
        // It fails only for a later call.
        let _ = self.confirm.set(confirm);
    }

    /// Waits until `track` is no longer deferred.
    pub async fn confirm(&self, track: TrackId, deadline: Instant) -> Result<(), ApiError> {
        let Some(confirm) = self.confirm.get() else { return Ok(()) };
        match timeout_at(deadline, confirm(track)).await {
            Ok(confirmed) => confirmed.map_err(ApiError::Unavailable),
            Err(_) => Err(crate::refuse!(
                Unavailable::still_copying,
                "the song is still being copied to the nodes; try again"
            )),
        }
    }
}

/// Returns the deferred track that a room command would queue. In a room with an order, the leader
/// copies the previous song.
pub(super) fn queued_by(op: &Op, state: &Shard) -> Option<TrackId> {
    let Op::Command(command) = op else { return None };
    let track = match command.command.as_ref()?.kind.as_ref()? {
        Kind::Enqueue(enqueue) => TrackId::from_wire(&enqueue.track).ok()?,
        Kind::Back(_) => {
            let code = RoomCode::parse(&command.room).ok()?;
            let room = state.room(&code)?;
            if state.orders().stored_order(&code).is_some() {
                return None;
            }
            room.history_at(state.last_stamp().max(room.last_effective())).pop()?.track
        }
        _ => return None,
    };
    state.deferred_tracks().is_deferred(state.core(), &track).then_some(track)
}
