//! A watcher that takes nothing of what comes.

use jam_link::Options;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{ListRoomsRequest, WatchRequest};
use jam_world::World;

use crate::harness::reach;

/// Watches a room of some node until it is called off.
pub async fn watch(world: World, addresses: Vec<String>, pick: u64) {
    let address = &addresses[pick as usize % addresses.len()];
    let mut rooms = RoomsClient::new(reach::node(&world, address, Options::default()));
    let Ok(listed) = rooms.list_rooms(ListRoomsRequest::default()).await else { return };
    let mut streams = Vec::new();
    for room in listed.into_inner().rooms {
        let request = WatchRequest {
            cluster_id: Vec::new(),
            room: room.code,
            after_revision: 0,
            level: FeatureLevel::CURRENT.0,
        };
        streams.extend(rooms.watch(request).await);
    }
    // The streams are open, and nobody reads them.
    std::future::pending::<()>().await;
    drop(streams);
}
