//! An operator who makes the object store the home of songs. For one seed in three, they later move
//! the songs back to the nodes.

use std::time::Duration;

use jam_proto::settings::SONGS_HOME;
use jam_proto::wire::v1::ClusterSettingsRequest;
use jam_proto::wire::v1::cluster_settings_client::ClusterSettingsClient;
use jam_world::World;
use tokio::time::{sleep, timeout};

use super::{Nodes, WorkloadContext};
use crate::history::seed::Stream;
use crate::promises::sometimes::SONGS_MOVED;

const TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_AFTER: Duration = Duration::from_millis(200);

pub(crate) async fn run(world: World, context: WorkloadContext) {
    let mut random = Stream::new(context.seed, "songs-home");
    let mut nodes = Nodes::new(&world, &context.addresses, 0);
    set(&mut nodes, &context, "store").await;
    if random.one_in(3) {
        sleep(Duration::from_millis(10_000 + random.below(20_000))).await;
        set(&mut nodes, &context, "nodes").await;
    }
}

/// Changes the setting, and retries at one node after another until that succeeds.
async fn set(nodes: &mut Nodes, context: &WorkloadContext, home: &str) {
    let request = ClusterSettingsRequest { name: SONGS_HOME.to_owned(), value: Some(home.into()) };
    loop {
        let mut settings = ClusterSettingsClient::new(nodes.current());
        if let Ok(Ok(_)) = timeout(TIMEOUT, settings.configure(request.clone())).await {
            return context.recorder.sometimes(SONGS_MOVED);
        }
        nodes.go_on();
        sleep(RETRY_AFTER).await;
    }
}
