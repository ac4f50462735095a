//! Wires the services of live sound, and starts its task.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::changes::Changes;
use jam_features::live::LiveService;
use jam_features::live::addresses::Addresses;
use jam_features::live::chunks::ChunksService;
use jam_features::live::relay::Relay;
use jam_features::live::watchdog::Watchdog;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::peer::v1::live_relay_server::LiveRelayServer;
use jam_proto::wire::v1::live_chunks_server::LiveChunksServer;

use crate::node::Parts;
use crate::node::serving_tasks::ServingTasks;

impl Parts {
    /// Serves live sound and its chunks, starts the leader's watchdog, and returns the relay of
    /// chunks.
    pub(super) fn open_live(
        &self,
        changes: &Changes,
        addresses: &Addresses,
        routes: &mut Routes,
        tasks: &mut ServingTasks<'_>,
    ) -> Arc<Relay> {
        let relay = Arc::new(Relay::new(changes.clone()));
        let watchdog = Watchdog::new(relay.clone(), self.presence.clone());
        tasks.spawn(self.leader(&changes.group).repeat(watchdog));

        let service = Arc::new(LiveService {
            changes: changes.clone(),
            fetcher: self.fetcher.clone(),
            addresses: addresses.clone(),
            relay: relay.clone(),
        });
        routes.add_live(&service, REQUEST_BYTES_MAX);

        let chunks = ChunksService(relay.clone());
        let for_clients = LiveChunksServer::new(chunks.clone());
        routes.grpc.add_service(for_clients.max_decoding_message_size(REQUEST_BYTES_MAX));
        routes.grpc.add_service(LiveRelayServer::new(chunks));
        routes.add_http(jam_api::services::live::routes(relay.clone()));
        relay
    }
}
