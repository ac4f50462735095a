//! Copies a song of the library without queueing it, for a caller who then queues it by its track,
//! together with uploads.

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_people::Requester;
use jam_proto::command::Rejection;
use jam_proto::error_code::ErrorCode;
use jam_proto::library::{ItemId, Viewer};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::QueueItem;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::v1::{Preparation, PrepareReply, PrepareRequest, QueueReply};

use super::Queueing;
use super::reservations::{Adder, needs_copy};
use crate::changes::{operation, viewer};

impl Queueing {
    /// Returns the song's track once it is copied, and the progress of the copy until then.
    pub async fn prepare(
        &self,
        requester: &Requester,
        request: PrepareRequest,
    ) -> Result<PrepareReply, ApiError> {
        let caller = self.changes.caller(requester, &request.user, &request.request)?;
        let state = self.changes.current().await?;
        let viewer = viewer(&state, requester, &request.room)?;
        let id = ItemId::parse(&request.id).ok_or_else(|| Rejection::item_unknown(&"such song"))?;
        let id = state.song_for(&viewer, id)?.id;
        let adder = Adder::new(requester, &request.user, &request.room)?;
        let reporting_to = (!request.request.is_empty()).then_some(&caller);
        let mut wait = self.waits.resume(&self.sources, reporting_to);

        // The dry run comes first, so that somebody who may not add songs causes no copy.
        let queue =
            Kind::QueueItem(QueueItem { room: request.room, item: id.0, ..Default::default() });
        let is_copied = !needs_copy(&state, id);
        let percent = match self.changes.try_out(state, operation(Some(caller), queue)) {
            // A provisional track passes the dry run, but is no copy.
            Ok(_) if is_copied => None,
            Ok(_) => wait.copy(id).await?,
            Err(error) if error.code() == ErrorCode::NotCopied => {
                self.reserve(&adder, id)?;
                let progress = wait.copy(id).await;
                if progress.is_err() {
                    self.reservations.release(&adder, id);
                }
                progress?
            }
            Err(error) => return Err(error),
        };
        if let Some(percent) = percent {
            let preparing = self.preparing(&viewer, id, percent).preparing;
            return Ok(PrepareReply { track: Vec::new(), preparing });
        }

        let state = self.changes.current().await?;
        let track = state.view().item_for(&viewer, id)?.current_track();
        let gone =
            || refuse!(Unavailable::still_copying, "the song's file is being changed; try again");
        Ok(PrepareReply { track: track.ok_or_else(gone)?.to_wire(), preparing: None })
    }

    /// The reply for a song whose copy has reached `percent`.
    pub(super) fn preparing(&self, viewer: &Viewer, item: ItemId, percent: u32) -> QueueReply {
        let state = self.changes.group.read(Shard::clone);
        // The title stays empty if the viewer may no longer see the song.
        let title =
            state.item_for(viewer, item).map(|item| item.details().title).unwrap_or_default();
        let preparing = Some(Preparation { title, percent, ..Preparation::default() });
        QueueReply { preparing, ..QueueReply::default() }
    }
}
