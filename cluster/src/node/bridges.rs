//! Wires the service for bridges.

use std::sync::Arc;

use jam_features::library::changes::Changes;
use jam_features::listening::bridges::BridgesService;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::peer::v1::bridge_relay_server::BridgeRelayServer;
use jam_proto::wire::v1::bridges_server::{Bridges, BridgesServer};
use jam_web::json::JsonRoutes;
use tokio::task::JoinSet;
use tonic::service::RoutesBuilder;

use super::Parts;

impl Parts {
    /// Returns the routes for the page.
    pub(super) fn open_bridges(
        &self,
        changes: &Changes,
        grpc: &mut RoutesBuilder,
        tasks: &mut JoinSet<()>,
    ) -> axum::Router {
        let (group, forwarder) = (changes.group.clone(), changes.forwarder.clone());
        let bridges = Arc::new(BridgesService::new(group, forwarder, self.stopping.clone()));
        tasks.spawn(bridges.clone().expire_silent());
        let json = JsonRoutes::new("Bridges", &bridges)
            .with("List", |it, asked| it.list(asked))
            .with("Change", |it, asked| it.change(asked));
        grpc.add_service(BridgeRelayServer::from_arc(bridges.clone())).add_service(
            BridgesServer::from_arc(bridges).max_decoding_message_size(REQUEST_BYTES_MAX),
        );
        json.router
    }
}
