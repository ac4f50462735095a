//! A watcher that never reads its streams.

use jam_link::Options;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{ListRoomsRequest, WatchRequest};
use jam_world::World;

use crate::harness::reach;

/// Watches all rooms on the node that `pick` chooses, until the task is aborted. Other faults may
/// have broken that node, so failed calls are ignored.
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
        if let Ok(stream) = rooms.watch(request).await {
            streams.push(stream);
        }
    }

    // The streams are open, and nobody reads them.
    std::future::pending::<()>().await;
    drop(streams);
}
