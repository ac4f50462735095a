//! The order of a fake node's rooms, in which every song is a request.

use jam_proto::event::Entry;
use jam_proto::order::RowId;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1 as wire;
use tonic::{Request, Response, Status};
use wire::order_server::Order;

use super::{FakeNode, not_faked, room};

#[tonic::async_trait]
impl Order for FakeNode {
    async fn show(
        &self,
        request: Request<wire::ShowOrderRequest>,
    ) -> Result<Response<wire::OrderPage>, Status> {
        let request = request.into_inner();
        let state = self.state();
        let room = room(&state.shard, &request.room)?;

        let at = SharedTime(state.now).max(room.last_effective());
        let current = room.at(at).entry;
        let mut waiting = room.queue_at(at);
        waiting.retain(|entry| current.as_ref().is_none_or(|current| current.id != entry.id));

        let page = waiting.iter().skip(request.offset as usize).take(request.limit as usize);
        Ok(Response::new(wire::OrderPage {
            revision: room.revision().0,
            current: current.as_ref().map(request_row),
            rows: page.map(request_row).collect(),
            requests: waiting.len() as u32,
            ..Default::default()
        }))
    }

    async fn edit(
        &self,
        _: Request<wire::EditOrderRequest>,
    ) -> Result<Response<wire::EditOrderReply>, Status> {
        Err(not_faked())
    }
}

fn request_row(entry: &Entry) -> wire::OrderRow {
    let song = wire::Row {
        title: entry.title.clone(),
        artist: entry.artist.clone(),
        ..Default::default()
    };
    wire::OrderRow {
        row: RowId::Request(entry.id.0).to_string(),
        section: "request".to_owned(),
        entry: entry.id.0,
        song: Some(song),
        by: entry.added_by.name().to_owned(),
        ..Default::default()
    }
}
