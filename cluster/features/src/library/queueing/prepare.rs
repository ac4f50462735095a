//! Copies a song for a caller who queues it by its track, among uploads.

use jam_engine::error::api_error::ApiError;
use jam_people::Requester;
use jam_proto::command::Rejection;
use jam_proto::error_code::ErrorCode;
use jam_proto::library::{ItemId, Viewer};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::QueueItem;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::v1::{Preparation, PrepareReply, PrepareRequest, QueueReply};

use super::Queueing;
use super::reservations::Adder;
use crate::changes::{operation, viewer};

impl Queueing {
    pub async fn prepare(
        &self,
        who: &Requester,
        asked: PrepareRequest,
    ) -> Result<PrepareReply, ApiError> {
        let caller = self.changes.caller(who, &asked.user, &asked.request)?;
        let state = self.changes.current().await?;
        let viewer = viewer(&state, who, &asked.room)?;
        let id = ItemId::parse(&asked.id).ok_or_else(|| Rejection::item_unknown(&"such song"))?;
        let id = state.item_for(&viewer, id)?.id;
        let adder = Adder::new(who, &asked.user, &asked.room)?;
        let mut wait = self.waits.resume(&self.sources, &caller, !asked.request.is_empty());
        // The trial comes first, so that somebody who may not add songs causes no copy.
        let queue =
            Kind::QueueItem(QueueItem { room: asked.room, item: id.0, ..Default::default() });
        let percent = match self.changes.try_out(state, operation(Some(caller), queue)) {
            Ok(_) => None,
            Err(error) if error.code() == ErrorCode::NotCopied => {
                self.reserve(&adder, id)?;
                wait.copy(id).await.inspect_err(|_| self.reservations.release(&adder, id))?
            }
            Err(error) => return Err(error),
        };
        if let Some(percent) = percent {
            let preparing = self.preparing(&viewer, id, percent).preparing;
            return Ok(PrepareReply { track: Vec::new(), preparing });
        }
        let track = self.changes.current().await?.item_for(&viewer, id)?.current_track();
        let gone =
            || ApiError::Unavailable("the song's file is being changed; try again".to_owned());
        Ok(PrepareReply { track: track.ok_or_else(gone)?.to_wire(), preparing: None })
    }

    pub(super) fn preparing(&self, viewer: &Viewer, item: ItemId, percent: u32) -> QueueReply {
        let state = self.changes.group.read(Shard::clone);
        let title = state.item_for(viewer, item).map(|it| it.details().title).unwrap_or_default();
        QueueReply { preparing: Some(Preparation { title, percent }), ..QueueReply::default() }
    }
}
