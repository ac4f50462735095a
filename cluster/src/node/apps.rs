//! Wires what other apps and downloads need: app passwords, and songs that are relayed.

use std::sync::Arc;

use axum::Router;
use jam_api::services::app_passwords::AppPasswords;
use jam_api::services::relay::RelayService;
use jam_features::library::changes::Changes;
use jam_features::library::sources::Sources;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::peer::v1::app_keys_server::AppKeysServer;
use jam_proto::wire::v1::app_passwords_server::{AppPasswords as _, AppPasswordsServer};
use jam_web::json::JsonRoutes;
use tokio::task::JoinSet;
use tonic::service::RoutesBuilder;

use super::Parts;

impl Parts {
    pub(super) fn open_apps(
        &self,
        changes: &Changes,
        sources: &Arc<Sources>,
        (grpc, http): (&mut RoutesBuilder, &mut Vec<Router>),
        tasks: &mut JoinSet<()>,
    ) -> (Arc<AppPasswords>, Arc<RelayService>) {
        let passwords = AppPasswords::new(changes);
        tasks.spawn(passwords.keys.clone().follow());
        grpc.add_service(AppKeysServer::from_arc(passwords.keys.clone()));
        let server = AppPasswordsServer::from_arc(passwords.clone());
        grpc.add_service(server.max_decoding_message_size(REQUEST_BYTES_MAX));
        let json = JsonRoutes::new("AppPasswords", &passwords)
            .with("Manage", |service, request| service.manage(request));
        tasks.spawn(sources.clone().close_idle_sounds());
        let relay = Arc::new(RelayService {
            changes: changes.clone(),
            sources: sources.clone(),
            lines: self.lines.clone(),
        });
        http.extend([json.router, relay.clone().route()]);
        (passwords, relay)
    }
}
